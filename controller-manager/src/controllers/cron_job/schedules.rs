//! Tracks the schedule of each CronJob and when it last changed.
//!
//! A new schedule may also match times before the change. Those times do not count as missed runs and must not start a
//! Job (Kubernetes issues 57853 and 63371).

use std::collections::HashMap;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::batch::v1::CronJob;

use crate::runtime::Key;

/// The last observed schedule of each CronJob.
#[derive(Default)]
pub struct ScheduleTracker {
    known: Mutex<HashMap<Key, ObservedSchedule>>,
}

/// The schedule of one CronJob.
struct ObservedSchedule {
    uid: String,
    schedule: String,
    time_zone: Option<String>,
    changed: Option<Timestamp>,
}

impl ScheduleTracker {
    /// Records the schedule of a CronJob. Returns when it last changed, or `None` if it has not changed since it was
    /// first observed.
    pub fn observe(&self, key: &Key, cron_job: &CronJob, now: Timestamp) -> Option<Timestamp> {
        let uid = &cron_job.metadata.uid;
        let spec = &cron_job.spec;
        let mut known = self.known.lock();
        let before = known.get(key).filter(|known| known.uid == *uid);
        let changed = match before {
            None => None,
            Some(before) if before.schedule == spec.schedule && before.time_zone == spec.time_zone => {
                return before.changed;
            }
            Some(_) => Some(now),
        };
        let schedule = spec.schedule.clone();
        let time_zone = spec.time_zone.clone();
        known.insert(key.clone(), ObservedSchedule { uid: uid.clone(), schedule, time_zone, changed });
        changed
    }

    /// Removes the state of a deleted CronJob.
    pub fn forget(&self, key: &Key) {
        self.known.lock().remove(key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedule_change_time_is_tracked() {
        let schedules = ScheduleTracker::default();
        let key = Key::new("default", "tick");
        let mut cron_job = CronJob::default();
        let observe = |cron_job: &CronJob, second| {
            schedules.observe(&key, cron_job, Timestamp::from_second(second).unwrap()).map(Timestamp::as_second)
        };
        assert_eq!(observe(&cron_job, 1), None, "the schedule may predate the controller");
        assert_eq!(observe(&cron_job, 2), None);
        cron_job.spec.schedule = "@hourly".to_owned();
        assert_eq!(observe(&cron_job, 3), Some(3));
        assert_eq!(observe(&cron_job, 4), Some(3));
        cron_job.spec.time_zone = Some("Asia/Seoul".to_owned());
        assert_eq!(observe(&cron_job, 5), Some(5));
        cron_job.metadata.uid = "another".to_owned();
        assert_eq!(observe(&cron_job, 6), None);
    }
}
