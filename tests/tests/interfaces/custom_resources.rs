//! Tests custom resources: every member serves them while their CRD exists, and enforces its schema.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use squall_tests::kubectl::Kubectl;
use squall_tests::{Ctl, Lab, Rest, wait_for};

use crate::kubectl::skipped;

const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const WIDGETS: &str = "/apis/example.com/v1/namespaces/default/widgets";
const MERGE: &str = "application/merge-patch+json";
const APPLY: &str = "application/apply-patch+yaml";

fn definition() -> Value {
    json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "widgets.example.com"},
        "spec": {"group": "example.com", "scope": "Namespaced",
            "names": {"plural": "widgets", "kind": "Widget", "listKind": "WidgetBox", "shortNames": ["wi"], "categories": ["all"]},
            "versions": [{"name": "v1", "served": true, "storage": true,
                "subresources": {"status": {},
                    "scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}},
                "selectableFields": [{"jsonPath": ".spec.color"}],
                "additionalPrinterColumns": [{"name": "Replicas", "type": "integer", "jsonPath": ".spec.replicas"}],
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {
                    "spec": {"type": "object", "required": ["color"], "properties": {
                        "color": {"type": "string", "enum": ["red", "blue"]},
                        "replicas": {"type": "integer", "minimum": 0, "default": 1}}},
                    "status": {"type": "object", "properties": {"replicas": {"type": "integer"}}}}}}}]}})
}

fn widget(name: &str, spec: &Value) -> Value {
    json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "spec": spec})
}

/// A REST client for a cluster in which the Widget CRD is installed.
struct Widgets(Rest);

impl Widgets {
    async fn of(lab: &Lab) -> Self {
        let rest = Self(Rest::of(lab).unwrap());
        assert_eq!(rest.ask("POST", DEFINITIONS, &definition()).await.0, 201);
        let served = wait_for("the kind to be served", || async {
            match rest.ask("GET", WIDGETS, &Value::Null).await {
                (200, _) => Ok(()),
                (code, answer) => Err(format!("{code} {answer}")),
            }
        });
        served.await.unwrap();
        rest
    }

    async fn send(&self, method: &str, path: &str, kind: &str, body: &Value) -> (u16, Value) {
        self.0.send(method, path, kind, body).await.unwrap()
    }

    async fn ask(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        self.send(method, path, "application/json", body).await
    }
}

fn message(answer: &Value) -> &str {
    answer["message"].as_str().unwrap_or_default()
}

#[tokio::test]
async fn objects_follow_the_rules_of_their_definition() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let rest = Widgets::of(&lab).await;
    let (code, made) = rest.ask("POST", WIDGETS, &widget("a", &json!({"color": "red", "unknown": 1}))).await;
    assert_eq!((code, &made["spec"]), (201, &json!({"color": "red", "replicas": 1})), "pruned and defaulted");
    for (spec, expected) in [
        (json!({}), "spec.color: Required value"),
        (json!({"color": "green"}), "spec.color: Unsupported value: \"green\": supported values: \"red\", \"blue\""),
        (
            json!({"color": "red", "replicas": -1}),
            "spec.replicas: Invalid value: -1: spec.replicas in body should be greater than or equal to 0",
        ),
    ] {
        let (code, refused) = rest.ask("POST", WIDGETS, &widget("b", &spec)).await;
        assert_eq!(
            (code, message(&refused)),
            (422, format!("Widget.example.com \"b\" is invalid: {expected}").as_str())
        );
    }
    let strict = format!("{WIDGETS}?fieldValidation=Strict");
    let (code, refused) = rest.ask("POST", &strict, &widget("b", &json!({"color": "red", "x": 1}))).await;
    assert_eq!((code, message(&refused)), (400, "strict decoding error: unknown field \"spec.x\""));

    let one = format!("{WIDGETS}/a");
    let (code, patched) =
        rest.send("PATCH", &one, MERGE, &json!({"spec": {"replicas": 2}, "status": {"replicas": 9}})).await;
    assert_eq!((code, &patched["metadata"]["generation"], &patched["status"]), (200, &json!(2), &Value::Null));
    let status = json!({"spec": {"replicas": 7}, "status": {"replicas": 2}});
    let (code, patched) = rest.send("PATCH", &format!("{one}/status"), MERGE, &status).await;
    assert_eq!((code, &patched["spec"]["replicas"], &patched["status"]), (200, &json!(2), &json!({"replicas": 2})));
    let (_, scale) = rest.ask("GET", &format!("{one}/scale"), &Value::Null).await;
    assert_eq!((&scale["spec"]["replicas"], &scale["status"]["replicas"]), (&json!(2), &json!(2)));
    let strategic = "application/strategic-merge-patch+json";
    assert_eq!(rest.send("PATCH", &one, strategic, &json!({"spec": {"replicas": 3}})).await.0, 415);
    let applied = format!("{one}?fieldManager=me");
    let config = widget("a", &json!({"color": "blue"}));
    assert_eq!(rest.send("PATCH", &applied, APPLY, &config).await.0, 409, "another manager owns the color");
    assert_eq!(rest.send("PATCH", &format!("{applied}&force=true"), APPLY, &config).await.0, 200);

    let ctl = lab.ctl().unwrap();
    for (selector, found) in
        [("spec.color=blue", "widget.example.com/a\n"), ("spec.color=red", ""), ("metadata.name=b", "")]
    {
        let listed = ctl.succeed(&format!("get widgets --field-selector {selector} -o name")).await.unwrap();
        assert_eq!(listed.stdout, found, "{selector}");
    }
    let (code, refused) = rest.ask("GET", &format!("{WIDGETS}?fieldSelector=spec.replicas%3D1"), &Value::Null).await;
    assert_eq!((code, message(&refused)), (400, "field label not supported: spec.replicas"));
    let (_, list) = rest.ask("GET", &format!("{WIDGETS}?pretty=true"), &Value::Null).await;
    assert_eq!((&list["kind"], &list["items"][0]["kind"]), (&json!("WidgetBox"), &json!("Widget")));
}

