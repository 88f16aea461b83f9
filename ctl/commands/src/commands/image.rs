//! `squall image`: loads, pulls, lists and prunes the images in the user's cache. It needs no cluster.

use std::io::{IsTerminal, stdin};
use std::path::Path;

use serde_json::json;
use squall_cluster::own_name;
use squall_image::{Image, Loaded, Pulled, Selection, Source, Store, Summary, format_bytes};

use crate::cli::{ImageCommand, StatusOutput};
use crate::failure::Failure;
use crate::output::{line, line_error, print_cells, with_image_progress};

/// The number of digits of an image ID that are shown, as in Docker.
const SHORT_ID_DIGITS: usize = 12;

/// Runs a command. A failed image does not keep the following ones from being added.
pub fn run(command: ImageCommand) -> Result<(), Failure> {
    let store = Store::open_default().map_err(Failure::error)?;
    match command {
        ImageCommand::Load { input: Some(path), name, .. } => load(&store, &path, name.as_deref()),
        ImageCommand::Load { paths, name: Some(_), .. } if paths.len() > 1 => {
            Err(Failure::usage("image load", "--name requires a single archive"))
        }
        ImageCommand::Load { paths, name, .. } => {
            Failure::all(paths.iter().filter_map(|path| load(&store, path, name.as_deref()).err()).collect())
        }
        ImageCommand::Pull { images } => {
            Failure::all(images.iter().filter_map(|name| pull(&store, name).err()).collect())
        }
        ImageCommand::List { output } => list(&store, output),
        ImageCommand::Prune { all: true, .. } => prune(&store, &Selection::all()),
        ImageCommand::Prune { patterns, .. } => prune(&store, &Selection::new(patterns).map_err(Failure::error)?),
    }
}

fn load(store: &Store, path: &Path, name: Option<&str>) -> Result<(), Failure> {
    let loaded = if path != "-" {
        with_image_progress(&path.to_string_lossy(), |progress| store.load(path, name, progress))
    } else if stdin().is_terminal() {
        return Err(Failure::usage("image load", "name an archive, or pipe one to standard input"));
    } else {
        with_image_progress("stdin", |progress| store.load_stream(stdin().lock(), name, progress))
    };
    for Loaded { names, image } in loaded.map_err(Failure::error)? {
        if names.is_empty() {
            line(&format!("loaded {} ({})", image.id(), format_bytes(image.size_bytes())));
            line_error("Warning: the image has no name; load it again with --name to use it by name");
        } else {
            line(&format!("loaded {} ({})", names.join(", "), describe(&image)));
        }
    }
    Ok(())
}

fn pull(store: &Store, name: &str) -> Result<(), Failure> {
    let pulled = with_image_progress(name, |progress| store.pull(name, progress));
    let Pulled { image, source, was_cached } = pulled.map_err(Failure::error)?;
    let source = if source == Source::Engine { "the local container engine" } else { "its registry" };
    match was_cached {
        true => line(&format!("{name} is up to date with {source} ({})", describe(&image))),
        false => line(&format!("pulled {name} from {source} ({})", describe(&image))),
    }
    Ok(())
}

fn list(store: &Store, output: Option<StatusOutput>) -> Result<(), Failure> {
    let images = store.list().map_err(Failure::error)?;
    match output {
        Some(StatusOutput::Json) => {
            line(&format!("{:#}", json!({"cache": store.dir().to_string_lossy(), "images": images})));
        }
        None if images.is_empty() => line_error(&format!("No images found in {}.", store.dir().display())),
        None => {
            let head = ["NAME", "ID", "SIZE", "SOURCE", "IN USE"].map(str::to_owned).to_vec();
            print_cells(&[head].into_iter().chain(images.into_iter().map(row)).collect::<Vec<_>>(), 3);
        }
    }
    Ok(())
}

fn row(image: Summary) -> Vec<String> {
    let none = || "<none>".to_owned();
    vec![
        image.name.unwrap_or_else(none),
        short_id(&image.id),
        format_bytes(image.size_bytes),
        image.source.map_or_else(none, |source| source.to_string()),
        if image.in_use { "yes" } else { "no" }.to_owned(),
    ]
}

fn prune(store: &Store, selection: &Selection) -> Result<(), Failure> {
    let pruned = with_image_progress("prune", |progress| store.prune(selection, progress)).map_err(Failure::error)?;
    pruned.removed.iter().for_each(|name| line(&format!("removed {name}")));
    pruned.in_use.iter().for_each(|name| line(&format!("kept {name}, which is in use")));
    if pruned.removed.is_empty() && pruned.in_use.is_empty() {
        match selection.is_empty() {
            true => line(&format!("no image lacks a name; \"{} image prune --all\" removes the others", own_name())),
            false => line(&format!("no image matches {}", selection.patterns().join(", "))),
        }
    }
    line(&format!("freed {}", format_bytes(pruned.freed_bytes)));
    Ok(())
}

fn describe(image: &Image) -> String {
    format!("{}, {}", short_id(image.id()), format_bytes(image.size_bytes()))
}

fn short_id(id: &str) -> String {
    id.trim_start_matches("sha256:").chars().take(SHORT_ID_DIGITS).collect()
}
