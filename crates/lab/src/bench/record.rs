//! The results of a benchmark run: formats them as Markdown tables and finds regressions against a baseline. Does no
//! I/O.

use serde::{Deserialize, Serialize};

use crate::bench::load::median;

/// The factor by which a metric may be worse than the baseline without a warning.
const TOLERATED: f64 = 1.1;
/// The unit of metrics for which higher is better.
pub const RATE: &str = "a second";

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
    pub yardsticks: Vec<f64>,
    /// The rows of the table.
    pub figures: Vec<Figure>,
}

/// One measured quantity.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Figure {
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
    pub fn worse_than(&self, earlier: &Self) -> Vec<String> {
        let figures = self.tables.iter().flat_map(|table| table.figures.iter().map(move |figure| (table, figure)));
        let worse = figures.filter_map(|(table, now)| {
            let then = earlier.find(&table.name, &now.name)?;
            let cost = if now.unit == RATE { then.value() / now.value() } else { now.value() / then.value() };
            let (name, noise) = (&now.name, spread(&table.yardsticks));
            (cost > TOLERATED).then(|| format!("{name}: {}, baseline {} (machine noise: {noise})", now.text(), then.text()))
        });
        worse.collect()
    }

    fn find(&self, table: &str, figure: &str) -> Option<&Figure> {
        self.tables.iter().find(|known| known.name == table)?.figures.iter().find(|known| known.name == figure)
    }
}

impl Table {
    /// Adds one round's value of a metric.
    pub fn note(&mut self, name: &str, unit: &str, value: f64) {
        match self.figures.iter_mut().find(|figure| figure.name == name) {
            Some(figure) => figure.rounds.push(value),
            None => self.figures.push(Figure { name: name.to_owned(), unit: unit.to_owned(), rounds: vec![value] }),
        }
    }

    /// Formats the table as Markdown, with the ratios to `baseline` if one is given.
    #[must_use]
    pub fn markdown(&self, earlier: Option<&Record>) -> String {
        let mut head = vec![self.name.as_str(), "measured", "between rounds", "the machine"];
        head.extend(earlier.map(|_| "to the baseline"));
        let mut rows = vec![head.join(" | "), vec!["---"; head.len()].join(" | ")];
        for figure in &self.figures {
            let mut cells = vec![figure.name.clone(), figure.text(), spread(&figure.rounds), spread(&self.yardsticks)];
            cells.extend(earlier.map(|earlier| {
                let then = earlier.find(&self.name, &figure.name).map(Figure::value).filter(|then| *then > 0.0);
                then.map_or_else(|| "-".to_owned(), |then| format!("{:.2}", figure.value() / then))
            }));
            rows.push(cells.join(" | "));
        }
        format!("| {} |\n", rows.join(" |\n| "))
    }

    /// Returns `page` with this table replacing its previous version, or appended if the page has none.
    #[must_use]
    pub fn written_into(&self, page: &str) -> String {
        let (head, table) = (format!("| {} | measured |", self.name), self.markdown(None));
        let table = if page.contains("\r\n") { table.replace('\n', "\r\n") } else { table };
        let lines: Vec<&str> = page.split_inclusive('\n').collect();
        let Some(start) = lines.iter().position(|line| line.starts_with(&head)) else {
            return format!("{page}\n{table}");
        };
        let after = lines.iter().skip(start).skip_while(|line| line.starts_with('|'));
        lines.iter().take(start).chain([&table.as_str()]).chain(after).copied().collect()
    }
}

impl Figure {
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
        let mut table = Table { name: "store".to_owned(), yardsticks: vec![0.9, 1.0, 1.1], figures: Vec::new() };
        seconds.iter().for_each(|seconds| table.note("a list", "s", *seconds));
        table.note("puts", RATE, rate);
        Record { tables: vec![table] }
    }

    #[test]
    fn more_time_and_a_lower_rate_are_worse_beyond_a_tenth() {
        let before = record(&[2.0], 1_000.0);
        assert!(record(&[2.1, 9.0, 1.0], 950.0).worse_than(&before).is_empty());
        assert!(record(&[1.0], 5_000.0).worse_than(&before).is_empty());
        assert_eq!(
            record(&[2.5], 800.0).worse_than(&before),
            [
                "a list: 2.50 s, baseline 2 s (machine noise: ±10 %)",
                "puts: 800 a second, baseline 1000 a second (machine noise: ±10 %)"
            ]
        );
    }

    #[test]
    fn a_table_replaces_itself_and_nothing_else() {
        let (old, new) = (&record(&[2.0], 1.0).tables[0], &record(&[2.5, 3.0, 2.0], 12.34).tables[0]);
        assert!(
            new.markdown(None).ends_with("| a list | 2.50 s | ±20 % | ±10 % |\n| puts | 12.3 a second | - | ±10 % |\n")
        );
        let page = |table: &Table| format!("{}\n| other | measured |\n", table.written_into("# Figures\n"));
        assert_eq!(new.written_into(&page(old)), page(new));
        assert_eq!(new.written_into(&page(old).replace('\n', "\r\n")), page(new).replace('\n', "\r\n"));
    }
}
