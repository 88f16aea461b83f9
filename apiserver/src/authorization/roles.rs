//! The built-in roles: their members and permissions.

use squall_api::Kind;
use squall_api::metrics::GROUP as METRICS;
use squall_api::rbac::v1::PolicyRule;
use squall_server::identity::Caller;

use super::action::{Action, Target, Verb};

/// Matches every API group or resource.
const ANY: &str = "*";
/// Matches custom API groups: groups that contain a dot and have no built-in kind.
const CUSTOM: &str = "*.*";

fn is_custom(group: &str) -> bool {
    group.contains('.') && group != METRICS && Kind::ALL.iter().all(|kind| kind.info().group != group)
}

/// The members of a role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Members {
    /// Everyone in a group.
    Group(&'static str),
    /// One user.
    User(&'static str),
    /// Kubelets.
    Nodes,
}

/// Verbs that are permitted on a set of resources. Except in the admin role, rules list every built-in resource and
/// subresource explicitly. A rule such as "everything except secrets" could still expose secrets through a subresource.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    /// Permitted operations.
    pub verbs: &'static [Verb],
    /// The API group: "" is the core group, "*" matches all.
    pub group: &'static str,
    /// Resources and subresources, such as "pods" or "pods/log". "*" matches all resources, and "*/*" all subresources.
    pub resources: &'static [&'static str],
}

/// The permissions of a set of callers.
#[derive(Debug)]
pub struct Role {
    /// The name, which an access review shows as the reason why an action is allowed.
    pub name: &'static str,
    members: Members,
    /// Permissions on objects.
    pub rules: &'static [Rule],
    /// Non-resource paths that members may read; a trailing "*" matches any suffix.
    pub paths: &'static [&'static str],
}

const READ: &[Verb] = &[Verb::Get, Verb::List, Verb::Watch];
const MANAGE: &[Verb] =
    &[Verb::Get, Verb::List, Verb::Watch, Verb::Update, Verb::Patch, Verb::Delete, Verb::DeleteCollection];
const MODIFY: &[Verb] = &[Verb::Get, Verb::Update, Verb::Patch];
const CREATE: &[Verb] = &[Verb::Create];

const fn rule(verbs: &'static [Verb], group: &'static str, resources: &'static [&'static str]) -> Rule {
    Rule { verbs, group, resources }
}

/// The resources of the core group that viewers may read: all except secrets.
const CORE: &[&str] = &[
    "configmaps",
    "endpoints",
    "events",
    "limitranges",
    "namespaces",
    "nodes",
    "persistentvolumeclaims",
    "persistentvolumes",
    "pods",
    "podtemplates",
    "replicationcontrollers",
    "resourcequotas",
    "serviceaccounts",
    "services",
];
/// The core subresources that expose no more than their parent objects.
const CORE_SUBRESOURCES: &[&str] = &[
    "namespaces/status",
    "nodes/status",
    "pods/status",
    "replicationcontrollers/scale",
    "replicationcontrollers/status",
    "resourcequotas/status",
    "services/status",
];
const APPS: &[&str] = &["controllerrevisions", "daemonsets", "deployments", "replicasets", "statefulsets"];
const APPS_SUBRESOURCES: &[&str] =
    &["deployments/scale", "deployments/status", "replicasets/scale", "replicasets/status"];
/// The subresources of DaemonSets and StatefulSets. These kinds are schema-defined: they have no generated Rust type.
const OTHER_APPS_SUBRESOURCES: &[&str] = &["daemonsets/status", "statefulsets/scale", "statefulsets/status"];
const LEASES: &[&str] = &["leases"];
const SLICES: &[&str] = &["endpointslices"];
const BUDGETS: &[&str] = &["poddisruptionbudgets"];
const RBAC_RESOURCES: &[&str] = &["roles", "rolebindings", "clusterroles", "clusterrolebindings"];
const BUDGET_SUBRESOURCES: &[&str] = &["poddisruptionbudgets/status"];

