//! Computes the start times of a schedule.
//!
//! Daylight saving changes work as in cron. If the clocks skip a scheduled time, there is no start on that day. If they
//! repeat a scheduled time, there are two starts.

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

const MINUTE: i64 = 60;
/// How many years ahead to search for the next start.
const MAX_SEARCH_YEARS: i16 = 5;

/// When a CronJob starts its Jobs.
#[derive(Debug, Clone, PartialEq)]
pub struct Schedule {
    pub(super) starts: Starts,
    pub(super) zone: TimeZone,
}

/// The two kinds of schedules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Starts {
    /// A fixed interval in seconds since the last start.
    Every(i64),
    /// Every minute whose local time matches these fields.
    At(Fields),
}

/// The local times of a schedule; each field has one bit for each allowed number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Fields {
    pub(super) minutes: u64,
    pub(super) hours: u64,
    pub(super) days: u64,
    pub(super) months: u64,
    pub(super) weekdays: u64,
    /// Whether a day needs to match only one of `days` and `weekdays`, instead of both.
    pub(super) either_day: bool,
}

impl Schedule {
    /// Returns the same schedule with its times in this zone.
    #[must_use]
    pub fn in_zone(self, zone: TimeZone) -> Self {
        Self { zone, ..self }
    }

    /// Returns the first start after a time; `None` if there is none in five years.
    #[must_use]
    pub fn next(&self, after: Timestamp) -> Option<Timestamp> {
        match self.starts {
            Starts::Every(seconds) => Timestamp::from_second(after.as_second().checked_add(seconds)?).ok(),
            Starts::At(fields) => fields.next(after, &self.zone),
        }
    }

    /// Returns the last start in the interval `(after, until]`.
    #[must_use]
    pub fn latest(&self, after: Timestamp, until: Timestamp) -> Option<Timestamp> {
        let comes_after = |time| self.next(time).is_some_and(|next| next <= until);
        if !comes_after(after) {
            return None;
        }
        let mut before = after.as_second();
        let mut from = until.as_second();
        if let Starts::Every(seconds) = self.starts {
            let rest = from.saturating_sub(before).checked_rem(seconds)?;
            return Timestamp::from_second(from.saturating_sub(rest)).ok();
        }
        // Binary search for the last start. `comes_after` is true for every second before that start, and false from
        // that start on.
        while from.saturating_sub(before) > 1 {
            let middle = before.midpoint(from);
            if comes_after(Timestamp::from_second(middle).ok()?) {
                before = middle;
            } else {
                from = middle;
            }
        }
        Timestamp::from_second(from).ok()
    }

    /// Returns whether there are more than `limit` starts in the interval `(after, until]`.
    #[must_use]
    pub fn has_more_than(&self, limit: usize, after: Timestamp, until: Timestamp) -> bool {
        let starts = std::iter::successors(self.next(after), |start| self.next(*start));
        starts.take_while(|start| *start <= until).nth(limit).is_some()
    }
}

impl Fields {
    fn next(&self, after: Timestamp, zone: &TimeZone) -> Option<Timestamp> {
        if self.hours == 0 || self.minutes == 0 {
            return None;
        }
        let minute = after.as_second().div_euclid(MINUTE).checked_add(1)?;
        let mut time = Timestamp::from_second(minute.checked_mul(MINUTE)?).ok()?;
        let last_year = zone.to_datetime(time).year().checked_add(MAX_SEARCH_YEARS)?;
        loop {
            let local = zone.to_datetime(time);
            if local.year() > last_year {
                return None;
            }
            let is_day = self.has_day(local.date());
            if !is_day && local.hour() > 0 {
                let day = self.day_after(local.date(), last_year)?;
                time = day.to_zoned_datetime(zone.clone()).ok()?.timestamp().max(minutes_later(time, 1)?);
                continue;
            }
            // Do not skip a non-matching day during its first hour, because the clocks may still be set back into the
            // previous day.
            let minutes = if is_day { self.minutes_left(local) } else { MINUTE.saturating_sub(local.minute().into()) };
            if minutes == 0 {
                return Some(time);
            }
            let later = minutes_later(time, minutes)?;
            let same_offset = zone.to_offset(later) == zone.to_offset(time);
            time = if same_offset { later } else { minutes_later(time, 1)? };
        }
    }

