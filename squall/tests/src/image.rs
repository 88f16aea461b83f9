//! Builds the tiny image that a case declares. Squall only reads such an image, so its programs have no code.
//!
//! ```yaml
//! name: acme/shop:1
//! config: {Cmd: [shop], User: '1000'}       # as in the output of `docker inspect`
//! files:
//! - {path: /usr/bin/dash}                   # a program
//! - {path: /usr/bin/shop, capability: 10}   # a program with a file capability, by its number
//! - {path: /usr/bin/sh, link: dash}         # a symbolic link
//! - {path: /start.sh, text: "#!/bin/sh\n"}  # a script or another text file
//! ```

use anyhow::Context;
use squall_api::manifest;
use squall_image::testing::{ImageBuilder, Layer};

/// The file of a case that declares an image.
pub const DECLARATION: &str = "image.yaml";
/// The archive that the flags of the case can name.
pub const ARCHIVE: &str = "image.tar";

/// The bytes by which Squall recognizes a compiled program.
const ELF_MAGIC: &str = "\x7fELF";
/// The first word of a file's capabilities in Linux: revision 2, with the flag that makes them effective.
const EFFECTIVE_CAPABILITIES: u32 = 0x0200_0001;

/// Returns the OCI archive of a declared image.
pub fn archive(declaration: &str) -> anyhow::Result<Vec<u8>> {
    let image = manifest::parse(declaration).map_err(anyhow::Error::msg)?;
    let mut layer = Layer::new();
    for file in image["files"].as_array().context("`files` must be a list")? {
        let path = file["path"].as_str().context("a file has no `path`")?.trim_start_matches('/');
        if let Some(number) = file["capability"].as_u64() {
            let permitted = 1_u32.checked_shl(number.try_into()?).context("`capability` must be below 32")?;
            let value = [EFFECTIVE_CAPABILITIES, permitted, 0, 0, 0].map(u32::to_le_bytes).concat();
            layer = layer.pax("SCHILY.xattr.security.capability", &value);
        }
        layer = match file["link"].as_str() {
            Some(target) => layer.symlink(path, target),
            None => layer.file(path, 0o755, file["text"].as_str().unwrap_or(ELF_MAGIC).as_bytes()),
        };
    }
    let name = image["name"].as_str().context("the image has no `name`")?;
    Ok(ImageBuilder::new().config(image["config"].clone()).layer(layer).archive(name))
}
