//! The result in every form: `told` puts it into words, once for all; `text`, `markdown`, `machines` and `page` write them.

mod flow;
mod machines;
mod markdown;
mod page;
mod text;
mod told;

pub use machines::junit;
pub use machines::sarif;
pub use markdown::markdown;
pub use page::page;
pub use text::{row, text};
pub use told::{Keep, Mend, Row, Told, ToldApp, Verdict, tell};
