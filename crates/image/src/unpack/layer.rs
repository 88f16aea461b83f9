//! Streams layers into a [`Tree`], within the size limit, and verifies their digests.

use std::io::{self, BufReader, Read};
use std::path::Path;

use super::tree::Tree;
use crate::compression::{BUFFER_BYTES, decompress};
use crate::digest::{Digest, Verifier};
use crate::error::{Error, Result, excerpt};
use crate::settings::Limits;
use crate::tar_reader::TarReader;

/// Unpacks one image. After an error, the directory must be discarded.
pub struct Unpacker {
    tree: Tree,
    limits: Limits,
    /// The decompressed size of the layers so far.
    stream_bytes: u64,
    /// The sum of the sizes in their headers. It refuses an oversized file before any of it is written.
    declared_bytes: u64,
}

impl Unpacker {
    /// Creates the directory `root`. Nobody else may have access to its parent.
    pub fn new(root: &Path, limits: Limits) -> Result<Self> {
        Ok(Self { tree: Tree::create(root, limits.entries)?, limits, stream_bytes: 0, declared_bytes: 0 })
    }

    /// Applies the next layer. `diff_id` is the digest of the decompressed layer.
    pub fn apply(&mut self, layer: impl Read, diff_id: &Digest) -> Result<()> {
        let mut verifier = Verifier::new(diff_id)?;
        let stream = Metered {
            input: decompress(layer)?,
            verifier: &mut verifier,
            bytes: &mut self.stream_bytes,
            limits: self.limits,
        };
        let mut stream = BufReader::with_capacity(BUFFER_BYTES, stream);
        let mut reader = TarReader::new(&mut stream);
        while let Some(entry) = reader.next_entry()? {
            self.declared_bytes = self.declared_bytes.saturating_add(entry.size);
            self.limits.check_bytes(self.declared_bytes)?;
            self.tree.apply(&entry, reader.content()).map_err(|error| error.context(excerpt(entry.path.display())))?;
        }
        self.tree.end_layer();
        // The digest also covers whatever follows the last entry.
        io::copy(&mut stream, &mut io::sink()).map_err(Error::decoding)?;
        verifier.finish()
    }

    /// Completes the tree, writes its metadata records to a file, and returns the total size of its files.
    pub fn finish(self, metadata_file: &Path) -> Result<u64> {
        self.tree.finish(metadata_file)
    }
}

/// Hashes and counts the bytes that are read.
struct Metered<'a, 'digest, R> {
    input: R,
    verifier: &'a mut Verifier<'digest>,
    bytes: &'a mut u64,
    limits: Limits,
}

impl<R: Read> Read for Metered<'_, '_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        *self.bytes = self.bytes.saturating_add(count as u64);
        self.limits.check_bytes(*self.bytes).map_err(io::Error::other)?;
        self.verifier.update(&buffer[..count]);
        Ok(count)
    }
}
