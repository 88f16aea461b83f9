//! The events that report the progress of a pull or a load.

use std::fmt;
use std::time::Duration;

/// Called with each event, possibly from several threads.
pub type ProgressCallback<'a> = &'a (dyn Fn(Progress) + Sync);

/// What the store is doing. Getting an image from the cache causes no event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    /// Another thread or process is working on the same part of the cache.
    Waiting,
    /// A local container engine is saving the image.
    Exporting { engine: String },
    /// One of several images of an archive is next.
    Loading { name: String },
    /// Layers are being downloaded. This event is frequent.
    Downloading { done_bytes: u64, total_bytes: u64 },
    /// A layer is being unpacked. The first layer has the number 1.
    Unpacking { layer: usize, layers: usize },
    /// A request failed, and is repeated after a delay.
    Retrying { reason: String, delay: Duration },
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Waiting => write!(f, "waiting for another update of the image cache"),
            Self::Exporting { engine } => write!(f, "exporting from {engine}"),
            Self::Loading { name } => write!(f, "loading {name}"),
            Self::Downloading { done_bytes, total_bytes } => {
                write!(f, "downloading {} of {}", format_bytes(*done_bytes), format_bytes(*total_bytes))
            }
            Self::Unpacking { layer, layers } => write!(f, "unpacking layer {layer} of {layers}"),
            Self::Retrying { reason, delay } => write!(f, "retrying in {delay:?}: {reason}"),
        }
    }
}

/// Formats a size with a binary unit, such as `1.5 MiB`.
#[must_use]
pub fn format_bytes(bytes: u64) -> String {
    const UNITS: [(&str, u64); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match UNITS.into_iter().find(|(_, size)| bytes >= *size) {
        Some((unit, size)) => format!("{:.1} {unit}", bytes as f64 / size as f64),
        None => format!("{bytes} B"),
    }
}
