//! The window: what a cluster does, at any revision, as a picture.
//!
//! `film` keeps the changes of the journal with their `marks`, and `picture` is the state at one of them. `surroundings` is all
//! that the store does not know, and `history` keeps it; `users` sends the requests. `page` makes all this into markup in a
//! `language`, with a `sentence` for each workload: pure functions. `server` serves it, `viewer` finds what changed,
//! `recording` puts it into one file, and `door` says who may look. `act` is what users do, `hands` does it, and `lesson`
//! leads them. `summary` puts a change into words. `terminal` draws the same picture for a terminal.

mod act;
mod door;
mod film;
mod hands;
mod history;
mod language;
mod lesson;
mod marks;
mod page;
pub mod picture;
mod recording;
mod sentence;
mod server;
pub mod summary;
mod surroundings;
pub mod terminal;
mod users;
mod viewer;
mod window;

pub use film::Film;
pub use surroundings::Surroundings;
pub use window::Window;
