//! The flags of commands that create config maps and secrets.

use clap::{Args, Subcommand};
use squall_lab::help::examples;

use super::CreationArgs;

/// The sources of the entries of a ConfigMap or Secret.
#[derive(Debug, Default, Args)]
pub struct EntryArgs {
    /// Add a literal entry; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub from_literal: Vec<String>,
    /// Add a file as an entry (FILE or KEY=FILE), or add every file in a directory
    #[arg(long, value_name = "FILE", value_delimiter = ',')]
    pub from_file: Vec<String>,
    /// Add an entry for each KEY=VALUE line of a file
    #[arg(long, value_name = "FILE", value_delimiter = ',')]
    pub from_env_file: Vec<String>,
}

#[derive(Debug, Args)]
pub struct CreateConfigMapArgs {
    /// Name of the config map
    pub name: String,
    #[command(flatten)]
    pub entries: EntryArgs,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Subcommand)]
pub enum CreateSecretCommand {
    /// Create a secret from literal values and files
    #[command(after_help = examples(&[
        "create secret generic db --from-literal=username=app --from-literal=password=secret",
        "create secret generic db --from-file=password=password.txt",
    ]))]
    Generic(CreateSecretArgs),
    /// Create a secret from a certificate and its key
    Tls(CreateTlsSecretArgs),
    /// Create a secret for pulling images from a registry
    DockerRegistry(CreateRegistrySecretArgs),
}

#[derive(Debug, Args)]
pub struct CreateSecretArgs {
    /// Name of the secret
    pub name: String,
    #[command(flatten)]
    pub entries: EntryArgs,
    /// Type of the secret [default: Opaque]
    #[arg(long = "type", value_name = "TYPE")]
    pub secret_type: Option<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateTlsSecretArgs {
    /// Name of the secret
    pub name: String,
    /// Path to the PEM certificate
    #[arg(long, value_name = "FILE")]
    pub cert: String,
    /// Path to the PEM private key
    #[arg(long, value_name = "FILE")]
    pub key: String,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateRegistrySecretArgs {
    /// Name of the secret
    pub name: String,
    /// Address of the registry
    #[arg(long, value_name = "URL", default_value = "https://index.docker.io/v1/")]
    pub docker_server: String,
    /// User name for the registry
    #[arg(long, value_name = "NAME", default_value = "")]
    pub docker_username: String,
    /// Password for the registry
    #[arg(long, value_name = "PASSWORD", default_value = "")]
    pub docker_password: String,
    /// Email address for the registry
    #[arg(long, value_name = "ADDRESS", default_value = "")]
    pub docker_email: String,
    /// Docker config file to use instead of a user name and password
    #[arg(long, value_name = "FILE")]
    pub from_file: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}
