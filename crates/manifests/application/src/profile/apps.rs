//! Reads the workloads, Jobs and CronJobs of one version, and pairs their containers with those of the old version.

use std::collections::BTreeMap;

use squall_api::core::v1::{Container, PodSpec, PodTemplateSpec, ServiceSpec, VolumeMount};
use squall_api::kinds::pod_spec::is_sidecar;
use squall_api::labels::Selector;
use squall_manifest_model::{Context, Details, Facts, Model, Object, Workload, likely_server, repository_name};
use squall_network_policy::Policy;
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;

use super::cilium;
use super::knowledge::KNOWLEDGE;
use super::settings::{Objects, Settings};
use crate::failure::Site;
use crate::plan::{ComponentKind, Resolver};

/// One version of the manifests.
pub struct Release<'a> {
    pub model: &'a Model,
    pub objects: Objects<'a>,
    pub apps: Vec<App<'a>>,
    /// The NetworkPolicies, including those that were translated from Cilium policies.
    pub policies: Vec<Policy>,
}

/// A workload, a Job or a CronJob.
pub struct App<'a> {
    pub id: ObjectId,
    pub kind: ComponentKind,
    /// The object. For a custom kind, this is the built-in workload that replaces it in the test.
    pub object: &'a Object,
    /// The app as seen by the checks that test each workload alone; `None` if those checks skip this app.
    pub workload: Option<&'a Workload>,
    pub template: &'a PodTemplateSpec,
    /// Where the pod spec is in the manifests.
    pub site: Site,
    pub replicas: usize,
    pub facts: Facts,
    /// The Services that select the pods, by name.
    pub services: BTreeMap<&'a str, &'a ServiceSpec>,
    /// The ordinary containers, and then the init containers.
    pub members: Vec<Member<'a>>,
}

/// A container of an [`App`].
pub struct Member<'a> {
    pub container: &'a Container,
    pub site: Site,
    pub settings: Settings,
    pub is_main: bool,
    pub is_init: bool,
    /// Whether Kubernetes waits for it to exit.
    pub must_exit: bool,
}

/// A container, together with the app and the version that it belongs to.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub release: &'a Release<'a>,
    pub app: &'a App<'a>,
    pub member: &'a Member<'a>,
}

impl<'a> Release<'a> {
    pub fn read(model: &'a Model, context: &Context) -> Self {
        let objects: Objects<'a> = model.objects.iter().map(|object| (id_of(model, object), object)).collect();
        let apps = with_pods(model).filter_map(|object| App::read(model, object, &objects, context)).collect();
        let own = objects.values().filter_map(|object| Some(object.content.network_policy()?.policy.clone()));
        let translated =
            cilium::translate(model).into_iter().map(|it| Policy::from_spec(&it.id.name, &it.id.namespace, &it.spec));
        Self { model, policies: own.chain(translated).collect(), objects, apps }
    }

    /// Returns each container of an app, paired with its predecessor in the `old` version.
    pub fn views(
        &'a self,
        app: &'a App<'a>,
        old: Option<&'a Self>,
    ) -> impl Iterator<Item = (View<'a>, Option<View<'a>>)> {
        let before = old.and_then(|old| Some((old, old.predecessor(app, self)?)));
        app.members.iter().map(move |member| {
            let old = before
                .and_then(|(release, old)| Some(View { release, app: old, member: old.predecessor(member, app)? }));
            (View { release: self, app, member }, old)
        })
    }

    /// Returns the ServiceAccount of an app, if its pods get a token.
    pub fn token_account<'b>(&self, app: &App<'b>) -> Option<&'b str> {
        let object = self.objects.get(&app.account_id());
        let default = object.and_then(|object| object.json["automountServiceAccountToken"].as_bool());
        let mut mounts = app.members.iter().flat_map(|member| &member.container.volume_mounts);
        let has_token = app.pod().automount_service_account_token.or(default) != Some(false)
            || mounts.any(|mount| mount.mount_path.contains("/secrets/kubernetes.io/serviceaccount"));
        has_token.then(|| app.account())
    }

    /// Returns the apps that a pod in `namespace` reaches when it connects to `host`.
    pub fn behind(&self, host: &str, namespace: &str, hosts: &Hosts) -> Vec<&App<'a>> {
        let Some(service) = hosts.parse(host, namespace) else { return Vec::new() };
        self.apps
            .iter()
            .filter(|it| it.id.namespace == service.namespace && it.services.contains_key(service.name))
            .collect()
    }

    /// Finds the old version of `app`. `self` is the old release, and `app` belongs to `new`. Matches by name first.
    /// Otherwise, looks for a removed app with the same image and command line.
    pub fn predecessor(&self, app: &App<'_>, new: &Release<'_>) -> Option<&App<'a>> {
        let mut candidates =
            self.apps.iter().filter(|old| old.kind == app.kind && old.id.namespace == app.id.namespace);
        let is_renamed = |old: &&App<'_>| {
            let [before, after] = [old.main().container, app.main().container];
            (&before.image, &before.command, &before.args) == (&after.image, &after.command, &after.args)
                && new.apps.iter().all(|other| other.id != old.id)
        };
        candidates.clone().find(|old| old.id.name == app.id.name).or_else(|| candidates.find(is_renamed))
    }
}

