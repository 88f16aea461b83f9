//! Tables in kubectl's layout: each column is three characters wider than its widest cell, and the last column is not
//! padded.

use jiff::Timestamp;
use squall_api::table::Width;
use squall_api::{Kind, Object};

use super::line;

/// The number of spaces between two columns. A column, including this gap, is at least twice as wide as the gap.
const GAP: usize = 3;

/// The options for printing a table.
#[derive(Debug, Clone, Default)]
pub struct TableOptions {
    pub wide: bool,
    pub show_labels: bool,
    pub no_headers: bool,
    /// Start with a column of namespaces.
    pub all_namespaces: bool,
    /// Put the kind before each name.
    pub with_kind: bool,
    /// A column for each of these labels.
    pub label_columns: Vec<String>,
    /// Start with a column for the watch event: `ADDED`, `MODIFIED` or `DELETED`.
    pub event: Option<&'static str>,
    /// The minimum width of each column, so that new rows line up with the rows that were already printed.
    pub widths: Vec<usize>,
}

/// Prints the table of objects of one kind; returns how wide its columns are.
pub fn print_table(kind: Kind, objects: &[Object], options: &TableOptions, now: Timestamp) -> Vec<usize> {
    let mut cells = Vec::new();
    if !options.no_headers {
        cells.push(header(kind, objects, options));
    }
    cells.extend(objects.iter().map(|object| row(object, options, now)));
    let widths = widths(&cells, &options.widths);
    aligned(&cells, &widths, GAP).iter().for_each(|text| line(text));
    widths
}

/// Returns the heading of each column for an object's kind. The `Width` says whether the column appears only with `-o
/// wide`.
fn columns(kind: Kind, object: Option<&Object>) -> Vec<(String, Width)> {
    match object.and_then(Object::version).map(|version| version.columns()) {
        Some(columns) if !columns.is_empty() => {
            let width = |priority| if priority > 0 { Width::Wide } else { Width::Narrow };
            let custom =
                columns.iter().map(|column| (column.column.name.to_uppercase(), width(column.column.priority)));
            std::iter::once(("NAME".to_owned(), Width::Narrow)).chain(custom).collect()
        }
        _ => kind.columns().iter().map(|column| (column.heading(), column.width)).collect(),
    }
}

fn header(kind: Kind, objects: &[Object], options: &TableOptions) -> Vec<String> {
    let mut cells: Vec<String> = options.event.map(|_| "EVENT".to_owned()).into_iter().collect();
    cells.extend((options.all_namespaces && kind.info().is_namespaced()).then(|| "NAMESPACE".to_owned()));
    let visible =
        columns(kind, objects.first()).into_iter().filter(|(_, width)| options.wide || *width == Width::Narrow);
    cells.extend(visible.map(|(heading, _)| heading));
    let short = |key: &str| key.rsplit('/').next().unwrap_or(key).to_uppercase();
    cells.extend(options.label_columns.iter().map(|key| short(key)));
    cells.extend(options.show_labels.then(|| "LABELS".to_owned()));
    cells
}

fn row(object: &Object, options: &TableOptions, now: Timestamp) -> Vec<String> {
    let kind = object.kind();
    let mut cells: Vec<String> = options.event.map(str::to_owned).into_iter().collect();
    cells.extend((options.all_namespaces && kind.info().is_namespaced()).then(|| object.meta().namespace.clone()));
    for ((heading, width), cell) in columns(kind, Some(object)).into_iter().zip(object.row(now)) {
        if width == Width::Wide && !options.wide {
            continue;
        }
        let is_name = heading == "NAME";
        let cell = if is_name && options.with_kind { format!("{}/{cell}", kind.info().singular_group()) } else { cell };
        // As in Kubernetes, a cell is truncated at its first line break.
        cells.push(match cell.split_once(['\n', '\r', '\u{c}']) {
            Some((first, _)) => format!("{first}..."),
            None => cell,
        });
    }
    let labels = &object.meta().labels;
    cells.extend(options.label_columns.iter().map(|key| labels.get(key).cloned().unwrap_or_default()));
    cells.extend(options.show_labels.then(|| squall_api::table::pairs(labels)));
    cells
}

/// Prints cells in columns.
pub fn print_cells(rows: &[Vec<String>], gap: usize) {
    rows_as_text(rows, gap).iter().for_each(|text| line(text));
}

/// Formats cells in columns, one line for each row.
pub fn rows_as_text(rows: &[Vec<String>], gap: usize) -> Vec<String> {
    aligned(rows, &widths(rows, &[]), gap)
}

/// Returns the width of each column, which is at least its width in `before`.
fn widths(rows: &[Vec<String>], before: &[usize]) -> Vec<usize> {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let cells = |column: usize| rows.iter().filter_map(move |row| row.get(column)).map(|cell| cell.chars().count());
    (0..columns).map(|column| cells(column).chain(before.get(column).copied()).max().unwrap_or(0)).collect()
}

fn aligned(rows: &[Vec<String>], widths: &[usize], gap: usize) -> Vec<String> {
    let lines = rows.iter().map(|row| {
        let padded = row.iter().enumerate().map(|(column, cell)| match column + 1 == row.len() {
            true => cell.clone(),
            false => format!("{cell:<width$}", width = (widths[column] + gap).max(2 * gap)),
        });
        padded.collect::<String>()
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::rows_as_text;

    #[test]
    fn column_width_is_widest_cell_plus_gap() {
        let rows = [vec!["NAME".to_owned(), "AGE".to_owned()], vec!["kubia-1".to_owned(), "2s".to_owned()]];
        assert_eq!(rows_as_text(&rows, 3), ["NAME      AGE", "kubia-1   2s"]);
    }
}
