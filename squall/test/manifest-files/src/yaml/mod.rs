//! Applies changes to the text of a YAML or JSON file, and leaves all other bytes as they are.
//!
//! `syntax` finds the position of each field, `style` writes new values like the existing ones, and `splice` makes one
//! edit. `text` makes all edits of a file, and checks the result with the manifest parser.

mod splice;
mod style;
mod syntax;
#[cfg(test)]
mod tests;
mod text;

pub use style::to_block_yaml;
pub use text::YamlText;
