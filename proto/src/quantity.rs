//! The canonical form in which Kubernetes stores a quantity. For example, `0.5` becomes `500m`, and `1024Mi` becomes
//! `1Gi`.

/// The decimal suffixes and their powers of ten.
const DECIMAL_SUFFIXES: [(&str, i32); 10] =
    [("n", -9), ("u", -6), ("m", -3), ("", 0), ("k", 3), ("M", 6), ("G", 9), ("T", 12), ("P", 15), ("E", 18)];
/// The binary suffixes. The power of two is ten times the index.
const BINARY_SUFFIXES: [&str; 7] = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
/// The exponent of the smallest unit. Finer amounts are rounded up.
const NANO: i32 = -9;
/// Kubernetes caps binary quantities at this value.
const MAX_BINARY: i128 = 9_223_372_036_854_775_807;
/// The number of digits that always fit into 64 bits.
const SAFE_DIGITS: usize = 18;

/// How a quantity is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    /// With a decimal suffix, or none.
    Decimal,
    /// With an exponent, as in `1e3`.
    Exponent,
    /// With a binary suffix.
    Binary,
}

/// The parts of a quantity's text.
struct Parts<'a> {
    is_negative: bool,
    whole: &'a str,
    fraction: &'a str,
    format: Format,
    /// The exponent of the suffix. Its base is 2 for [`Format::Binary`], and 10 otherwise.
    power: i32,
}

/// Returns the canonical form of a quantity. Returns `None` if the text is not a quantity or is too large to convert.
pub fn canonical(text: &str) -> Option<String> {
    let parts = Parts::of(text)?;
    if parts.is_canonical() {
        return Some(text.to_owned());
    }
    let nano = parts.nano()?;
    if nano == 0 {
        return Some("0".to_owned());
    }
    let size = nano.checked_abs()?;
    let sign = if nano < 0 { "-" } else { "" };
    let whole = (size % 1_000_000_000 == 0).then_some(size / 1_000_000_000);
    let text = match (parts.format, whole) {
        // As in Kubernetes, a small or fractional binary amount is formatted as decimal to avoid rounding.
        (Format::Binary, Some(whole)) if whole >= 1_024 => binary(whole),
        (Format::Exponent, _) => in_thousands(size, |power| match power {
            0 => Some(String::new()),
            power => Some(format!("e{power}")),
        })?,
        _ => in_thousands(size, |power| {
            DECIMAL_SUFFIXES.iter().find(|(_, of_suffix)| *of_suffix == power).map(|(name, _)| (*name).to_owned())
        })?,
    };
    Some(format!("{sign}{text}"))
}

impl<'a> Parts<'a> {
    fn of(text: &'a str) -> Option<Self> {
        let is_negative = text.starts_with('-');
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        let end = unsigned.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(unsigned.len());
        let (number, suffix) = unsigned.split_at(end);
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        if number.is_empty() || number == "." || fraction.contains('.') {
            return None;
        }
        let stripped = whole.trim_start_matches('0');
        let whole = if stripped.is_empty() { "0" } else { stripped };
        let (format, power) = read_suffix(suffix)?;
        Some(Self { is_negative, whole, fraction, format, power })
    }

    /// Returns whether Kubernetes considers the text canonical and keeps it unchanged.
    fn is_canonical(&self) -> bool {
        let digits = format!("{}{}", self.whole, self.fraction);
        if self.format == Format::Binary {
            let precision = 14_i32.saturating_sub(i32::try_from(self.whole.len()).unwrap_or(i32::MAX));
            let is_small = self.fraction.is_empty() && precision >= self.power.saturating_mul(3) / 10;
            return is_small && digits.parse::<u64>().is_ok_and(|number| number % 8 != 0);
        }
        let decimals = i32::try_from(self.fraction.len()).unwrap_or(i32::MAX);
        let scale = self.power.saturating_sub(decimals);
        digits.len() <= SAFE_DIGITS
            && scale >= NANO
            && scale % 3 == 0
            && !digits.ends_with("000")
            && !digits.starts_with('0')
    }

    /// Returns the amount in billionths, rounded away from zero.
    fn nano(&self) -> Option<i128> {
        let digits: i128 = format!("{}{}", self.whole, self.fraction).parse().ok()?;
        let decimals = i32::try_from(self.fraction.len()).ok()?;
        let (digits, power) = match self.format {
            Format::Binary => (digits.checked_mul(1_i128.checked_shl(self.power.unsigned_abs())?)?, 0),
            Format::Decimal | Format::Exponent => (digits, self.power),
        };
        let scale = power.checked_sub(decimals)?.checked_sub(NANO)?;
        let factor = 10_i128.checked_pow(scale.unsigned_abs())?;
        let nano = if scale >= 0 {
            digits.checked_mul(factor)?
        } else {
            digits.checked_add(factor.checked_sub(1)?)?.checked_div(factor)?
        };
        let max = MAX_BINARY.checked_mul(1_000_000_000)?;
        let nano = if self.format == Format::Binary { nano.min(max) } else { nano };
        Some(if self.is_negative { nano.checked_neg()? } else { nano })
    }
}

/// Parses a suffix into its format and power.
fn read_suffix(suffix: &str) -> Option<(Format, i32)> {
    if let Some((_, power)) = DECIMAL_SUFFIXES.iter().find(|(name, _)| *name == suffix) {
        return Some((Format::Decimal, *power));
    }
    if let Some(index) = BINARY_SUFFIXES.iter().position(|name| *name == suffix) {
        return Some((Format::Binary, i32::try_from(index).ok()?.checked_mul(10)?));
    }
    let exponent = suffix.strip_prefix(['e', 'E'])?;
    Some((Format::Exponent, exponent.parse().ok()?))
}

fn binary(mut number: i128) -> String {
    let mut suffixes = BINARY_SUFFIXES.iter();
    let mut suffix = suffixes.next().copied().unwrap_or_default();
    for next in suffixes {
        if number % 1_024 != 0 {
            break;
        }
        number /= 1_024;
        suffix = next;
    }
    format!("{number}{suffix}")
}

/// Formats billionths with the largest power of a thousand that leaves an integer. Returns `None` if that power has no
/// suffix.
fn in_thousands(mut number: i128, name: impl Fn(i32) -> Option<String>) -> Option<String> {
    let mut power = NANO;
    while number % 1_000 == 0 {
        number /= 1_000;
        power = power.checked_add(3)?;
    }
    Some(format!("{number}{}", name(power)?))
}
