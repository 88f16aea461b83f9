//! The typed content of one document.

use serde_json::Value;
use squall_api::apiregistration::v1::ServiceReference;
use squall_api::core::v1::{ResourceQuotaSpec, ServiceSpec};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::policy::v1::PodDisruptionBudgetSpec;
use squall_api::rbac::v1::{PolicyRule, RoleRef, Subject};

use super::data::Data;
use super::definition::KindDefinition;
use super::json::{field, items, string_map, text};
use super::network_policy::NetworkPolicy;
use super::pods::Pods;
use super::routes::{self, GATEWAY_GROUP, ReferenceGrant, Route};
use super::storage::{Claim, StorageClass, Volume};
use super::webhooks::Webhook;
use super::workload::WorkloadFields;

/// The fields in which a custom object, such as a Certificate, may name the Secret that it generates.
const GENERATED_NAME_FIELDS: [&str; 5] = [
    "/metadata/name",
    "/spec/destination/name",
    "/spec/secretName",
    "/spec/secretObjects/0/secretName",
    "/spec/target/name",
];

/// What the model knows of an object.
#[derive(Debug, Clone, Default)]
pub struct Content {
    /// The labels and the annotations.
    pub metadata: ObjectMeta,
    /// The pods that the object runs.
    pub pods: Option<Pods>,
    /// For a vendor-specific route, the namespace and the name of each Service that it may send requests to.
    pub mentioned_services: Vec<[String; 2]>,
    /// The fields that depend on the object's kind.
    pub details: Details,
}

/// The kind-specific fields of an object.
#[derive(Debug, Clone, Default)]
pub enum Details {
    /// A Deployment, a StatefulSet or a DaemonSet.
    Workload(Box<WorkloadFields>),
    /// A Job or a CronJob.
    Job {
        /// Whether it creates no pods for now.
        is_suspended: bool,
    },
    /// A Service.
    Service(Box<ServiceSpec>),
    /// A PodDisruptionBudget.
    Budget(Box<PodDisruptionBudgetSpec>),
    /// A ResourceQuota.
    Quota(Box<ResourceQuotaSpec>),
    /// A ConfigMap or a Secret.
    Data(Data),
    /// A PersistentVolumeClaim.
    Claim(Box<Claim>),
    /// A PersistentVolume.
    Volume(Volume),
    /// A StorageClass.
    StorageClass(StorageClass),
    /// The rules of a Role or a ClusterRole.
    Role(Vec<PolicyRule>),
    /// A RoleBinding or a ClusterRoleBinding.
    Binding {
        /// The role.
        role: RoleRef,
        /// Who gets the role.
        subjects: Vec<Subject>,
    },
    /// A configuration of admission webhooks.
    Webhooks(Vec<Webhook>),
    /// The Service of an APIService.
    ApiService(ServiceReference),
    /// A NetworkPolicy.
    NetworkPolicy(Box<NetworkPolicy>),
    /// An Ingress, or a route of Gateway API.
    Route(Box<Route>),
    /// An IngressClass.
    IngressClass {
        /// The name of its controller.
        controller: String,
    },
    /// A ReferenceGrant of Gateway API.
    Grant(ReferenceGrant),
    /// A CustomResourceDefinition.
    Definition(KindDefinition),
    /// A custom object, such as an ExternalSecret or a Certificate, that generates a Secret. The list has the possible
    /// names of the Secret.
    SecretGenerator(Vec<String>),
    /// Any other kind.
    #[default]
    Other,
}

impl Content {
    /// Reads an object that is deployed to `namespace`.
    pub fn read(json: &Value, namespace: &str) -> Self {
        Self {
            metadata: ObjectMeta {
                labels: string_map(json, "/metadata/labels"),
                annotations: string_map(json, "/metadata/annotations"),
                ..ObjectMeta::default()
            },
            pods: Pods::read(json),
            mentioned_services: routes::mentioned_services(json, namespace),
            details: Details::read(json, namespace),
        }
    }

    /// Returns the fields of a Service.
    #[must_use]
    pub fn service(&self) -> Option<&ServiceSpec> {
        if let Details::Service(spec) = &self.details { Some(spec) } else { None }
    }

