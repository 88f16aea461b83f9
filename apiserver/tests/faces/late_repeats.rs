//! Tests that a write is not executed again after the store has forgotten its request ID.

use futures_util::future::join_all;
use serde_json::json;
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::manifest::Encoding;
use squall_proto::squall::api::v1::objects_server::Objects;
use squall_server::grpc::REQUEST_AGE;

use crate::as_server;
use crate::server::Server;

/// Creates a ConfigMap with a generated name, and returns the warnings.
async fn create(server: &Server, id: u8, age: Option<&str>) -> Result<Vec<String>, tonic::Status> {
    let [version, plural, namespace] = ["v1", "configmaps", "grpc"].map(str::to_owned);
    let json = json!({"metadata": {"generateName": "once-"}}).to_string().into();
    let mut request = as_server(proto::CreateRequest {
        resource: Some(proto::Resource { version, plural, namespace, ..proto::Resource::default() }),
        manifest: Some(proto::Manifest { encoding: Some(Encoding::Json(json)) }),
        options: Some(proto::WriteOptions { request_id: vec![id; 16].into(), ..proto::WriteOptions::default() }),
    });
    if let Some(age) = age {
        request.metadata_mut().insert(REQUEST_AGE, age.parse().unwrap());
    }
    Ok(server.grpc.create(request).await?.into_inner().warnings)
}

#[tokio::test]
async fn forgotten_write_is_refused_with_and_without_its_age() {
    let server = Server::start().await;
    assert!(create(&server, 1, None).await.unwrap()[0].contains(REQUEST_AGE));
    // Each closed request takes one place in the store's memory.
    for round in 0..17_u128 {
        let close = async |number: u128| server.registry.close((round << 16 | number).to_be_bytes()).await.unwrap();
        join_all((0..1_000).map(close)).await;
    }
    for age in [None, Some("soon"), Some("3600000")] {
        let error = create(&server, 1, age).await.unwrap_err();
        assert_eq!(error.message().contains(REQUEST_AGE), age != Some("3600000"), "{error}");
    }
    assert_eq!(create(&server, 2, Some("0")).await.unwrap(), [""; 0]);
    // A write that the store remembers needs no age.
    create(&server, 2, None).await.unwrap();
    let stored = server.read("/api/v1/namespaces/grpc/configmaps", &[]).await;
    assert_eq!(stored["items"].as_array().unwrap().len(), 2, "{stored}");
}
