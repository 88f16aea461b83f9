//! Tests idempotent retries: a request that is repeated with the same ID is executed once and gets the original
//! response. A request that writes nothing is confirmed with the quorum.

use futures_util::future::join_all;
use serde_json::{Value, json};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::ConfigMap;
use squall_api::{Kind, Object, Resource};
use squall_client::{Client, DeleteRequest, Error, Reason, Reply, ResourceRef, WriteOptions, manifest};
use squall_tests::{Lab, Rest, holds, wait_for};

fn config_map(name: &str) -> ConfigMap {
    let mut map = ConfigMap::default();
    map.metadata.name = name.to_owned();
    map.data.insert("count".to_owned(), "1".to_owned());
    map
}

fn options(id: u8) -> WriteOptions {
    WriteOptions { request_id: vec![id; 16].into(), ..WriteOptions::default() }
}

fn version(object: &Object) -> String {
    object.meta().resource_version.clone()
}

#[tokio::test]
async fn every_verb_is_applied_once() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let client = &lab.client;
    let collection = ResourceRef::collection(Kind::ConfigMap, "default");
    let object = ResourceRef::object(Kind::ConfigMap, "default", "a");

    let create = async || {
        client.create(&collection, manifest(&config_map("a").into()), options(1)).await.unwrap().object().unwrap()
    };
    let created = create().await;
    assert_eq!(version(&create().await), version(&created));

    let mut changed = created.clone();
    changed.meta_mut().labels.insert("a".to_owned(), "b".to_owned());
    let update = async || client.update(&object, manifest(&changed), options(2)).await.unwrap().object().unwrap();
    let updated = update().await;
    assert_ne!(version(&updated), version(&created));
    assert_eq!(
        version(&update().await),
        version(&updated),
        "the retry must succeed despite its stale resource version"
    );

    let patch = json!({"data": {"count": "2"}});
    let patched = async || client.patch(&object, &patch, options(3)).await.unwrap().object().unwrap();
    assert_eq!(version(&patched().await), version(&patched().await));

    let delete = async || {
        let request = DeleteRequest { options: Some(options(4)), ..DeleteRequest::default() };
        client.delete(&object, request).await.unwrap()
    };
    let first = delete().await;
    let again = delete().await;
    assert!(first.deleted && again.deleted);
    assert_eq!(version(&again.object().unwrap()), version(&first.object().unwrap()));
    assert_eq!(again.object().unwrap().meta().uid, created.meta().uid);

    let other = client.delete(&object, DeleteRequest::default()).await.unwrap_err();
    assert!(other.is_not_found(), "a request with another ID should get NotFound: {other}");
}

#[tokio::test]
async fn generated_names_and_create_on_update_are_idempotent() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let client = &lab.client;
    let mut nameless = config_map("");
    nameless.metadata.generate_name = "a-".to_owned();
    let collection = ResourceRef::collection(Kind::ConfigMap, "default");
    let create = async || {
        client.create(&collection, manifest(&nameless.clone().into()), options(1)).await.unwrap().object().unwrap()
    };
    assert_eq!(create().await.meta().name, create().await.meta().name);

    // As in Kubernetes, an update of a missing Lease creates it.
    let mut lease = Lease::default();
    lease.metadata.name = "l".to_owned();
    let object = ResourceRef::object(Lease::KIND, "default", "l");
    let update =
        async || client.update(&object, manifest(&lease.clone().into()), options(2)).await.unwrap().object().unwrap();
    assert_eq!(version(&update().await), version(&update().await));
}

const DEPLOYMENT: &str = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true, replicas: 0,
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: a, image: a}]}}}}";

fn pod() -> Value {
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"containers": [{"name": "a", "image": "a"}]}})
}

fn json_manifest(object: &Value) -> squall_client::Manifest {
    squall_client::Manifest { encoding: Some(squall_client::Encoding::Json(object.to_string().into())) }
}

/// Sends the write with this number. Together, they cover every verb and the subresources with code of their own.
async fn write(client: &Client, number: u8) -> Result<Reply, Error> {
    let map = ResourceRef::object(Kind::ConfigMap, "default", "a");
    let [web, pod_p] =
        [(Kind::Deployment, "web"), (Kind::Pod, "p")].map(|(kind, name)| ResourceRef::object(kind, "default", name));
    let create =
        async |kind, object| client.create(&ResourceRef::collection(kind, "default"), object, options(number)).await;
    let delete =
        DeleteRequest { options: Some(options(number)), grace_period_seconds: Some(0), ..DeleteRequest::default() };
    let applied = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"b": "c"}});
    let manager = WriteOptions { field_manager: "test".to_owned(), ..options(number) };
    match number {
        0 | 5 => create(Kind::ConfigMap, manifest(&config_map("a").into())).await,
        1 => client.patch(&map, &json!({"data": {"count": "2"}}), options(number)).await,
        2 => client.update(&map, manifest(&config_map("a").into()), options(number)).await,
        3 => client.apply(&map, applied.to_string().into(), false, manager).await,
        4 => client.delete(&map, delete).await,
        6 | 7 => client.patch(&web.subresource("scale"), &json!({"spec": {"replicas": number}}), options(number)).await,
        8 | 12 | 14 => create(Kind::Pod, json_manifest(&pod())).await,
        9 => client.patch(&pod_p.subresource("status"), &json!({"status": {"message": "a"}}), options(number)).await,
        10 => {
            client
                .create(
                    &pod_p.subresource("binding"),
                    json_manifest(&json!({"target": {"name": "n"}})),
                    options(number),
                )
                .await
        }
        11 => client.delete(&pod_p, delete).await,
        _ => {
            client
                .create(
                    &pod_p.subresource("eviction"),
                    json_manifest(&json!({"metadata": {"name": "p"}})),
                    options(number),
                )
                .await
        }
    }
}

