//! Finds the user's login for a repository in the files and credential helpers of Docker and Podman.

use std::ffi::OsString;
use std::sync::mpsc;
use std::time::Duration;

use docker_credential::{CredentialRetrievalError, DockerCredential, get_credential_from_reader};
use serde_json::{Value, json};
use squall_names::image::DOCKER_HUB;

use crate::error::{Error, FileResult, Result};
use crate::name::Name;
use crate::settings::{LoginSource, Settings};

/// The key under which Docker stores the login for Docker Hub.
const DOCKER_HUB_KEY: &str = "https://index.docker.io/v1/";
/// The output by which the credential helper protocol reports that there is no login.
const HELPER_NOT_FOUND: &str = "credentials not found in native keychain";

/// The result of the search. It does not implement `Debug`, so that it cannot end up in a log.
pub enum Login {
    Found {
        credential: DockerCredential,
        source: LoginSource,
    },
    Missing,
    /// A file or a helper failed. Public images can still be pulled, so this is reported only if access is denied.
    Unreadable(Error),
}

impl Login {
    pub fn find(name: &Name, settings: &Settings) -> Self {
        let mut login = Self::Missing;
        for source in &settings.login_sources {
            match read(source, name, settings.timeout) {
                Ok(Some(credential)) => return Self::Found { credential, source: source.clone() },
                Ok(None) => {}
                Err(error) => login = Self::Unreadable(error),
            }
        }
        login
    }

    pub const fn credential(&self) -> Option<&DockerCredential> {
        match self {
            Self::Found { credential, .. } => Some(credential),
            Self::Missing | Self::Unreadable(_) => None,
        }
    }

    /// Returns the advice for a user who was denied access.
    pub fn hint(&self, registry: &str) -> String {
        let command = format!("\"docker login {registry}\"");
        match self {
            Self::Found { source: LoginSource::Variable(name), .. } => {
                format!("check the name, or renew the login in {name}")
            }
            Self::Found { source: LoginSource::File(file), .. } => {
                format!("check the name, or renew the login in {} with {command}", file.display())
            }
            Self::Missing => format!("check the name, run {command}, or add a local image with \"squall image load\""),
            Self::Unreadable(error) => error.to_string(),
        }
    }
}

fn read(source: &LoginSource, name: &Name, timeout: Duration) -> Result<Option<DockerCredential>> {
    let context = |error: Error| error.context(format!("reading the login from {source}"));
    let bytes = match source {
        LoginSource::Variable(variable) => {
            std::env::var_os(variable).filter(|value| !value.is_empty()).map(OsString::into_encoded_bytes)
        }
        LoginSource::File(file) => squall_server::files::bytes(file).optional_at("reading", file)?,
    };
    let Some(bytes) = bytes else { return Ok(None) };
    let mut config: Value =
        serde_json::from_slice(&bytes).map_err(|_| context(Error::invalid("it is not valid JSON")))?;
    remove_empty_strings(&mut config);
    let key = key_for(&config, name);
    // With a `credsStore`, Docker ignores `auths`, which may be outdated. Podman still writes its logins there.
    let helpers = json!({"credHelpers": config["credHelpers"], "credsStore": config["credsStore"]});
    let of_helper = look_up(helpers, key.clone(), timeout).map_err(context);
    if matches!(of_helper, Ok(Some(_))) {
        return of_helper;
    }
    let stored = look_up(json!({"auths": config["auths"]}), key, timeout).map_err(context)?;
    if stored.is_some() { Ok(stored) } else { of_helper }
}

fn look_up(config: Value, key: String, timeout: Duration) -> Result<Option<DockerCredential>> {
    let failed = |cause: &str| Error::invalid(cause);
    // The library waits for a helper without a timeout.
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || drop(sender.send(get_credential_from_reader(config.to_string().as_bytes(), &key))));
    match receiver.recv_timeout(timeout).map_err(|_| failed("the credential helper timed out"))? {
        Ok(DockerCredential::UsernamePassword(user, password)) if user.is_empty() && password.is_empty() => Ok(None),
        Ok(credential) => Ok(Some(credential)),
        Err(CredentialRetrievalError::NoCredentialConfigured) => Ok(None),
        Err(CredentialRetrievalError::HelperFailure { stdout, .. }) if stdout.trim() == HELPER_NOT_FOUND => Ok(None),
        // The output of the helper may contain the secret.
        Err(CredentialRetrievalError::HelperFailure { helper, .. }) => Err(failed(&format!("{helper} failed"))),
        Err(CredentialRetrievalError::HelperCommunicationError) => {
            Err(failed("its credential helper could not be run").hint("check that the helper is on PATH"))
        }
        Err(other) => Err(failed(&other.to_string().to_lowercase())),
    }
}

/// Returns the key to look up. Podman can store a login for a part of a registry, such as `quay.io/team`.
fn key_for(config: &Value, name: &Name) -> String {
    let path = format!("{}/{}", name.registry, name.repository);
    let prefixes = std::iter::successors(Some(path.as_str()), |path| Some(path.rsplit_once('/')?.0));
    let defaults = if name.registry == DOCKER_HUB { vec![DOCKER_HUB_KEY, "index.docker.io"] } else { vec![] };
    let is_present = |key: &&str| config["credHelpers"].get(key).is_some() || config["auths"].get(key).is_some();
    let present = prefixes.chain(defaults.iter().copied()).find(is_present);
    present.or(defaults.first().copied()).unwrap_or(&name.registry).to_owned()
}

/// Docker treats an empty field such as `"auth": ""` as absent, but the library does not.
fn remove_empty_strings(value: &mut Value) {
    if let Value::Object(fields) = value {
        fields.retain(|_, value| value.as_str() != Some(""));
        fields.values_mut().for_each(remove_empty_strings);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_is_found_only_for_its_own_registry() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for (key, image, is_found) in [
            (DOCKER_HUB_KEY, "nginx", true),
            ("docker.io", "me/app", true),
            (DOCKER_HUB_KEY, "a.test/app", false),
            ("https://a.test/v2/", "a.test/app", true),
            ("a.test", "a.test:5000/app", false),
            ("a.test", "a.test.b.test/app", false),
            ("a.test/team", "a.test/team/app", true),
            ("a.test/team", "a.test/teammate/app", false),
        ] {
            let config = json!({"auths": {key: {"auth": "bWU6cHc=", "identitytoken": ""}}, "credsStore": ""});
            std::fs::write(&file, config.to_string()).unwrap();
            let source = LoginSource::File(file.path().to_owned());
            let found = read(&source, &Name::parse(image).unwrap(), Settings::default().timeout).unwrap();
            let expected = DockerCredential::UsernamePassword("me".into(), "pw".into());
            assert_eq!(found, is_found.then_some(expected), "{key} {image}");
        }
    }
}
