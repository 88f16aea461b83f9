//! Tests gRPC and REST against one in-process apiserver. The same request must give the same object or error over both
//! interfaces. Every request must get a response, and all pages of a list must have the same revision.

#![expect(clippy::unwrap_used, reason = "a test should panic on failure")]

mod accounts;
mod aggregation;
mod contention;
mod enrollment;
mod late_repeats;
mod pod_server;
mod proxy;
mod server;
mod wire;

use axum::body::Body;
use bytes::Bytes;
use futures_util::StreamExt;
use proptest::prelude::*;
use prost::Message;
use serde_json::{Value, json};
use squall_api::Object;
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::manifest::Encoding;
use squall_proto::squall::api::v1::objects_server::Objects;
use squall_proto::squall::api::v1::operation::Write;
use squall_proto::squall::api::v1::write_reply::Outcome;
use squall_server::identity::Caller;

use server::Server;

fn as_server<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.extensions_mut().insert(Caller::server());
    request
}

/// A request for either interface.
#[derive(Debug, Clone)]
enum Call {
    Create(Value),
    Update(Value),
    Patch(&'static str, String),
    Delete,
    Get,
}

const NAME: &str = "kubia";

impl Call {
    async fn over_rest(&self, server: &Server, plural: &str) -> Value {
        let collection = format!("/apis/apps/v1/namespaces/rest/{plural}");
        let object_path = format!("{collection}/{NAME}");
        let json = "application/json";
        let (_, response) = match self {
            Self::Create(object) => server.http("POST", &collection, json, object.to_string()).await,
            Self::Update(object) => server.http("PUT", &object_path, json, object.to_string()).await,
            Self::Patch(content_type, patch) => server.http("PATCH", &object_path, content_type, patch.clone()).await,
            Self::Delete => {
                server.http("DELETE", &object_path, json, json!({"propagationPolicy": "Background"}).to_string()).await
            }
            Self::Get => server.http("GET", &object_path, json, Body::empty()).await,
        };
        response
    }

    async fn over_grpc(&self, server: &Server, plural: &str) -> Value {
        let resource = |name: &str| {
            Some(proto::Resource {
                group: "apps".to_owned(),
                version: "v1".to_owned(),
                plural: plural.to_owned(),
                namespace: "grpc".to_owned(),
                name: name.to_owned(),
                subresource: String::new(),
            })
        };
        let manifest = |object: &Value| {
            Some(proto::Manifest { encoding: Some(Encoding::Json(object.to_string().into_bytes().into())) })
        };
        let options = None;
        let grpc = &server.grpc;
        let response = match self.clone() {
            Self::Create(object) => {
                let manifest = manifest(&object);
                grpc.create(as_server(proto::CreateRequest { resource: resource(""), manifest, options })).await
            }
            Self::Update(object) => {
                let manifest = manifest(&object);
                grpc.update(as_server(proto::UpdateRequest { resource: resource(NAME), manifest, options })).await
            }
            Self::Patch(content_type, patch) => {
                let content_type = content_type.to_owned();
                let patch = patch.into_bytes().into();
                let request =
                    proto::PatchRequest { resource: resource(NAME), content_type, patch, options, force: false };
                grpc.patch(as_server(request)).await
            }
            Self::Delete => {
                let propagation_policy = "Background".to_owned();
                let request =
                    proto::DeleteRequest { resource: resource(NAME), propagation_policy, ..Default::default() };
                grpc.delete(as_server(request)).await
            }
            Self::Get => {
                grpc.get(as_server(proto::GetRequest { resource: resource(NAME), ..Default::default() })).await
            }
        };
        match response {
            Ok(reply) => {
                let reply = reply.into_inner();
                match reply.deleted {
                    // REST responds to the removal of a Deployment with a Status.
                    true => json!({"status": "Success"}),
                    false => Object::from_any(&reply.object.unwrap()).unwrap().to_json(),
                }
            }
            Err(status) => {
                let sent = squall_proto::meta::v1::Status::decode(status.details()).unwrap();
                let mut json = serde_json::to_value(&sent).unwrap();
                json["kind"] = "Status".into();
                json["apiVersion"] = "v1".into();
                json
            }
        }
    }
}

/// Removes the fields that differ between the gRPC object and the REST object, such as the UID and the namespace.
fn comparable(mut response: Value) -> Value {
    if response.get("status") == Some(&json!("Success")) {
        return json!({"status": "Success"});
    }
    for field in ["uid", "resourceVersion", "creationTimestamp", "namespace", "managedFields"] {
        if let Some(metadata) = response["metadata"].as_object_mut() {
            metadata.remove(field);
        }
    }
    let text = response.to_string().replace("/grpc/", "/NAMESPACE/").replace("/rest/", "/NAMESPACE/");
    serde_json::from_str(&text).unwrap()
}

fn deployment() -> impl Strategy<Value = Value> {
    (-1_i32..4, "[a-z]{0,3}", prop::bool::ANY, prop::option::of("[a-z]{1,4}")).prop_map(
        |(replicas, label, matching, unknown)| {
            let other = if matching { label.clone() } else { "other".to_owned() };
            let mut object = json!({
                "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": NAME},
                "spec": {
                    "replicas": replicas,
                    "selector": {"matchLabels": {"app": label}},
                    "template": {
                        "metadata": {"labels": {"app": other}},
                        "spec": {"containers": [{"name": "c", "image": "i:1"}]},
                    },
                },
            });
            if let Some(unknown) = unknown {
                object["spec"][unknown.as_str()] = json!(1);
            }
            object
        },
    )
}

