//! The results of a benchmark run: formats them as Markdown tables and finds regressions against a baseline. Does no
//! I/O.

use serde::{Deserialize, Serialize};

use crate::load::median;
use crate::unit::Unit;

/// The factor by which a metric may be worse than the baseline without a warning.
const REGRESSION_THRESHOLD: f64 = 1.1;
/// The headers of all columns except the first. They are used to find a generated table in a Markdown page.
const COLUMNS: [&str; 3] = ["Median", "Spread", "Machine noise"];

/// The results of one run of the benchmarks.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Record {
    /// One table per benchmark.
    pub tables: Vec<Table>,
}

/// The metrics of one benchmark.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Table {
    /// The benchmark's name.
    pub name: String,
    /// The duration of a fixed reference computation before and after each round, in seconds. The spread of these
    /// values shows the noise of the machine.
    #[serde(rename = "yardsticks")]
    pub reference_seconds: Vec<f64>,
    /// The rows of the table.
    #[serde(rename = "figures")]
    pub metrics: Vec<Metric>,
}

/// One measured quantity.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Metric {
    /// The name that identifies the metric in JSON output and baselines. It must not change.
    #[serde(rename = "name")]
    pub key: String,
    /// The name that is displayed. It is not saved, so it is empty when a baseline is loaded.
    #[serde(skip)]
    pub label: String,
    /// The unit.
    pub unit: Unit,
    /// The value in each round.
    pub rounds: Vec<f64>,
}

impl Record {
    /// Returns a message for each metric that is more than 10% worse than in `baseline`.
    #[must_use]
    pub fn regressions(&self, baseline: &Self) -> Vec<String> {
        let metrics = self.tables.iter().flat_map(|table| table.metrics.iter().map(move |metric| (table, metric)));
        let worse = metrics.filter_map(|(table, current)| {
            let previous = baseline.find(&table.name, &current.key)?;
            let cost = if current.unit == Unit::PerSecond {
                previous.value() / current.value()
            } else {
                current.value() / previous.value()
            };
            let label = &current.label;
            let noise = spread(&table.reference_seconds);
            (cost > REGRESSION_THRESHOLD)
                .then(|| format!("{label}: {}, baseline {} (machine noise: {noise})", current.text(), previous.text()))
        });
        worse.collect()
    }

    fn find(&self, table: &str, key: &str) -> Option<&Metric> {
        self.tables.iter().find(|known| known.name == table)?.metrics.iter().find(|known| known.key == key)
    }
}

impl Table {
    /// Adds one round's value of a metric. See [`Metric`] for the difference between `key` and `label`.
    pub fn record(&mut self, key: &str, label: &str, unit: Unit, value: f64) {
        match self.metrics.iter_mut().find(|metric| metric.key == key) {
            Some(metric) => metric.rounds.push(value),
            None => {
                self.metrics.push(Metric { key: key.to_owned(), label: label.to_owned(), unit, rounds: vec![value] });
            }
        }
    }

    /// Formats the table as Markdown, with the ratios to `baseline` if one is given.
    #[must_use]
    pub fn markdown(&self, baseline: Option<&Record>) -> String {
        let title = self.title();
        let mut header = vec![title.as_str()];
        header.extend(COLUMNS);
        header.extend(baseline.map(|_| "Ratio to baseline"));
        let mut rows = vec![header.join(" | "), vec!["---"; header.len()].join(" | ")];
        for metric in &self.metrics {
            let mut cells =
                vec![metric.label.clone(), metric.text(), spread(&metric.rounds), spread(&self.reference_seconds)];
            cells.extend(baseline.map(|baseline| {
                let previous =
                    baseline.find(&self.name, &metric.key).map(Metric::value).filter(|previous| *previous > 0.0);
                previous.map_or_else(|| "-".to_owned(), |previous| format!("{:.2}", metric.value() / previous))
            }));
            rows.push(cells.join(" | "));
        }
        format!("| {} |\n", rows.join(" |\n| "))
    }