    /// Returns the entries of a ConfigMap or a Secret. Any other object has none.
    #[must_use]
    pub fn data(&self) -> &Data {
        static EMPTY: Data = Data::EMPTY;
        if let Details::Data(data) = &self.details { data } else { &EMPTY }
    }

    /// Returns the fields of a PersistentVolumeClaim.
    #[must_use]
    pub fn claim(&self) -> Option<&Claim> {
        if let Details::Claim(claim) = &self.details { Some(claim) } else { None }
    }

    /// Returns the webhooks of a configuration. Any other object has none.
    #[must_use]
    pub fn webhooks(&self) -> &[Webhook] {
        if let Details::Webhooks(webhooks) = &self.details { webhooks } else { &[] }
    }

    /// Returns the fields of a NetworkPolicy.
    #[must_use]
    pub fn network_policy(&self) -> Option<&NetworkPolicy> {
        if let Details::NetworkPolicy(policy) = &self.details { Some(policy) } else { None }
    }

    /// Returns the fields of an Ingress, or of a route of Gateway API.
    #[must_use]
    pub fn route(&self) -> Option<&Route> {
        if let Details::Route(route) = &self.details { Some(route) } else { None }
    }

    /// Returns the fields of a CustomResourceDefinition.
    #[must_use]
    pub const fn definition(&self) -> Option<&KindDefinition> {
        if let Details::Definition(definition) = &self.details { Some(definition) } else { None }
    }
}

impl Details {
    fn read(json: &Value, namespace: &str) -> Self {
        let group = text(json, "/apiVersion").split_once('/').map_or("", |(group, _)| group);
        match (group, text(json, "/kind")) {
            ("apps", "DaemonSet" | "Deployment" | "StatefulSet") => Self::Workload(WorkloadFields::read(json).into()),
            ("batch", "CronJob" | "Job") => Self::Job { is_suspended: field(json, "/spec/suspend") },
            ("", "Service") => Self::Service(field(json, "/spec")),
            ("", "ResourceQuota") => Self::Quota(field(json, "/spec")),
            ("policy", "PodDisruptionBudget") => Self::Budget(field(json, "/spec")),
            ("", "ConfigMap" | "Secret") => Self::Data(Data::read(json)),
            ("", "PersistentVolumeClaim") => Self::Claim(Claim::read(json).into()),
            ("", "PersistentVolume") => Self::Volume(Volume::read(json)),
            ("storage.k8s.io", "StorageClass") => Self::StorageClass(StorageClass::read(json)),
            ("rbac.authorization.k8s.io", "ClusterRole" | "Role") => Self::Role(field(json, "/rules")),
            ("rbac.authorization.k8s.io", _) => {
                Self::Binding { role: field(json, "/roleRef"), subjects: field(json, "/subjects") }
            }
            ("admissionregistration.k8s.io", _) => {
                Self::Webhooks(items(json, "/webhooks").map(Webhook::read).collect())
            }
            ("apiregistration.k8s.io", "APIService") => Self::ApiService(field(json, "/spec/service")),
            ("networking.k8s.io", "NetworkPolicy") => Self::NetworkPolicy(NetworkPolicy::read(json, namespace).into()),
            ("networking.k8s.io", "Ingress") => Self::Route(Route::read(json, namespace).into()),
            (GATEWAY_GROUP, kind) if kind.ends_with("Route") => Self::Route(Route::read(json, namespace).into()),
            ("networking.k8s.io", "IngressClass") => Self::IngressClass { controller: field(json, "/spec/controller") },
            (GATEWAY_GROUP, "ReferenceGrant") => Self::Grant(field(json, "/spec")),
            ("apiextensions.k8s.io", "CustomResourceDefinition") => Self::Definition(KindDefinition::read(json)),
            (_, kind) if kind.contains("Secret") || kind == "Certificate" => {
                Self::SecretGenerator(GENERATED_NAME_FIELDS.iter().map(|pointer| field(json, pointer)).collect())
            }
            _ => Self::Other,
        }
    }
}
