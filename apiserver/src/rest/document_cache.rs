//! A cache for documents that are slow to build. An entry is rebuilt when the hash of its inputs changes.

use std::collections::BTreeMap;

use bytes::Bytes;
use squall_api::Error;
use tokio::runtime::Handle;
use tokio::sync::Mutex;

use crate::heavy::run_on;

/// The maximum total size of the cached documents.
const MAX_CACHE_BYTES: usize = 64 << 20;

/// Documents by path, each with the hash of its inputs.
#[derive(Debug, Default)]
pub struct DocumentCache(Mutex<BTreeMap<String, (u32, Bytes)>>);

impl DocumentCache {
    /// Returns the document for this path and hash. If it is not cached, it is built once while other callers wait. The
    /// build runs on the `heavy` runtime, if there is one, so that it does not block the main thread.
    pub async fn get(
        &self,
        path: &str,
        hash: u32,
        heavy: Option<&Handle>,
        build: impl FnOnce() -> String + Send + 'static,
    ) -> Result<Bytes, Error> {
        let mut cache = self.0.lock().await;
        if let Some((_, text)) = cache.get(path).filter(|(cached_hash, _)| *cached_hash == hash) {
            return Ok(text.clone());
        }
        let text = match heavy {
            Some(heavy) => run_on(heavy, async move { build() }).await,
            None => Some(build()),
        };
        let text = Bytes::from(text.ok_or_else(|| Error::internal("the server is shutting down"))?);
        let total_bytes = cache.values().map(|(_, text)| text.len()).fold(text.len(), usize::saturating_add);
        if total_bytes > MAX_CACHE_BYTES {
            cache.clear();
        }
        cache.insert(path.to_owned(), (hash, text.clone()));
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn document_is_rebuilt_only_when_hash_changes() {
        let cache = DocumentCache::default();
        let get = async |hash, text: &'static str| cache.get("a", hash, None, || text.to_owned()).await.unwrap();
        assert_eq!(
            (get(1, "old").await, get(1, "new").await, get(2, "new").await),
            ("old".into(), "old".into(), "new".into())
        );
        let large = || "x".repeat(MAX_CACHE_BYTES);
        assert_eq!(cache.get("b", 1, None, large).await.unwrap().len(), MAX_CACHE_BYTES);
        assert_eq!(cache.0.lock().await.len(), 1, "only the last document fits");
    }
}
