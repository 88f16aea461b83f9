//! CronJob schedules. `syntax` parses them like `robfig/cron`, the parser that Kubernetes uses, and `times` computes
//! their start times.

mod syntax;
mod times;

pub use times::Schedule;
