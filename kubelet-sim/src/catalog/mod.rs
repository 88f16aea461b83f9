//! The image catalog, which describes how each image behaves. A simulated image has pull and start times, responses and
//! failure modes. An image whose `process` field is set runs a real program, and one whose `real` field is set runs
//! a real container image.

mod image;
mod image_id;
mod links;
mod lookup;
mod process;
mod project;
mod real;
mod source;
mod stop_signal;

pub use image::{HttpResponse, Image, ProgramKind, Shutdown, Upstream};
pub use image_id::{ImageKind, simulated_image_id};
pub use links::LinkedFiles;
pub use lookup::{Catalog, UnknownImages};
pub use process::{PROCESS_PREFIX, ResolvedProcess, SEARCH_PATH};
pub use project::Project;
pub use real::RealSource;
pub use source::CatalogSource;
pub use stop_signal::StopSignal;
