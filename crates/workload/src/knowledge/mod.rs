//! Everything that Squall knows about images, names, ports and flags. This knowledge is in the YAML files of this
//! directory. Each entry or list names its source. Each file is parsed once, on first use.

mod images;
mod list;
mod programs;
mod topics;

use std::sync::LazyLock;

pub use images::{DEFAULT_SIGNAL, Images, Known, KnownDirectory, Proxy, ProxyKind, Shell, State};
pub use list::{List, Words};
pub use programs::Programs;
use serde::de::DeserializeOwned;
pub use topics::{Commands, Infrastructure, Names, Ports};

/// The well-known images and servers.
pub static IMAGES: LazyLock<Images> = LazyLock::new(|| parse(include_str!("images.yaml")));
/// The words that hint at the purpose of an image, a container or another named thing.
pub static NAMES: LazyLock<Names> = LazyLock::new(|| parse(include_str!("names.yaml")));
/// The numbers and the names of ports.
pub static PORTS: LazyLock<Ports> = LazyLock::new(|| parse(include_str!("ports.yaml")));
/// Programs and their options.
pub static COMMANDS: LazyLock<Commands> = LazyLock::new(|| parse(include_str!("commands.yaml")));
/// The words that classify settings and commands.
pub static PROGRAMS: LazyLock<Programs> = LazyLock::new(|| parse(include_str!("programs.yaml")));
/// Controllers, load balancers and storage.
pub static INFRASTRUCTURE: LazyLock<Infrastructure> = LazyLock::new(|| parse(include_str!("infrastructure.yaml")));
static PROXIES: LazyLock<Vec<Proxy>> = LazyLock::new(|| parse(include_str!("proxies.yaml")));

/// Returns the names of one kind of proxy.
pub fn proxies(kind: ProxyKind) -> impl Iterator<Item = &'static str> + Clone {
    PROXIES.iter().filter(move |proxy| proxy.kinds.contains(&kind)).map(|proxy| proxy.name.as_str())
}

#[expect(clippy::expect_used, reason = "the files are compiled in, and a test parses each of them")]
fn parse<T: DeserializeOwned>(text: &str) -> T {
    squall_api::manifest::typed(text).expect("a built-in knowledge file is valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_parses_and_names_its_sources() {
        let all = format!("{:?}", (&*IMAGES, &*NAMES, &*PORTS, &*COMMANDS, &*INFRASTRUCTURE, &*PROXIES, &*PROGRAMS));
        assert!(!all.contains("source: \"\"") && !all.contains("items: []"), "{all}");
    }
}
