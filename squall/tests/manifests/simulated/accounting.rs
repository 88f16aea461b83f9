//! Tests that `squall test` accounts for every manifest, and that no change passes unread.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::collections::BTreeMap;
use std::fs;

use fastrand::Rng;
use serde_json::Value;
use squall_api::manifest;

use super::checkout::{Checkout, app};

/// The number of random changes, unless `SQUALL_CHANGES` says otherwise.
const RANDOM_CHANGES: u64 = 24;

/// Each case has a script that changes the repository, the exit code with `--base HEAD`, and a part of the result.
const CHANGES: &[(&str, i32, &str)] = &[
    ("echo text >README.md", 0, "no workload is affected"),
    ("echo '# text' >>base/api.yaml", 0, "base/api.yaml (the rendered objects stay the same)"),
    // A changed target that cannot be tested is no pass, although another one passes.
    ("sed -i s/:1/:2/ plain/shop.yaml; cp -r chart more; echo '{{ required \"a\" .Values.a }}' >more/templates/a", 4, "it needs values"),
    ("sed -i s/:1/:2/ plain/shop.yaml; mkdir more; echo 'resources: [https://example.invalid/a.yaml]' >more/kustomization.yaml", 4, "example.invalid/a.yaml"),
    ("sed -i s/:1/:2/ plain/shop.yaml; sed s/shop/cart/ plain/shop.yaml >plain/cart.tpl", 4, "template plain/cart.tpl"),
    ("sed -i 's/replicas: 2/replicas: 0/' plain/shop.yaml", 4, "it has 0 replicas"),
    ("sed -i s/:1/:2/ lib/templates/_image.tpl", 4, "helm dependency build chart"),
    ("sed -i s/:1/:2/ plain/shop.yaml; echo 'exclude: [plain]' >>squall.yaml", 4, "takes it out of the test"),
    ("mkdir vendor; git update-index --add --cacheinfo 160000,$(git rev-parse HEAD),vendor", 4, "not checked out"),
    ("echo 'replicas: 1' >redis.yaml", 0, "redis.yaml (no tested target reads it"),
    ("cp plain/shop.yaml settings/a.tpl; git add -A; git commit -qm a; echo A=1 >settings/a.env", 0, "a.env (no tested target"),
    ("echo 'suffix: -eu' >chart/values-eu.yaml", 0, "chart/values-eu.yaml (no tested target uses these values"),
    // A chart need not render without the values files beside it.
    ("cp -r chart more; mv more/values.yaml more/values-eu.yaml", 0, "1 workload tested"),
    ("cp -r chart more; echo 'a: {b: c}' >more/eu-values.yml; echo '# {{ .Values.a.b }}' >more/templates/a", 0, "1 workload tested"),
    ("echo '# {{ .Values.a.b }}' >>chart/templates/web.yaml", 1, "nil pointer"),
    ("echo '# {{ .Values.a.b }}' >>chart/templates/web.yaml; git commit -qam a; sed -i '1i # a' chart/templates/web.yaml", 4, "neither version"),
    ("echo 'components: [a]' >>base/kustomization.yaml; git commit -qam a; sed -i s/:1/:2/ base/api.yaml", 4, "neither version"),
    (
        "cp -r base more; mv more base; echo '# - more' >>base/kustomization.yaml; git add -A; git commit -qm a
         sed -i 's/app: api/app: b/' base/more/api.yaml",
        0,
        "base/more/api.yaml (a kustomization has its directory commented out",
    ),
    ("sed -i /prod/d squall.yaml", 0, "target chart (prod)"),
    ("echo '- {path: chart, name: test, set: [suffix=-test]}' >>squall.yaml", 0, "1 workload tested"),
    ("echo plain/ >>.gitignore; sed -i 's/replicas: 2/replicas: two/' plain/shop.yaml", 1, "plain/shop.yaml"),
    ("sed -i /^---/d plain/shop.yaml", 1, "a `---` is missing"),
    ("sed -i /^---/d chart/templates/web.yaml", 1, "a `---` is missing"),
    ("git rm -qr plain", 0, "the change removes Deployment shop"),
    (": >base/api.yaml", 0, "the removal of Deployment api"),
    ("sed -i -e '1i {{ if .Values.on }}' -e '$a {{ end }}' chart/templates/web.yaml", 1, "the chart now renders nothing"),
    ("sed -i s/:1/:2/ settings/flags.yaml", 0, "the change to ConfigMap flags"),
    // Objects in another directory count for a workload that did not change.
    ("add '{apiVersion: v1, kind: Namespace, metadata: {name: prod, labels: {pod-security.kubernetes.io/enforce: restricted}}}'", 1, "\"pod-security\""),
    ("add '{apiVersion: v1, kind: ResourceQuota, metadata: {name: a, namespace: dev}, spec: {hard: {pods: 1}}}'", 1, "overlays/dev"),
    (
        "sed -i 's/^        ports/        env: [{name: A, valueFrom: {configMapKeyRef: {name: flags, key: level}}}]\\n&/' chart/templates/web.yaml
         git commit -qam a; sed -i s/level/mode/ settings/flags.yaml",
        1,
        "the key `level` is removed",
    ),
    (
        "add '{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: as.b.c}, spec: {group: b.c,
           scope: Namespaced, names: {kind: A, plural: as}, versions: [{name: v1, served: true, storage: true,
           schema: {openAPIV3Schema: {type: object, properties: {spec: {type: integer}}}}}]}}'
         echo 'resources: [a.yaml]' >more/kustomization.yaml; git add -A; git commit -qm a
         echo '{apiVersion: b.c/v1, kind: A, metadata: {name: a}, spec: one}' >chart/templates/a.yaml",
        1,
        "must be of type integer",
    ),
];