fn patch() -> impl Strategy<Value = Call> {
    let merge = (-1_i32..4).prop_map(|replicas| json!({"spec": {"replicas": replicas}}).to_string());
    let strategic = "[a-z:0-9]{0,4}".prop_map(|image| {
        json!({"spec": {"template": {"spec": {"containers": [{"name": "c", "image": image}]}}}}).to_string()
    });
    let operations = (0_i32..3)
        .prop_map(|replicas| json!([{"op": "test", "path": "/spec/replicas", "value": replicas}]).to_string());
    let garbage = "[\\[\\]{}\",:a0]{0,6}";
    prop_oneof![
        merge.prop_map(|patch| Call::Patch("application/merge-patch+json", patch)),
        strategic.prop_map(|patch| Call::Patch("application/strategic-merge-patch+json", patch)),
        operations.prop_map(|patch| Call::Patch("application/json-patch+json", patch)),
        garbage.prop_map(|patch| Call::Patch("application/merge-patch+json", patch)),
        garbage.prop_map(|patch| Call::Patch("application/x-unknown", patch)),
    ]
}

fn call() -> impl Strategy<Value = Call> {
    prop_oneof![
        3 => deployment().prop_map(Call::Create),
        3 => deployment().prop_map(Call::Update),
        4 => patch(),
        1 => Just(Call::Delete),
        1 => Just(Call::Get),
    ]
}

#[test]
fn grpc_and_rest_give_the_same_result() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let server = runtime.block_on(Server::start());
    let config = ProptestConfig { cases: 60, failure_persistence: None, ..ProptestConfig::default() };
    proptest!(config, |(calls in prop::collection::vec(call(), 1..12))| {
            runtime.block_on(async {
                for call in &calls {
                    let grpc = comparable(call.over_grpc(&server, "deployments").await);
    let rest = comparable(call.over_rest(&server, "deployments").await);
                    prop_assert_eq!(grpc, rest, "{:?}", call);
                }
                Ok(())
            })?;
        });
}