    /// Returns the number of minutes until the next start in this hour, or until the next hour if there is none.
    fn minutes_left(&self, local: DateTime) -> i64 {
        let minute = i64::from(local.minute());
        let is_start = |minute: &i64| self.hours & bit(local.hour().into()) != 0 && self.minutes & bit(*minute) != 0;
        (minute..MINUTE).find(is_start).unwrap_or(MINUTE).saturating_sub(minute)
    }

    fn has_day(&self, date: Date) -> bool {
        let day = self.days & bit(date.day().into()) != 0;
        let weekday = self.weekdays & bit(date.weekday().to_sunday_zero_offset().into()) != 0;
        let is_in = if self.either_day { day || weekday } else { day && weekday };
        is_in && self.months & bit(date.month().into()) != 0
    }

    fn day_after(&self, date: Date, last_year: i16) -> Option<Date> {
        let mut days = std::iter::successors(date.tomorrow().ok(), |day| day.tomorrow().ok());
        days.find(|day| self.has_day(*day) || day.year() > last_year).filter(|day| day.year() <= last_year)
    }
}

fn minutes_later(time: Timestamp, minutes: i64) -> Option<Timestamp> {
    time.checked_add(SignedDuration::from_secs(minutes.checked_mul(MINUTE)?)).ok()
}

