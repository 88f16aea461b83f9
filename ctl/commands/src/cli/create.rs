//! The flags of `squall create` and its subcommands.

use clap::{Args, Subcommand};
use squall_lab::help::examples;

use super::{
    ChangeArgs, CreateBindingArgs, CreateClusterRoleArgs, CreateConfigMapArgs, CreateRoleArgs, CreateSecretCommand,
    CreateTokenArgs, CreationArgs, ManifestArgs,
};

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct CreateArgs {
    #[command(subcommand)]
    pub subcommand: Option<CreateCommand>,
    #[command(flatten)]
    pub manifests: ManifestArgs,
    #[command(flatten)]
    pub change: ChangeArgs,
    /// Create only the objects that match this label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Save the manifest in the object's last-applied annotation, as apply does
    #[arg(long)]
    pub save_config: bool,
}

#[derive(Debug, Subcommand)]
pub enum CreateCommand {
    /// Create a namespace
    #[command(visible_alias = "ns")]
    Namespace {
        /// Name of the namespace
        name: String,
        #[command(flatten)]
        creation: CreationArgs,
    },
    /// Create a deployment
    #[command(visible_alias = "deploy")]
    Deployment(CreateDeploymentArgs),
    /// Create a config map
    #[command(visible_alias = "cm", after_help = examples(&[
        "create configmap settings --from-literal=colour=blue --from-file=nginx.conf",
        "create configmap settings --from-env-file=.env",
    ]))]
    Configmap(CreateConfigMapArgs),
    /// Create a secret
    #[command(subcommand)]
    Secret(CreateSecretCommand),
    /// Create a service account
    #[command(visible_alias = "sa")]
    Serviceaccount {
        /// Name of the service account
        name: String,
        #[command(flatten)]
        creation: CreationArgs,
    },
    /// Request a token or a kubeconfig for a service account
    #[command(after_help = examples(&[
        "create token robot --duration 24h",
        "create token robot -o kubeconfig > robot.kubeconfig",
    ]))]
    Token(CreateTokenArgs),
    /// Create a job
    #[command(after_help = examples(&[
        "create job pi --image=perl -- perl -Mbignum=bpi -wle 'print bpi(2000)'",
        "create job now --from=cronjob/tick",
    ]))]
    Job(CreateJobArgs),
    /// Create a cron job
    #[command(visible_alias = "cj", after_help = examples(&[
        "create cronjob tick --image=busybox --schedule='* * * * *' -- date",
    ]))]
    Cronjob(CreateCronJobArgs),
    /// Create a pod disruption budget
    #[command(visible_alias = "pdb", after_help = examples(&["create pdb kubia --selector=app=kubia --min-available=50%"]))]
    Poddisruptionbudget(CreateBudgetArgs),
    /// Create a resource quota
    #[command(visible_alias = "resourcequota", after_help = examples(&["create quota small --hard=cpu=1,memory=1Gi,pods=10"]))]
    Quota(CreateQuotaArgs),
    /// Create a priority class
    #[command(visible_alias = "pc", after_help = examples(&["create priorityclass high --value=1000"]))]
    Priorityclass(CreatePriorityClassArgs),
    /// Create an ingress
    #[command(visible_alias = "ing", after_help = examples(&[
        "create ingress kubia --class=nginx --rule='kubia.example/*=kubia:80,tls=certificate'",
    ]))]
    Ingress(CreateIngressArgs),
    /// Create a role
    #[command(after_help = examples(&["create role reader --verb=get,list,watch --resource=pods,pods/log"]))]
    Role(CreateRoleArgs),
    /// Create a cluster role
    #[command(after_help = examples(&[
        "create clusterrole scaler --verb=get,update --resource=deployments.apps/scale",
    ]))]
    Clusterrole(CreateClusterRoleArgs),
    /// Grant a role to users, groups or service accounts in one namespace
    #[command(after_help = examples(&["create rolebinding readers --role=reader --serviceaccount=default:robot"]))]
    Rolebinding(CreateBindingArgs),
    /// Grant a ClusterRole to users, groups or service accounts in all namespaces
    #[command(after_help = examples(&["create clusterrolebinding eve --clusterrole=view --user=eve"]))]
    Clusterrolebinding(CreateBindingArgs),
    /// Create a service
    #[command(subcommand, visible_alias = "svc")]
    Service(CreateServiceCommand),
}