#[tokio::test]
async fn an_object_without_a_number_of_replicas_has_no_scale_until_it_is_scaled() {
    let lab = Lab::of(1, 1, 0).await.unwrap();
    let rest = Widgets::of(&lab).await;
    assert_eq!(rest.ask("POST", WIDGETS, &widget("a", &json!({"color": "red"}))).await.0, 201);
    let path = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/replicas/default";
    let without_default = json!([{"op": "remove", "path": path}]);
    let definition = format!("{DEFINITIONS}/widgets.example.com");
    assert_eq!(rest.send("PATCH", &definition, "application/json-patch+json", &without_default).await.0, 200);
    let one = format!("{WIDGETS}/a");
    assert_eq!(rest.send("PATCH", &one, MERGE, &json!({"spec": {"replicas": null}})).await.0, 200);
    let (code, refused) = rest.ask("GET", &format!("{one}/scale"), &Value::Null).await;
    let expected = "Internal error occurred: the spec replicas field \".spec.replicas\" does not exist";
    assert_eq!((code, message(&refused)), (500, expected));
    let (code, scaled) = rest.send("PATCH", &format!("{one}/scale"), MERGE, &json!({"spec": {"replicas": 4}})).await;
    assert_eq!((code, &scaled["spec"]["replicas"]), (200, &json!(4)));
}

#[tokio::test]
async fn a_change_of_the_schema_holds_from_then_on_and_what_no_longer_fits_can_be_repaired() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let rest = Widgets::of(&lab).await;
    assert_eq!(rest.ask("POST", WIDGETS, &widget("a", &json!({"color": "red", "replicas": 8}))).await.0, 201);
    let path = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties";
    let stricter = json!([
        {"op": "add", "path": format!("{path}/replicas/maximum"), "value": 5},
        {"op": "add", "path": format!("{path}/size"), "value": {"type": "string", "default": "small"}},
    ]);
    let definition = format!("{DEFINITIONS}/widgets.example.com");
    assert_eq!(rest.send("PATCH", &definition, "application/json-patch+json", &stricter).await.0, 200);
    // No member accepts an object under the old schema.
    for name in ["b", "c", "d", "e"] {
        let (code, refused) = rest.ask("POST", WIDGETS, &widget(name, &json!({"color": "red", "replicas": 6}))).await;
        assert_eq!(code, 422, "{refused}");
    }
    let (_, read) = rest.ask("GET", &format!("{WIDGETS}/a"), &Value::Null).await;
    assert_eq!(read["spec"], json!({"color": "red", "replicas": 8, "size": "small"}), "read with its new default");
    let one = format!("{WIDGETS}/a");
    assert_eq!(
        rest.send("PATCH", &one, MERGE, &json!({"spec": {"color": "blue"}})).await.0,
        200,
        "other fields can still be updated"
    );
    assert_eq!(rest.send("PATCH", &one, MERGE, &json!({"spec": {"replicas": 7}})).await.0, 422);
    assert_eq!(rest.send("PATCH", &one, MERGE, &json!({"spec": {"replicas": 5}})).await.0, 200);
}

