//! Image IDs, which also tell the kubelet whether a container is real or simulated.

use squall_api::names::image::NameParts;

use super::process::PROCESS_PREFIX;

/// What runs in the containers of an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ImageKind {
    /// A simulated container. Its ID comes from [`simulated_image_id`].
    Simulated,
    /// A program from the host. Its ID is `process:PATH`.
    Process,
    /// A real container image. Its ID is `sha256:DIGEST`, as in `squall image list`.
    Real,
}

impl ImageKind {
    /// Returns the kind of the image with this ID.
    #[must_use]
    pub fn of(id: &str) -> Self {
        if id.starts_with(PROCESS_PREFIX) {
            Self::Process
        } else if id.starts_with("sha256:") {
            Self::Real
        } else {
            Self::Simulated
        }
    }

    /// Returns the words for this kind in events.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Simulated => "simulated",
            Self::Process => "real program",
            Self::Real => "real image",
        }
    }
}

/// Makes up the ID of a simulated image.
#[must_use]
pub fn simulated_image_id(name: &str) -> String {
    let repository = NameParts::split(name).name;
    format!("docker.io/{repository}@sha256:{:064x}", fnv(name))
}

/// Hashes a name to a stable number (FNV-1a), which need not be unique.
fn fnv(text: &str) -> u128 {
    text.bytes().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |hash, byte| {
        (hash ^ u128::from(byte)).wrapping_mul(0x0000_0000_0100_0000_0000_0000_0000_013b)
    })
}
