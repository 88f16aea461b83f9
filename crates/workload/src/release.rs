//! Reads the workloads, Jobs and CronJobs of one version, and pairs their containers with those of the old version.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_api::core::v1::{Container, PodSpec, PodTemplateSpec, ServiceSpec, VolumeMount};
use squall_api::intstr::IntOrString;
use squall_api::kinds::pod_spec::is_sidecar;
use squall_api::labels::Selector;
use squall_api::names::image::NameParts;
use squall_api::quantity;
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;

use crate::behavior::{ReadyWhen, Shutdown};
use crate::fact::Fact;
use crate::knowledge::{Known, PROGRAMS};
use crate::known_images;
use crate::known_images::repository_name;
use crate::object::Object;
use crate::script::Script;
use crate::settings::{Objects, Settings};
use crate::site::Site;

/// One version of a set of objects that are deployed together.
#[derive(Default)]
pub struct Release<'a> {
    pub objects: Objects<'a>,
    pub apps: Vec<App<'a>>,
    /// Whether a network policy may block connections.
    pub has_policies: bool,
    /// The Secrets that get new values each time that they are rendered.
    pub regenerated: BTreeSet<ObjectId>,
    /// The Services that select pods by their labels.
    pub services: Vec<(&'a Object, &'a ServiceSpec)>,
}

/// A workload, a Job or a CronJob.
pub struct App<'a> {
    pub id: ObjectId,
    pub kind: ComponentKind,
    /// The object. For a custom kind, this is the built-in workload that replaces it in the test.
    pub object: &'a Object,

    pub template: &'a PodTemplateSpec,
    /// Where the pod spec is in the manifests.
    pub site: Site,
    pub replicas: usize,
    pub traits: Traits,
    /// The Services that select the pods, by name.
    pub services: BTreeMap<&'a str, &'a ServiceSpec>,
    /// The ordinary containers, and then the init containers.
    pub members: Vec<Member<'a>>,
}

/// What is known about an app beyond its own object. The default is that nothing is known.
#[derive(Default)]
pub struct Traits {
    /// The index of the container that does the app's work.
    pub main_container: usize,
    /// The number of pods, if another object decides it.
    pub replicas: Option<i32>,
    /// The directories whose files must outlive the pod, as the user has stated them.
    pub data_directories: Vec<String>,
    /// The duration of the longest task, as the user has stated it.
    pub longest_task: Option<Duration>,
    /// What a pod needs to become ready, as the user has stated it.
    pub ready_when: Option<ReadyWhen>,
    /// How long each container takes to start.
    pub start_times: BTreeMap<String, Duration>,
    /// What each container does on its stop signal.
    pub shutdowns: BTreeMap<String, Shutdown>,
    pub is_data_store: bool,
    pub has_users: bool,
    /// Whether a shell may keep the stop signal from the main program.
    pub is_behind_shell: bool,
    /// Whether a new pod may get another node.
    pub may_change_node: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ComponentKind {
    Workload,
    Job,
    /// A Job on a schedule.
    CronJob,
}

/// Which names of Services a pod can look up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resolver {
    /// All of them.
    Cluster,
    /// Only fully qualified names, because the pod lacks the cluster's search domains.
    WithoutSearchDomains,
    /// None, because the pod asks the name servers of its node.
    Node,
    /// None, because the pod asks public name servers.
    Public,
}

/// A container of an [`App`].
pub struct Member<'a> {
    pub container: &'a Container,
    pub site: Site,
    pub settings: Settings,
    pub script: Script,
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
    /// Returns the release of one live pod. `others` are its ConfigMaps and the Services of its namespace.
    pub fn of_pod(pod: &'a Object, traits: Traits, others: &'a [Object]) -> Self {
        let mut release = Self {
            objects: others.iter().map(|object| (object.id(), object)).collect(),
            services: others.iter().filter_map(|object| Some((object, object.content.service()?))).collect(),
            ..Self::default()
        };
        release.apps.extend(App::read(pod, Site::new(&pod.id(), "/spec"), traits, &release));
        release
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
    /// Otherwise, looks for a removed app with the same image repository and command line.
    pub fn predecessor(&self, app: &App<'_>, new: &Release<'_>) -> Option<&App<'a>> {
        let mut candidates =
            self.apps.iter().filter(|old| old.kind == app.kind && old.id.namespace == app.id.namespace);
        let is_renamed = |old: &&App<'_>| {
            let [before, after] = [old.main().container, app.main().container];
            NameParts::split(&before.image).name == NameParts::split(&after.image).name
                && (&before.command, &before.args) == (&after.command, &after.args)
                && new.apps.iter().all(|other| other.id != old.id)
        };
        candidates.clone().find(|old| old.id.name == app.id.name).or_else(|| candidates.find(is_renamed))
    }
}

