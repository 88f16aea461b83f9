//! Tests service account tokens. Every apiserver (member) accepts them. A token becomes invalid when its account, or
//! the object that it is bound to, is deleted.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::{Value, json};
use squall_client::Kubeconfig;
use squall_tests::raw::{Identity, RawClient};
use squall_tests::{Lab, wait_for};

const REVIEWS: &str = "/apis/authentication.k8s.io/v1/tokenreviews";
const TOKEN: &str = "/api/v1/namespaces/default/serviceaccounts/robot/token";

fn raw(lab: &Lab) -> RawClient {
    RawClient::new(Kubeconfig::read(&lab.cluster.kubeconfig()).unwrap().current().unwrap()).unwrap()
}

async fn post(raw: &RawClient, path: &str, body: &Value) -> (u16, Value) {
    let body = body.to_string();
    let (code, response) =
        raw.request(Identity::User, "POST", path, "application/json", body.as_bytes()).await.unwrap();
    let text = response.split_once("\r\n\r\n").map_or("", |(_, body)| body);
    (code, serde_json::from_str(text).unwrap_or(Value::Null))
}

/// Returns the status code of a request that has a bearer token and no client certificate.
async fn status_with_token(raw: &RawClient, token: &str, path: &str) -> u16 {
    let raw = raw.with_header(&format!("Authorization: Bearer {token}"));
    raw.request(Identity::Anonymous, "GET", path, "application/json", b"").await.unwrap().0
}

#[tokio::test]
async fn token_grants_account_rights_on_every_member() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let raw = raw(&lab);
    ctl.succeed("create sa robot").await.unwrap();
    ctl.succeed("create role reader --verb=get,list --resource=configmaps").await.unwrap();
    ctl.succeed("create rolebinding readers --role=reader --serviceaccount=default:robot").await.unwrap();
    let kubeconfig = ctl.succeed("create token robot -o kubeconfig").await.unwrap().stdout;
    let file = lab.cluster.dir().join("robot.kubeconfig");
    std::fs::write(&file, kubeconfig).unwrap();
    let as_robot = |args: &str, member: usize| {
        format!("--kubeconfig {} -s {} {args}", file.display(), lab.cluster.apiserver_url(member))
    };
    for member in 0..3 {
        let allowed = wait_for("the member to authorize the account", || async {
            let output = ctl.run(&as_robot("get cm -o name", member)).await.unwrap();
            if output.code == 0 { Ok(output.stdout) } else { Err(output.stderr) }
        });
        assert_eq!(allowed.await.unwrap(), "configmap/kube-root-ca.crt\n");
        let rejected = ctl.run(&as_robot("get secrets", member)).await.unwrap();
        let name = "User \"system:serviceaccount:default:robot\" cannot list resource \"secrets\"";
        assert!(rejected.code == 1 && rejected.stderr.contains(name), "{rejected:?}");
    }
    // The signing key is persistent, so a restarted member accepts the same tokens.
    ctl.succeed("fault restart apiserver-0 --dir .squall").await.unwrap();
    let restarted = wait_for("the restarted member", || async {
        let output = ctl.run(&as_robot("get cm -o name", 0)).await.unwrap();
        if output.code == 0 { Ok(()) } else { Err(output.stderr) }
    });
    restarted.await.unwrap();

    let token = ctl.succeed("create token robot").await.unwrap().stdout;
    let maps = "/api/v1/namespaces/default/configmaps";
    assert_eq!(status_with_token(&raw, token.trim(), maps).await, 200);
    ctl.succeed("delete sa robot").await.unwrap();
    let revoked = wait_for("the token to be rejected", || async {
        let code = status_with_token(&raw, token.trim(), maps).await;
        if code == 401 { Ok(()) } else { Err(code) }
    });
    revoked.await.unwrap();
    ctl.succeed("create sa robot").await.unwrap();
    assert_eq!(
        status_with_token(&raw, token.trim(), maps).await,
        401,
        "the token belongs to a deleted account with the same name"
    );
}

#[tokio::test]
async fn invalid_token_is_rejected_not_treated_as_anonymous() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let raw = raw(&lab);
    ctl.succeed("create sa robot").await.unwrap();
    let token = ctl.succeed("create token robot").await.unwrap().stdout;
    let (head, tail) = token.trim().rsplit_once('.').unwrap();
    let forged = format!("{head}.{}", tail.chars().rev().collect::<String>());
    for bad in ["x", "a.b.c", &forged, &"x".repeat(20_000)] {
        assert_eq!(status_with_token(&raw, bad, "/version").await, 401, "{bad:.30}");
    }
    let other = raw.with_header("Authorization: Basic YTpi");
    assert_eq!(other.request(Identity::Anonymous, "GET", "/version", "", b"").await.unwrap().0, 200, "another scheme");
    assert_eq!(status_with_token(&raw, token.trim(), "/version").await, 200);
}

#[tokio::test]
async fn token_request_and_token_review_match_kubernetes() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let raw = raw(&lab);
    ctl.succeed("create sa robot").await.unwrap();
    let review = async |token: &str, audiences: &[&str]| {
        post(&raw, REVIEWS, &json!({"spec": {"token": token, "audiences": audiences}})).await.1["status"].clone()
    };
    let (code, issued) = post(&raw, TOKEN, &json!({"spec": {"audiences": ["vault"], "expirationSeconds": 700}})).await;
    assert_eq!((code, &issued["kind"], &issued["metadata"]["name"]), (201, &json!("TokenRequest"), &json!("robot")));
    let token = issued["status"]["token"].as_str().unwrap();
    let vault_review = review(token, &["vault", "x"]).await;
    assert_eq!((&vault_review["authenticated"], &vault_review["audiences"]), (&json!(true), &json!(["vault"])));
    assert_eq!(vault_review["user"]["username"], "system:serviceaccount:default:robot");
    let rejected = review(token, &[]).await;
    assert!(
        rejected["authenticated"].is_null() && rejected["error"] == "the token is for a different audience",
        "{rejected}"
    );
    assert_eq!(status_with_token(&raw, token, "/version").await, 401);
    for (spec, expected) in [(json!({"expirationSeconds": 60}), 422), (json!({"boundObjectRef": {"kind": "Job"}}), 400)]
    {
        assert_eq!(post(&raw, TOKEN, &json!({"spec": spec})).await.0, expected, "{spec}");
    }
    let unknown_account_path = TOKEN.replace("robot", "nobody");
    assert_eq!(post(&raw, &unknown_account_path, &json!({})).await.0, 404);

    lab.create(
        "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {serviceAccountName: robot, \
         terminationGracePeriodSeconds: 0, containers: [{name: a, image: registry.k8s.io/pause}]}}",
    )
    .await
    .unwrap();
    let bound = json!({"spec": {"boundObjectRef": {"kind": "Pod", "apiVersion": "v1", "name": "p"}}});
    let (code, issued) = post(&raw, TOKEN, &bound).await;
    assert_eq!(code, 201, "{issued}");
    let token = issued["status"]["token"].as_str().unwrap();
    assert_eq!(review(token, &[]).await["authenticated"], true);
    ctl.succeed("delete pod p --force --grace-period=0").await.unwrap();
    let revoked = wait_for("the pod-bound token to be rejected", || async {
        let status = review(token, &[]).await;
        if status["authenticated"].is_null() { Ok(()) } else { Err(status) }
    });
    revoked.await.unwrap();
}