#[tokio::test]
async fn repeated_write_gets_its_first_reply_from_every_member_after_later_writes() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    lab.create(DEPLOYMENT).await.unwrap();
    let mut replies = Vec::new();
    for number in 0..=14 {
        replies.push(write(&lab.client, number).await.unwrap_or_else(|error| panic!("write {number}: {error}")));
    }
    let stored = async || {
        [lab.list(Kind::ConfigMap).await.unwrap(), lab.list(Kind::Pod).await.unwrap()]
            .map(|all| Vec::from_iter(all.iter().map(|it| it.meta().uid.clone())))
    };
    let before = stored().await;
    for member in 0..3 {
        for (number, first) in (0..).zip(&replies) {
            let again = write(&lab.client.with_first_endpoint(member), number).await.unwrap();
            assert_eq!((&again.object, again.deleted), (&first.object, first.deleted), "write {number} at {member}");
        }
    }
    assert_eq!(stored().await, before);
}

#[tokio::test]
async fn request_that_was_refused_or_changed_nothing_never_writes_later() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let client = &lab.client;
    let map = ResourceRef::object(Kind::ConfigMap, "default", "a");
    let patch = async |id, count: &str| client.patch(&map, &json!({"data": {"count": count}}), options(id)).await;
    assert!(patch(1, "2").await.unwrap_err().is_not_found());
    write(client, 0).await.unwrap();
    patch(2, "1").await.unwrap();
    patch(3, "3").await.unwrap();
    for (id, count) in [(1, "2"), (2, "1")] {
        let error = patch(id, count).await.unwrap_err();
        assert!(error.is(Reason::Expired) && error.to_string().contains("was not applied"), "{error}");
    }
    let other = ResourceRef::object(Kind::ConfigMap, "default", "other");
    assert!(client.patch(&other, &json!({}), options(3)).await.unwrap_err().is(Reason::BadRequest));
}

#[tokio::test]
async fn client_is_told_when_the_first_reply_is_gone() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let map = ResourceRef::object(Kind::ConfigMap, "default", "a");
    write(&lab.client, 0).await.unwrap();
    for number in 0..12 {
        let patch = json!({"data": {"count": number.to_string().repeat(1_000_000)[..1_000_000]}});
        lab.client.patch(&map, &patch, WriteOptions::default()).await.unwrap();
    }
    let error = write(&lab.client, 0).await.unwrap_err();
    assert!(error.is(Reason::Expired) && error.to_string().contains("was applied"), "{error}");
}

#[tokio::test]
async fn unconditional_writes_to_one_object_never_conflict() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let map = ResourceRef::object(Kind::ConfigMap, "default", "a");
    let apply = async |number: usize| {
        let config = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {number.to_string(): ""}});
        let options = WriteOptions { field_manager: number.to_string(), ..WriteOptions::default() };
        lab.client.with_first_endpoint(number).apply(&map, config.to_string().into(), false, options).await.unwrap();
    };
    join_all((0..30).map(apply)).await;
    let stored = Object::from_any(&lab.client.get(&map, "").await.unwrap()).unwrap();
    assert_eq!(ConfigMap::try_from(stored).unwrap().data.len(), 30);
}

#[tokio::test]
async fn member_that_is_cut_off_decides_nothing() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let leader = lab.raft_leader().await.unwrap();
    let follower = lab.cluster.members().into_iter().find(|member| *member != leader).unwrap();
    let old = write(&lab.client, 0).await.unwrap().object().unwrap();
    let rest = Rest::for_member(&lab, follower.index).unwrap();
    let maps = "/api/v1/namespaces/default/configmaps";
    let (_, shown) = rest.send("GET", &format!("{maps}/a"), "", &Value::Null).await.unwrap();
    assert_eq!(shown["metadata"]["resourceVersion"], version(&old));
    lab.ctl().unwrap().succeed(&format!("fault cut {follower} apiservers")).await.unwrap();
    let (json, merge) = ("application/json", "application/merge-patch+json");
    let outdated = json!({"metadata": {"name": "a", "resourceVersion": "1"}});
    let requests = [
        ("PUT", "/a", json, shown.clone()),
        ("PUT", "/a", json, outdated),
        ("PUT", "/b", json, json!({"metadata": {"name": "b", "resourceVersion": "1"}})),
        ("PATCH", "/a", merge, json!({"data": {"count": "1"}})),
        ("PATCH", "/a?dryRun=All", merge, json!({"data": {"count": "2"}})),
        ("POST", "", json, json!({"metadata": {"name": "a"}})),
        ("POST", "?dryRun=All", json, json!({"metadata": {"name": "b"}})),
        ("DELETE", "/b", json, json!({"preconditions": {"resourceVersion": "1"}})),
        ("DELETE", "/a", json, json!({"preconditions": {"resourceVersion": "1"}})),
        ("DELETE", "/a", json, json!({"preconditions": {"uid": "other"}})),
    ];
    for (method, path, content_type, body) in requests {
        let (code, reply) = rest.send(method, &format!("{maps}{path}"), content_type, &body).await.unwrap();
        assert_eq!(code, 503, "{method} {path} {body}: {reply}");
    }
    // The log says once what has changed.
    let log = || std::fs::read_to_string(lab.cluster.log(leader)).unwrap();
    wait_for("the leader's warning", || async { holds(log().contains("a follower does not respond"), log()) })
        .await
        .unwrap();
    assert_eq!(log().matches(" WARN ").count(), 1, "{}", log());
}
