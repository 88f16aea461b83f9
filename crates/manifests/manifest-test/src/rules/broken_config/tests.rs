//! Tests which changes to a chart's settings are reported as advice.

use squall_manifest_files::deploy_tool::DeployTool;

use crate::check::Check;
use crate::fixtures::upgraded;
use crate::rules::upgrade_case::UpgradeCase;
use crate::rules::upgrade_tests::{object, versions, with_container};
use crate::upgrade::Transition;

#[test]
fn only_unexplained_or_binding_changes_are_reported() {
    let file = |text: &str| with_container("") + &object("ConfigMap", "name: c", &format!("data: {{f: \"{text}\"}}"));
    let flags = |flags: &str| with_container(&format!("args: [{flags}]"));
    let variable = |name: &str, value: &str| with_container(&format!("env: [{{name: {name}, value: {value}}}]"));
    // The second column has the image tags.
    for (text, tags, expected) in [
        (variable("MODE", "«a|b»"), "1", "MODE of container web from `a` to `b`"),
        (variable("MODE", "«a|b»"), "«1|2»", ""),
        (variable("DB_NAME", "«a|b»"), "«1|2»", "from `a` to `b`"),
        (variable("PASSWORD", "«a|b»"), "1", "PASSWORD of container web"),
        (variable("«DB|DATABASE»", "orders"), "«1|2»", ""),
        (variable("AGENT", "chart-«1.2.3|1.3.0»"), "1", ""),
        (flags("--a«, --b|»"), "1", "removes `--b` in `containers[web].args` (`true`)"),
        (flags("«--a=1, --b|--b, --a, '1'»"), "1", ""),
        (flags("--a«|, --b»"), "«1|2»", ""),
        (flags("--a«|, --b»"), "1", "adds `--b` in `containers[web].args` (`true`)"),
        (file("store:\\n  dataDir: «/a|/b»"), "«1|2»", "`store.dataDir` in `f` from `/a` to `/b`"),
        (file("port 1\\n«appendonly yes|»"), "1", "removes `appendonly` in `f` (`yes`)"),
        (file("#!/bin/sh\\n«a|b»=1"), "1", ""),
    ] {
        let [old, new] = versions(&text.replace("web:1", &format!("web:{tags}")));
        let mut model = upgraded(&old, &new, DeployTool::HELM);
        model.target.keeps_values = true;
        let case = UpgradeCase { transition: &Transition::of(&model).unwrap(), behaviors: &[], check: Check::Upgrade };
        let found = super::drift::find(&case, &[]).map(|it| it.details.concat()).unwrap_or_default();
        assert!(found.ends_with(expected) && found.is_empty() == expected.is_empty(), "{text}\n{found}");
    }
}