    /// Returns `page` with the previous version of this table replaced. If the page has no such table, appends the
    /// table under a new heading.
    #[must_use]
    pub fn replace_in_page(&self, page: &str) -> String {
        let header = format!("| {} | {} |", self.title(), COLUMNS.join(" | "));
        let newline = if page.contains("\r\n") { "\r\n" } else { "\n" };
        let table = self.markdown(None).replace('\n', newline);
        let lines: Vec<&str> = page.split_inclusive('\n').collect();
        let Some(start) = lines.iter().position(|line| line.starts_with(&header)) else {
            return format!("{page}{newline}## `squall bench all --only {}`{newline}{newline}{table}", self.name);
        };
        let after = lines.iter().skip(start).skip_while(|line| line.starts_with('|'));
        lines.iter().take(start).chain([&table.as_str()]).chain(after).copied().collect()
    }

    /// Returns the capitalized name of the benchmark.
    fn title(&self) -> String {
        let mut characters = self.name.chars();
        characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
    }
}

impl Metric {
    fn value(&self) -> f64 {
        median(self.rounds.clone())
    }

    fn text(&self) -> String {
        let value = self.value();
        let decimals = [10.0, 100.0].iter().filter(|bound| value < **bound && value.fract() != 0.0).count();
        format!("{value:.decimals$}{}", self.unit.suffix())
    }
}

/// Returns half the range of `values` as a percentage of their median.
fn spread(values: &[f64]) -> String {
    let range = values.iter().copied().fold(f64::MIN, f64::max) - values.iter().copied().fold(f64::MAX, f64::min);
    match values.len() {
        0 | 1 => "-".to_owned(),
        _ => format!("±{:.0}%", 50.0 * range / median(values.to_vec()).max(f64::MIN_POSITIVE)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(seconds: &[f64], rate: f64) -> Record {
        let mut table = Table { name: "store".to_owned(), reference_seconds: vec![0.9, 1.0, 1.1], metrics: Vec::new() };
        seconds.iter().for_each(|seconds| table.record("a list", "List", Unit::Seconds, *seconds));
        table.record("puts", "Put", Unit::PerSecond, rate);
        Record { tables: vec![table] }
    }

    #[test]
    fn regressions_report_slower_time_and_lower_rate_beyond_ten_percent() {
        let before = record(&[2.0], 1_000.0);
        assert!(record(&[2.1, 9.0, 1.0], 950.0).regressions(&before).is_empty());
        assert!(record(&[1.0], 5_000.0).regressions(&before).is_empty());
        assert_eq!(
            record(&[2.5], 800.0).regressions(&before),
            [
                "List: 2.50 s, baseline 2 s (machine noise: ±10%)",
                "Put: 800 per second, baseline 1000 per second (machine noise: ±10%)"
            ]
        );
    }

    #[test]
    fn replace_in_page_changes_only_own_table() {
        let old = &record(&[2.0], 1.0).tables[0];
        let new = &record(&[2.5, 3.0, 2.0], 12.34).tables[0];
        assert!(
            new.markdown(None).ends_with("| List | 2.50 s | ±20% | ±10% |\n| Put | 12.3 per second | - | ±10% |\n")
        );
        let page = |table: &Table| {
            format!("{}\n| Other | Median | Spread | Machine noise |\n", table.replace_in_page("# Figures\n"))
        };
        assert_eq!(new.replace_in_page(&page(old)), page(new));
        assert_eq!(new.replace_in_page(&page(old).replace('\n', "\r\n")), page(new).replace('\n', "\r\n"));
    }

    #[test]
    fn json_has_stored_names_and_no_labels() {
        let json = serde_json::to_value(record(&[2.0], 5.0)).unwrap();
        let expected = serde_json::json!({"name": "puts", "unit": "a second", "rounds": [5.0]});
        assert_eq!(json["tables"][0]["figures"][1], expected);
        let stored: Record = serde_json::from_str(include_str!("../../../tests/data/fixtures/cost.json")).unwrap();
        assert_eq!(stored.find("cost", "CPU of creating 1,000 pods").unwrap().unit, Unit::RatioToReference);
        assert_eq!(serde_json::from_str::<Unit>("\"furlongs\"").unwrap(), Unit::Unknown);
    }
}
