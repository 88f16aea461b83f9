//! Breaks a repository in many ways, and repairs it. Each break must fail, and each harmless repair must pass, although the
//! repository has a long-standing error. `SQUALL_SEED` chooses other layouts and histories.

use super::checkout::{Checkout, app};

/// Each break as the text to replace, and its replacement.
const BREAKS: [[&str; 2]; 11] = [
    ["  replicas: 2", "  replicas: 2\n   oops: 1"],
    ["readinessProbe", "readynessProbe"],
    ["replicas: 2", "replicas: two"],
    ["selector: {app: shop}", "selector: {app: shpo}"],
    ["targetPort: 8080", "targetPort: 8081"],
    ["targetPort: 8080", "targetPort: http"],
    ["8080", "9090"],
    ["key: password", "key: pasword"],
    ["metadata: {name: login}", "metadata: {name: logon}"],
    ["{app: shop}", "{app: store}"],
    ["port: 8080}, period", "port: admin}, period"],
];
/// The file with the manifests, and the name and the text of the file that makes them a chart or an overlay.
const LAYOUTS: [[&str; 3]; 3] = [
    ["shop/all.yaml", "shop/README", ""],
    ["shop/all.yaml", "shop/kustomization.yaml", "resources: [all.yaml]"],
    ["shop/templates/all.yaml", "shop/Chart.yaml", "{apiVersion: v2, name: shop, version: 1.0.0}"],
];

/// The app lacks a `preStop` hook.
fn working() -> String {
    let variable = "env: [{name: A, valueFrom: {secretKeyRef: {name: login, key: password}}}]";
    app("shop").replace("lifecycle: {preStop: {sleep: {seconds: 5}}}", variable)
        + "---\n{apiVersion: v1, kind: Secret, metadata: {name: login}, data: {password: YQ==}}\n"
}

#[test]
fn each_break_fails_and_each_harmless_repair_passes() {
    let seed = std::env::var("SQUALL_SEED").map_or(0, |text| text.parse().unwrap());
    let mut random = fastrand::Rng::with_seed(seed);
    let (checkout, mut failures) = (Checkout::new(), Vec::new());
    for [right, wrong] in BREAKS {
        checkout.reset();
        let [file, marker, definition] = random.choice(LAYOUTS).unwrap();
        checkout.write(marker, definition);
        let commit = |text: &str| {
            checkout.write(file, text);
            checkout.shell("git add -A; git commit -q --allow-empty -m edit");
        };
        let mut expect = |step: &str, text: &str, expected: i32| {
            checkout.write(file, text);
            let (code, result) = checkout.test("shop --base HEAD --only application --deploy-tool argocd");
            if code != expected {
                let findings =
                    result["findings"].as_array().into_iter().flatten().filter(|it| it["severity"] == "error");
                let errors = Vec::from_iter(findings.map(|it| format!("{} {}", it["standing"], it["message"])));
                failures.push(format!(
                    "{step} of {wrong:?} beside {marker}: {} {}",
                    result["sentence"],
                    errors.join(", ")
                ));
            }
        };
        let mut good = working();
        commit(&good);
        expect("the break", &good.replace(right, wrong), 1);
        commit(&good.replace(right, wrong));
        // Work goes on while the repository is broken, so a repair need not be a revert.
        for _ in 0..random.usize(..3) {
            good = good.replace("env: [", &format!("env: [{{name: V{}, value: a}}, ", random.u16(..)));
            commit(&good.replace(right, wrong));
        }
        expect("the repair", &good, 0);
        if random.bool() {
            expect("a harmful repair", &good.replace("replicas: 2", "replicas: 2\n  strategy: {type: Recreate}"), 1);
        } else {
            commit(&good);
            expect("the repetition", &good.replace(right, wrong), 1);
        }
    }
    assert!(failures.is_empty(), "with SQUALL_SEED={seed}:\n{}", failures.join("\n"));
}
