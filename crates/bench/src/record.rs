//! The results of a benchmark run: formats them as Markdown tables and finds regressions against a baseline. Does no
//! I/O.

use serde::{Deserialize, Serialize};

use crate::load::median;

/// The factor by which a metric may be worse than the baseline without a warning.
const REGRESSION_THRESHOLD: f64 = 1.1;
/// The unit of metrics for which higher is better.
pub const RATE_UNIT: &str = "a second";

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
    /// The row heading.
    pub name: String,
    /// The unit, such as `ms` or `MiB`.
    pub unit: String,
    /// The value in each round.
    pub rounds: Vec<f64>,
}

impl Record {
    /// Returns a message for each metric that is more than 10% worse than in `baseline`.
    #[must_use]
    pub fn regressions(&self, baseline: &Self) -> Vec<String> {
        let metrics = self.tables.iter().flat_map(|table| table.metrics.iter().map(move |metric| (table, metric)));
        let worse = metrics.filter_map(|(table, current)| {
            let previous = baseline.find(&table.name, &current.name)?;
            let cost = if current.unit == RATE_UNIT {
                previous.value() / current.value()
            } else {
                current.value() / previous.value()
            };
            let name = &current.name;
            let noise = spread(&table.reference_seconds);
            (cost > REGRESSION_THRESHOLD)
                .then(|| format!("{name}: {}, baseline {} (machine noise: {noise})", current.text(), previous.text()))
        });
        worse.collect()
    }

    fn find(&self, table: &str, metric: &str) -> Option<&Metric> {
        self.tables.iter().find(|known| known.name == table)?.metrics.iter().find(|known| known.name == metric)
    }
}

impl Table {
    /// Adds one round's value of a metric.
    pub fn record(&mut self, name: &str, unit: &str, value: f64) {
        match self.metrics.iter_mut().find(|metric| metric.name == name) {
            Some(metric) => metric.rounds.push(value),
            None => self.metrics.push(Metric { name: name.to_owned(), unit: unit.to_owned(), rounds: vec![value] }),
        }
    }

    /// Formats the table as Markdown, with the ratios to `baseline` if one is given.
    #[must_use]
    pub fn markdown(&self, baseline: Option<&Record>) -> String {
        let mut header = vec![self.name.as_str(), "measured", "between rounds", "the machine"];
        header.extend(baseline.map(|_| "to the baseline"));
        let mut rows = vec![header.join(" | "), vec!["---"; header.len()].join(" | ")];
        for metric in &self.metrics {
            let mut cells =
                vec![metric.name.clone(), metric.text(), spread(&metric.rounds), spread(&self.reference_seconds)];
            cells.extend(baseline.map(|baseline| {
                let previous =
                    baseline.find(&self.name, &metric.name).map(Metric::value).filter(|previous| *previous > 0.0);
                previous.map_or_else(|| "-".to_owned(), |previous| format!("{:.2}", metric.value() / previous))
            }));
            rows.push(cells.join(" | "));
        }
        format!("| {} |\n", rows.join(" |\n| "))
    }

    /// Returns `page` with this table replacing its previous version, or appended if the page has none.
    #[must_use]
    pub fn replace_in_page(&self, page: &str) -> String {
        let header = format!("| {} | measured |", self.name);
        let table = self.markdown(None);
        let table = if page.contains("\r\n") { table.replace('\n', "\r\n") } else { table };
        let lines: Vec<&str> = page.split_inclusive('\n').collect();
        let Some(start) = lines.iter().position(|line| line.starts_with(&header)) else {
            return format!("{page}\n{table}");
        };
        let after = lines.iter().skip(start).skip_while(|line| line.starts_with('|'));
        lines.iter().take(start).chain([&table.as_str()]).chain(after).copied().collect()
    }
}

impl Metric {
    fn value(&self) -> f64 {
        median(self.rounds.clone())
    }

    fn text(&self) -> String {
        let value = self.value();
        let decimals = [10.0, 100.0].iter().filter(|bound| value < **bound && value.fract() != 0.0).count();
        format!("{value:.decimals$} {}", self.unit)
    }
}

/// Returns half the range of `values` as a percentage of their median.
fn spread(values: &[f64]) -> String {
    let range = values.iter().copied().fold(f64::MIN, f64::max) - values.iter().copied().fold(f64::MAX, f64::min);
    match values.len() {
        0 | 1 => "-".to_owned(),
        _ => format!("±{:.0} %", 50.0 * range / median(values.to_vec()).max(f64::MIN_POSITIVE)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(seconds: &[f64], rate: f64) -> Record {
        let mut table = Table { name: "store".to_owned(), reference_seconds: vec![0.9, 1.0, 1.1], metrics: Vec::new() };
        seconds.iter().for_each(|seconds| table.record("a list", "s", *seconds));
        table.record("puts", RATE_UNIT, rate);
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
                "a list: 2.50 s, baseline 2 s (machine noise: ±10 %)",
                "puts: 800 a second, baseline 1000 a second (machine noise: ±10 %)"
            ]
        );
    }

    #[test]
    fn replace_in_page_changes_only_own_table() {
        let old = &record(&[2.0], 1.0).tables[0];
        let new = &record(&[2.5, 3.0, 2.0], 12.34).tables[0];
        assert!(
            new.markdown(None).ends_with("| a list | 2.50 s | ±20 % | ±10 % |\n| puts | 12.3 a second | - | ±10 % |\n")
        );
        let page = |table: &Table| format!("{}\n| other | measured |\n", table.replace_in_page("# Figures\n"));
        assert_eq!(new.replace_in_page(&page(old)), page(new));
        assert_eq!(new.replace_in_page(&page(old).replace('\n', "\r\n")), page(new).replace('\n', "\r\n"));
    }
}
