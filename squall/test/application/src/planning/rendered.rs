//! Builds the [`Release`] of rendered manifests.

use std::ops::Deref;

use squall_collections::CollectMap;
use squall_manifest_model::{Context, Facts, Model, Workload, likely_server};
use squall_network_policy::Policy;
use squall_objects::ObjectId;
use squall_workload::content::details::Details;
use squall_workload::object::Object;
use squall_workload::release::{App, Release, Traits};
use squall_workload::site::Site;

use super::cilium;

/// One version of the manifests. It dereferences to its [`Release`].
pub struct Rendered<'a> {
    pub release: Release<'a>,
    pub model: &'a Model,
    /// The NetworkPolicies, including those that were translated from Cilium policies.
    pub policies: Vec<Policy>,
}

impl<'a> Rendered<'a> {
    pub(super) fn read(model: &'a Model, context: &Context) -> Self {
        let mut release = Release {
            objects: model.objects.iter().map(|object| (id_of(model, object), object)).collect(),
            services: model.services.iter().map(|service| (&service.object, &service.spec)).collect(),
            regenerated: model
                .objects_of("Secret")
                .filter(|it| !model.document(it.document).regenerated.is_empty())
                .map(Object::id)
                .collect(),
            ..Release::default()
        };
        release.apps = with_pods(model).filter_map(|object| app(model, object, context, &release)).collect();
        let own = release.objects.values().filter_map(|object| Some(object.content.network_policy()?.policy.clone()));
        let translated =
            cilium::translate(model).into_iter().map(|it| Policy::from_spec(&it.id.name, &it.id.namespace, &it.spec));
        let policies = Vec::from_iter(own.chain(translated));
        release.has_policies = !policies.is_empty();
        Self { release, model, policies }
    }

    /// Returns an app as the checks of single workloads see it; `None` if they skip the app.
    #[must_use]
    pub fn workload(&self, app: &App<'_>) -> Option<&'a Workload> {
        workload(self.model, app.object)
    }
}

impl<'a> Deref for Rendered<'a> {
    type Target = Release<'a>;

    fn deref(&self) -> &Release<'a> {
        &self.release
    }
}

fn app<'a>(model: &Model, object: &'a Object, context: &Context, release: &Release<'a>) -> Option<App<'a>> {
    let (id, pods, workload) = (id_of(model, object), object.content.pods.as_ref()?, workload(model, object));
    let stated = context.facts.get(&format!("{}/{}", id.namespace, id.name)).or(context.facts.get(&id.name));
    let facts = stated
        .cloned()
        .unwrap_or_default()
        .or(Facts::from_annotations(&pods.template.metadata.annotations).unwrap_or_default());
    let containers = || workload.iter().flat_map(|it| &it.profile.containers);
    let has_users = workload.is_some_and(|it| it.entry.is_some());

    let traits = Traits {
        main_container: workload
            .map_or_else(|| likely_server(&pods.template.spec.containers, None), |it| it.main_container_index),
        replicas: workload.map(|it| it.replicas),
        data_directories: facts.data_directories,
        longest_task: facts.longest_task.or(facts.traffic.longest_request.filter(|_| !has_users)),
        ready_when: facts.ready_when,
        start_times: containers().filter_map(|it| Some((it.name.clone(), it.starts_in.value?))).collect_map(),
        shutdowns: containers().map(|it| (it.name.clone(), it.shutdown.value)).collect_map(),
        is_data_store: workload.is_some_and(|it| it.is_back_end),
        has_users,
        is_behind_shell: workload.is_some_and(|it| it.chain.members().any(|it| it.is_main && it.is_behind_shell)),
        may_change_node: workload.is_some_and(|it| !it.stays_on_one_node() && !it.may_select_one_node()),
    };
    let pointer = workload.map_or(pods.pointer.to_owned(), |workload| workload.field("/spec/template").pointer);
    App::read(object, Site::new(&id, pointer + "/spec"), traits, release)
}

fn workload<'a>(model: &'a Model, object: &Object) -> Option<&'a Workload> {
    model.workloads.iter().find(|workload| workload.object.document == object.document)
}

/// Returns the objects that start pods after a deploy, either immediately or on a schedule.
pub fn with_pods(model: &Model) -> impl Iterator<Item = &Object> {
    model.objects_and_stand_ins().filter(|object| {
        let (document, tool) = (model.document(object.document), model.target.tool);
        object.content.pods.is_some()
            && !matches!(object.content.details, Details::Job { is_suspended: true })
            && !model.template_sources.contains(&object.document)
            && tool.stage(document).or(tool.installation_stage(document)).is_some()
            && !document.annotation("helm.sh/hook").contains("test")
    })
}

fn id_of(model: &Model, object: &Object) -> ObjectId {
    model.document(object.document).id(&model.target.namespace)
}
