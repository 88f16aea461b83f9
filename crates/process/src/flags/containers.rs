//! The flags about containers: which images there are, and how services reach them.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use crate::flags::words::Words;

/// How a node runs its containers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct ContainerFlags {
    /// Image catalogue to use in addition to the built-in images
    #[arg(long, value_name = "FILE")]
    pub images: Option<PathBuf>,

    /// Pull no image that the catalogue does not have
    #[arg(long)]
    pub strict_images: bool,

    /// Try another pod of a service when one refuses a connection. kube-proxy does not
    #[arg(long)]
    pub retry_backends: bool,

    /// File to note each connection to a service in that its pod did not answer
    #[arg(long, value_name = "FILE")]
    pub losses: Option<PathBuf>,

    /// How to run the programs of process images
    #[arg(long, value_name = "HOW", value_enum, default_value_t)]
    pub process_images: ProcessImages,

    /// Folder that relative paths of process images begin in
    #[arg(long, value_name = "DIR")]
    pub program_folder: Option<PathBuf>,
}

/// How the programs of process images run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProcessImages {
    /// In namespaces where Linux allows them, and else under Landlock
    #[default]
    Auto,
    /// In namespaces of their own, or not at all
    Isolated,
    /// As plain processes, with all of your rights
    Plain,
    /// Not at all
    Off,
}

impl ProcessImages {
    const fn word(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Isolated => "isolated",
            Self::Plain => "plain",
            Self::Off => "off",
        }
    }
}

impl ContainerFlags {
    /// Returns the flags on a command line.
    #[must_use]
    pub fn to_args(&self) -> Words {
        let Self { images, strict_images, retry_backends, losses, process_images, program_folder } = self;
        Words::default()
            .option("images", images.as_ref())
            .switch("strict-images", *strict_images)
            .switch("retry-backends", *retry_backends)
            .option("losses", losses.as_ref())
            .flag("process-images", process_images.word())
            .option("program-folder", program_folder.as_ref())
    }
}

#[cfg(test)]
/// Every flag, with a value.
pub fn example() -> ContainerFlags {
    ContainerFlags {
        images: Some("my images.yaml".into()),
        strict_images: true,
        retry_backends: true,
        losses: Some("my losses".into()),
        process_images: ProcessImages::Plain,
        program_folder: Some("my programs".into()),
    }
}