#[test]
fn change_is_tested_or_named() {
    let checkout = Checkout::new();
    let mut failures = Vec::new();
    for (script, expected_code, expected_text) in CHANGES {
        checkout.reset();
        checkout.shell(&format!("add() {{ mkdir more; echo \"$1\" >more/a.yaml; }}\n{script}"));
        let (code, result) = checkout.test("--base HEAD");
        let is_unaffected = result["sentence"].as_str().is_some_and(|it| it.contains("no workload is affected"));
        let may_be_unaffected = script.contains("text");
        if code != *expected_code || !result.to_string().contains(expected_text) || is_unaffected != may_be_unaffected {
            failures.push(format!("{script}\n    exit code {code}: {} {}", result["sentence"], result["untested"]));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn tested_path_that_the_change_moves_is_compared_with_its_old_place() {
    let checkout = Checkout::new();
    for (script, path, expected) in [
        ("git mv plain k8s", "k8s", "no workload is affected"),
        ("git mv plain/shop.yaml app.yaml", "app.yaml", "no workload is affected"),
        ("mkdir k8s; git mv plain base overlays k8s", "k8s", "no workload is affected"),
        ("git mv overlays clusters", "clusters/prod", "no new errors, but"),
        ("git mv plain k8s; sed -i 's/app: shop/app: b/' k8s/shop.yaml", "k8s", "immutable-field"),
        // A file that moves into an existing path is deployed for the first time.
        ("git mv plain/shop.yaml settings", "settings", "1 workload tested"),
    ] {
        checkout.reset();
        checkout.shell(&format!("git rm -q squall.yaml; git commit -qm a; {script}"));
        let (_, result) = checkout.test(&format!("{path} --base HEAD"));
        assert!(result.to_string().contains(expected), "{script}: {} {}", result["sentence"], result["untested"]);
    }
}

#[test]
fn every_manifest_has_a_status() {
    let checkout = Checkout::new();
    let patch = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop}\nspec: {replicas: 3}\n";
    for (name, text) in [
        ("plain/cart.yaml.j2", app("{{ name }}")),
        ("plain/notes.md", app("notes")),
        ("plain/patch.yaml", patch.to_owned()),
        ("plain/copy.local.yaml", app("shop")),
        ("chart/extra.yaml", app("extra")),
        ("chart/templates/off.yaml", format!("{{{{ if .Values.on }}}}\n{}{{{{ end }}}}", app("off"))),
        ("examples/a.yaml", app("example")),
    ] {
        checkout.write(name, &text);
    }
    checkout.shell("echo '*.local.yaml' >>.gitignore; echo shop.yaml >>.gitignore");
    let (_, result) = checkout.test("--exclude examples --exclude overlays --exclude base --exclude lib");
    let line = |file: &Value| format!("{} {}", file["file"].as_str().unwrap(), file["status"].as_str().unwrap());
    let files: Vec<String> = result["files"].as_array().unwrap().iter().map(line).collect();
    let expected = [
        "base notTested",
        "chart/Chart.yaml tested",
        "chart/extra.yaml noEffect",
        "chart/templates/off.yaml noEffect",
        "chart/templates/web.yaml tested",
        "examples notTested",
        "lib notTested",
        "overlays notTested",
        "plain/cart.yaml.j2 notTested",
        "plain/copy.local.yaml noEffect",
        "plain/patch.yaml noEffect",
        "plain/shop.yaml tested",
        "settings/flags.yaml notTested",
    ];
    assert_eq!(files, expected);
}

/// Makes one random edit, and returns it as a script.
fn random_edit(random: &mut Rng, checkout: &Checkout) -> String {
    let files = checkout
        .shell("git ls-files --cached --others --exclude-standard ':!.gitignore' ':!squall.yaml' | xargs ls 2>&- || :");
    let files: Vec<&str> = files.lines().collect();
    let file = files[random.usize(..files.len())];
    let project_edits = [
        "sed -i /prod/d squall.yaml".to_owned(),
        "sed -i '/path: [.]}/d' squall.yaml".to_owned(),
        "sed -i 's/name: prod,/name: prod, set: [suffix=-set],/' squall.yaml".to_owned(),
        format!("grep -q exclude squall.yaml || echo 'exclude: [{}]' >>squall.yaml", file.split('/').next().unwrap()),
    ];
    let script = match random.u8(..10) {
        0..=2 => format!("sed -i -e 's/:1/:2/' -e 's/-prod/-live/' -e 's/namespace: /&new-/' {file}"),
        3 => format!(": >{file}"),
        4 => format!("mv {file} {file}{}", random.choice([".tpl", ".yaml", ".off"]).unwrap()),
        5 => format!("rm {file}"),
        6 => format!(
            "echo '{}' >>{file}",
            random.choice(["{{ required \"a\" .Values.a }}", "a: [", "{{ if }}"]).unwrap()
        ),
        7 => format!("sed -i /^---/d {file}"),
        _ => random.choice(project_edits).unwrap(),
    };
    checkout.shell(&script);
    script
}

/// Returns the objects that a pipeline would deploy, by their environment and title. It uses no code of `squall test`.
/// An environment that cannot be rendered has the single title `broken`.
fn deployed(checkout: &Checkout) -> BTreeMap<(&'static str, String), Value> {
    let project = fs::read_to_string(checkout.path("squall.yaml")).unwrap();
    let set = if project.contains("set:") { "--set suffix=-set" } else { "" };
    let chart = format!(
        "rm -rf ../build; mkdir ../build; cp -r chart lib ../build; rm -rf ../build/chart/charts
         helm package ../build/lib -d ../build/chart/charts >/dev/null; helm template ../build/chart -f prod.yaml {set}"
    );
    let mut objects = BTreeMap::new();
    for (environment, script) in [
        ("chart", chart.as_str()),
        ("overlays/dev", "kubectl kustomize overlays/dev"),
        ("overlays/prod", "kubectl kustomize overlays/prod"),
        ("plain", "for file in plain/*.yaml; do [ ! -e $file ] || { echo ---; cat $file; }; done"),
        ("settings", "for file in settings/*.yaml; do [ ! -e $file ] || { echo ---; cat $file; }; done"),
    ] {
        let output = checkout.run(script);
        match manifest::documents(&String::from_utf8_lossy(&output.stdout)).ok().filter(|_| output.status.success()) {
            Some(documents) => objects.extend(documents.into_iter().map(|json| {
                let title = format!("{} {}", json["kind"].as_str().unwrap_or_default(), manifest::meta(&json, "name"));
                ((environment, title), json)
            })),
            None => drop(objects.insert((environment, "broken".to_owned()), Value::Null)),
        }
    }
    objects
}

#[test]
fn random_change_never_passes_with_an_object_that_is_neither_tested_nor_named() {
    let checkout = Checkout::new();
    let before = deployed(&checkout);
    assert_eq!(before.len(), 9, "{before:?}");
    let count = std::env::var("SQUALL_CHANGES").map_or(RANDOM_CHANGES, |count| count.parse().unwrap());
    let mut failures = Vec::new();
    let mut passed_changes = 0;
    for seed in 0..count {
        checkout.reset();
        let mut random = Rng::with_seed(seed);
        let edits: Vec<String> = (0..random.u8(1..=3)).map(|_| random_edit(&mut random, &checkout)).collect();
        let (code, result) = checkout.test("--base HEAD");
        if code != 0 {
            continue;
        }
        let after = deployed(&checkout);
        let changed: Vec<_> =
            before.keys().chain(after.keys()).filter(|key| before.get(*key) != after.get(*key)).collect();
        passed_changes += usize::from(!changed.is_empty());
        let named = result["untested"].to_string();
        for (environment, title) in changed {
            let is_of_environment = |text: &Value| text.as_str().unwrap().starts_with(environment);
            let is_compared = (result["change"]["objects"].as_array().unwrap().iter())
                .any(|object| object.as_str().unwrap().ends_with(title.as_str()));
            let has_checks = (result["apps"].as_array().unwrap().iter())
                .any(|app| is_of_environment(&app["target"]) && !app["rows"].as_array().unwrap().is_empty());
            // If an environment loses its definition, its other files are plain manifests, or no manifests at all.
            let is_named =
                named.contains(title.as_str()) || named.contains(environment) || (title == "broken" && named != "[]");
            let is_unaffected = result["sentence"].as_str().unwrap().contains("no workload is affected");
            if is_unaffected || !((is_compared && has_checks) || is_named) {
                failures.push(format!(
                    "seed {seed}: {edits:?}\n    {environment}: {title}: {} {named}",
                    result["sentence"]
                ));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(passed_changes > 0, "no change passed, so the property was not put to the test");
}
