//! The container flags: the available images, and how Services connect to pods.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use crate::flags::arg_list::ArgList;

/// How a node runs its containers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct ContainerFlags {
    /// Image catalog to use in addition to the built-in images
    ///
    /// An image catalog is a YAML file that describes how simulated images behave.
    #[arg(long, value_name = "FILE")]
    pub images: Option<PathBuf>,

    /// Fail the pull of any image that is not in the image catalog
    #[arg(long)]
    pub strict_images: bool,

    /// Try another pod of a Service when a connection is refused
    ///
    /// kube-proxy does not retry such connections.
    #[arg(long)]
    pub retry_backends: bool,

    /// File in which to record the output of real programs, so that a report can explain lost requests
    #[arg(long, value_name = "FILE")]
    pub losses: Option<PathBuf>,

    /// How to run real programs in pods
    ///
    /// A process image, such as process:./web, runs a program from this machine instead of a simulated container.
    #[arg(long, value_name = "MODE", value_enum, default_value_t)]
    pub process_images: ProcessImages,

    /// Base directory for relative paths in image names such as process:./web
    #[arg(long = "program-folder", value_name = "DIR")]
    pub program_dir: Option<PathBuf>,

    /// Serve Ingresses and Gateways, and read them with this certificate (PEM)
    #[arg(long, value_name = "FILE", requires_all = ["edge_key", "apiserver"])]
    pub edge_cert: Option<PathBuf>,

    /// Private key of --edge-cert (PEM)
    #[arg(long, value_name = "FILE", requires = "edge_cert")]
    pub edge_key: Option<PathBuf>,
}

/// How the real program of a process image, such as `process:./web`, is isolated from the host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProcessImages {
    /// Run programs only in Linux namespaces, and simulate real images without them
    #[default]
    Auto,
    /// Require Linux namespaces
    Isolated,
    /// Run unconfined, with all of your privileges
    Plain,
    /// Never run the program
    Off,
    /// Use Linux namespaces if available, and fall back to Landlock, which leaves the project and the network open
    Landlock,
}

impl ProcessImages {
    /// Says why a program does not run with [`Self::Auto`] on a host without namespaces.
    #[doc(hidden)]
    pub const WITHOUT_NAMESPACES: &str = "without namespaces, a program could read your project and use your network, so \
                                          it needs an explicit --process-images landlock";

    const fn as_str(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Isolated => "isolated",
            Self::Plain => "plain",
            Self::Off => "off",
            Self::Landlock => "landlock",
        }
    }
}

impl ContainerFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { images, strict_images, retry_backends, losses, process_images, program_dir, edge_cert, edge_key } =
            self;
        ArgList::default()
            .option("images", images.as_ref())
            .switch("strict-images", *strict_images)
            .switch("retry-backends", *retry_backends)
            .option("losses", losses.as_ref())
            .flag("process-images", process_images.as_str())
            .option("program-folder", program_dir.as_ref())
            .option("edge-cert", edge_cert.as_ref())
            .option("edge-key", edge_key.as_ref())
    }
}

#[cfg(test)]
/// Returns test flags with every field set.
pub fn example() -> ContainerFlags {
    ContainerFlags {
        images: Some("my images.yaml".into()),
        strict_images: true,
        retry_backends: true,
        losses: Some("my losses".into()),
        process_images: ProcessImages::Plain,
        program_dir: Some("my programs".into()),
        edge_cert: Some("pki/edge.crt".into()),
        edge_key: Some("pki/edge.key".into()),
    }
}
