//! Service account tokens. They are signed with the cluster's key, so any apiserver can verify them. The functions here
//! take the current time as an argument instead of reading a clock.

mod claims;

use anyhow::Context;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jiff::Timestamp;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use ring::{digest, hmac};
use serde_json::{Value, json};

pub use claims::{Account, BoundObject, Claims, Reference};

/// The issuer of all tokens, and their default audience (Kubernetes' default).
pub const ISSUER: &str = "https://kubernetes.default.svc.cluster.local";
/// The path of the OpenID configuration.
pub const CONFIGURATION_PATH: &str = "/.well-known/openid-configuration";
/// The path of the public keys.
pub const KEYS_PATH: &str = "/openid/v1/jwks";
/// The size of a coordinate on the curve P-256.
const COORDINATE_BYTES: usize = 32;
/// The tolerated clock skew between apiservers, in seconds.
const LEEWAY_SECONDS: i64 = 10;
/// The maximum length of a token.
const MAX_TOKEN_BYTES: usize = 16 << 10;

/// Signs and verifies tokens.
pub struct Tokens {
    signing: EncodingKey,
    verifying: DecodingKey,
    header: Header,
    public_key: Value,
    derivation: hmac::Key,
}

impl Tokens {
    /// Loads a P-256 key in PKCS #8 DER format.
    pub fn from_key(pkcs8: &[u8]) -> anyhow::Result<Self> {
        let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, pkcs8, &SystemRandom::new());
        let pair = pair.map_err(anyhow::Error::msg).context("reading the service account signing key")?;
        let point = pair.public_key().as_ref();
        // The first byte says that both coordinates follow.
        let coordinates = point.get(1..).and_then(|both| both.split_at_checked(COORDINATE_BYTES));
        let (x, y) = coordinates.context("the service account key is not a P-256 key")?;
        let encode = |bytes: &[u8]| BASE64_URL_SAFE_NO_PAD.encode(bytes);
        let id = encode(digest::digest(&digest::SHA256, point).as_ref());
        Ok(Self {
            signing: EncodingKey::from_ec_der(pkcs8),
            verifying: DecodingKey::from_ec_der(point),
            public_key: json!({"use": "sig", "kty": "EC", "kid": id, "crv": "P-256", "alg": "ES256",
                "x": encode(x), "y": encode(y)}),
            header: Header { kid: Some(id), ..Header::new(Algorithm::ES256) },
            derivation: hmac::Key::new(hmac::HMAC_SHA256, pkcs8),
        })
    }

    /// Returns the public key as a JSON Web Key.
    #[must_use]
    pub fn public_key(&self) -> &Value {
        &self.public_key
    }

    /// Returns 32 secret bytes that are the same on all apiservers, and reveal nothing about the signing key.
    pub(crate) fn derive_secret(&self, purpose: &str) -> hmac::Tag {
        hmac::sign(&self.derivation, purpose.as_bytes())
    }

    /// Signs a token.
    pub fn sign(&self, claims: &Claims) -> anyhow::Result<String> {
        Ok(jsonwebtoken::encode(&self.header, claims, &self.signing)?)
    }

    /// Returns a token's claims if it is signed with the cluster's key, currently valid, and meant for one of
    /// `audiences`.
    pub fn verify(&self, token: &str, audiences: &[&str], now: Timestamp) -> Result<Claims, &'static str> {
        if token.len() > MAX_TOKEN_BYTES {
            return Err("the token is too long");
        }
        let mut validation = Validation::new(Algorithm::ES256);
        // Disable the library's checks of times and audience. They are done below, so that times are compared with
        // `now` instead of the system clock.
        (validation.validate_exp, validation.validate_nbf, validation.validate_aud) = (false, false, false);
        validation.set_issuer(&[ISSUER]);
        validation.set_required_spec_claims(&["exp", "iss", "sub"]);
        let decoded = jsonwebtoken::decode::<Claims>(token, &self.verifying, &validation);
        let claims = decoded.map_err(|_| "the token was not issued by this cluster")?.claims;
        let now = now.as_second();
        if claims.exp <= now.saturating_sub(LEEWAY_SECONDS) {
            return Err("the token has expired");
        }
        if claims.nbf > now.saturating_add(LEEWAY_SECONDS) {
            return Err("the token is not valid yet");
        }
        let is_for = |audience: &&str| claims.aud.iter().any(|of_token| of_token == audience);
        if !audiences.iter().any(is_for) {
            return Err("the token is for a different audience");
        }
        Ok(claims)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tokens() -> Tokens {
        let key = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new()).unwrap();
        Tokens::from_key(key.as_ref()).unwrap()
    }

    fn claims() -> Claims {
        let account = Account { namespace: "a".to_owned(), name: "robot".to_owned(), uid: "u".to_owned() };
        Claims::new(&account, None, vec![ISSUER.to_owned()], at(1_000), 600)
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn token_is_valid_for_its_audience_until_it_expires() {
        let tokens = tokens();
        let token = tokens.sign(&claims()).unwrap();
        let read = tokens.verify(&token, &[ISSUER], at(1_500)).unwrap();
        assert_eq!((read.sub.as_str(), read.account().uid.as_str()), ("system:serviceaccount:a:robot", "u"));
        assert_eq!(tokens.verify(&token, &[ISSUER], at(1_611)), Err("the token has expired"));
        assert_eq!(tokens.verify(&token, &[ISSUER], at(900)), Err("the token is not valid yet"));
        assert_eq!(tokens.verify(&token, &["vault"], at(1_500)), Err("the token is for a different audience"));
    }

    #[test]
    fn forged_or_malformed_token_is_rejected() {
        let ours = tokens();
        let theirs = tokens();
        let token = theirs.sign(&claims()).unwrap();
        assert!(ours.verify(&token, &[ISSUER], at(1_500)).is_err());
        let good = ours.sign(&claims()).unwrap();
        let parts: Vec<&str> = good.split('.').collect();
        let unsigned = format!("{}.{}.", "eyJhbGciOiJub25lIiwidHlwIjoiSldUIn0", parts[1]);
        let other_claims = format!("{}.{}.{}", parts[0], token.split('.').nth(1).unwrap(), parts[2]);
        for bad in [unsigned.as_str(), &other_claims, "", "a.b.c", "..", &"x".repeat(MAX_TOKEN_BYTES + 1)] {
            assert!(ours.verify(bad, &[ISSUER], at(1_500)).is_err(), "{bad:.40}");
        }
    }

    #[test]
    fn invalid_key_is_rejected() {
        assert!(Tokens::from_key(b"nonsense").is_err());
    }
}
