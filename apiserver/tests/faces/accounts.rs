//! Tests what a pod gets from its service account, and how others verify its token.

use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{DecodingKey, Validation};
use serde_json::{Value, json};

use crate::server::Server;

const ACCOUNTS: &str = "/api/v1/namespaces/rest/serviceaccounts";

async fn create_pod(server: &Server, mut spec: Value) -> Value {
    spec["containers"] = json!([{"name": "a", "image": "a"}]);
    server.create("/api/v1/namespaces/rest/pods", json!({"metadata": {"generateName": "a-"}, "spec": spec})).await
}

#[tokio::test]
async fn pod_overrides_the_automount_setting_of_its_account() {
    let server = Server::start().await;
    for (of_account, of_pod, expected) in
        [(None, None, true), (Some(false), None, false), (Some(false), Some(true), true), (None, Some(false), false)]
    {
        let account = json!({"metadata": {"generateName": "a-"}, "automountServiceAccountToken": of_account,
            "imagePullSecrets": [{"name": "login"}]});
        let name = &server.create(ACCOUNTS, account).await["metadata"]["name"];
        let pod =
            create_pod(&server, json!({"serviceAccountName": name, "automountServiceAccountToken": of_pod})).await;
        assert_eq!(pod["spec"]["volumes"][0]["projected"].is_object(), expected, "{pod}");
        assert_eq!(pod["spec"]["imagePullSecrets"][0]["name"], "login");
        // Kubelets rely on recognizing the volume after defaulting.
        let mut spec = serde_json::from_value(pod["spec"].clone()).unwrap();
        squall_api::token_volume::collapse(&mut spec);
        assert_eq!(spec.volumes, []);
    }
}

#[tokio::test]
async fn node_reads_only_the_accounts_of_its_pods() {
    let server = Server::start().await;
    create_pod(&server, json!({"nodeName": "a"})).await;
    for (user, account, code) in
        [("system:node:a", "default", 200), ("system:node:a", "other", 403), ("system:node:b", "default", 403)]
    {
        let headers = [("impersonate-user", user), ("impersonate-group", "system:nodes")];
        assert_eq!(server.get(&format!("{ACCOUNTS}/{account}"), &headers).await.status(), code, "{user} {account}");
    }
}

#[tokio::test]
async fn pod_token_names_its_node_and_verifies_with_the_published_key() {
    let server = Server::start().await;
    let node = server.create("/api/v1/nodes", json!({"metadata": {"name": "a"}})).await;
    let pod = create_pod(&server, json!({"nodeName": "a"})).await;
    let bound = json!({"apiVersion": "v1", "kind": "Pod", "name": pod["metadata"]["name"]});
    let issued = server.create(&format!("{ACCOUNTS}/default/token"), json!({"spec": {"boundObjectRef": bound}})).await;
    let token = issued["status"]["token"].as_str().unwrap();
    let review = server.create("/apis/authentication.k8s.io/v1/tokenreviews", json!({"spec": {"token": token}})).await;
    for field in ["name", "uid"] {
        let extra = &review["status"]["user"]["extra"][format!("authentication.kubernetes.io/node-{field}")];
        assert_eq!(extra[0], node["metadata"][field]);
    }

    let account = [("impersonate-user", "system:serviceaccount:rest:default")];
    let configuration = server.read("/.well-known/openid-configuration", &account).await;
    let issuer = configuration["issuer"].as_str().unwrap();
    let path = configuration["jwks_uri"].as_str().unwrap().strip_prefix(issuer).unwrap();
    assert_eq!(server.get(path, &[("impersonate-user", "eve")]).await.status(), 403);
    let keys: JwkSet = serde_json::from_value(server.read(path, &account).await).unwrap();
    let header = jsonwebtoken::decode_header(token).unwrap();
    let key = DecodingKey::from_jwk(keys.find(&header.kid.unwrap()).unwrap()).unwrap();
    let mut validation = Validation::new(header.alg);
    validation.set_audience(&[issuer]);
    assert_eq!(jsonwebtoken::decode::<Value>(token, &key, &validation).unwrap().claims["iss"], issuer);
}

#[tokio::test]
async fn mirror_pod_cannot_name_an_account() {
    let server = Server::start().await;
    for (account, expected) in [("missing", 403), ("", 201)] {
        let pod = json!({"metadata": {"name": "a", "annotations": {"kubernetes.io/config.mirror": "a"}},
            "spec": {"nodeName": "a", "serviceAccountName": account, "containers": [{"name": "a", "image": "a"}]}});
        let (code, body) =
            server.http("POST", "/api/v1/namespaces/rest/pods", "application/json", pod.to_string()).await;
        assert_eq!(code, expected, "{body}");
    }
}
