//! A fact about an app, and the evidence for that fact.

use std::fmt;

/// How a fact is known, from the weakest evidence to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Evidence {
    /// The fact is inferred from a name, a port number or a convention. It may also be a default that nothing
    /// contradicts.
    Guessed,
    /// The fact follows from the container's image: either the image is well known, or Squall has read its files.
    KnownImage,
    /// A field of the manifests declares the fact.
    Declared,
    /// The evidence is in the old version of the workload, before the upgrade.
    OldVersion,
    /// The fact was observed while the real container ran.
    Measured,
    /// The user has stated the fact, in `squall.yaml` or in an annotation.
    Stated,
}

/// A value, and how it is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fact<T> {
    /// The value with which the app is tested.
    pub value: T,
    /// The kind of evidence.
    pub evidence: Evidence,
    /// The evidence, as a clause about the workload or the container: "its image name contains kafka".
    pub reason: String,
    /// The line with which the user can state this value in `squall.yaml`. This field is set for every guessed fact in
    /// a [`Profile`](crate::Profile).
    pub setting: Option<Setting>,
}

/// A line for `squall.yaml`. It is displayed as `apps: {web: {singleton: true}}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    /// The name of the workload, with its namespace if the name is not unique.
    pub app: String,
    /// The name of the container, if the fact is about one.
    pub container: Option<String>,
    /// The name of the fact, such as `singleton`.
    pub key: &'static str,
    /// The value, as YAML.
    pub value: String,
}

impl<T> Fact<T> {
    pub(crate) fn new(value: T, evidence: Evidence, reason: impl Into<String>) -> Self {
        Self { value, evidence, reason: reason.into(), setting: None }
    }

    pub(crate) fn guessed(value: T, reason: impl Into<String>) -> Self {
        Self::new(value, Evidence::Guessed, reason)
    }

    pub(crate) fn declared(value: T, reason: impl Into<String>) -> Self {
        Self::new(value, Evidence::Declared, reason)
    }

    /// Returns the fact that the user has stated under the name `key`.
    pub(crate) fn stated(value: T, key: &str) -> Self {
        Self::new(value, Evidence::Stated, format!("`{key}` is stated"))
    }

    /// Returns a fact with [`Evidence::KnownImage`].
    pub(crate) fn of_image(value: T, reason: impl Into<String>) -> Self {
        Self::new(value, Evidence::KnownImage, reason)
    }

    /// Whether the value is only a guess.
    #[must_use]
    pub fn is_guessed(&self) -> bool {
        self.evidence == Evidence::Guessed
    }

    /// Returns a fact with another value, but with the same evidence, reason and setting.
    #[must_use]
    pub fn implies<U>(&self, value: U) -> Fact<U> {
        Fact { value, evidence: self.evidence, reason: self.reason.clone(), setting: self.setting.clone() }
    }

    pub(crate) fn settled_by(self, setting: Setting) -> Self {
        Self { setting: Some(setting), ..self }
    }
}

impl Setting {
    pub(crate) fn new(app: String, key: &'static str, value: impl fmt::Display) -> Self {
        Self { app, container: None, key, value: value.to_string() }
    }

    /// Returns this setting with the opposite value; `None` unless the value is `true` or `false`.
    #[must_use]
    pub fn opposite(&self) -> Option<Self> {
        let value: bool = self.value.parse().ok()?;
        Some(Self { value: (!value).to_string(), ..self.clone() })
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { app, container, key, value } = self;
        match container {
            Some(container) => {
                write!(formatter, "apps: {{{app}: {{containers: {{{container}: {{{key}: {value}}}}}}}}}")
            }
            None => write!(formatter, "apps: {{{app}: {{{key}: {value}}}}}"),
        }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(match self {
            Self::Guessed => "guessed",
            Self::KnownImage => "known image",
            Self::Declared => "declared",
            Self::OldVersion => "old version",
            Self::Measured => "measured",
            Self::Stated => "stated",
        })
    }
}
