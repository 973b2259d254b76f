//! Password hashing: Argon2id (RFC 9106) with the library's parameters, 19 MiB and two passes, which OWASP recommends
//! for servers.

use argon2::{Argon2, PasswordHash, PasswordHasher, PasswordVerifier};
use grapevine_io::host::random;

/// The minimum password length, as NIST SP 800-63B recommends.
const SHORTEST: usize = 8;
/// The maximum password length in bytes. Longer ones cost time, and nobody types them.
const LONGEST: usize = 1024;
/// A dummy hash. Checking it takes as long as any other, which prevents user enumeration.
const OF_NOBODY: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$Z3JhcGV2aW5lIG5vYm9keQ$Qm9ndXNCb2d1c0JvZ3VzQm9ndXNCb2d1c0JvZ3VzQm8";

/// Why a new password was not hashed.
#[derive(Debug, thiserror::Error)]
pub enum PasswordError {
    /// It is too short or too long.
    #[error("a password needs at least {SHORTEST} characters, and at most {LONGEST} bytes")]
    Length,
    /// Argon2 has failed.
    #[error("{0}")]
    Hash(argon2::password_hash::Error),
}

/// Hashes a new password, or returns why it is rejected.
pub fn hash_password(password: &str) -> Result<String, PasswordError> {
    if password.chars().count() < SHORTEST || password.len() > LONGEST {
        return Err(PasswordError::Length);
    }
    let salt = random::<[u8; 16]>();
    Ok(Argon2::default().hash_password_with_salt(password.as_bytes(), &salt).map_err(PasswordError::Hash)?.to_string())
}

/// Accepts a supplied hash if verifying it costs no more than verifying our own.
pub(crate) fn hash_within_limits(hash: &str) -> Option<String> {
    let parsed = PasswordHash::new(hash).ok()?;
    let cost = |name| parsed.params.get_decimal(name).unwrap_or(u32::MAX);
    let is_bounded =
        parsed.algorithm.as_str() == "argon2id" && cost("m") <= 1 << 16 && cost("t") <= 4 && cost("p") <= 4;
    (is_bounded && parsed.hash.is_some() && !hash.contains(char::is_whitespace)).then(|| hash.to_owned())
}

/// Whether a password matches this hash. Without a hash, it returns `false` after the same time.
pub(crate) fn is_right(password: &str, hash: Option<&str>) -> bool {
    if password.len() > LONGEST {
        return false;
    }
    let parsed = PasswordHash::new(hash.unwrap_or(OF_NOBODY));
    let is_equal = parsed.is_ok_and(|hash| Argon2::default().verify_password(password.as_bytes(), &hash).is_ok());
    is_equal && hash.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_password_fits_its_hash() {
        let hash = hash_password("correct horse").expect("it is long enough");
        assert!(is_right("correct horse", Some(&hash)) && !is_right("correct horsf", Some(&hash)));
        assert!(!is_right("correct horse", None) && !is_right("correct horse", Some("$argon2id$later")));
        assert_ne!(hash_password("correct horse").expect("it is long enough"), hash, "each hash has a salt of its own");
        assert!(PasswordHash::new(OF_NOBODY).is_ok_and(|hash| hash.hash.is_some()));
        for wrong in ["", "seven77", &"x".repeat(1025)] {
            assert!(hash_password(wrong).is_err());
        }
        assert_eq!(hash_within_limits(&hash), Some(hash.clone()));
        assert_eq!(hash_within_limits(&hash.replace("m=19456", "m=4000000")), None);
        assert_eq!(hash_within_limits("secret"), None);
    }
}