#[tokio::test]
async fn malformed_requests_get_status_responses() {
    let server = Server::start().await;
    let path = "/api/v1/namespaces/rest/configmaps";
    let deep = format!("{}1{}", "{\"a\":".repeat(10_000), "}".repeat(10_000));
    let labels: String = (0..50_000).map(|n| format!("\"l{n}\":\"v\",")).collect();
    let many = format!("{{\"metadata\":{{\"name\":\"x\",\"labels\":{{{}\"z\":\"{}\"}}}}}}", labels, "v".repeat(64));
    let cases: Vec<(&str, Vec<u8>, u16)> = vec![
        ("application/json", vec![b' '; (3 << 20) + 1], 413),
        ("application/json", deep.into_bytes(), 400),
        ("application/json", b"\xff\xfe".to_vec(), 400),
        ("application/json", Vec::new(), 400),
        ("application/json", many.into_bytes(), 422),
        ("application/yaml", b"a: &a [*a, *a]".to_vec(), 400),
        ("application/yaml", b"\xff".to_vec(), 400),
        ("application/vnd.kubernetes.protobuf", b"k8s\0\xff\xff\xff".to_vec(), 400),
        ("application/vnd.kubernetes.protobuf", b"nonsense".to_vec(), 400),
        ("text/html", b"<p>".to_vec(), 415),
    ];
    for (content_type, body, expected) in cases {
        let size = body.len();
        let (code, response) = server.http("POST", path, content_type, body).await;
        assert_eq!((code, &response["kind"]), (expected, &json!("Status")), "{content_type}, {size} bytes: {response}");
    }
    for (method, path, expected) in [
        ("GET", "/api/v1/pods?limit=many", 400),
        ("GET", "/api/v1/pods?continue=nonsense", 400),
        ("GET", "/api/v1/pods?labelSelector=a%20b%20c", 400),
        ("GET", "/api/v1/pods?resourceVersion=x", 400),
        ("GET", "/api/v1/pods?resourceVersionMatch=Exact", 422),
        ("POST", "/api/v1/namespaces/rest/pods/x", 405),
        ("TRACE", "/api/v1/pods", 405),
        ("GET", "/api/v1/namespaces/rest/pods/%ff", 404),
    ] {
        let (code, response) = server.http(method, path, "application/json", Body::empty()).await;
        assert_eq!(code, expected, "{method} {path}: {response}");
    }
    let (code, _) = server.http("GET", "/api/v1/pods", "", Body::empty()).await;
    assert_eq!(code, 200, "the server still responds");
}

#[tokio::test]
async fn paginated_list_has_one_revision() {
    let server = Server::start().await;
    let path = "/api/v1/namespaces/rest/configmaps";
    for number in 0..7 {
        let object = json!({"metadata": {"name": format!("c{number}")}});
        server.http("POST", path, "application/json", object.to_string()).await;
    }
    let (_, whole) = server.http("GET", path, "", Body::empty()).await;
    let revision = whole["metadata"]["resourceVersion"].as_str().unwrap().to_owned();
    let mut names = Vec::new();
    let mut token = String::new();
    loop {
        let (_, page) = server.http("GET", &format!("{path}?limit=3&continue={token}"), "", Body::empty()).await;
        assert_eq!(page["metadata"]["resourceVersion"], revision.as_str());
        names.extend(page["items"].as_array().unwrap().iter().map(|item| item["metadata"]["name"].clone()));
        // Changes made meanwhile do not affect this list.
        server.http("DELETE", &format!("{path}/c{}", 6 - names.len() % 3), "", Body::empty()).await;
        match page["metadata"]["continue"].as_str() {
            Some(next) if !next.is_empty() => next.clone_into(&mut token),
            _ => break,
        }
    }
    let expected: Vec<Value> =
        whole["items"].as_array().unwrap().iter().map(|i| i["metadata"]["name"].clone()).collect();
    assert_eq!(names, expected);
    let exact = format!("{path}?resourceVersion={revision}&resourceVersionMatch=Exact");
    let (_, then) = server.http("GET", &exact, "", Body::empty()).await;
    assert_eq!(then, whole, "an earlier revision can be read");
    assert!(server.registry.member().status().leader.is_some());
}

