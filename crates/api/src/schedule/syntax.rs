//! The syntax of a schedule, with the messages of the parser that Kubernetes uses (`robfig/cron`).

use jiff::tz::{TimeZone, TimeZoneDatabase};

use super::times::{Fields, Schedule, Starts, bit};

/// The names and the bounds of a field.
#[derive(Clone, Copy)]
struct Bounds {
    /// The names of the values, starting at `min`.
    names: &'static [&'static str],
    min: i64,
    max: i64,
}

const MINUTES: Bounds = Bounds { names: &[], min: 0, max: 59 };
const HOURS: Bounds = Bounds { names: &[], min: 0, max: 23 };
const DAYS: Bounds = Bounds { names: &[], min: 1, max: 31 };
const MONTHS: Bounds = Bounds {
    names: &["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"],
    min: 1,
    max: 12,
};
const WEEKDAYS: Bounds = Bounds { names: &["sun", "mon", "tue", "wed", "thu", "fri", "sat"], min: 0, max: 6 };

/// The predefined schedules and their expansions.
const DESCRIPTORS: [(&str, &str); 7] = [
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
    ("@monthly", "0 0 1 * *"),
    ("@weekly", "0 0 * * 0"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@hourly", "0 * * * *"),
];

impl Schedule {
    /// Parses a schedule. Its times are in UTC, unless it starts with a time zone, as in `TZ=Asia/Seoul 0 9 * * *`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let Some(rest) = text.strip_prefix("TZ=").or_else(|| text.strip_prefix("CRON_TZ=")) else {
            return Ok(Self { starts: starts(text)?, zone: TimeZone::UTC });
        };
        let (name, rest) = rest.split_once(' ').unwrap_or((rest, ""));
        let zone = match name {
            "" | "UTC" => TimeZone::UTC,
            _ => TimeZoneDatabase::bundled()
                .get(name)
                .map_err(|_| format!("provided bad location {name}: unknown time zone {name}"))?,
        };
        Ok(Self { starts: starts(rest.trim())?, zone })
    }
}

fn starts(text: &str) -> Result<Starts, String> {
    if let Some(every) = text.strip_prefix("@every ") {
        let every =
            crate::duration::parse(every).map_err(|problem| format!("failed to parse duration {text}: {problem}"))?;
        return Ok(Starts::Every(i64::try_from(every.as_secs()).unwrap_or(i64::MAX).max(1)));
    }
    let text = match DESCRIPTORS.iter().find(|(descriptor, _)| *descriptor == text) {
        Some((_, expansion)) => *expansion,
        None if text.starts_with('@') => return Err(format!("unrecognized descriptor: {text}")),
        None => text,
    };
    let fields: Vec<&str> = text.split_whitespace().collect();
    let [minutes, hours, days, months, weekdays] = fields.as_slice() else {
        return Err(format!("expected exactly 5 fields, found {}: [{}]", fields.len(), fields.join(" ")));
    };
    let minutes = Field::parse(minutes, MINUTES)?;
    let hours = Field::parse(hours, HOURS)?;
    let days = Field::parse(days, DAYS)?;
    let months = Field::parse(months, MONTHS)?;
    let weekdays = Field::parse(weekdays, WEEKDAYS)?;
    Ok(Starts::At(Fields {
        minutes: minutes.values,
        hours: hours.values,
        days: days.values,
        months: months.values,
        weekdays: weekdays.values,
        either_day: !days.is_star && !weekdays.is_star,
    }))
}

/// The values that a field allows.
#[derive(Default)]
struct Field {
    /// One bit for each allowed number.
    values: u64,
    /// Whether the field contains a `*` without a step.
    is_star: bool,
}

impl Field {
    fn parse(text: &str, bounds: Bounds) -> Result<Self, String> {
        let mut field = Self::default();
        for range in text.split(',').filter(|range| !range.is_empty()) {
            let range = Self::parse_range(range, bounds)?;
            field.values |= range.values;
            field.is_star |= range.is_star;
        }
        Ok(field)
    }

