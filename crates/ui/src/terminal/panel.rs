//! Vertically stacked, bordered panels of colored text.

use std::fmt::{self, Display};

use crossterm::style::{Color, ContentStyle, Stylize};
use unicode_width::UnicodeWidthChar;

/// A piece of text in one colour.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    pub text: String,
    pub colour: Color,
    pub is_bold: bool,
}

/// The pieces of a line.
pub type Line = Vec<Span>;

/// Lines with a title and a border.
pub struct Panel {
    pub title: &'static str,
    pub lines: Vec<Line>,
    /// The panel's share of the free height. With 0, the panel is as tall as its lines.
    pub share: usize,
}

impl From<String> for Span {
    fn from(text: String) -> Self {
        Self::coloured(text, Color::Reset)
    }
}

impl Span {
    pub fn coloured(text: String, colour: Color) -> Self {
        Self { text, colour, is_bold: false }
    }
}

impl Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let style = ContentStyle::new().with(self.colour);
        write!(f, "{}", if self.is_bold { style.bold() } else { style }.apply(&self.text))
    }
}

/// Stacks the panels into exactly `height` rows, provided that `height` leaves room for their borders.
pub fn stacked(panels: &[Panel], columns: usize, height: usize) -> Vec<Line> {
    let fixed: usize = panels.iter().filter(|panel| panel.share == 0).map(|panel| panel.lines.len() + 2).sum();
    let mut free = height.saturating_sub(fixed);
    let mut shares = panels.iter().map(|panel| panel.share).sum::<usize>();
    let mut rows = Vec::new();
    for panel in panels {
        let own = match panel.share {
            0 => panel.lines.len() + 2,
            share => free * share / shares,
        };
        if panel.share > 0 {
            (free, shares) = (free - own, shares - panel.share);
        }
        rows.extend(panel.rows(columns, own));
    }
    rows.truncate(height);
    rows
}

impl Panel {
    fn rows(&self, columns: usize, height: usize) -> Vec<Line> {
        let width = columns.saturating_sub(2);
        let border = |text: String| vec![Span::from(text)];
        let title: String = self.title.chars().take(width).collect();
        let mut rows = vec![border(format!("┌{title}{}┐", "─".repeat(width - title.chars().count())))];
        let mut lines = self.lines.iter().flat_map(|line| wrapped(line, width));
        for _ in 0..height.saturating_sub(2) {
            let line = lines.next().unwrap_or_default();
            let used: usize = line.iter().map(|span| self::width(&span.text)).sum();
            let end = Span::from(format!("{}│", " ".repeat(width.saturating_sub(used))));
            rows.push([border("│".to_owned()), line, vec![end]].concat());
        }
        rows.push(border(format!("└{}┘", "─".repeat(width))));
        rows
    }
}

/// Returns the display width of a text. Control characters have no width and are not written.
fn width(text: &str) -> usize {
    text.chars().filter_map(UnicodeWidthChar::width).sum()
}

/// Wraps a line to the panel's width.
fn wrapped(line: &Line, width: usize) -> Vec<Line> {
    let mut lines = vec![Line::new()];
    let mut used = 0;
    for span in line {
        let mut part = Span { text: String::new(), ..span.clone() };
        for letter in span.text.chars() {
            let Some(columns) = letter.width() else { continue };
            if used + columns > width && used > 0 {
                let full = std::mem::take(&mut part.text);
                if let Some(last) = lines.last_mut() {
                    last.push(Span { text: full, ..span.clone() });
                }
                lines.push(Line::new());
                used = 0;
            }
            part.text.push(letter);
            used += columns;
        }
        if let Some(last) = lines.last_mut() {
            last.push(part);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(rows: &[Line]) -> Vec<String> {
        rows.iter().map(|row| row.iter().map(|span| span.text.as_str()).collect()).collect()
    }

    #[test]
    fn panels_fill_screen_and_wrap_long_lines() {
        let lines = |texts: &[&str]| texts.iter().map(|text| vec![Span::from((*text).to_owned())]).collect();
        let panels = [
            Panel { title: "a", lines: lines(&["one"]), share: 0 },
            Panel { title: "long", lines: lines(&["wide \u{d55c}\u{ae00}\u{1b}!"]), share: 1 },
        ];
        let expected = ["┌a─────┐", "│one   │", "└──────┘", "┌long──┐", "│wide  │", "│\u{d55c}\u{ae00}! │", "└──────┘"];
        assert_eq!(text(&stacked(&panels, 8, 7)), expected);
        for height in 0..9 {
            assert_eq!(stacked(&panels, 8, height).len(), height, "{height} rows");
        }
        assert_eq!(stacked(&panels, 0, 9).len(), 9);
    }
}