#[tokio::test]
async fn event_expires_one_hour_after_last_seen() {
    let server = Server::start().await;
    let path = "/api/v1/namespaces/rest/events";
    let event = json!({
        "metadata": {"name": "old"}, "reason": "Seen", "type": "Normal",
        "involvedObject": {"kind": "Pod", "name": "x", "namespace": "rest"},
    });
    let (code, response) = server.http("POST", path, "application/json", event.to_string()).await;
    assert_eq!(code, 201, "{response}");
    let after = |minutes| squall_platform::time::now() + jiff::SignedDuration::from_mins(minutes);
    assert_eq!(server.registry.expire_events(after(59)).await.unwrap(), 0);
    assert_eq!(server.http("GET", &format!("{path}/old"), "", Body::empty()).await.0, 200);
    assert_eq!(server.registry.expire_events(after(61)).await.unwrap(), 1);
    assert_eq!(server.http("GET", &format!("{path}/old"), "", Body::empty()).await.0, 404);
}

/// Sends writes in one call. Returns the outcome of each: the object's name, or the error.
async fn write_batch(
    server: &Server,
    caller: Caller,
    operations: Vec<proto::Operation>,
) -> Vec<Result<String, String>> {
    let operations = operations.iter().map(|operation| operation.encode_to_vec().into()).collect();
    let mut request = tonic::Request::new(proto::WriteRequest { operations });
    request.extensions_mut().insert(caller);
    let replies = server.grpc.write(request).await.unwrap().into_inner().map(Result::unwrap).collect::<Vec<_>>().await;
    let mut outcomes: Vec<_> = replies.into_iter().map(|reply| (reply.place, reply.outcome.unwrap())).collect();
    outcomes.sort_by_key(|(index, _)| *index);
    let text = |outcome| match outcome {
        Outcome::Reply(reply) => Ok(Object::from_any(&reply.object.unwrap()).unwrap().meta().name.clone()),
        Outcome::Failure(failure) => Err(failure.message),
    };
    outcomes.into_iter().map(|(_, outcome)| text(outcome)).collect()
}

#[tokio::test]
async fn batched_writes_have_individual_outcomes() {
    let server = Server::start().await;
    let create = |plural: &str, name: &str| {
        let resource = proto::Resource {
            version: "v1".to_owned(),
            plural: plural.to_owned(),
            namespace: if plural == "nodes" { String::new() } else { "grpc".to_owned() },
            ..proto::Resource::default()
        };
        let json = json!({"metadata": {"name": name}}).to_string().into();
        let manifest = Some(proto::Manifest { encoding: Some(Encoding::Json(json)) });
        let request = proto::CreateRequest { resource: Some(resource), manifest, options: None };
        proto::Operation { write: Some(Write::Create(request)), impersonation: None }
    };
    let operations = vec![create("configmaps", "a"), create("configmaps", "B"), create("configmaps", "c")];
    let outcomes = write_batch(&server, Caller::server(), operations).await;
    assert_eq!((&outcomes[0], &outcomes[2]), (&Ok("a".to_owned()), &Ok("c".to_owned())));
    assert!(outcomes[1].as_ref().unwrap_err().contains("ConfigMap \"B\" is invalid"), "{outcomes:?}");
    assert_eq!(
        write_batch(&server, Caller::server(), vec![create("configmaps", "a")]).await,
        [Err("configmaps \"a\" already exists".to_owned())]
    );

    // A multi-node kubelet (one process that runs several nodes) may only write for its own nodes, here node-0 and
    // node-1.
    let node = |name: &str| {
        let user = format!("system:node:{name}");
        let groups = vec!["system:nodes".to_owned()];
        proto::Operation { impersonation: Some(proto::Impersonation { user, groups }), ..create("nodes", name) }
    };
    let multi_node = || Caller::new("system:node-crowd:0..2", &["system:node-crowds"]);
    let outcomes =
        write_batch(&server, multi_node(), vec![node("node-1"), node("node-2"), create("nodes", "node-0")]).await;
    assert_eq!(outcomes[0], Ok("node-1".to_owned()));
    assert!(outcomes[1].as_ref().unwrap_err().contains("cannot impersonate resource \"users\""), "{outcomes:?}");
    assert!(outcomes[2].as_ref().unwrap_err().contains("cannot create resource \"nodes\""), "{outcomes:?}");

    let many = proto::WriteRequest { operations: vec![Bytes::new(); 257] };
    let rejected = server.grpc.write(as_server(many)).await.err().unwrap();
    assert!(rejected.message().contains("at most 256 writes"), "{rejected}");
}
