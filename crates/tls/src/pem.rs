//! Certificates and private keys in PEM files, as both ends of the admin API read them.
//!
//! Must never: put what a file holds into an error.

use std::path::{Path, PathBuf};

use chronik_util::text_file;
use rustls::sign::CertifiedKey;
use rustls_pki_types::pem::{Error, PemObject};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use crate::formats::{self, Content};
use crate::issuers::is_marked_as_ca;
use crate::version1::Version1;
use crate::{chain, default_provider};

/// The largest file that is read, in bytes. All CAs of the world would fit many times over.
const LARGEST_FILE: u64 = 16 << 20;

/// Why a file gives no certificate or no key.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    /// The file cannot be read, or has an unsupported format.
    #[error("{} cannot be read: {cause}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why, and what to do.
        cause: String,
    },
    /// The file is not a PEM file, or is a broken one.
    #[error("{} is not a PEM file; it must hold a {wanted} between BEGIN and END lines", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What was looked for.
        wanted: &'static str,
    },
    /// The file holds no certificate, or no key.
    #[error("there is no {wanted} in {}; check that it is the right file", path.display())]
    Missing {
        /// The file.
        path: PathBuf,
        /// What was looked for.
        wanted: &'static str,
    },
    /// The certificate and the private key do not belong together.
    #[error(
        "the private key in {} does not match the certificate in {}: {cause}; use the key with which the certificate was requested",
        key.display(), cert.display()
    )]
    Unfit {
        /// The file of the certificate.
        cert: PathBuf,
        /// The file of the key.
        key: PathBuf,
        /// Why.
        cause: String,
    },
}

/// A certificate with the intermediate certificates up to its CA, and its private key.
pub type Pair = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

/// Reads a private key and its certificate, which may be anywhere in its file. The chain begins with that certificate.
///
/// # Errors
/// If a file cannot be used, or if the key does not belong to the certificate.
pub fn pair(cert: &Path, key: &Path) -> Result<Pair, PemError> {
    let (found, secret) = (certificates(cert)?, private_key(key)?);
    let chain = identity(&found, secret.clone_key(), cert, key)?.cert;
    if Version1::parse(&chain[0]).is_some() {
        return Err(PemError::Unreadable { path: cert.to_owned(), cause: formats::version_1(cert, key) });
    }
    Ok((chain, secret))
}

/// Like [`pair`], for a port that serves clients. Its certificate may have version 1.
pub(crate) fn server_identity(cert: &Path, key: &Path) -> Result<CertifiedKey, PemError> {
    identity(&certificates(cert)?, private_key(key)?, cert, key)
}

/// Loads a private key, and finds its chain among the certificates. An error names the file at fault.
fn identity(
    found: &[CertificateDer<'static>],
    secret: PrivateKeyDer<'static>,
    cert: &Path,
    key: &Path,
) -> Result<CertifiedKey, PemError> {
    // Errors are explained by the certificate that was probably meant.
    let own = found.iter().find(|it| !is_marked_as_ca(it)).unwrap_or(&found[0]);
    let signer = default_provider()
        .key_provider
        .load_private_key(secret)
        .map_err(|_| PemError::Unreadable { path: key.to_owned(), cause: formats::unusable_key(own, key) })?;
    if let Some(chain) = chain::of_key(found, &signer) {
        return Ok(CertifiedKey::new(chain, signer));
    }
    Err(match chain::check_key(own, &signer) {
        Err(rustls::Error::InvalidCertificate(cause)) => PemError::Unreadable {
            path: cert.to_owned(),
            cause: format!("the certificate is malformed or unsupported ({cause}); have it issued again"),
        },
        _ => PemError::Unfit {
            cert: cert.to_owned(),
            key: key.to_owned(),
            cause: "no certificate in that file has its public key".into(),
        },
    })
}

/// Reads all certificates of a file, in their order; there is at least one.
///
/// # Errors
/// If the file cannot be read, is broken, or holds no certificate.
pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, PemError> {
    let bytes = read(path)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text(&bytes).as_bytes()).collect();
    let found = found.and_then(|found| if found.is_empty() { Err(Error::NoItemsFound) } else { Ok(found) });
    found.map_err(|error| described(&error, &bytes, path, Content::Certificate))
}