const ADMISSION: &str = "admissionregistration.k8s.io";
const ADMISSION_RULES: &[&str] = &[
    "mutatingadmissionpolicies",
    "mutatingadmissionpolicybindings",
    "mutatingwebhookconfigurations",
    "validatingadmissionpolicies",
    "validatingadmissionpolicybindings",
    "validatingwebhookconfigurations",
];
const AUTOSCALERS: &[&str] = &["horizontalpodautoscalers"];
const AUTOSCALER_SUBRESOURCES: &[&str] = &["horizontalpodautoscalers/status"];
const JOBS: &[&str] = &["cronjobs", "jobs"];
const JOB_SUBRESOURCES: &[&str] = &["cronjobs/status", "jobs/status"];
const CLAIMS: &[&str] = &["persistentvolumeclaims", "persistentvolumes"];
const CLAIM_SUBRESOURCES: &[&str] = &["persistentvolumeclaims/status", "persistentvolumes/status"];
const CERTIFICATES: &str = "certificates.k8s.io";
const SIGNING_REQUESTS: &[&str] = &["certificatesigningrequests"];
const FLOW_CONTROL: &str = "flowcontrol.apiserver.k8s.io";
const FLOWS: &[&str] = &["flowschemas", "prioritylevelconfigurations"];
const NETWORKING: &str = "networking.k8s.io";
const NETWORKS: &[&str] = &["ingressclasses", "ingresses", "ipaddresses", "networkpolicies", "servicecidrs"];
const NETWORK_POLICIES: &[&str] = &["networkpolicies"];
/// The group of the Gateway API, whose kinds are custom resources.
const GATEWAY_API: &str = "gateway.networking.k8s.io";
const GATEWAY_API_SUBRESOURCES: &[&str] =
    &["gatewayclasses/status", "gateways/status", "grpcroutes/status", "httproutes/status"];
/// The group of Argo Rollouts, whose kinds are custom resources.
const ARGO: &str = "argoproj.io";
const RUNTIMES: &[&str] = &["runtimeclasses"];
const DEVICES: &[&str] = &["deviceclasses", "resourceclaims", "resourceclaimtemplates", "resourceslices"];
const PRIORITIES: &[&str] = &["priorityclasses"];
const METRICS_RESOURCES: &[&str] = &["nodes", "pods"];
const STORAGE: &str = "storage.k8s.io";
const VOLUMES: &[&str] = &[
    "csidrivers",
    "csinodes",
    "csistoragecapacities",
    "storageclasses",
    "volumeattachments",
    "volumeattributesclasses",
];

const AGGREGATION: &str = "apiregistration.k8s.io";
const API_SERVICES: &[&str] = &["apiservices"];
const EXTENSIONS: &str = "apiextensions.k8s.io";
const CRDS: &[&str] = &["customresourcedefinitions"];
const CRD_SUBRESOURCES: &[&str] = &["customresourcedefinitions/status"];
const COORDINATION: &str = "coordination.k8s.io";
const DISCOVERY: &str = "discovery.k8s.io";

