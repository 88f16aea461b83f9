//! Sends each read, such as a get or a list, as a REST request. Selectors and log options are evaluated by the server.

use std::sync::Arc;

use prost_types::Any;
use serde_json::Value;
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::error::Reason;
use squall_api::kinds::Definition;
use squall_api::{Error, Kind, Object};
use squall_kubeconfig::{Secrets, Warnings};
use squall_proto::squall::api::v1 as proto;
use tokio::sync::OnceCell;

use super::objects::{object, path};
use super::{discovery, protobuf, secrets};
use crate::connector::Body;
use crate::transport::{JSON, PROTOBUF_PREFIX, Transport};

/// The default page size of a list, as in kubectl.
const PAGE_SIZE: i64 = 500;

/// Reads the objects of one cluster.
pub struct Reader {
    pub transport: Arc<Transport>,
    pub warnings: Warnings,
    secrets: Secrets,
    /// The kinds that are not built in, fetched on first use.
    discovered: OnceCell<Vec<CustomResourceDefinition>>,
}

impl Reader {
    pub fn new(transport: Arc<Transport>, secrets: Secrets, warnings: Warnings) -> Self {
        Self { transport, warnings, secrets, discovered: OnceCell::new() }
    }

    pub async fn get(&self, request: proto::GetRequest) -> Result<Any, Error> {
        let resource = request.resource.unwrap_or_default();
        // Some subresources, such as `exec` and `proxy`, have effects even when they are requested with GET.
        if !["", "status"].contains(&resource.subresource.as_str()) {
            return Err(read_only());
        }
        let kind = self.kind(&resource).await?;
        let mut found = self.read(kind, &resource, &[("resourceVersion", &request.resource_version)]).await?;
        if self.hides(kind) {
            let secret = secrets::from_table(&found, &resource.namespace)?.pop();
            found = secret.ok_or_else(|| Error::not_found(kind, &resource.name))?;
        }
        object(kind, found)
    }

    /// Returns one page of a collection.
    pub async fn list(&self, request: &proto::ListRequest) -> Result<proto::ListReply, Error> {
        let resource = collection(request.resource.as_ref());
        let kind = self.kind(&resource).await?;
        let limit = if request.limit == 0 { PAGE_SIZE } else { request.limit }.to_string();
        let query = [
            ("labelSelector", request.label_selector.as_str()),
            ("fieldSelector", &request.field_selector),
            ("resourceVersion", &request.resource_version),
            ("resourceVersionMatch", &request.resource_version_match),
            ("continue", &request.continue_token),
            ("limit", &limit),
        ];
        let page = self.page(kind, &resource, &query).await?;
        if !page.continue_token.is_empty() && page.continue_token == request.continue_token {
            return Err(Error::internal("the server sent the same page of a list twice"));
        }
        Ok(page)
    }

    async fn page(
        &self,
        kind: Kind,
        resource: &proto::Resource,
        query: &[(&str, &str)],
    ) -> Result<proto::ListReply, Error> {
        let mut page = if protobuf::KINDS.contains(&kind) {
            let body = self.transport.read_bytes(&path(resource, query)?, protobuf::ACCEPT).await?;
            match body.strip_prefix(PROTOBUF_PREFIX) {
                Some(envelope) => return protobuf::page(kind, envelope),
                None => self.transport.parse(&body)?,
            }
        } else {
            self.read(kind, resource, query).await?
        };
        let items = if self.hides(kind) { secrets::from_table(&page, &resource.namespace)? } else { items(&mut page)? };
        let text = |name: &str| page["metadata"][name].as_str().unwrap_or_default().to_owned();
        Ok(proto::ListReply {
            resource_version: text("resourceVersion"),
            items: items.into_iter().map(|item| object(kind, item)).collect::<Result<_, _>>()?,
            continue_token: text("continue"),
            remaining_item_count: page["metadata"]["remainingItemCount"].as_i64(),
        })
    }

    pub async fn logs(&self, request: proto::LogsRequest) -> Result<Body, Error> {
        let resource = proto::Resource { subresource: "log".to_owned(), ..request.resource.unwrap_or_default() };
        let flag = |is_set: bool| if is_set { "true" } else { "" };
        let number = |value: Option<i64>| value.map(|value| value.to_string()).unwrap_or_default();
        let query = [
            ("container", request.container.as_str()),
            ("previous", flag(request.previous)),
            ("follow", flag(request.follow)),
            ("timestamps", flag(request.timestamps)),
            ("tailLines", &number(request.tail_lines)),
            ("sinceSeconds", &number(request.since_seconds)),
            ("sinceTime", &request.since_time),
            ("limitBytes", &number(request.limit_bytes)),
        ];
        self.transport.open(&path(&resource, &query)?, "application/json, */*").await
    }

