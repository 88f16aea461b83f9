//! A fact about an app, and the evidence for that fact.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How a fact is known, from the weakest evidence to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Evidence {
    /// The fact is inferred from a name, a port number or a convention. It may also be a default that nothing
    /// contradicts.
    Guessed,
    /// The program is presumed to do what its manifests suggest. That counts as known for a failure that a change
    /// causes, because the old version works. Otherwise it is a guess.
    Presumed,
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fact<T> {
    /// The value with which the app is tested.
    pub value: T,
    /// The kind of evidence.
    pub evidence: Evidence,
    /// The evidence, as a clause about the workload or the container: "its image name contains kafka".
    pub reason: String,
    /// The line with which the user can state this value in `squall.yaml`. This field is set for every guessed fact in
    /// the profile of a workload.
    #[serde(skip)]
    pub setting: Option<Setting>,
}

/// The weakest fact that a conclusion rests on. For a guess, the reason completes "This holds only if ...".
pub type Premise = Fact<()>;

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
    pub fn new(value: T, evidence: Evidence, reason: impl Into<String>) -> Self {
        Self { value, evidence, reason: reason.into(), setting: None }
    }

    pub fn guessed(value: T, reason: impl Into<String>) -> Self {
        Self::new(value, Evidence::Guessed, reason)
    }

    pub fn declared(value: T, reason: impl Into<String>) -> Self {
        Self::new(value, Evidence::Declared, reason)
    }

    /// Returns the fact that the user has stated under the name `key`.
    pub fn stated(value: T, key: &str) -> Self {
        Self::new(value, Evidence::Stated, format!("`{key}` is stated"))
    }

    /// Returns a fact with [`Evidence::KnownImage`].
    pub fn of_image(value: T, reason: impl Into<String>) -> Self {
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

    pub fn settled_by(self, setting: Setting) -> Self {
        Self { setting: Some(setting), ..self }
    }
}

impl Premise {
    /// Returns a guess that `condition` holds.
    pub fn only_if(condition: impl Into<String>) -> Self {
        Self::guessed((), condition)
    }

    /// Returns a fact with [`Evidence::Presumed`].
    #[must_use]
    pub fn presumed() -> Self {
        Self::new((), Evidence::Presumed, "the app does what its manifests suggest")
    }

    /// Returns a fact that follows from the objects and the rules of Kubernetes.
    #[must_use]
    pub fn certain() -> Self {
        Self::declared((), "the manifests")
    }

    /// Returns the weaker of two facts.
    #[must_use]
    pub fn and<T>(self, other: &Fact<T>) -> Self {
        if other.evidence < self.evidence { other.implies(()) } else { self }
    }
}

impl Setting {
    pub fn new(app: String, key: &'static str, value: impl fmt::Display) -> Self {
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
            Self::Presumed => "presumed",
            Self::KnownImage => "known image",
            Self::Declared => "declared",
            Self::OldVersion => "old version",
            Self::Measured => "measured",
            Self::Stated => "stated",
        })
    }
}
