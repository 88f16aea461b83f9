//! A *lenient guess*, such as "this workload has no users", makes Squall skip some requests, checks or rules for a
//! workload. This module lists these guesses. It also negates them ("this workload has users"), so that Squall can run
//! the checks again in case a guess is wrong.

use squall_workload::fact::Fact;

use super::summary::Profile;
use crate::facts::Facts;

impl Profile {
    /// Returns the lenient guesses. A wrong one could hide a failure.
    pub fn lenient_guesses(&self) -> impl Iterator<Item = &Fact<bool>> {
        self.lenient().into_iter().flatten()
    }

    /// Returns the facts that contradict the [lenient guesses](Self::lenient_guesses).
    pub(crate) fn strict_facts(&self) -> Facts {
        let [users, data_store, singleton] = self.lenient();
        Facts {
            users: users.map(|_| true),
            data_store: data_store.map(|_| false),
            singleton: singleton.map(|_| false),
            ..Facts::default()
        }
    }

    fn lenient(&self) -> [Option<&Fact<bool>>; 3] {
        [(&self.has_users, false), (&self.is_data_store, true), (&self.allows_second_pod, false)]
            .map(|(fact, lenient)| (fact.is_guessed() && fact.value == lenient).then_some(fact))
    }
}
