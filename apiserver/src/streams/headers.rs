//! The headers of streams, compressed with the dictionary of SPDY/3.

use std::sync::LazyLock;

use flate2::{Decompress, FlushDecompress};

use super::Headers;
use super::malformed::Malformed;

/// Maximum length of the headers of a stream.
const MAX_HEADER_BYTES: usize = 16 << 10;

/// The first part of the dictionary. In the dictionary itself, each of these words is prefixed with its length.
const DICTIONARY_WORDS: &str = "\
    options,head,post,put,delete,trace,accept,accept-charset,accept-encoding,accept-language,accept-ranges,age,\
    allow,authorization,cache-control,connection,content-base,content-encoding,content-language,content-length,\
    content-location,content-md5,content-range,content-type,date,etag,expect,expires,from,host,if-match,\
    if-modified-since,if-none-match,if-range,if-unmodified-since,last-modified,location,max-forwards,pragma,\
    proxy-authenticate,proxy-authorization,range,referer,retry-after,server,te,trailer,transfer-encoding,upgrade,\
    user-agent,vary,via,warning,www-authenticate,method,get,status,200 OK,version,HTTP/1.1,url,public,set-cookie,\
    keep-alive,origin";
/// The second part of the dictionary.
const DICTIONARY_TAIL: &str = "\
    100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505203 \
    Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden404 \
    Not Found500 Internal Server Error501 Not Implemented503 Service UnavailableJan Feb Mar Apr May Jun Jul Aug \
    Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMTchunked,text/html,image/png,image/jpg,image/gif,\
    application/xml,application/xhtml+xml,text/plain,text/javascript,publicprivatemax-age=gzip,deflate,\
    sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.";

static DICTIONARY: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let words = DICTIONARY_WORDS.split(',').flat_map(|word| [&length(word)[..], word.as_bytes()].concat());
    words.chain(DICTIONARY_TAIL.bytes()).collect()
});

fn length(text: &str) -> [u8; 4] {
    u32::try_from(text.len()).unwrap_or(u32::MAX).to_be_bytes()
}

/// Decompresses the header blocks of a connection. Each block depends on the previous ones.
pub struct Reader(Decompress);

impl Reader {
    /// Creates the reader for a new connection.
    pub fn new() -> Self {
        Self(Decompress::new(true))
    }

    /// Reads the headers of one stream.
    pub fn read(&mut self, block: &[u8]) -> Result<Headers, Malformed> {
        parse(&self.decompress(block)?).ok_or(Malformed("headers"))
    }

    fn decompress(&mut self, block: &[u8]) -> Result<Vec<u8>, Malformed> {
        let too_long = || Malformed("headers of more than 16 KiB");
        let mut text = Vec::with_capacity(MAX_HEADER_BYTES);
        let start = self.0.total_in();
        loop {
            let read = usize::try_from(self.0.total_in().saturating_sub(start)).map_err(|_| too_long())?;
            let rest = block.get(read..).unwrap_or_default();
            if rest.is_empty() {
                return Ok(text);
            }
            if text.len() == text.capacity() {
                return Err(too_long());
            }
            match self.0.decompress_vec(rest, &mut text, FlushDecompress::Sync) {
                Ok(_) if self.0.total_in().saturating_sub(start) == u64::try_from(read).unwrap_or(0) => {
                    return Err(Malformed("compressed headers"));
                }
                Ok(_) => {}
                Err(error) if error.needs_dictionary().is_some() => {
                    self.0.set_dictionary(&DICTIONARY).map_err(|_| Malformed("dictionary of headers"))?;
                }
                Err(_) => return Err(Malformed("compressed headers")),
            }
        }
    }
}

/// Parses a header block: the number of headers, then each length-prefixed name and value.
fn parse(text: &[u8]) -> Option<Headers> {
    let mut rest = text;
    let mut headers = Headers::new();
    for _ in 0..number(&mut rest)? {
        let name = word(&mut rest)?.to_ascii_lowercase();
        headers.insert(name, word(&mut rest)?);
    }
    Some(headers)
}