#[tokio::test]
async fn a_quota_counts_objects_of_before_and_refuses_more() {
    let lab = Lab::of(1, 1, 0).await.unwrap();
    let rest = Widgets::of(&lab).await;
    assert_eq!(rest.ask("POST", WIDGETS, &widget("a", &json!({"color": "red"}))).await.0, 201);
    let quota = json!({"metadata": {"name": "few"}, "spec": {"hard": {"count/widgets.example.com": "2"}}});
    let quotas = "/api/v1/namespaces/default/resourcequotas";
    let (code, counted) = rest.ask("POST", quotas, &quota).await;
    assert_eq!((code, &counted["status"]["used"]), (201, &json!({"count/widgets.example.com": "1"})));
    assert_eq!(rest.ask("POST", WIDGETS, &widget("b", &json!({"color": "red"}))).await.0, 201);
    let (code, refused) = rest.ask("POST", WIDGETS, &widget("c", &json!({"color": "red"}))).await;
    assert!(code == 403 && message(&refused).contains("exceeded quota: few"), "{code} {refused}");
}

#[tokio::test]
async fn definitions_are_checked_and_their_names_are_theirs_alone() {
    let lab = Lab::of(1, 1, 0).await.unwrap();
    let rest = Widgets::of(&lab).await;
    let mut other = definition();
    other["metadata"]["name"] = json!("wodgets.example.com");
    other["spec"]["names"]["plural"] = json!("wodgets");
    let (code, refused) =
        rest.ask("POST", DEFINITIONS, &json!({"metadata": {"name": "x"}, "spec": other["spec"]})).await;
    assert!(code == 422 && message(&refused).contains("must be spec.names.plural+\".\"+spec.group"), "{refused}");
    // A custom kind with the name of a built-in kind would share its keys in the store.
    let mut lease = definition();
    lease["metadata"] = json!({"name": "leases.coordination.k8s.io",
        "annotations": {"api-approved.kubernetes.io": "https://example.com"}});
    lease["spec"]["group"] = json!("coordination.k8s.io");
    lease["spec"]["names"] = json!({"plural": "leases", "kind": "Lease"});
    let (code, refused) = rest.ask("POST", DEFINITIONS, &lease).await;
    assert!(code == 422 && message(&refused).contains("spec.group"), "{code} {refused}");
    assert_eq!(rest.ask("POST", DEFINITIONS, &other).await.0, 201);
    let conflict = wait_for("the conflict", || async {
        let (_, found) = rest.ask("GET", &format!("{DEFINITIONS}/wodgets.example.com"), &Value::Null).await;
        let conditions = found["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let text = |condition: &Value| format!("{}={} {}", condition["type"], condition["status"], condition["reason"]);
        let texts: Vec<String> = conditions.iter().map(text).collect();
        let wanted =
            ["\"NamesAccepted\"=\"False\" \"ShortNamesConflict\"", "\"Established\"=\"False\" \"NotAccepted\""];
        if texts == wanted { Ok(()) } else { Err(format!("{texts:?}")) }
    });
    conflict.await.unwrap();
    let (code, _) = rest.ask("GET", "/apis/example.com/v1/wodgets", &Value::Null).await;
    assert_eq!(code, 404, "a kind whose names are not accepted is not served");

    let versions = json!({"spec": {"versions": [{"name": "v2", "served": true, "storage": true,
        "schema": {"openAPIV3Schema": {"type": "object"}}}]}});
    let (code, refused) = rest.send("PATCH", &format!("{DEFINITIONS}/widgets.example.com"), MERGE, &versions).await;
    assert!(
        code == 422 && message(&refused).contains("missing from spec.versions; v1 was previously a storage version"),
        "{refused}"
    );
}

/// Exercises a custom kind through the `ctl` commands.
async fn lives(ctl: &Ctl) {
    ctl.succeed("apply -f widgets.yaml").await.unwrap();
    ctl.succeed("wait --for=condition=Established crd/widgets.example.com").await.unwrap();
    for (words, told) in [
        ("apply -f widget.yaml", "widget.example.com/a created"),
        ("apply -f widget.yaml", "widget.example.com/a unchanged"),
        ("scale widget a --replicas=3", "widget.example.com/a scaled"),
        ("get wi", "NAME   REPLICAS\na      3"),
        ("get widgets.v1.example.com a -o name", "widget.example.com/a"),
        ("get all", "widget.example.com/a   3"),
        ("describe widget a", "Replicas:  3"),
        ("explain wi.spec.replicas", "FIELD: replicas <integer>"),
        ("api-resources --no-headers --api-group=example.com", "Widget"),
        ("auth can-i delete widgets", "yes"),
        ("create configmap owned", "configmap/owned created"),
    ] {
        let output = ctl.succeed(words).await.unwrap();
        assert!(output.stdout.contains(told), "{words}: {output:?}");
    }
    let unknown = ctl.run("apply -f other.yaml").await.unwrap();
    assert!(unknown.code == 1 && unknown.stderr.contains("ensure CRDs are installed first"), "{unknown:?}");
}

#[tokio::test]
async fn a_kind_comes_and_goes_with_its_objects_and_what_they_own() {
    let lab = Lab::of(3, 2, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let folder = lab.cluster.folder().parent().unwrap();
    fs::write(folder.join("widgets.yaml"), definition().to_string()).unwrap();
    fs::write(folder.join("widget.yaml"), widget("a", &json!({"color": "red"})).to_string()).unwrap();
    fs::write(
        folder.join("other.yaml"),
        r#"{"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "x"}}"#,
    )
    .unwrap();
    lives(&ctl).await;

    let uid = ctl.succeed("get widget a -o jsonpath={.metadata.uid}").await.unwrap().stdout;
    let owner = json!([{"apiVersion": "example.com/v1", "kind": "Widget", "name": "a", "uid": uid}]);
    let owned = json!({"metadata": {"ownerReferences": owner}}).to_string().replace(' ', "");
    ctl.succeed(&format!("patch configmap owned -p {owned}")).await.unwrap();
    ctl.succeed("delete widget a").await.unwrap();
    let collected = wait_for("the dependent to be collected", || async {
        let left = ctl.run("get configmap owned").await.unwrap();
        if left.stderr.contains("NotFound") { Ok(()) } else { Err(format!("{left:?}")) }
    });
    collected.await.unwrap();

    // Deleting the namespace deletes the objects, and so does deleting the CRD.
    ctl.succeed("create namespace shop").await.unwrap();
    ctl.succeed("apply -n shop -f widget.yaml").await.unwrap();
    ctl.succeed("delete namespace shop").await.unwrap();
    assert_eq!(ctl.succeed("get widgets -A").await.unwrap().stdout, "");
    ctl.succeed("apply -f widget.yaml").await.unwrap();
    ctl.succeed("delete crd widgets.example.com").await.unwrap();
    let unknown = ctl.run("get widgets").await.unwrap();
    assert!(unknown.stderr.contains("the server doesn't have a resource type \"widgets\""), "{unknown:?}");
    ctl.succeed("apply -f widgets.yaml").await.unwrap();
    ctl.succeed("wait --for=condition=Established crd/widgets.example.com").await.unwrap();
    assert_eq!(ctl.succeed("get widgets -A").await.unwrap().stdout, "", "the recreated kind has no objects");
}

const OPERATORS: usize = 15;

/// Both `ctl apply` and kubectl's server-side apply accept the CRDs, service accounts and RBAC rules of fifteen popular
/// operators. `tests/operators.yaml` has the names, subresources and columns of their published CRDs, with much smaller
/// schemas.
#[tokio::test]
async fn what_operators_bring_is_taken_by_ctl_and_by_kubectl() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("operators.yaml");
    let files = file.to_str().unwrap();
    let lab = Lab::of(1, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let applied = ctl.succeed(&format!("apply -f {files}")).await.unwrap().stdout;
    assert_eq!(applied.lines().filter(|line| line.ends_with(" created")).count(), 4 * OPERATORS, "{applied}");
    ctl.succeed("wait --for=condition=Established crd --all").await.unwrap();
    // A service account has exactly the rights of its operator's role.
    let own = lab.cluster.folder().join("keda.kubeconfig");
    fs::write(&own, ctl.succeed("create token keda -o kubeconfig").await.unwrap().stdout).unwrap();
    let can = async |what: &str| {
        let asked = format!("auth can-i {what} --kubeconfig {}", own.display());
        ctl.run(&asked).await.unwrap().stdout.trim().to_owned()
    };
    assert_eq!((can("update scaledobjects.keda.sh").await, can("get secrets").await), ("yes".into(), "no".into()));

    let Some(kubectl) = Kubectl::installed().into_iter().next() else { return skipped("kubectl is not installed") };
    let lab = Lab::of(1, 1, 0).await.unwrap();
    let shell = kubectl.shell(lab.cluster.folder(), &lab.cluster.kubeconfig());
    let applied = shell.run(&format!("kubectl apply --server-side -f {files}")).await.unwrap();
    assert_eq!((applied.code, applied.stdout.lines().count()), (0, 4 * OPERATORS), "{applied:?}");
}
