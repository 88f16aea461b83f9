//! The flags of `squall image`.

use std::path::PathBuf;

use clap::Subcommand;
use squall_lab::help::{examples, examples_below};

use super::lab::StatusOutput;

#[derive(Debug, Subcommand)]
pub enum ImageCommand {
    /// Add the images of a "docker save" archive, an OCI archive or an OCI layout to the cache
    #[command(after_help = examples_below(
        "A loaded image is used until you pull or prune its name, or build it again with Docker or Podman.",
        &["image load web.tar.gz", "image load build/layout --name web:v2"],
    ))]
    Load {
        /// Archives or layout directories; "-" reads an archive from standard input
        #[arg(default_value = "-", value_name = "PATH")]
        paths: Vec<PathBuf>,
        /// Name to give the image; if the archive has several images, load only the one with this name
        #[arg(long, value_name = "IMAGE")]
        name: Option<String>,
        /// The archive, as for "docker load"
        #[arg(short, long, hide = true, conflicts_with = "paths")]
        input: Option<PathBuf>,
    },
    /// Add images to the cache from a local Docker or Podman, or else from their registries
    #[command(after_help = examples(&["image pull nginx:1.27 ghcr.io/team/web:v2"]))]
    Pull {
        /// Image names
        #[arg(required = true, value_name = "IMAGE")]
        images: Vec<String>,
    },
    /// List the images in the cache
    #[command(visible_alias = "ls", after_help = examples(&["image list", "image list -o json"]))]
    List {
        /// Output format
        #[arg(short, long, value_enum)]
        output: Option<StatusOutput>,
    },
    /// Remove images from the cache
    #[command(after_help = examples_below(
        "Images without a name are always removed. Images that are in use are always kept.",
        &["image prune", "image prune web:v1 nginx", "image prune --all"],
    ))]
    Prune {
        /// Also remove the images with these names; "*" matches any text, and a name without a tag matches every tag
        #[arg(value_name = "PATTERN")]
        patterns: Vec<String>,
        /// Remove every image
        #[arg(short, long, conflicts_with = "patterns")]
        all: bool,
    },
}
