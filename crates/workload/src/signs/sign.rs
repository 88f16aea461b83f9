//! The description of a sign.

use crate::fact::Premise;
use crate::release::View;
use crate::site::Site;

/// Looks for one kind of sign in a container. The second argument is the container's old version.
pub type Finder = fn(View<'_>, Option<View<'_>>) -> Option<Sign>;

/// A problem that the objects show without a run.
pub struct Sign {
    pub site: Site,
    /// Distinguishes the sign from others of the same workload.
    pub key: String,
    pub message: String,
    /// What the user can do.
    pub hint: &'static str,
    pub premise: Premise,
    /// Whether the cause is a secret value, which reports must not show.
    pub is_about_secret: bool,
}

/// A sign that holds only under a condition, before it is tied to its container.
pub struct Concern<'a> {
    pub key: &'a str,
    /// The JSON pointer of the field that has the problem, relative to the container.
    pub field: &'a str,
    pub message: String,
    pub condition: &'a str,
    pub hint: &'static str,
}

impl Sign {
    /// Returns a sign that keeps a container from starting. `reason` follows the container's name in a sentence.
    pub(super) fn fatal(view: View<'_>, reason: String, hint: &'static str, premise: Premise) -> Self {
        let message = format!("container {} {reason}", view.container().name);
        Self { site: view.member.site.clone(), key: reason, message, hint, premise, is_about_secret: false }
    }
}

impl Concern<'_> {
    /// Returns the sign for a container, in the form in which a [`Finder`] returns it.
    #[must_use]
    pub fn about(self, view: View<'_>) -> Option<Sign> {
        Some(Sign {
            site: view.member.site.join(self.field),
            key: format!("{} {}", view.container().name, self.key),
            message: self.message,
            hint: self.hint,
            premise: Premise::only_if(self.condition),
            is_about_secret: false,
        })
    }
}