/// All roles. The first one that permits an action applies.
pub const ROLES: [Role; 7] = [
    Role {
        name: "admin",
        members: Members::Group("system:masters"),
        rules: &[rule(&Verb::ALL, ANY, &[ANY, "*/*"])],
        paths: &["*"],
    },
    Role {
        name: "controller-manager",
        members: Members::User("system:kube-controller-manager"),
        rules: &[
            // The garbage collector and the namespace controller manage every kind.
            rule(MANAGE, "", CORE),
            rule(MANAGE, "apps", APPS),
            rule(MANAGE, COORDINATION, LEASES),
            rule(MANAGE, DISCOVERY, SLICES),
            rule(MANAGE, "policy", BUDGETS),
            rule(MANAGE, "rbac.authorization.k8s.io", RBAC_RESOURCES),
            rule(MANAGE, EXTENSIONS, CRDS),
            rule(MANAGE, AGGREGATION, API_SERVICES),
            rule(MANAGE, ADMISSION, ADMISSION_RULES),
            rule(MANAGE, "autoscaling", AUTOSCALERS),
            rule(MANAGE, "batch", JOBS),
            rule(MANAGE, CERTIFICATES, SIGNING_REQUESTS),
            rule(MANAGE, FLOW_CONTROL, FLOWS),
            rule(MANAGE, NETWORKING, NETWORKS),
            rule(MANAGE, "node.k8s.io", RUNTIMES),
            rule(MANAGE, "resource.k8s.io", DEVICES),
            rule(MANAGE, "scheduling.k8s.io", PRIORITIES),
            rule(MANAGE, STORAGE, VOLUMES),
            rule(MODIFY, EXTENSIONS, CRD_SUBRESOURCES),
            // The garbage collector and the namespace controller also manage custom resources.
            rule(MANAGE, CUSTOM, &[ANY]),
            // The HorizontalPodAutoscaler scales any resource with a scale subresource, based on pod metrics.
            rule(MODIFY, CUSTOM, &["*/scale"]),
            rule(&[Verb::List], METRICS, &["pods"]),
            // Secrets are not in `CORE`, but they are also garbage-collected and deleted with their namespace.
            rule(MANAGE, "", &["secrets"]),
            rule(MODIFY, "", CORE_SUBRESOURCES),
            rule(MODIFY, "", CLAIM_SUBRESOURCES),
            rule(MODIFY, "apps", APPS_SUBRESOURCES),
            rule(MODIFY, "apps", OTHER_APPS_SUBRESOURCES),
            rule(MODIFY, "autoscaling", AUTOSCALER_SUBRESOURCES),
            rule(MODIFY, "batch", JOB_SUBRESOURCES),
            rule(MODIFY, "policy", BUDGET_SUBRESOURCES),
            // The edge publishes its address, and which routes it has accepted.
            rule(MODIFY, NETWORKING, &["ingresses/status"]),
            rule(MODIFY, GATEWAY_API, GATEWAY_API_SUBRESOURCES),
            rule(MODIFY, ARGO, &["rollouts/status"]),
            rule(MODIFY, STORAGE, &["volumeattachments/status"]),
            rule(&[Verb::Update], "", &["namespaces/finalize"]),
            rule(CREATE, "", &["pods", "pods/binding", "pods/eviction", "endpoints", "events"]),
            rule(CREATE, "", &["serviceaccounts", "configmaps"]),
            rule(CREATE, "", CLAIMS),
            rule(CREATE, "apps", &["controllerrevisions", "replicasets"]),
            rule(CREATE, "batch", &["jobs"]),
            rule(CREATE, DISCOVERY, SLICES),
            rule(CREATE, STORAGE, &["volumeattachments"]),
            rule(CREATE, COORDINATION, LEASES),
        ],
        paths: &[],
    },
    Role {
        name: "node",
        members: Members::Nodes,
        rules: &[
            rule(READ, "", &["services", "endpoints", "nodes", "pods"]),
            rule(READ, DISCOVERY, SLICES),
            // The kubelet enforces NetworkPolicies, which select pods and namespaces by their labels.
            rule(READ, NETWORKING, NETWORK_POLICIES),
            rule(READ, "", &["namespaces"]),
            // `handlers::read` restricts these to objects referenced by pods bound to the node.
            rule(&[Verb::Get], "", &["configmaps", "secrets", "serviceaccounts"]),
            rule(&[Verb::Get], "", CLAIMS),
            // `registry::tokens` restricts this to tokens bound to the node's pods.
            rule(CREATE, "", &["serviceaccounts/token"]),
            // `admission::node` restricts the following rules to the kubelet's own Node, its Lease and the pods bound
            // to the node.
            rule(&[Verb::Create, Verb::Update, Verb::Patch], "", &["nodes"]),
            rule(MODIFY, "", &["nodes/status", "pods/status"]),
            rule(&[Verb::Delete], "", &["pods"]),
            rule(&[Verb::Create, Verb::Patch, Verb::Update], "", &["events"]),
            rule(&[Verb::Get, Verb::Create, Verb::Update, Verb::Patch], COORDINATION, LEASES),
        ],
        paths: &[],
    },
    Role {
        name: "node-crowd",
        members: Members::Group("system:node-crowds"),
        rules: &[
            // This is the role of a multi-node kubelet, which runs many nodes in one process. For all writes except
            // events, it impersonates one of its nodes: see `allow_reason`.
            rule(READ, "", &["namespaces", "nodes", "pods", "services"]),
            rule(READ, NETWORKING, NETWORK_POLICIES),
            rule(READ, DISCOVERY, SLICES),
            rule(&[Verb::Create, Verb::Patch, Verb::Update], "", &["events"]),
        ],
        paths: &[],
    },
    Role {
        name: "view",
        members: Members::Group("squall:viewers"),
        rules: &[
            rule(READ, "", CORE),
            rule(READ, "apps", APPS),
            rule(READ, COORDINATION, LEASES),
            rule(READ, DISCOVERY, SLICES),
            rule(READ, "policy", BUDGETS),
            rule(READ, EXTENSIONS, CRDS),
            rule(READ, AGGREGATION, API_SERVICES),
            rule(READ, ADMISSION, ADMISSION_RULES),
            rule(READ, "autoscaling", AUTOSCALERS),
            rule(READ, "batch", JOBS),
            rule(READ, CERTIFICATES, SIGNING_REQUESTS),
            rule(READ, FLOW_CONTROL, FLOWS),
            rule(READ, METRICS, METRICS_RESOURCES),
            rule(READ, NETWORKING, NETWORKS),
            rule(READ, "node.k8s.io", RUNTIMES),
            rule(READ, "resource.k8s.io", DEVICES),
            rule(READ, "scheduling.k8s.io", PRIORITIES),
            rule(READ, STORAGE, VOLUMES),
            rule(&[Verb::Get], EXTENSIONS, CRD_SUBRESOURCES),
            rule(&[Verb::Get], "", CORE_SUBRESOURCES),
            rule(&[Verb::Get], "", CLAIM_SUBRESOURCES),
            rule(&[Verb::Get], "apps", APPS_SUBRESOURCES),
            rule(&[Verb::Get], "apps", OTHER_APPS_SUBRESOURCES),
            rule(&[Verb::Get], "autoscaling", AUTOSCALER_SUBRESOURCES),
            rule(&[Verb::Get], "batch", JOB_SUBRESOURCES),
            rule(&[Verb::Get], NETWORKING, &["ingresses/status"]),
            rule(&[Verb::Get], "resource.k8s.io", &["resourceclaims/status"]),
            rule(&[Verb::Get], "policy", BUDGET_SUBRESOURCES),
            rule(&[Verb::Get], "", &["pods/log"]),
        ],
        paths: &["/metrics"],
    },
    Role {
        name: "discovery",
        members: Members::Group("system:authenticated"),
        rules: &[
            rule(CREATE, "authorization.k8s.io", &["selfsubjectaccessreviews", "selfsubjectrulesreviews"]),
            rule(CREATE, "authentication.k8s.io", &["selfsubjectreviews"]),
        ],
        paths: &[
            "/api",
            "/api/*",
            "/apis",
            "/apis/*",
            "/openapi/*",
            "/version",
            "/version/",
            "/healthz*",
            "/livez*",
            "/readyz*",
        ],
    },
    Role {
        name: "public",
        members: Members::Group("system:unauthenticated"),
        rules: &[],
        paths: &["/version", "/version/", "/healthz*", "/livez*", "/readyz*"],
    },
];

