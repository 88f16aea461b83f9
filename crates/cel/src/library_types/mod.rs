//! The value types that Kubernetes adds to CEL, with their parsers and basic operations. Their CEL functions are in
//! `library`.

mod access;
mod address;
mod cidr;
mod decimal;
mod named_format;
mod quantity;
mod semver;
mod url;
mod url_escape;

use std::net::IpAddr;
use std::sync::Arc;

pub use crate::library_types::access::{Access, AccessCheck, Authorizer, CheckState};
pub use crate::library_types::address::ip;
pub use crate::library_types::cidr::Cidr;
pub use crate::library_types::named_format::NamedFormat;
pub use crate::library_types::quantity::Quantity;
pub use crate::library_types::semver::Version;
pub use crate::library_types::url::{Url, problem as url_problem};

/// Maximum length of a quantity or version string. Kubernetes has no limit. Comparing long values takes more time but
/// is charged the same cost as comparing short ones, so the length must be bounded.
const MAX_TEXT_LENGTH: usize = 4096;

/// A value of a Kubernetes library type.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum LibraryValue {
    /// An IP address.
    Ip(IpAddr),
    /// A CIDR range.
    Cidr(Cidr),
    /// A URL.
    Url(Arc<Url>),
    /// A semantic version.
    Semver(Arc<Version>),
    /// A resource quantity.
    Quantity(Arc<Quantity>),
    /// A named string format.
    Format(NamedFormat),
    /// An authorization check.
    Access(Arc<Access>),
}

impl LibraryValue {
    /// Returns the type name used by CEL's `type` function and in errors.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Ip(_) => "net.IP",
            Self::Cidr(_) => "net.CIDR",
            Self::Url(_) => "kubernetes.URL",
            Self::Semver(_) => "kubernetes.Semver",
            Self::Quantity(_) => "kubernetes.Quantity",
            Self::Format(_) => "kubernetes.NamedFormat",
            Self::Access(access) => access.type_name(),
        }
    }

    /// Returns whether two values are equal, or `None` if Kubernetes cannot compare them.
    pub fn equal(&self, other: &Self) -> Option<bool> {
        let is_sum = matches!(other, Self::Quantity(quantity) if quantity.is_sum);
        (self.type_name() == other.type_name() && !is_sum).then(|| self == other)
    }
}
