//! The times that the apiserver records in a status if the client omits them.

use std::collections::HashMap;

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_proto::meta::v1::Time;

use super::approval::{conditions, conditions_mut};
use super::object::SchemaDefinedObject;

impl SchemaDefinedObject {
    /// Sets the missing transition times in the status of a PersistentVolume or CertificateSigningRequest.
    pub fn set_status_times(&mut self, old: Option<&Self>, now: Timestamp) {
        let now = || json!(Time::from_timestamp(now));
        match (self.kind().name(), old) {
            ("PersistentVolume", _) => set_phase_time(self, old, now()),
            ("CertificateSigningRequest", Some(old)) => set_condition_times(self, old, &now()),
            _ => {}
        }
    }
}

fn set_phase_time(volume: &mut SchemaDefinedObject, old: Option<&SchemaDefinedObject>, now: Value) {
    const FIELD: &str = "lastPhaseTransitionTime";
    let before = old.and_then(|old| old.at("status")).unwrap_or(&Value::Null);
    let Some(status) = volume.fields.get_mut("status").filter(|status| status.is_object()) else { return };
    let is_given = !status[FIELD].is_null() && status[FIELD] != before[FIELD];
    let time = if status["phase"] == before["phase"] { before[FIELD].clone() } else { now };
    if !is_given && !time.is_null() {
        status[FIELD] = time;
    }
}

fn set_condition_times(request: &mut SchemaDefinedObject, old: &SchemaDefinedObject, now: &Value) {
    const TRANSITION: &str = "lastTransitionTime";
    let by_type: HashMap<&Value, &Value> = conditions(old).map(|condition| (&condition["type"], condition)).collect();
    for condition in conditions_mut(request).filter(|condition| condition.is_object()) {
        let before = by_type.get(&condition["type"]).filter(|before| before["status"] == condition["status"]);
        let since = before.map(|before| &before[TRANSITION]).filter(|time| !time.is_null()).unwrap_or(now).clone();
        for (field, time) in [("lastUpdateTime", now.clone()), (TRANSITION, since)] {
            if condition[field].is_null() {
                condition[field] = time;
            }
        }
    }
}
