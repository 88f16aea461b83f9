//! The flags of `squall grpc`.

use std::path::PathBuf;

use clap::Subcommand;
use squall_lab::help::{examples, examples_below};

#[derive(Debug, Subcommand)]
pub enum GrpcCommand {
    /// Write the .proto files of all services and object types
    #[command(after_help = examples(&["grpc protos protos"]))]
    Protos {
        /// Directory to write to, which is then the import path for protoc
        dir: PathBuf,
    },
    /// Write the address and the credentials from the kubeconfig as separate files
    #[command(after_help = examples_below(
        "The files are address, ca.crt, and either client.crt and client.key, or token. Only you can read them.",
        &["grpc credentials creds"],
    ))]
    Credentials {
        /// Directory to write to
        dir: PathBuf,
    },
}