#[derive(Debug, Args)]
pub struct CreateDeploymentArgs {
    /// Name of the deployment
    pub name: String,
    /// Container image; may be repeated
    #[arg(long, required = true, value_delimiter = ',')]
    pub image: Vec<String>,
    /// Number of replicas
    #[arg(short, long, default_value_t = 1, allow_negative_numbers = true)]
    pub replicas: i32,
    /// Port that the first container listens on
    #[arg(long)]
    pub port: Option<i32>,
    /// Command to run in the container
    #[arg(last = true)]
    pub command: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateIngressArgs {
    /// Name of the ingress
    pub name: String,
    /// Routing rule, as HOST/PATH=SERVICE:PORT[,tls[=SECRET]]
    ///
    /// A path that ends in * matches by prefix.
    #[arg(long)]
    pub rule: Vec<String>,
    /// Backend for requests that match no rule
    #[arg(long, value_name = "SERVICE:PORT")]
    pub default_backend: Option<String>,
    /// Ingress class name
    #[arg(long)]
    pub class: Option<String>,
    /// Annotation of the ingress; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub annotation: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateJobArgs {
    /// Name of the job and of its container
    pub name: String,
    /// Image of the container
    #[arg(long)]
    pub image: Option<String>,
    /// Create the job from the template of this cron job
    #[arg(long, value_name = "cronjob/NAME")]
    pub from: Option<String>,
    /// Command to run in the container
    #[arg(last = true)]
    pub command: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateCronJobArgs {
    /// Name of the cron job and of its container
    pub name: String,
    /// Image of the container
    #[arg(long)]
    pub image: String,
    /// Schedule in cron format, like "*/5 * * * *"
    #[arg(long)]
    pub schedule: String,
    /// Restart policy: OnFailure or Never
    #[arg(long, default_value = "OnFailure")]
    pub restart: String,
    /// Command to run in the container
    #[arg(last = true)]
    pub command: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Subcommand)]
pub enum CreateServiceCommand {
    /// Create a service that is reachable inside the cluster
    Clusterip {
        #[command(flatten)]
        service: CreateServiceArgs,
        /// Cluster IP of the service, or None for a headless service
        #[arg(long, value_name = "ADDRESS")]
        clusterip: Option<String>,
    },
    /// Create a service that is exposed on a port of every node
    Nodeport {
        #[command(flatten)]
        service: CreateServiceArgs,
        /// Port to expose on every node
        #[arg(long, value_name = "PORT")]
        node_port: Option<u16>,
    },
    /// Create a service that is exposed through a load balancer
    Loadbalancer {
        #[command(flatten)]
        service: CreateServiceArgs,
    },
    /// Create a service that is a DNS alias for an external host
    Externalname {
        #[command(flatten)]
        service: CreateServiceArgs,
        /// DNS name of the external host
        #[arg(long, value_name = "HOST")]
        external_name: String,
    },
}

#[derive(Debug, Args)]
pub struct CreateServiceArgs {
    /// Name of the service; it selects pods with the label app=NAME
    pub name: String,
    /// Ports, as PORT or PORT:TARGETPORT
    #[arg(long, value_delimiter = ',')]
    pub tcp: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateQuotaArgs {
    /// Name of the quota
    pub name: String,
    /// Hard limits for the namespace
    #[arg(long, value_name = "RESOURCE=AMOUNT,...")]
    pub hard: Option<String>,
    /// Count only objects that match all of these scopes
    #[arg(long, value_name = "SCOPE,...")]
    pub scopes: Option<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateBudgetArgs {
    /// Name of the budget
    pub name: String,
    /// Label selector for the pods
    #[arg(long, value_name = "KEY=VALUE,...")]
    pub selector: Option<String>,
    /// Minimum number or percentage of pods that must stay available
    #[arg(long, value_name = "PODS")]
    pub min_available: Option<String>,
    /// Maximum number or percentage of pods that can be unavailable
    #[arg(long, value_name = "PODS")]
    pub max_unavailable: Option<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreatePriorityClassArgs {
    /// Name of the class
    pub name: String,
    /// Priority of the pods that use this class
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    pub value: i32,
    /// Use this class for pods that do not specify one
    #[arg(long, num_args = 0..=1, default_missing_value = "true", require_equals = true, default_value_t = false, action = clap::ArgAction::Set)]
    pub global_default: bool,
    /// Description of when to use this class
    #[arg(long)]
    pub description: Option<String>,
    /// Preemption policy: PreemptLowerPriority or Never
    #[arg(long, value_name = "POLICY", default_value = "PreemptLowerPriority")]
    pub preemption_policy: String,
    #[command(flatten)]
    pub creation: CreationArgs,
}