/// Returns the caller's built-in rules, converted to RBAC `PolicyRule`s.
pub fn builtin_rules(caller: &Caller) -> Vec<PolicyRule> {
    rules_of(ROLES.iter().filter(|role| role.has_member(caller)))
}

/// Returns the built-in rules that the caller may grant to others. Node rules are excluded, because they only apply to
/// the node's own objects.
pub fn grantable_rules(caller: &Caller) -> Vec<PolicyRule> {
    rules_of(ROLES.iter().filter(|role| role.has_member(caller) && role.members != Members::Nodes))
}

fn rules_of<'a>(roles: impl Iterator<Item = &'a Role>) -> Vec<PolicyRule> {
    let to_strings = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<String>>();
    let mut rules = Vec::new();
    for role in roles {
        // A `PolicyRule` cannot express "all custom groups".
        rules.extend(role.rules.iter().filter(|rule| rule.group != CUSTOM).map(|rule| PolicyRule {
            verbs: rule.verb_names(),
            api_groups: to_strings(&[rule.group]),
            resources: to_strings(rule.resources),
            ..PolicyRule::default()
        }));
        if !role.paths.is_empty() {
            let non_resource_urls = to_strings(role.paths);
            rules.push(PolicyRule { verbs: to_strings(&["get"]), non_resource_urls, ..PolicyRule::default() });
        }
    }
    rules
}

impl Role {
    /// Whether the caller is a member.
    #[must_use]
    pub fn has_member(&self, caller: &Caller) -> bool {
        match self.members {
            Members::Group(group) => caller.is_in(group),
            Members::User(user) => caller.user() == user,
            Members::Nodes => caller.node().is_some(),
        }
    }

    /// Whether the role permits the action.
    #[must_use]
    pub fn permits(&self, action: &Action<'_>) -> bool {
        match action.target {
            Target::Path(path) => {
                action.verb == Verb::Get.as_str() && self.paths.iter().any(|rule| path_matches(rule, path))
            }
            Target::Resource { group, resource, subresource, .. } => {
                self.rules.iter().any(|rule| rule.permits(action.verb, group, resource, subresource))
            }
        }
    }
}

