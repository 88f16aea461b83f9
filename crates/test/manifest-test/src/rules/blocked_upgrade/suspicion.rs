//! A suspected problem of a hook, which is reported as advice.

/// What may be wrong with a hook.
pub struct Suspicion {
    pub cause: &'static str,
    pub message: String,
    pub advice: &'static str,
}