impl<'a> App<'a> {
    fn read(model: &'a Model, object: &'a Object, objects: &Objects<'a>, context: &Context) -> Option<Self> {
        let pods = object.content.pods.as_ref().filter(|pods| !pods.template.spec.containers.is_empty())?;
        let (id, template) = (id_of(model, object), &pods.template);
        let workload = model.workloads.iter().find(|workload| workload.object.document == object.document);
        let kind = match (object.kind_name(), template.spec.restart_policy.as_str()) {
            ("CronJob", _) => ComponentKind::CronJob,
            (_, "Never" | "OnFailure") => ComponentKind::Job,
            _ => ComponentKind::Workload,
        };
        let pointer = workload.map_or(pods.pointer.to_owned(), |workload| workload.field("/spec/template").pointer);
        let site = Site::new(&id, pointer + "/spec");
        let main =
            workload.map_or_else(|| likely_server(&template.spec.containers, None), |it| it.main_container_index);
        let mut members = Vec::new();
        for (field, list) in
            [("containers", &template.spec.containers), ("initContainers", &template.spec.init_containers)]
        {
            for (index, container) in list.iter().enumerate() {
                let (site, is_init) = (site.join(&format!("/{field}/{index}")), field != "containers");
                members.push(Member {
                    container,
                    settings: Settings::read(container, &template.spec, &site, objects),
                    site,
                    is_main: !is_init && index == main,
                    is_init,
                    must_exit: if is_init { !is_sidecar(container) } else { kind != ComponentKind::Workload },
                });
            }
        }
        let stated = context.facts.get(&format!("{}/{}", id.namespace, id.name)).or(context.facts.get(&id.name));
        let annotated = Facts::from_annotations(&template.metadata.annotations).unwrap_or_default();
        let services = model.services.iter().filter(|service| {
            kind == ComponentKind::Workload
                && service.object.namespace == id.namespace
                && Selector::from_map(&service.spec.selector).matches(&template.metadata.labels)
        });
        let declared = object.json["spec"]["replicas"].as_i64().unwrap_or(1);
        Some(Self {
            services: services.map(|service| (service.object.name.as_str(), &service.spec)).collect(),
            replicas: workload.map_or(declared, |workload| workload.replicas.into()).try_into().unwrap_or(0),
            facts: stated.cloned().unwrap_or_default().or(annotated),
            id,
            kind,
            object,
            workload,
            template,
            site,
            members,
        })
    }

    pub const fn pod(&self) -> &'a PodSpec {
        &self.template.spec
    }

    pub fn main(&self) -> &Member<'a> {
        self.members.iter().find(|member| member.is_main).unwrap_or(&self.members[0])
    }

    /// Returns which names of Services the pods can look up. An unknown name server is assumed to be the cluster's.
    pub fn resolver(&self) -> Resolver {
        let pod = self.pod();
        let is_public = |server: &String| KNOWLEDGE.public_name_servers.contains(server);
        let searches_cluster = |domain: &String| domain.split('.').any(|label| ["svc", "cluster"].contains(&label));
        match (pod.dns_policy.as_str(), &pod.dns_config) {
            ("Default", _) => Resolver::Node,
            ("ClusterFirst", _) if pod.host_network => Resolver::Node,
            ("None", Some(config)) if config.nameservers.iter().all(is_public) => Resolver::Public,
            ("None", Some(config)) if !config.searches.iter().any(searches_cluster) => Resolver::WithoutSearchDomains,
            _ => Resolver::Cluster,
        }
    }

    /// Returns the name of the ServiceAccount.
    pub fn account(&self) -> &'a str {
        Some(self.pod().service_account_name.as_str()).filter(|name| !name.is_empty()).unwrap_or("default")
    }

    pub fn account_id(&self) -> ObjectId {
        ObjectId::built_in("ServiceAccount", &self.id.namespace, self.account())
    }

    /// Finds the old version of the container `member`. `self` is the old app, and `member` belongs to `new`.
    pub fn predecessor(&self, member: &Member<'_>, new: &App<'_>) -> Option<&Member<'a>> {
        let is_renamed = |old: &&Member<'_>| {
            repository_name(&old.container.image) == repository_name(&member.container.image)
                && old.command_line() == member.command_line()
                && new.members.iter().all(|other| other.container.name != old.container.name)
        };
        let same_name = self.members.iter().find(|old| old.container.name == member.container.name);
        same_name.or_else(|| self.members.iter().find(is_renamed))
    }
}

impl Member<'_> {
    pub fn command_line(&self) -> String {
        [&self.container.command[..], &self.container.args].concat().join(" ")
    }

    /// Returns the innermost mount that contains `path`.
    pub fn mount_of(&self, path: &str) -> Option<&VolumeMount> {
        let mounts = self.container.volume_mounts.iter();
        let containing = mounts.filter(|mount| std::path::Path::new(path).starts_with(&mount.mount_path));
        containing.max_by_key(|mount| mount.mount_path.len())
    }
}

impl<'a> View<'a> {
    pub const fn container(self) -> &'a Container {
        self.member.container
    }

    pub const fn settings(self) -> &'a Settings {
        &self.member.settings
    }

    /// Returns whether another version of the container has the same image and starts the same executable.
    pub fn has_same_program(self, other: View<'_>) -> bool {
        let [own, other] = [self.container(), other.container()];
        own.image == other.image && own.command.first() == other.command.first()
    }

    pub fn has_read_only_root(self) -> bool {
        self.container().security_context.as_ref().is_some_and(|it| it.read_only_root_filesystem == Some(true))
    }

    /// Returns the other containers that run at the same time.
    pub fn siblings(self) -> impl Iterator<Item = Self> {
        let others =
            self.app.members.iter().filter(move |other| !other.must_exit && !std::ptr::eq(*other, self.member));
        others.map(move |member| Self { member, ..self })
    }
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