impl Rule {
    /// Returns the names of the verbs.
    fn verb_names(&self) -> Vec<String> {
        if self.verbs.len() == Verb::ALL.len() {
            return vec![ANY.to_owned()];
        }
        self.verbs.iter().map(|verb| verb.as_str().to_owned()).collect()
    }

    fn permits(&self, verb: &str, group: &str, resource: &str, subresource: &str) -> bool {
        let verbs = || self.verbs.iter().any(|permitted| permitted.as_str() == verb);
        // A rule with all verbs also permits the wildcard verb "*" and verbs that are not in `Verb`, such as "bind".
        (self.verbs.len() == Verb::ALL.len() || verbs())
            && (self.group == ANY || self.group == group || (self.group == CUSTOM && is_custom(group)))
            && self.resources.iter().any(|allowed| {
                let (parent, part) = allowed.split_once('/').unwrap_or((allowed, ""));
                (parent == ANY || parent == resource)
                    && (part == subresource || (part == ANY && !subresource.is_empty()))
            })
    }
}

fn path_matches(rule: &str, path: &str) -> bool {
    match rule.strip_suffix('*') {
        Some(prefix) => path.starts_with(prefix),
        None => path == rule,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect_file;

    /// Returns every resource and subresource of the API, with its group.
    fn resources() -> Vec<(&'static str, String)> {
        let resources_of_kind = |kind: &Kind| {
            let info = kind.info();
            let parts = kind.subresources().into_iter().map(|part| format!("{}/{}", info.plural, part.name));
            let all: Vec<String> = std::iter::once(info.plural.to_owned()).chain(parts).collect();
            all.into_iter().map(move |resource| (info.group, resource))
        };
        let mut all: Vec<_> = Kind::ALL.iter().flat_map(resources_of_kind).collect();
        all.extend(METRICS_RESOURCES.iter().map(|name| (METRICS, (*name).to_owned())));
        // One example stands for all custom kinds.
        all.extend(["widgets", "widgets/scale", "widgets/status"].map(|name| ("example.com", name.to_owned())));
        all.sort();
        all.dedup();
        all
    }

    #[test]
    fn rules_name_only_existing_resources() {
        let known = resources();
        let without_kinds = ["authorization.k8s.io", "authentication.k8s.io", GATEWAY_API, ARGO];
        for role in ROLES.iter().filter(|role| role.name != "admin") {
            for rule in role.rules.iter().filter(|rule| !without_kinds.contains(&rule.group) && rule.group != CUSTOM) {
                for resource in rule.resources {
                    assert!(known.contains(&(rule.group, (*resource).to_owned())), "{}: {resource}", role.name);
                }
            }
        }
    }

    /// Checks the table of what each role may do with each resource and subresource. `UPDATE_EXPECT=1` regenerates the
    /// table.
    #[test]
    fn permissions_match_snapshot() {
        let mut table = String::new();
        for role in &ROLES {
            table.push_str(&format!("{}\n", role.name));
            for (group, resource) in resources() {
                let (name, part) = resource.split_once('/').unwrap_or((&resource, ""));
                let permits =
                    |verb: &Verb| role.rules.iter().any(|rule| rule.permits(verb.as_str(), group, name, part));
                let verbs: Vec<&str> =
                    Verb::ALL.iter().filter(|verb| permits(verb)).map(|verb| verb.as_str()).collect();
                let group = if group.is_empty() { "core" } else { group };
                if !verbs.is_empty() {
                    table.push_str(&format!("  {group:<20} {resource:<30} {}\n", verbs.join(" ")));
                }
            }
            table.push_str(&format!("  paths: {}\n", role.paths.join(" ")));
        }
        expect_file!["permissions.txt"].assert_eq(&table);
    }

    #[test]
    fn secrets_are_accessible_only_to_expected_roles() {
        for role in &ROLES {
            for part in ["", "status", "scale", "log", "proxy", "finalize", "x"] {
                for verb in Verb::ALL {
                    let permitted = role.rules.iter().any(|rule| rule.permits(verb.as_str(), "", "secrets", part));
                    let expected = match role.name {
                        "admin" => true,
                        "controller-manager" => part.is_empty() && MANAGE.contains(&verb),
                        "node" => part.is_empty() && verb == Verb::Get,
                        _ => false,
                    };
                    assert_eq!(permitted, expected, "{} {verb:?} secrets/{part}", role.name);
                }
            }
        }
    }
}
