//! Tests of reading and writing the project file.

use squall_manifest_files::target::{Input, Target};

use super::*;

#[test]
fn repeated_availability_is_refused() {
    let error = Project::parse("availability: [{mayBeDown: true}]\navailability:\n", "squall.yaml").unwrap_err();
    assert!(error.to_string().ends_with("put all entries in one list"), "{error}");
}

#[test]
fn template_round_trips_the_request() {
    let helm = HelmOptions {
        values: vec!["a b.yaml".into()],
        set: vec!["x=1,y=2".into()],
        kube_version: Some("1.30".into()),
        ..HelmOptions::default()
    };
    let request = Request { paths: vec![".".into()], helm, ..Request::default() };
    let chart = Target { name: "charts/web".into(), input: Input::Chart(Box::default()), ..Target::default() };
    let project = Project::parse(
        &template(&request, &[Model::new(chart, &squall_manifest_model::Context::default())], &[].into()),
        FILE_NAME,
    )
    .unwrap()
    .unwrap();
    let [root, chart] = project.targets.as_slice() else { panic!("{project:?}") };
    assert_eq!((root.path.to_str(), chart.path.to_str()), (Some("."), Some("charts/web")));
    assert_eq!((&chart.values, &chart.set), (&request.helm.values, &request.helm.set));
    assert_eq!(project.kube_version.as_deref(), Some("1.30"));
}

#[test]
fn cluster_is_written_only_into_a_project_file_that_stays_intact() {
    let update = |text: &str| with_cluster(text, FILE_NAME, ClusterShape::default());
    let template = template(&Request::default(), &[], &[].into());
    assert_eq!(update(&template).unwrap(), template.replace("\ncluster:\n", "\ncluster:\n  autoscaled: false\n"));
    assert_eq!(update("cluster: {autoscaled: true, nodes: 5}").unwrap(), "cluster:\n  autoscaled: true\n");
    for text in ["{exclude: [a]}", "apiVersion: v1\nkind: Pod", "- a", "a: ["] {
        assert!(update(text).is_err(), "{text}");
    }
}

#[test]
fn error_names_the_key_and_no_type_of_the_parser() {
    let keys = [
        ("targets", "targets: @"),
        ("targets[0].deployTool", "targets: [{path: a, deployTool: @}]"),
        ("targets[0].path", "targets: [{path: @}]"),
        ("apps.web", "apps: {web: @}"),
        ("apps.web.startsIn", "apps: {web: {startsIn: @}}"),
        ("apps.web.users", "apps: {web: {users: @}}"),
        ("apps.web.onSigterm", "apps: {web: {onSigterm: @}}"),
        ("apps.web.process", "apps: {web: {process: @}}"),
        ("apps.web.traffic", "apps: {web: {traffic: {status: @}}}"),
        ("cluster.nodes[0].count", "cluster: {nodes: [{count: @}]}"),
        ("cluster.nodes[0].free", "cluster: {nodes: [{free: {cpu: @}}]}"),
        ("edge.profile", "edge: {profile: @}"),
        ("podSecurity.shop", "podSecurity: {shop: @}"),
        ("realImages", "realImages: {sources: [@]}"),
        ("realImages", "realImages: {sources: @}"),
        ("availability[0].maxDowntime", "availability: [{maxDowntime: @}]"),
        ("availability[0].workloads", "availability: [{workloads: @}]"),
    ];
    let jargon = ["struct", "enum", "variant", "scalar", "sequence", " start", "u16", "u32", "deserial", "Option<"];
    for (key, text) in keys {
        let results =
            ["-1", "x", "[[1]]", "{a: b}", "null"].map(|value| Project::parse(&text.replace('@', value), FILE_NAME));
        let errors = Vec::from_iter(results.into_iter().filter_map(Result::err).map(|error| error.to_string()));
        let is_clear = |error: &String| {
            error.contains(key) && jargon.iter().all(|word| !error.replace("startsIn", "").contains(word))
        };
        assert!(!errors.is_empty() && errors.iter().all(is_clear), "{text}: {errors:#?}");
    }
}

#[test]
fn proposed_availability_selects_its_workloads_once_uncommented() {
    let model = crate::fixtures::model(crate::fixtures::GOOD);
    let text = template(&Request::default(), std::slice::from_ref(&model), &[].into());
    let entries = |text: &str| Project::parse(text, FILE_NAME).unwrap().unwrap().availability;
    assert!(entries(&text).is_empty());
    let uncommented = entries(&text.replace("\n#-", "\n-").replace("\n#  ", "\n  "));
    assert!(Availability::of(&uncommented, &model.workloads[0]).unwrap().max_downtime.rollout.is_some());
}

#[test]
fn misspelled_selectors_are_named() {
    let text = "availability: [{namespaces: [default, defualt], labels: {app: web, ap: web}, workloads: [wbe]}]";
    let project = Project::parse(text, FILE_NAME).unwrap().unwrap();
    let names = project.unknown_names(&[crate::fixtures::model(crate::fixtures::GOOD)]);
    assert_eq!(names, ["workload wbe", "namespace defualt", "label ap=web"]);
}

#[test]
fn error_is_reported_with_its_line() {
    for (text, expected) in [
        ("apps:\n  web: {startIn: 5s}", "squall.yaml:2:"),
        ("ignore:\n- {rule: prestop, reason: x}", "no rule is named \"prestop\""),
        ("ignore:\n- {rule: pre-stop}", "reason"),
        ("ignore:\n- {rule: pre-stop, reason: ' '}", "needs a reason"),
        ("kubeVersion: new", "not a Kubernetes version"),
        ("cluster: {nodes: [{free: {cpu: lots}}]}", "is not an amount"),
        ("cluster: {nodes: [{taints: [gpu]}]}", "is not a taint"),
        ("cluster: {nodes: [{}, {count: 0}]}", "cluster.nodes[1].count"),
        ("cluster: {nodes: [{count: 4000000000}, {count: 4000000000}]}", "the limit is 5000"),
        ("cluster: {nodes: [{labels: {'a b': c}}]}", "cluster.nodes[0].labels"),
        ("cluster: {nodes: [{allocatable: {cpu: 1}, free: {cpu: 1.5}}]}", "free.cpu"),
    ] {
        let error = Project::parse(text, FILE_NAME).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    assert!(Project::parse("# nothing yet\n", FILE_NAME).unwrap().is_some());
    assert!(Project::parse("apiVersion: v1\nkind: Pod", FILE_NAME).unwrap().is_none());
}

#[test]
fn manual_shows_the_printed_workflow() {
    let guide = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/guides/ci.md")).unwrap();
    assert!(guide.contains(WORKFLOW));
}