/// Reads the first private key of a file.
///
/// # Errors
/// If the file cannot be read, is broken, or holds no private key.
pub fn private_key(path: &Path) -> Result<PrivateKeyDer<'static>, PemError> {
    let bytes = read(path)?;
    PrivateKeyDer::from_pem_slice(text(&bytes).as_bytes())
        .map_err(|error| described(&error, &bytes, path, Content::Key))
}

/// Decodes a PEM file, whose comments may be malformed. A bundle has a byte order mark wherever a file with one was
/// appended, which would hide that file's first certificate.
fn text(bytes: &[u8]) -> String {
    text_file::decode(bytes).text.replace('\u{feff}', "")
}

/// Reads the text of a PEM file.
///
/// # Errors
/// If the file cannot be read, or is too large.
pub fn read_text(path: &Path) -> Result<String, PemError> {
    Ok(text(&read(path)?))
}

fn read(path: &Path) -> Result<Vec<u8>, PemError> {
    let unreadable =
        |error| PemError::Unreadable { path: path.to_owned(), cause: text_file::explain(&error) };
    let about = std::fs::metadata(path).map_err(unreadable)?;
    if !about.is_file() || about.len() > LARGEST_FILE {
        return Err(unreadable(std::io::Error::other(format!(
            "it is not a file of at most {LARGEST_FILE} bytes"
        ))));
    }
    std::fs::read(path).map_err(unreadable)
}

fn described(error: &Error, bytes: &[u8], path: &Path, content: Content) -> PemError {
    let path = path.to_owned();
    if let Some(cause) = formats::explain(bytes, &path, content) {
        return PemError::Unreadable { path, cause };
    }
    let wanted = match content {
        Content::Certificate => "certificate",
        Content::Key => "private key",
    };
    match error {
        Error::NoItemsFound => PemError::Missing { path, wanted },
        _ => PemError::Malformed { path, wanted },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY: &str = "";
    const BROKEN: &str = "-----BEGIN CERTIFICATE-----\nsecret!\n-----END CERTIFICATE-----\n";
    const UNENDED: &str = "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n";

    fn file(text: &str) -> tempfile::NamedTempFile {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        file
    }

    #[test]
    fn a_file_that_holds_nothing_of_use_is_named_and_not_quoted() {
        let describe = |text: &str| {
            let file = file(text);
            let errors = [certificates(file.path()).unwrap_err(), private_key(file.path()).unwrap_err()];
            errors.map(|error| error.to_string().replace(&file.path().display().to_string(), "FILE"))
        };
        assert_eq!(
            describe(EMPTY),
            [
                "there is no certificate in FILE; check that it is the right file",
                "there is no private key in FILE; check that it is the right file",
            ]
        );
        for text in [BROKEN, UNENDED] {
            let describe = describe(text).join("\n");
            assert!(describe.contains("is not a PEM file"), "{describe}");
            assert!(!describe.contains("secret") && !describe.contains("c2Vj"), "{describe}");
        }
    }

    #[test]
    fn a_file_that_is_not_there_or_a_folder_is_named() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(
            certificates(Path::new("/nowhere/ca.pem")).unwrap_err().to_string(),
            "/nowhere/ca.pem cannot be read: No such file or directory (os error 2); \
             check the path and its permissions"
        );
        assert!(matches!(private_key(folder.path()), Err(PemError::Unreadable { .. })));
    }

    #[test]
    fn an_encrypted_key_is_reported_as_such() {
        let legacy = "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n";
        for (label, headers) in [("ENCRYPTED PRIVATE KEY", ""), ("RSA PRIVATE KEY", legacy)] {
            let file = file(&format!("-----BEGIN {label}-----\n{headers}AAAA\n-----END {label}-----\n"));
            let error = private_key(file.path()).unwrap_err().to_string();
            assert!(
                error.contains("encrypted with a password; convert it with: openssl pkey -in "),
                "{error}"
            );
        }
    }

    #[test]
    fn files_from_windows_are_read() {
        let one = "\u{feff}-----BEGIN CERTIFICATE-----\r\nAAAA\r\n-----END CERTIFICATE-----\r\n";
        assert_eq!(certificates(file(&one.repeat(2)).path()).unwrap().len(), 2);
        let utf16 = file("");
        std::fs::write(&utf16, one.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
        assert_eq!(certificates(utf16.path()).unwrap().len(), 1);
    }
}
