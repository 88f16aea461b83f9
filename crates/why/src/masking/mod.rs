//! Keeps secret values out of everything that Squall prints without being asked for them. Every command masks with this
//! module, and the kind of text decides how:
//!
//! | The text | Masked by |
//! | --- | --- |
//! | The Secret itself | [`masked_versions`], by its structure |
//! | Any other text, if the values are known | [`Masker`] |
//! | The output of a container, if the values are unknown | [`Quoter`], which keeps only a recognized error and known names |
//! | Any text that may have a credential from elsewhere | [`mask_credentials`], by its form |

mod cluster_names;
mod credentials;
mod excerpt;
mod masker;
mod names;
mod quoter;
mod secret;
mod shape;
mod spellings;

pub(crate) use cluster_names::names_of;
pub(crate) use credentials::masked;
pub use credentials::{MASK, is_credential_name, mask_credentials};
pub(crate) use excerpt::without_word;
pub use masker::{Masker, Origin};
pub use names::public_names;
pub use quoter::{ContainerOutput, Quoter, with_quoted_output};
pub use secret::{masked_versions, secret_values};
pub use spellings::values_in_file;