    pub async fn metrics(&self, request: proto::MetricsRequest) -> Result<proto::MetricsReply, Error> {
        let resource = proto::Resource { subresource: String::new(), ..request.resource.unwrap_or_default() };
        let query = [("labelSelector", request.label_selector.as_str()), ("fieldSelector", &request.field_selector)];
        let mut found = match self.transport.read(&path(&resource, &query)?, JSON).await {
            Err(error) if error.is(Reason::NotFound) && resource.name.is_empty() => {
                return Err(Error::unavailable("the cluster has no Metrics API; install metrics-server"));
            }
            found => found?,
        };
        let items = if resource.name.is_empty() { items(&mut found)? } else { vec![found] };
        Ok(proto::MetricsReply { items: items.iter().map(|item| item.to_string().into()).collect() })
    }

    /// Returns the `CustomResourceDefinition` called `name`, or all of them if `name` is empty. The schema and printer
    /// columns are included only if `name` is given and the user may read that definition.
    pub async fn definitions(&self, name: &str) -> Result<Vec<CustomResourceDefinition>, Error> {
        if name.is_empty() {
            return Ok(self.discovered().await?.to_vec());
        }
        let Some(discovered) = self.find_discovered(name).await? else { return Ok(Vec::new()) };
        let info = Kind::CustomResourceDefinition.info();
        let resource = proto::Resource {
            group: info.group.to_owned(),
            version: info.version.to_owned(),
            plural: info.plural.to_owned(),
            name: name.to_owned(),
            ..proto::Resource::default()
        };
        let stored = self.get(proto::GetRequest { resource: Some(resource), ..proto::GetRequest::default() }).await;
        match stored.and_then(|stored| Object::from_any(&stored)) {
            Ok(Object::CustomResourceDefinition(definition)) => Ok(vec![*definition]),
            Err(error) if !error.is(Reason::Forbidden) && !error.is(Reason::NotFound) => Err(error),
            _ => Ok(vec![discovered.clone()]),
        }
    }

    /// Returns the kind of a resource. A built-in kind needs no request.
    pub async fn kind(&self, resource: &proto::Resource) -> Result<Kind, Error> {
        let proto::Resource { group, version, plural, .. } = resource;
        if let Some(kind) = Kind::served(group, version, plural) {
            return Ok(kind);
        }
        let missing = || Error::new(Reason::NotFound, format!("the cluster has no {plural}.{version}.{group}"), None);
        let definition = self.find_discovered(&format!("{plural}.{group}")).await?.ok_or_else(missing)?;
        let definition = Definition::of(definition, 0).map_err(Error::internal)?;
        Ok(Kind::Custom(definition.version(version).ok_or_else(missing)?.kind()))
    }

    /// Returns whether the contents of this kind's objects must stay on the server (see [`Secrets::NamesOnly`]).
    pub fn hides(&self, kind: Kind) -> bool {
        kind == Kind::Secret && self.secrets == Secrets::NamesOnly
    }

    async fn read(&self, kind: Kind, resource: &proto::Resource, query: &[(&str, &str)]) -> Result<Value, Error> {
        if !self.hides(kind) {
            return self.transport.read(&path(resource, query)?, JSON).await;
        }
        if resource.namespace.is_empty() {
            return Err(Error::bad_request("the names of Secrets can be read only in one namespace at a time"));
        }
        self.transport.read(&path(resource, &[query, &[secrets::WITHOUT_OBJECTS]].concat())?, secrets::TABLE).await
    }

    async fn discovered(&self) -> Result<&[CustomResourceDefinition], Error> {
        Ok(self.discovered.get_or_try_init(|| discovery::definitions(&self.transport, self.warnings)).await?)
    }

    async fn find_discovered(&self, name: &str) -> Result<Option<&CustomResourceDefinition>, Error> {
        Ok(self.discovered().await?.iter().find(|definition| definition.metadata.name == name))
    }
}

/// Returns the error for a request that is not a plain read.
pub fn read_only() -> Error {
    let text = "this is not a Squall cluster, so Squall only reads its objects and logs; use kubectl";
    Error::new(Reason::MethodNotAllowed, text.to_owned(), None)
}

/// Returns the collection that a list or a watch reads.
pub fn collection(resource: Option<&proto::Resource>) -> proto::Resource {
    proto::Resource { name: String::new(), subresource: String::new(), ..resource.cloned().unwrap_or_default() }
}

fn items(list: &mut Value) -> Result<Vec<Value>, Error> {
    match list.get_mut("items").map(Value::take) {
        Some(Value::Array(items)) => Ok(items),
        _ if list["kind"].as_str().is_some_and(|kind| kind.ends_with("List")) => Ok(Vec::new()),
        _ => Err(Error::internal("the server's response is not a list")),
    }
}