impl<'a> App<'a> {
    /// Reads the pods of `object`, whose pod spec is at `site`. Returns `None` if it has no containers.
    pub fn read(object: &'a Object, site: Site, traits: Traits, release: &Release<'a>) -> Option<Self> {
        let template = &object.content.pods.as_ref().filter(|pods| !pods.template.spec.containers.is_empty())?.template;
        let kind = match (object.kind_name(), template.spec.restart_policy.as_str()) {
            ("CronJob", _) => ComponentKind::CronJob,
            (_, "Never" | "OnFailure") => ComponentKind::Job,
            _ => ComponentKind::Workload,
        };
        let members = Member::read_all(&template.spec, &site, traits.main_container, &release.objects);
        let services = release.services.iter().filter(|(service, spec)| {
            kind == ComponentKind::Workload
                && service.namespace == site.object.namespace
                && !spec.selector.is_empty()
                && Selector::from_map(&spec.selector).matches(&template.metadata.labels)
        });
        let declared = object.json["spec"]["replicas"].as_i64().unwrap_or(1);
        Some(Self {
            id: site.object.clone(),
            services: services.map(|(service, spec)| (service.name.as_str(), *spec)).collect(),
            replicas: traits.replicas.map_or(declared, i64::from).try_into().unwrap_or(0),
            traits,
            kind,
            object,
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
        let is_public = |server: &String| PROGRAMS.public_name_servers.contains(server);
        let searches_cluster = |domain: &String| domain.split('.').any(|label| ["svc", "cluster"].contains(&label));
        match (pod.dns_policy.as_str(), &pod.dns_config) {
            ("Default", _) => Resolver::Node,
            ("ClusterFirst", _) if pod.host_network => Resolver::Node,
            ("None", Some(config)) if config.nameservers.iter().all(is_public) => Resolver::Public,
            ("None", Some(config)) if !config.searches.iter().any(searches_cluster) => Resolver::WithoutSearchDomains,
            _ => Resolver::Cluster,
        }
    }

    /// Returns the number of a port, which may be given by the name that a container declares.
    pub fn resolve_port(&self, port: &IntOrString) -> Option<u16> {
        let mut declared = self.members.iter().flat_map(|member| &member.container.ports);
        let number = |name| declared.find(|port| port.name == name).map(|port| port.container_port);
        port.as_str().map_or(port.as_int(), number)?.try_into().ok()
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

impl<'a> Member<'a> {
    /// Reads the ordinary containers, and then the init containers, of the pod spec at `site`.
    pub fn read_all(pod: &'a PodSpec, site: &Site, main_container: usize, objects: &Objects<'_>) -> Vec<Self> {
        let is_task = ["Never", "OnFailure"].contains(&pod.restart_policy.as_str());
        let mut members = Vec::new();
        for (field, list) in [("containers", &pod.containers), ("initContainers", &pod.init_containers)] {
            for (index, container) in list.iter().enumerate() {
                let (site, is_init) = (site.join(&format!("/{field}/{index}")), field != "containers");
                let settings = Settings::read(container, pod, &site, objects);
                members.push(Self {
                    container,
                    script: Script::read(&settings.line, &|path| settings.file(path, objects)),
                    settings,
                    site,
                    is_main: !is_init && index == main_container,
                    is_init,
                    must_exit: if is_init { !is_sidecar(container) } else { is_task },
                });
            }
        }
        members
    }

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

    /// Returns the entry of the container's image in the table of well-known images.
    pub fn image(self) -> Option<Fact<&'static Known>> {
        known_images::identify(&self.container().image)
    }

    /// Like [`Self::image`], but only if the container starts the image's own server through its entry point.
    pub fn server(self) -> Option<Fact<&'static Known>> {
        let program = self.container().args.first().filter(|word| !word.starts_with('-'));
        self.image().filter(|known| {
            self.container().command.is_empty() && program.is_none_or(|it| known.value.is_started_by(it))
        })
    }

    /// Returns the user that the security context names.
    pub fn declared_user(self) -> Option<i64> {
        let own = self.container().security_context.as_ref().and_then(|it| it.run_as_user);
        own.or_else(|| self.app.pod().security_context.as_ref()?.run_as_user)
    }

    /// Returns the user that the security context or a well-known image names by its number.
    pub fn user(self) -> Option<i64> {
        self.declared_user().or_else(|| self.image()?.value.user.as_ref()?.parse().ok())
    }

    pub fn memory_limit_mib(self) -> Option<u64> {
        let thousandths = quantity::parse(self.container().resources.limits.get("memory")?)?.0;
        u64::try_from((thousandths / 1_000) >> 20).ok().filter(|limit| *limit > 0)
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
