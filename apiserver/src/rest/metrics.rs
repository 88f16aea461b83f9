//! The `metrics.k8s.io` API group, served as objects, lists and tables. In Kubernetes, metrics-server provides this
//! group.

use axum::extract::Request;
use axum::response::Response;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use squall_api::metrics::{GROUP, Metrics, VERSION};
use squall_api::quantity::{Milli, binary, decimal};
use squall_api::{Error, duration};

use super::accept::{Encoding, Format, Shape};
use super::objects::RequestHead;
use super::table::Include;
use crate::handlers::Handlers;
use crate::request::ResourceRef;

/// Serves the resource usage of pods or nodes.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let (parts, _) = request.into_parts();
    if !matches!(parts.method, Method::GET | Method::HEAD) {
        return Err(Error::no_such_method());
    }
    let mut head = RequestHead::read(handlers.clone(), &parts.uri, parts.headers)?;
    if head.writer.format.encoding == Encoding::Protobuf {
        // Clients that prefer protobuf also accept JSON.
        head.writer.format = Format::negotiate_text(&head.headers)?;
    }
    if head.query.flag("watch") {
        return Err(Error::method_not_allowed("watch", &format!("{}.{GROUP}", resource.kind.info().plural)));
    }
    let labels = head.query.text("labelSelector");
    let fields = head.query.text("fieldSelector");
    let metrics = handlers.metrics(&resource, labels, fields).await?;
    let kind = format!("{}Metrics", resource.kind.info().kind);
    let body = match (head.writer.format.shape, metrics.as_slice()) {
        (Shape::Table, metrics) => table(&kind, metrics, head.writer.include),
        (Shape::Metadata, [item]) if !resource.name.is_empty() => partial(item),
        (Shape::Metadata, metrics) => {
            let items: Vec<Value> = metrics.iter().map(partial).collect();
            json!({"kind": "PartialObjectMetadataList", "apiVersion": "meta.k8s.io/v1", "metadata": {}, "items": items})
        }
        (Shape::Objects, [item]) if !resource.name.is_empty() => object(&kind, item),
        (Shape::Objects, metrics) => json!({"kind": format!("{kind}List"), "apiVersion": format!("{GROUP}/{VERSION}"),
            "metadata": {}, "items": metrics}),
    };
    head.writer.value(&body, StatusCode::OK)
}

fn object(kind: &str, metrics: &Metrics) -> Value {
    let mut object = json!(metrics);
    object["kind"] = json!(kind);
    object["apiVersion"] = json!(format!("{GROUP}/{VERSION}"));
    object
}

fn partial(metrics: &Metrics) -> Value {
    json!({"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": metrics.metadata})
}

/// Returns the metrics as a table. As in Kubernetes, there is one column for each resource of the first row. An empty
/// table has no columns.
fn table(kind: &str, metrics: &[Metrics], include: Include) -> Value {
    let resources: Vec<&str> = metrics.first().map(|first| first.total().into_keys().collect()).unwrap_or_default();
    let column = |name: &str, format: &str| json!({"name": name, "type": "string", "format": format, "description": "", "priority": 0});
    let mut columns = Vec::new();
    if !metrics.is_empty() {
        columns.push(column("Name", "name"));
        columns.extend(resources.iter().map(|name| column(name, "quantity")));
        columns.push(column("Window", "duration"));
    }
    let row = |item: &Metrics| {
        let total = item.total();
        let amount = |name: &&str| amount(name, total.get(name).copied().unwrap_or_default());
        let mut cells = vec![item.metadata.name.clone()];
        cells.extend(resources.iter().map(amount));
        cells.push(duration::format(item.window));
        match include {
            Include::None => json!({"cells": cells}),
            Include::Metadata => json!({"cells": cells, "object": partial(item)}),
            Include::Object => json!({"cells": cells, "object": object(kind, item)}),
        }
    };
    let rows: Vec<Value> = metrics.iter().map(row).collect();
    json!({"kind": "Table", "apiVersion": "meta.k8s.io/v1", "metadata": {}, "columnDefinitions": columns, "rows": rows})
}

fn amount(resource: &str, amount: Milli) -> String {
    if resource == "memory" { binary(amount) } else { decimal(amount) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod() -> Metrics {
        let text = json!({"metadata": {"name": "web", "namespace": "a"}, "timestamp": "2026-01-02T03:04:05Z",
            "window": "15s", "containers": [
                {"name": "web", "usage": {"cpu": "12m", "memory": "20Mi"}},
                {"name": "log", "usage": {"cpu": "1m", "memory": "4Mi"}}]});
        serde_json::from_value(text).unwrap()
    }

    #[test]
    fn table_has_one_column_per_resource() {
        let table = table("PodMetrics", &[pod()], Include::None);
        let names: Vec<&Value> =
            table["columnDefinitions"].as_array().unwrap().iter().map(|column| &column["name"]).collect();
        assert_eq!(names, ["Name", "cpu", "memory", "Window"]);
        assert_eq!(table["rows"], json!([{"cells": ["web", "13m", "24Mi", "15s"]}]));
        assert_eq!(super::table("PodMetrics", &[], Include::None)["columnDefinitions"], json!([]));
    }

    #[test]
    fn metrics_object_has_kind_and_api_version() {
        let object = object("PodMetrics", &pod());
        assert_eq!((&object["kind"], &object["apiVersion"]), (&json!("PodMetrics"), &json!("metrics.k8s.io/v1beta1")));
        assert_eq!(object["containers"][0], json!({"name": "web", "usage": {"cpu": "12m", "memory": "20Mi"}}));
        assert_eq!(object["window"], "15s");
    }
}
