//! Tests of deploy tools whose input `tables/deploy-tools.yaml` cannot express. No simulation runs.

use serde_json::json;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::Target;
use squall_manifest_model::table::deploy_tool;
use squall_manifest_model::{Context, Model};

use crate::finding::{Finding, Remedy, Symptom};
use crate::fixtures::{edited, model, target};
use crate::rule::Rule;
use crate::upgrade::Transition;
use crate::{hazard, verification};

const CONFIG_MAP: &str = "{apiVersion: v1, kind: ConfigMap, metadata: {name: c}}";
const DEFINITION: &str = "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: \
    kilns.a.test}, spec: {group: a.test, scope: Namespaced, names: {kind: Kiln, plural: kilns}, versions: [{name: v1, \
    served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}\n---\n";

fn deployed_by(tool: DeployTool, text: &str) -> Model {
    Model::new(Target { tool, ..target(text) }, &Context::default())
}

#[test]
fn fix_that_the_tool_cannot_apply_or_roll_back_is_withheld() {
    for (from, to) in [("RollingUpdate", "Recreate"), ("Recreate", "RollingUpdate")] {
        for (tool, is_offered) in [(DeployTool::HELM_3, true), (DeployTool::HELM_4, false)] {
            let model = deployed_by(tool, &edited(&[["minReadySeconds: 10", &format!("strategy: {{type: {from}}}")]]));
            let change = squall_manifest_files::change::Change::Set {
                document: 0,
                pointer: "/spec/strategy/type".to_owned(),
                value: to.into(),
            };
            let finding =
                Finding::new(Rule::named("strategy"), String::new(), model.document(0).location(""), String::new());
            let mut finding = finding.with_fix(vec![change], Symptom::AnyLost, None);
            let fixed = Model::new(verification::apply(&model.target, finding.fix()), &Context::default());
            hazard::withhold_if_rejected([&mut finding].into_iter(), &model, &fixed);
            assert_eq!(matches!(finding.remedy, Remedy::Fix(_)), is_offered, "{to} with {tool:?}");
        }
    }
}

#[test]
fn flux_upgrades_the_directory_crds_if_told_to() {
    let added = format!("{DEFINITION}{{apiVersion: a.test/v1, kind: Kiln, metadata: {{name: a}}}}");
    for (policy, is_from_crds, fails) in
        [("Skip", true, true), ("Create", true, false), ("CreateReplace", true, false), ("Create", false, true)]
    {
        let tool = deploy_tool(&json!({"HelmRelease": {"upgrade": {"crds": policy}}}));
        let (old, mut new) = (deployed_by(tool, CONFIG_MAP), deployed_by(tool, &added));
        new.target.documents[0].is_from_crds = is_from_crds;
        let transition = Transition::new(&old, &new, tool, [].into());
        assert_eq!((transition.fails, super::of_transition(&transition, &[]).len()), (fails, fails.into()), "{policy}");
    }
}

#[test]
fn helm_neither_upgrades_nor_deletes_the_directory_crds() {
    // `old` and `new` say whether that version has the CRD in the directory `crds`. `None` means that it has no CRD.
    for (old, new, expected) in [
        (Some(true), Some(true), None),
        (Some(true), None, None),
        (Some(false), None, Some(Rule::named("lost-data"))),
        (Some(false), Some(true), Some(Rule::named("lost-data"))),
        (Some(true), Some(false), Some(Rule::named("helm-ownership"))),
        (None, Some(true), Some(Rule::named("helm-ownership"))),
    ] {
        let [before, after] = [old, new].map(|is_from_crds: Option<bool>| {
            let mut version = model(&format!("{}{CONFIG_MAP}", is_from_crds.map_or("", |_| DEFINITION)));
            version.target.documents[0].is_from_crds = is_from_crds == Some(true);
            version
        });
        let found = super::of_transition(&Transition::new(&before, &after, DeployTool::HELM, [].into()), &[]);
        assert_eq!(found.first().map(|finding| finding.rule), expected, "{old:?} to {new:?}");
    }
}
