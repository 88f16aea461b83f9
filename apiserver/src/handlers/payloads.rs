//! Dynamic admission of the subresources that take another type than their object: a `Scale`, a `Binding`, an `Eviction` or
//! a `TokenRequest`. Webhooks and policies see that *payload*, as in Kubernetes.

use prost::Message;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_api::Error;
use squall_api::autoscaling::v1::Scale;
use squall_api::decode::FieldValidation;
use squall_api::metav1::v1::ObjectMeta;

use super::{Body, Handlers};
use crate::dynamic_admission::{Admission, Operation, Request, may_apply};
use crate::registry::Reply;
use crate::request::{ResourceRef, WriteOptions};

/// The name of a payload's protobuf message, and its API version.
#[derive(Clone, Copy)]
pub(super) struct PayloadType(pub &'static str, pub &'static str);

const SCALE: PayloadType = PayloadType("autoscaling.v1.Scale", "autoscaling/v1");

impl Handlers {
    /// Decodes and admits the payload of a create. Also returns the warnings for the client.
    pub(super) async fn admitted_payload<M: Message + Default + Serialize + DeserializeOwned>(
        &self,
        resource: &ResourceRef,
        body: Body,
        of_type: PayloadType,
        options: &WriteOptions,
    ) -> Result<(M, Vec<String>), Error> {
        let (payload, warnings) = body.checked_message(of_type.0, options.validation)?;
        if !may_apply(&self.registry, resource.kind) || self.has_written(options) {
            return Ok((payload, warnings));
        }
        let request = Request { operation: Operation::Create, resource, options };
        let (admitted, more) = Box::pin(self.admit(request, of_type, &payload, None)).await?;
        Ok((admitted, [warnings, more].concat()))
    }

    /// Writes a scale in any way that `write` does. Admission sees the result of a dry run.
    pub(super) async fn write_scale<F: Future<Output = Result<Reply, Error>>>(
        &self,
        resource: &ResourceRef,
        options: WriteOptions,
        write: impl Fn(WriteOptions) -> F,
    ) -> Result<Reply, Error> {
        if !may_apply(&self.registry, resource.kind) {
            return write(options).await;
        }
        let decode = |any| Body::Object(any).message::<Scale>(SCALE.0);
        let old = decode(self.registry.get(resource, "").await?)?;
        let new = decode(write(WriteOptions { dry_run: true, ..options.clone() }).await?.object)?;
        let request = Request { operation: Operation::Update, resource, options: &options };
        let (admitted, warnings) = Box::pin(self.admit(request, SCALE, &new, Some(&old))).await?;
        let mut reply = match admitted.spec == new.spec {
            true => write(options).await?,
            false => {
                // The dry run has checked the client's own precondition.
                let metadata = ObjectMeta { resource_version: String::new(), ..old.metadata };
                self.registry.update_scale(resource, &Scale { metadata, ..admitted }, &options).await?
            }
        };
        reply.warnings.extend(warnings);
        Ok(reply)
    }

    async fn admit<M: Message + Default + Serialize + DeserializeOwned>(
        &self,
        request: Request<'_>,
        PayloadType(message, api_version): PayloadType,
        new: &M,
        old: Option<&M>,
    ) -> Result<(M, Vec<String>), Error> {
        let to_json = |payload: &M| {
            let mut json = serde_json::to_value(payload).map_err(Error::internal)?;
            json["apiVersion"] = api_version.into();
            json["kind"] = message.rsplit('.').next().into();
            Ok::<Value, Error>(json)
        };
        let mut admission = Admission::new(&self.registry, request, request.resource)?;
        let admitted = admission.admit_payload(to_json(new)?, old.map(to_json).transpose()?.into()).await?;
        let (admitted, _) =
            Body::Json(admitted.to_string().into()).checked_message(message, FieldValidation::Ignore)?;
        Ok((admitted, admission.warnings))
    }
}