    fn parse_range(range: &str, Bounds { names, min, max }: Bounds) -> Result<Self, String> {
        let (numbers, step) = range.split_once('/').map_or((range, None), |(numbers, step)| (numbers, Some(step)));
        let bounds: Vec<&str> = numbers.split('-').collect();
        let is_star = bounds.first().is_some_and(|first| matches!(*first, "*" | "?"));
        let (start, mut end) = match bounds.as_slice() {
            _ if is_star => (min, max),
            [one] => number(one, names, min).map(|number| (number, number))?,
            [first, last] => (number(first, names, min)?, number(last, names, min)?),
            _ => return Err(format!("too many hyphens: {range}")),
        };
        let step = match step {
            None => 1,
            Some(step) if step.contains('/') => return Err(format!("too many slashes: {range}")),
            Some(step) => {
                if bounds.len() == 1 {
                    end = max;
                }
                number(step, &[], 0)?
            }
        };
        match () {
            () if start < min => Err(format!("beginning of range ({start}) below minimum ({min}): {range}")),
            () if end > max => Err(format!("end of range ({end}) above maximum ({max}): {range}")),
            () if start > end => Err(format!("beginning of range ({start}) beyond end of range ({end}): {range}")),
            () if step == 0 => Err(format!("step of range should be a positive number: {range}")),
            () => {
                let numbers = (start..=end).step_by(usize::try_from(step).unwrap_or(usize::MAX));
                Ok(Self { values: numbers.fold(0, |all, number| all | bit(number)), is_star: is_star && step == 1 })
            }
        }
    }
}

/// Parses a number, or a name such as `jan`. The first entry of `names` has the value `first`.
fn number(text: &str, names: &[&str], first: i64) -> Result<i64, String> {
    if let Some((_, number)) = names.iter().zip(first..).find(|(name, _)| text.eq_ignore_ascii_case(name)) {
        return Ok(number);
    }
    match text.parse::<i64>() {
        Err(_) => Err(format!("failed to parse int from {text}: strconv.Atoi: parsing {text:?}: invalid syntax")),
        Ok(number) if number < 0 => Err(format!("negative number ({number}) not allowed: {text}")),
        Ok(number) => Ok(number),
    }
}

#[cfg(test)]
mod tests {
    use super::Schedule;

    #[test]
    fn parse_accepts_valid_and_rejects_invalid_schedules() {
        for good in [
            "* * * * *",
            "*/5 0-6 1,15 jan-MAR sun",
            "@hourly",
            "@every 1h30m",
            "0 0 ? * 6",
            "5/10 * * * *",
            "TZ=Asia/Seoul @daily",
            "CRON_TZ=UTC  0 9 * * 1-5",
        ] {
            assert!(Schedule::parse(good).is_ok(), "{good}");
        }
        for (bad, message) in [
            ("* * * *", "expected exactly 5 fields, found 4: [* * * *]"),
            ("60 * * * *", "end of range (60) above maximum (59): 60"),
            ("* * 0 * *", "beginning of range (0) below minimum (1): 0"),
            ("*/0 * * * *", "step of range should be a positive number: */0"),
            ("1-2-3 * * * *", "too many hyphens: 1-2-3"),
            ("1/2/3 * * * *", "too many slashes: 1/2/3"),
            ("@often", "unrecognized descriptor: @often"),
            ("x * * * *", "failed to parse int from x: strconv.Atoi: parsing \"x\": invalid syntax"),
            ("TZ=Mars/Base * * * * *", "provided bad location Mars/Base: unknown time zone Mars/Base"),
            ("TZ=UTC", "expected exactly 5 fields, found 0: []"),
        ] {
            assert_eq!(Schedule::parse(bad).unwrap_err(), message);
        }
    }
}
