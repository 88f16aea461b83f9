//! A suspected problem of a Helm or Argo CD hook. It is reported as advice, not as an error.

/// What may be wrong with a hook.
pub struct Suspicion {
    pub cause: &'static str,
    pub message: String,
    pub advice: &'static str,
}
