//! CronJob schedules. The `syntax` module parses them like `robfig/cron`, the parser that Kubernetes uses. The `times`
//! module computes their start times.

mod syntax;
mod times;

pub use times::Schedule;
