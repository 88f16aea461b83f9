//! Collects the values that the cluster's Secrets have had, so that the history of other objects does not repeat them.

use squall_api::{Error, Kind, Object};
use squall_journal::{Player, Step};
use squall_why::masking::{Masker, secret_values};

use crate::context::Context;
use crate::failure::Failure;

/// The start of the key of a Secret in the store.
const KEY_PREFIX: &str = "secrets/";

/// The values that are known so far.
#[derive(Default)]
pub struct Secrets {
    pub masker: Masker,
}

impl Secrets {
    /// Reads the whole journal, because an object may have had a value before its Secret was created.
    pub async fn recorded(context: &Context) -> Result<Self, Failure> {
        let (mut secrets, mut journal) = (Self::default(), context.client.journal(0, false));
        while let Some(step) = journal.next().await? {
            secrets.learn(&step, journal.player())?;
        }
        Ok(secrets)
    }

    /// Adds the values that a step of the journal brings.
    pub fn learn(&mut self, step: &Step, player: &Player) -> Result<(), Error> {
        let values = match step {
            Step::State => Vec::from_iter(player.values()),
            Step::Changed(change) => Vec::from_iter(change.value.iter().map(|value| (&change.key, value))),
            Step::Missing(_) => Vec::new(),
        };
        for (_, value) in values.into_iter().filter(|(key, _)| key.starts_with(KEY_PREFIX)) {
            self.add(&Object::decode(Kind::Secret, &value.bytes)?);
        }
        Ok(())
    }

    fn add(&mut self, secret: &Object) {
        secret_values(&secret.to_json()).iter().for_each(|value| self.masker.add(value));
    }
}
