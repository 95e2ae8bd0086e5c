//! Recognises certificate and key files that cannot be used, and names the command that converts them.
//!
//! Must never: quote the content of a file.

use std::path::Path;

use chronik_util::CommandLine;
use rustls::pki_types::{CertificateDer, alg_id};
use x509_cert::Certificate as Parsed;
use x509_cert::der::{Decode, Encode};

/// The remedy for a key of an unsupported type, which cannot be converted.
pub(crate) const NEW_KEY: &str =
    "request a new certificate with: openssl req -newkey rsa:3072 -nodes -keyout new.key -out new.csr";

/// What a file should contain.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    Certificate,
    Key,
}

impl Content {
    fn extension(self) -> &'static str {
        match self {
            Self::Certificate => "pem",
            Self::Key => "key",
        }
    }
}

/// Names the format of a file in which no PEM section of that content was found, with the remedy.
pub(crate) fn explain(bytes: &[u8], path: &Path, wanted: Content) -> Option<String> {
    use Content::{Certificate, Key};
    let has = |text: &str| contains(bytes, text.as_bytes());
    // A PFX is a sequence that begins with the version 3 and another sequence (RFC 7292).
    let is_pkcs12 = contains(&bytes[..bytes.len().min(9)], &[2, 1, 3, 0x30]);
    let is_der = bytes.starts_with(&[0x30]) && str::from_utf8(bytes).is_err();
    let (format, command) = match wanted {
        _ if matches!(bytes, [0xfe, 0xed, 0xfe, 0xed, ..] | [0xce, 0xce, 0xce, 0xce, ..]) => {
            // keytool adds to a file that exists, which would put further CAs into a converted truststore.
            let pkcs12 = output(path, "p12");
            let remove = CommandLine::new("rm -f").operand(&pkcs12);
            let export = CommandLine::new("keytool -importkeystore")
                .option("-srckeystore", path.display())
                .option("-destkeystore", &pkcs12)
                .words("-deststoretype PKCS12");
            let extract = CommandLine::new(from_pkcs12(wanted))
                .option("-in", &pkcs12)
                .option("-out", output(path, wanted.extension()));
            return Some(format!(
                "it is a Java keystore; convert it with: {remove} && {export} && {extract}"
            ));
        }
        _ if is_pkcs12 => ("it is a PKCS#12 keystore", from_pkcs12(wanted)),
        Key if is_der => ("it is binary DER, not PEM", "openssl pkey -inform DER"),
        Certificate if is_der => ("it is binary DER, not PEM", "openssl x509 -inform DER"),
        Key if has("BEGIN ENCRYPTED PRIVATE KEY") || has("Proc-Type: 4,ENCRYPTED") => {
            ("the private key is encrypted with a password", "openssl pkey")
        }
        Certificate if has("Proc-Type: 4,ENCRYPTED") && has("BEGIN CERTIFICATE-") => {
            return Some("it also holds an encrypted private key; move the key to a file of its own".into());
        }
        Certificate if has("BEGIN PKCS7") => ("it is a PKCS#7 bundle", "openssl pkcs7 -print_certs"),
        Certificate if has("BEGIN TRUSTED CERTIFICATE") => {
            ("it has OpenSSL's trust settings", "openssl x509")
        }
        Certificate if has("CERTIFICATE REQUEST-") => {
            return Some("it is a signing request; use the certificate that the CA issued for it".into());
        }
        _ => return None,
    };
    Some(format!("{format}; convert it with: {}", conversion(command, path, wanted)))
}

/// Explains why the private key at `path` cannot sign. Its certificate shows the type of the key.
pub(crate) fn unusable_key(certificate: &CertificateDer<'_>, path: &Path) -> String {
    let algorithm = Parsed::from_der(certificate)
        .and_then(|parsed| parsed.tbs_certificate().subject_public_key_info().algorithm.to_der())
        .unwrap_or_default();
    if [alg_id::ECDSA_P256, alg_id::ECDSA_P384].iter().any(|curve| algorithm.ends_with(curve)) {
        return format!(
            "the EC key lacks its public part, as in Java's keystores, or its curve's name; convert it with: {}",
            conversion("openssl ec -param_enc named_curve", path, Content::Key)
        );
    }
    let kind =
        if algorithm.ends_with(&alg_id::ECDSA_P521) { "a P-521 key" } else { "this type or size of key" };
    format!("{kind} is unsupported: use RSA of 2048, 3072 or 4096 bits, P-256, P-384 or Ed25519; {NEW_KEY}")
}

/// Explains how to replace a version 1 certificate.
pub(crate) fn version_1(cert: &Path, key: &Path) -> String {
    let request = CommandLine::new("openssl x509 -x509toreq")
        .option("-in", cert.display())
        .option("-signkey", key.display());
    let result = CommandLine::default().option("-out", output(cert, "pem"));
    format!(
        "the certificate has X.509 version 1, and chronikctl and other nodes need version 3; sign it again with: \
         echo subjectAltName=DNS:HOST > v3.ext && {request} | \
         openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial -days 365 -extfile v3.ext {result}"
    )
}

fn from_pkcs12(wanted: Content) -> &'static str {
    match wanted {
        Content::Certificate => "openssl pkcs12 -nokeys",
        Content::Key => "openssl pkcs12 -nocerts -nodes",
    }
}

fn conversion(command: &'static str, path: &Path, wanted: Content) -> CommandLine {
    CommandLine::new(command).option("-in", path.display()).option("-out", output(path, wanted.extension()))
}

/// Names a result after its source, so that the conversions of a keystore and a truststore do not overwrite each other.
fn output(source: &Path, extension: &str) -> String {
    format!("converted-{}.{extension}", source.file_name().unwrap_or_default().display())
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