/// Returns the bit that stands for a number.
pub(super) fn bit(number: i64) -> u64 {
    u32::try_from(number).ok().and_then(|number| 1_u64.checked_shl(number)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::tz::TimeZoneDatabase;

    /// A schedule field and the predicate that it stands for.
    type FieldCase = (&'static str, fn(i64) -> bool);

    const MINUTES: [FieldCase; 3] =
        [("*", |_| true), ("1-59/29", |m| m == 1 || m == 30 || m == 59), ("15,45", |m| m % 30 == 15)];
    const HOURS: [FieldCase; 3] = [("*", |_| true), ("2", |h| h == 2), ("0,23", |h| h % 23 == 0)];
    const DAYS: [FieldCase; 2] = [("*", |_| true), ("4-9,29", |d| (4..10).contains(&d) || d == 29)];
    const WEEKDAYS: [FieldCase; 3] = [("?", |_| true), ("sun", |w| w == 0), ("SAT", |w| w == 6)];

    /// Each entry is a time zone and the start of a three-day test period. Most periods contain a clock change.
    const CHANGES: [(&str, &str); 11] = [
        ("UTC", "2026-02-27T12:00:00Z"),
        ("Europe/Berlin", "2026-03-28T00:00:00Z"),
        ("Europe/Berlin", "2026-10-24T00:00:00Z"),
        ("America/New_York", "2026-10-31T00:00:00Z"),
        // The clocks change by half an hour.
        ("Australia/Lord_Howe", "2026-04-03T12:00:00Z"),
        ("Australia/Lord_Howe", "2026-10-02T12:00:00Z"),
        // The clocks change at midnight.
        ("America/Sao_Paulo", "2018-11-03T00:00:00Z"),
        ("America/Sao_Paulo", "2018-02-17T00:00:00Z"),
        // The clocks change a minute after midnight.
        ("America/St_Johns", "2010-11-06T00:00:00Z"),
        // The clocks skip a whole day.
        ("Pacific/Apia", "2011-12-29T00:00:00Z"),
        ("Asia/Kathmandu", "2026-01-01T00:00:00Z"),
    ];

    fn at(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    /// Compares the starts of a schedule with a brute-force check of every minute.
    fn compare(schedule: &Schedule, minutes: &[(Timestamp, DateTime)], is_start: &dyn Fn(DateTime) -> bool) {
        let found: Vec<Timestamp> =
            minutes.iter().filter(|(_, local)| is_start(*local)).map(|(time, _)| *time).collect();
        let first = minutes[0].0;
        let last = minutes[minutes.len() - 1].0;
        for (after, _) in minutes.iter().step_by(97) {
            let expected = found.iter().find(|start| *start > after);
            let next = schedule.next(*after);
            assert_eq!(next.filter(|next| *next <= last).as_ref(), expected, "{schedule:?} after {after}");
        }
        for (until, _) in minutes.iter().step_by(1_009) {
            let expected = found.iter().rfind(|start| *start <= until && **start > first);
            assert_eq!(schedule.latest(first, *until).as_ref(), expected, "{schedule:?} until {until}");
        }
    }

    #[test]
    fn starts_match_brute_force_across_clock_changes() {
        for (name, start) in CHANGES {
            let zone = TimeZoneDatabase::bundled().get(name).unwrap();
            let time = |minute: i64| at(start) + SignedDuration::from_mins(minute);
            let minutes: Vec<_> =
                (0..3 * 24 * 60).map(|minute| (time(minute), zone.to_datetime(time(minute)))).collect();
            for (minute, is_minute) in MINUTES {
                for (hour, is_hour) in HOURS {
                    for (day, is_day) in DAYS {
                        for (weekday, is_weekday) in WEEKDAYS {
                            let text = format!("{minute} {hour} {day} * {weekday}");
                            let schedule = Schedule::parse(&text).unwrap().in_zone(zone.clone());
                            let either = day != "*" && weekday != "?";
                            compare(&schedule, &minutes, &|local| {
                                let day = is_day(local.day().into());
                                let weekday = is_weekday(local.weekday().to_sunday_zero_offset().into());
                                let is_in = if either { day || weekday } else { day && weekday };
                                is_in && is_hour(local.hour().into()) && is_minute(local.minute().into())
                            });
                        }
                    }
                }
            }
        }
    }

    #[test]
    fn next_matches_cron_semantics() {
        for (text, after, next) in [
            ("@hourly", "2026-01-01T10:00:00Z", "2026-01-01T11:00:00Z"),
            ("@hourly", "2026-01-01T10:59:59.9Z", "2026-01-01T11:00:00Z"),
            ("@yearly", "2026-01-01T00:00:00Z", "2027-01-01T00:00:00Z"),
            ("0 0 29 2 *", "2026-01-01T00:00:00Z", "2028-02-29T00:00:00Z"),
            // Kubernetes issue 118724: the hours are not evenly spaced.
            ("30 6-16/4 * * 1-5", "2026-01-02T14:30:00Z", "2026-01-05T06:30:00Z"),
            // Either day field may match, unless one is `*`.
            ("0 0 13 * 5", "2026-01-10T00:00:00Z", "2026-01-13T00:00:00Z"),
            ("0 0 */2 * 5", "2026-01-10T00:00:00Z", "2026-01-11T00:00:00Z"),
            ("0 0 * * 5", "2026-01-10T00:00:00Z", "2026-01-16T00:00:00Z"),
            ("TZ=Asia/Seoul 0 9 * * *", "2026-01-01T00:00:00Z", "2026-01-02T00:00:00Z"),
            // The clocks skip this time on the 29th.
            ("TZ=Europe/Berlin 30 2 * * *", "2026-03-28T12:00:00Z", "2026-03-30T00:30:00Z"),
            // The clocks repeat this time on the 25th.
            ("TZ=Europe/Berlin 30 2 * * *", "2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z"),
            ("@every 90s", "2026-01-01T00:00:10.5Z", "2026-01-01T00:01:40Z"),
            ("@every 10ms", "2026-01-01T00:00:10Z", "2026-01-01T00:00:11Z"),
        ] {
            assert_eq!(Schedule::parse(text).unwrap().next(at(after)), Some(at(next)), "{text}");
        }
        for never in ["0 0 31 2 *", "0 0 30 2 *", ", * * * *"] {
            assert_eq!(Schedule::parse(never).unwrap().next(at("2026-01-01T00:00:00Z")), None, "{never}");
        }
    }

    #[test]
    fn interval_counts_from_last_start() {
        let schedule = Schedule::parse("@every 7m").unwrap();
        let last = at("2026-01-01T00:00:30Z");
        let now = at("2026-01-01T01:00:00Z");
        assert_eq!(schedule.latest(last, now), Some(at("2026-01-01T00:56:30Z")));
        assert_eq!(schedule.latest(last, at("2026-01-01T00:07:29Z")), None);
        assert_eq!(schedule.latest(last, at("2026-01-01T00:07:30Z")), Some(at("2026-01-01T00:07:30Z")));
    }

    #[test]
    fn missed_starts_are_counted_up_to_a_limit() {
        let schedule = Schedule::parse("* * * * *").unwrap();
        let missed = |until| schedule.has_more_than(100, at("2026-01-01T00:00:00Z"), at(until));
        assert!(!missed("2026-01-01T01:40:59Z"));
        assert!(missed("2026-01-01T01:41:00Z"));
        assert!(missed("2027-01-01T00:00:00Z"));
    }

    #[test]
    fn extreme_timestamps_do_not_overflow() {
        let schedule = Schedule::parse("* * * * *").unwrap();
        assert_eq!(schedule.next(Timestamp::MAX), None);
        assert!(schedule.latest(Timestamp::MIN, Timestamp::MAX).is_some());
        assert_eq!(schedule.latest(Timestamp::MAX, Timestamp::MIN), None);
    }
}
