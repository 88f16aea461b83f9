//! A cache for documents that are slow to build. An entry is rebuilt when the hash of its inputs changes.

use std::collections::BTreeMap;

use bytes::Bytes;
use squall_api::Error;
use tokio::runtime::Handle;
use tokio::sync::Mutex;

use crate::heavy::elsewhere;

/// The maximum total size of the cached documents.
const MOST: usize = 64 << 20;

/// Documents by path, each with the hash of its inputs.
#[derive(Debug, Default)]
pub struct Kept(Mutex<BTreeMap<String, (u32, Bytes)>>);

impl Kept {
    /// Returns the document for this path and hash. A missing document is built once, on the heavy-work thread, while
    /// other callers wait.
    pub async fn get(
        &self,
        path: &str,
        hash: u32,
        heavy: Option<&Handle>,
        build: impl FnOnce() -> String + Send + 'static,
    ) -> Result<Bytes, Error> {
        let mut kept = self.0.lock().await;
        if let Some((_, text)) = kept.get(path).filter(|(known, _)| *known == hash) {
            return Ok(text.clone());
        }
        let text = match heavy {
            Some(heavy) => elsewhere(heavy, async move { build() }).await,
            None => Some(build()),
        };
        let text = Bytes::from(text.ok_or_else(|| Error::internal("the server is shutting down"))?);
        let others = kept.values().map(|(_, text)| text.len()).fold(text.len(), usize::saturating_add);
        if others > MOST {
            kept.clear();
        }
        kept.insert(path.to_owned(), (hash, text.clone()));
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_document_is_built_again_when_its_hash_changes_and_not_before() {
        let kept = Kept::default();
        let get = async |hash, text: &'static str| kept.get("a", hash, None, || text.to_owned()).await.unwrap();
        assert_eq!(
            (get(1, "old").await, get(1, "new").await, get(2, "new").await),
            ("old".into(), "old".into(), "new".into())
        );
        let large = || "x".repeat(MOST);
        assert_eq!(kept.get("b", 1, None, large).await.unwrap().len(), MOST);
        assert_eq!(kept.0.lock().await.len(), 1, "only the last document fits");
    }
}
