//! Extracts the components of timestamps and durations, such as the hours.

use jiff::civil::DateTime;
use jiff::tz::{Offset, TimeZone};

use crate::value::Value;

/// Implements getters such as `getHours` for a timestamp or duration. `zone` is a time zone name, or an offset such as
/// `+02:00`.
pub fn component(name: &str, value: &Value, zone: Option<&str>) -> Result<i64, String> {
    match value {
        Value::Duration(duration) => Ok(match name {
            "getHours" => duration.as_hours(),
            "getMinutes" => duration.as_mins(),
            "getSeconds" => duration.as_secs(),
            _ => i64::try_from(duration.as_millis()).unwrap_or(i64::MAX),
        }),
        Value::Timestamp(timestamp) => {
            let zone = zone.map_or(Ok(TimeZone::UTC), zone_named)?;
            Ok(datetime_component(name, zone.to_datetime(*timestamp)))
        }
        _ => Err(crate::NO_OVERLOAD.to_owned()),
    }
}

fn datetime_component(name: &str, at: DateTime) -> i64 {
    // Months and days are zero-based, except in `getDate`.
    match name {
        "getFullYear" => at.year().into(),
        "getMonth" => i64::from(at.month()).saturating_sub(1),
        "getDayOfYear" => i64::from(at.day_of_year()).saturating_sub(1),
        "getDayOfMonth" => i64::from(at.day()).saturating_sub(1),
        "getDate" => at.day().into(),
        "getDayOfWeek" => at.weekday().to_sunday_zero_offset().into(),
        "getHours" => at.hour().into(),
        "getMinutes" => at.minute().into(),
        "getSeconds" => at.second().into(),
        _ => at.millisecond().into(),
    }
}

fn zone_named(name: &str) -> Result<TimeZone, String> {
    let (sign, digits) = match name.split_at_checked(1) {
        Some(("-", digits)) => (-1, digits),
        Some(("+", digits)) => (1, digits),
        _ => (1, name),
    };
    let Some((hours, minutes)) = digits.split_once(':') else {
        return TimeZone::get(name).map_err(|_| format!("unknown time zone {name}"));
    };
    let seconds = |text: &str, unit: i32| text.parse::<u8>().ok().map(|count| i32::from(count).saturating_mul(unit));
    let offset = seconds(hours, 3600).zip(seconds(minutes, 60)).map(|(hours, minutes)| hours.saturating_add(minutes));
    offset
        .and_then(|offset| Offset::from_seconds(offset.saturating_mul(sign)).ok())
        .map(TimeZone::fixed)
        .ok_or_else(|| format!("unknown time zone {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::timestamp;

    #[test]
    fn components_use_given_time_zone() {
        let at = Value::Timestamp(timestamp("2024-01-01T23:30:00Z").unwrap());
        assert_eq!(component("getDate", &at, Some("+01:00")), Ok(2));
        assert_eq!(component("getHours", &at, Some("-02:30")), Ok(21));
        assert_eq!(component("getDayOfWeek", &at, None), Ok(1));
        assert!(component("getHours", &at, Some("Nowhere")).is_err());
    }
}
