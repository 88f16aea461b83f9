//! Recognizes the controller of a route or Gateway from its class.

use serde_json::Value;

use crate::json::{annotation, find, kind, list, of_kind, parent_gateway, stated, text};

/// A family of controllers with the same defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Product {
    Nginx,
    Envoy,
    Istio,
    Traefik,
    Alb,
    Nlb,
    Gce,
}

/// What the class of an object says about its controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    Known(Product),
    /// The class belongs to a controller that has no profile.
    Foreign,
    /// The class has a name that says nothing, such as `internal`, and no object defines it.
    Unknown,
    /// No class is stated, or the route's Gateway is missing.
    Unset,
}

/// The words in class and controller names. The first entry that matches wins: `nginx-nlb` is ingress-nginx behind a
/// load balancer, and `azure-alb` is not from AWS.
const WORDS: &[(&[&str], Class)] = &[
    (&["nginx", "webapprouting", "squall"], Class::Known(Product::Nginx)),
    (&["traefik"], Class::Known(Product::Traefik)),
    (&["istio"], Class::Known(Product::Istio)),
    (
        &["eg", "envoy", "envoyproxy", "contour", "projectcontour", "cilium", "kgateway", "gloo", "emissary"],
        Class::Known(Product::Envoy),
    ),
    (&["azure", "alibabacloud", "haproxy", "kong", "konghq", "apisix", "openshift", "tailscale"], Class::Foreign),
    (&["alb"], Class::Known(Product::Alb)),
    (&["nlb"], Class::Known(Product::Nlb)),
    (&["gce", "gke"], Class::Known(Product::Gce)),
];

/// The prefixes of the annotations that only one product reads.
const ANNOTATIONS: &[(&str, Product)] = &[
    ("nginx.ingress.kubernetes.io/", Product::Nginx),
    ("traefik.ingress.kubernetes.io/", Product::Traefik),
    ("projectcontour.io/", Product::Envoy),
    ("ingress.cilium.io/", Product::Envoy),
    ("alb.ingress.kubernetes.io/", Product::Alb),
    ("networking.gke.io/", Product::Gce),
    ("ingress.gcp.kubernetes.io/", Product::Gce),
    ("kubernetes.io/ingress.global-static-ip-name", Product::Gce),
];

/// Returns the class of an Ingress, a Gateway, a GatewayClass or a route of Gateway API.
pub fn class_of(object: &Value, related: &[&Value]) -> Class {
    match kind(object) {
        "Ingress" => of_ingress(object, related),
        "Gateway" => of_gateway(object, related),
        "GatewayClass" => of_controller(text(object, "/spec/controllerName")),
        _ => {
            let mut parents = list(object, "/spec/parentRefs").iter();
            let gateway = parents.find_map(|parent| parent_gateway(object, parent, related));
            gateway.map_or(Class::Unset, |gateway| of_gateway(gateway, related))
        }
    }
}

/// Guesses the product from a route's annotations, or from the name and namespace of its Gateway. Annotations of
/// several products say nothing, because charts often carry them all.
pub fn hinted_by(route: &Value) -> Option<Product> {
    let annotations = route.pointer("/metadata/annotations").and_then(Value::as_object);
    let mut products = ANNOTATIONS
        .iter()
        .filter(|(prefix, _)| annotations.is_some_and(|all| all.keys().any(|key| key.starts_with(prefix))))
        .map(|(_, product)| *product);
    if let Some(first) = products.next() {
        return products.all(|other| other == first).then_some(first);
    }
    list(route, "/spec/parentRefs").iter().find_map(|parent| {
        match of_name(&format!("{}/{}", text(parent, "/namespace"), text(parent, "/name"))) {
            Class::Known(product) => Some(product),
            Class::Foreign | Class::Unknown | Class::Unset => None,
        }
    })
}

/// Returns the IngressClass that an Ingress names, or else the default one.
#[must_use]
pub fn ingress_class<'a>(ingress: &Value, related: &[&'a Value]) -> Option<&'a Value> {
    match ingress_class_name(ingress) {
        Some(name) => find(related, "IngressClass", "", name),
        None => of_kind(related, "IngressClass", "")
            .into_iter()
            .find(|class| annotation(class, "ingressclass.kubernetes.io/is-default-class") == Some("true")),
    }
}

/// Returns the class in the annotation that preceded `ingressClassName`.
pub fn annotated_class(ingress: &Value) -> Option<&str> {
    annotation(ingress, "kubernetes.io/ingress.class").filter(|name| !name.is_empty())
}

fn ingress_class_name(ingress: &Value) -> Option<&str> {
    stated(ingress, "/spec/ingressClassName").or_else(|| annotated_class(ingress))
}

fn of_ingress(ingress: &Value, related: &[&Value]) -> Class {
    match ingress_class(ingress, related) {
        Some(class) => of_controller(text(class, "/spec/controller")),
        None => ingress_class_name(ingress).map_or(Class::Unset, of_name),
    }
}

fn of_gateway(gateway: &Value, related: &[&Value]) -> Class {
    let name = text(gateway, "/spec/gatewayClassName");
    match find(related, "GatewayClass", "", name) {
        Some(class) => of_controller(text(class, "/spec/controllerName")),
        None => of_name(name),
    }
}

fn of_controller(controller: &str) -> Class {
    match of_name(controller) {
        Class::Unknown => Class::Foreign,
        class => class,
    }
}

fn of_name(name: &str) -> Class {
    let has_any = |words: &[&str]| name.split(|c: char| !c.is_ascii_alphanumeric()).any(|word| words.contains(&word));
    WORDS.iter().find(|(words, _)| has_any(words)).map_or(Class::Unknown, |(_, class)| *class)
}
