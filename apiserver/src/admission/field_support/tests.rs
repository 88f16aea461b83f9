//! Tests the table against the schema, the page against the table, and the warnings.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use expect_test::{expect, expect_file};
use squall_api::schema::{self, Field, MESSAGES, Message};
use squall_api::{Kind, Object, manifest};

use super::table::{Effect, Pattern, TABLE, Values, lines, parse};
use super::warning;

const KINDS: &str = "cronjob daemonset deployment job pod replicaset rc statefulset service pv pvc storageclass";
const MARKER: &str = "<!-- The rest is generated from apiserver/src/admission/field_support/fields.txt. \
    To update: UPDATE_EXPECT=1 cargo test -p squall-apiserver -->\n";

fn fields(message: &Message) -> Vec<&'static Field> {
    let flatten = |field: &'static Field| match (field.json, field.kind) {
        ("", schema::Kind::Message(index)) => fields(&MESSAGES[index]),
        ("metadata" | "status", _) => Vec::new(),
        _ => vec![field],
    };
    message.fields.iter().flat_map(flatten).collect()
}

#[test]
fn table_classifies_exactly_the_fields_of_the_schema() {
    let root = |name| Message::find(Kind::from_user_name(name).unwrap().info().message).unwrap();
    let mut pending: Vec<&Message> = KINDS.split(' ').map(root).collect();
    let mut visited = BTreeSet::new();
    while let Some(message) = pending.pop() {
        let name = message.short_name();
        if message.custom_json || !visited.insert(name) {
            continue;
        }
        let rows = TABLE.get(name).into_iter().flatten();
        let effects: BTreeMap<&str, Effect> =
            rows.flat_map(|row| row.fields.iter().map(|field| (field.name, row.effect))).collect();
        let in_schema: BTreeSet<&str> = fields(message).iter().map(|field| field.json).collect();
        assert_eq!(effects.keys().copied().collect::<BTreeSet<_>>(), in_schema, "the fields of {name} in fields.txt");
        for field in fields(message) {
            if let (schema::Kind::Message(index), Effect::Works) = (field.kind, effects[field.json]) {
                pending.push(&MESSAGES[index]);
            }
        }
    }
    assert_eq!(TABLE.keys().find(|name| !visited.contains(*name)), None, "no working field has this type");
}

#[test]
fn compatibility_page_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/compatibility/fields.md");
    let mut page = std::fs::read_to_string(&path).unwrap().split_inclusive(MARKER).next().unwrap().to_owned();
    let describe = |field: &Pattern| match field.values {
        Values::Any => format!("`{}`", field.name),
        Values::Only(value) => format!("`{}: {value}`", field.name),
        Values::Except(default) => format!("`{}` other than `{default}`", field.name),
    };
    for (effect, heading, column) in [
        (Effect::Ignored, "Ignored fields", "What happens instead"),
        (Effect::RealOnly, "Fields that need a real container", "In a simulated container"),
        (Effect::Works, "Fields that work with a difference", "Difference"),
    ] {
        page += &format!("\n### {heading}\n\n| Type | Fields | {column} |\n| --- | --- | --- |\n");
        for (messages, row) in lines().map(|line| parse(line).expect(line)).filter(|(_, row)| row.effect == effect) {
            let names: Vec<String> = row.fields.iter().map(describe).collect();
            if row.note.is_empty() {
                assert_eq!(effect, Effect::Works, "{names:?} need a note");
            } else {
                page += &format!("| {} | {} | {} |\n", messages.replace(' ', ", "), names.join(", "), row.note);
            }
        }
    }
    expect_file![path].assert_eq(&page);
}

fn object(kind: &str, spec: &str) -> Object {
    let json = manifest::parse(&format!("metadata: {{name: a}}\nspec: {{{spec}}}")).unwrap();
    let mut object = Object::from_json(Kind::from_user_name(kind).unwrap(), json).unwrap();
    object.set_defaults();
    object
}

#[test]
fn defaults_and_empty_values_cause_no_warning() {
    let container = "securityContext: {privileged: false, seLinuxOptions: {}}, readinessProbe: {httpGet: {port: 1}}";
    for (kind, spec) in [
        ("pod", format!("hostUsers: true, volumes: [{{name: a}}], containers: [{{{container}}}]").as_str()),
        ("service", "type: LoadBalancer, sessionAffinity: ClientIP, ports: [{port: 80}]"),
        ("service", "clusterIP: None, ipFamilies: [IPv4, IPv6], ipFamilyPolicy: RequireDualStack"),
        ("pvc", "resources: {requests: {storage: 1Gi}}"),
    ] {
        assert_eq!(warning(None, &object(kind, spec)), None);
    }
}

#[test]
fn one_line_names_each_newly_set_field_once() {
    let job = |spec: &str| object("job", &format!("template: {{spec: {{{spec}}}}}"));
    let user = "securityContext: {runAsUser: 7}";
    let old = job(&format!("{user}, containers: [{{{user}}}]"));
    let new = job(&format!("{user}, hostUsers: false, volumes: [{{csi: {{driver: d}}}}]"));
    expect![[r#"Squall ignores fields of Job "a": runAsUser (in simulated containers only)"#]]
        .assert_eq(&warning(None, &old).unwrap());
    expect![[
        r#"Squall ignores fields of Job "a": hostUsers=false, volumes.csi; in simulated containers also runAsUser"#
    ]]
    .assert_eq(&warning(None, &new).unwrap());
    expect![[r#"Squall ignores fields of Job "a": hostUsers=false, volumes.csi"#]]
        .assert_eq(&warning(Some(&old), &new).unwrap());
    assert_eq!(warning(Some(&new), &new), None);
}