fn number(rest: &mut &[u8]) -> Option<u32> {
    let (bytes, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(u32::from_be_bytes(*bytes))
}

fn word(rest: &mut &[u8]) -> Option<String> {
    let length = usize::try_from(number(rest)?).ok()?;
    let (word, after) = rest.split_at_checked(length)?;
    *rest = after;
    String::from_utf8(word.to_vec()).ok()
}

/// An empty header list, encoded as two uncompressed zlib blocks. The first block holds the header count, which is 0.
/// The second block is empty and serves as the sync marker. Each block starts with its length and the inverted length.
/// This constant replaces a real compressor, which would use 300 KiB per connection.
const EMPTY_HEADERS: [u8; 14] = [0, 4, 0, !4, !0, 0, 0, 0, 0, 0, 0, 0, !0, !0];

/// Writes the header blocks of a connection, which are all empty.
#[derive(Debug, Default)]
pub struct Writer {
    has_written_header: bool,
}

impl Writer {
    /// Returns an empty header block.
    pub fn empty_block(&mut self) -> Vec<u8> {
        // The first block is preceded by the zlib header.
        let head: &[u8] = if self.has_written_header { &[] } else { &[0x78, 0x01] };
        self.has_written_header = true;
        [head, &EMPTY_HEADERS].concat()
    }
}

#[cfg(test)]
mod tests {
    use flate2::{Compress, Compression, FlushCompress};

    use super::*;

    /// Compresses headers with the dictionary, as clients do.
    fn block(compress: &mut Compress, headers: &[(&str, &str)]) -> Vec<u8> {
        let count = u32::try_from(headers.len()).unwrap().to_be_bytes().to_vec();
        let words = headers.iter().flat_map(|(name, value)| [*name, *value]);
        let text = words.fold(count, |text, word| [&text[..], &length(word), word.as_bytes()].concat());
        let mut block = Vec::with_capacity(text.len() + 128);
        compress.compress_vec(&text, &mut block, FlushCompress::Sync).unwrap();
        block
    }

    fn client() -> Compress {
        let mut compress = Compress::new(Compression::best(), true);
        compress.set_dictionary(&DICTIONARY).unwrap();
        compress
    }

    #[test]
    fn dictionary_matches_spdy_checksum() {
        // The Adler-32 checksum by which zlib identifies the dictionary.
        let checksum = Compress::new(Compression::best(), true).set_dictionary(&DICTIONARY).ok();
        assert_eq!((DICTIONARY.len(), checksum), (1_423, Some(0xe3c6_a7c2)));
    }

    #[test]
    fn consecutive_header_blocks_decompress() {
        let mut client = client();
        let mut reader = Reader::new();
        for port in ["80", "8080", "80"] {
            let block = block(&mut client, &[("Streamtype", "data"), ("port", port)]);
            let headers = reader.read(&block).unwrap();
            assert_eq!((headers["streamtype"].as_str(), headers["port"].as_str()), ("data", port));
        }
    }

    #[test]
    fn reply_header_blocks_are_empty() {
        let mut writer = Writer::default();
        let mut reader = Reader::new();
        for _ in 0..3 {
            assert!(reader.read(&writer.empty_block()).unwrap().is_empty());
        }
    }

    #[test]
    fn malformed_or_oversized_headers_are_rejected() {
        let bomb = block(&mut client(), &[("a", &"x".repeat(1 << 20))]);
        assert!(bomb.len() < 8_192);
        assert!(Reader::new().read(&bomb).is_err());
        assert!(Reader::new().read(b"no zlib at all").is_err());
        assert!(Reader::new().read(&[]).is_err());
        for text in [&b"\xff\xff\xff\xff"[..], b"\0\0\0\x01\xff\xff\xff\xffa", b"\0\0\0\x01\0\0\0\x01a"] {
            assert_eq!(parse(text), None);
        }
    }
}
