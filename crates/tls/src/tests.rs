//! TLS over a pipe, with certificates of CAs made for the test.

use std::path::Path;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

use super::testing::{Authority, Folder};
use super::*;

/// A port that looks at its files for every connection.
fn port(files: TlsFiles) -> Arc<Tls> {
    let mut tls = Tls::open("a test", files, &[]).unwrap();
    tls.served.look_interval = Duration::ZERO;
    Arc::new(tls)
}

/// Whether a client that trusts this CA alone is served.
async fn serves(tls: &Arc<Tls>, trusted: &Authority) -> bool {
    let (near, far) = duplex(1 << 16);
    let accepted = tokio::spawn(tls.clone().accept(far));
    let Ok(mut client) = trusted.connect(near).await else { return false };
    let mut served = accepted.await.unwrap().unwrap();
    served.write_all(b"hello").await.unwrap();
    served.shutdown().await.unwrap();
    let mut heard = String::new();
    client.read_to_string(&mut heard).await.unwrap();
    heard == "hello"
}

#[tokio::test]
async fn a_renewed_certificate_is_used_and_a_broken_one_is_not() {
    let (old, new, folder) = (Authority::default(), Authority::default(), Folder::default());
    let port = port(folder.node(&old));
    let broken = folder.write("node.pem", "renewal failed");
    assert!(serves(&port, &old).await);
    assert!(port.problem(i64::MAX).unwrap().starts_with("a test: there is no certificate in "));
    assert_eq!(folder.node(&new).cert_file, broken);
    assert!(serves(&port, &new).await);
    assert!(!serves(&port, &old).await);
    assert_eq!(port.problem(i64::MAX), None);
    assert_eq!(port.problem(0).unwrap(), "a test: the certificate is not valid yet");
}

#[tokio::test]
async fn a_client_that_does_not_speak_tls_is_recognised() {
    let port = port(Folder::default().node(&Authority::default()));
    let (mut near, far) = duplex(1 << 10);
    near.write_all(&[0, 0, 0, 30, 0, 18, 0, 3]).await.unwrap();
    let error = port.accept(far).await.unwrap_err();
    assert_eq!(error.to_string(), "the client does not use TLS, but this port requires it");
}

#[test]
fn files_that_cannot_be_used_are_reported_at_the_start() {
    let (ours, folder) = (Authority::default(), Folder::default());
    let files = folder.node(&ours);
    let folder_name = folder.path().display().to_string();
    let error_of = |files: TlsFiles| {
        Tls::open("a test", files, &[]).err().unwrap().to_string().replace(&folder_name, "DIR")
    };
    let missing = folder.path().join(Path::new("missing.pem"));
    assert_eq!(
        error_of(TlsFiles { cert_file: missing, ..files.clone() }),
        "DIR/missing.pem cannot be read: No such file or directory (os error 2); \
         check the path and its permissions"
    );
    assert_eq!(
        error_of(TlsFiles { cert_file: files.key_file.clone(), ..files.clone() }),
        "there is no certificate in DIR/node.key; check that it is the right file"
    );
    let other = folder.write("other.key", &ours.issue().1);
    let unfit = error_of(TlsFiles { key_file: other, ..files.clone() });
    assert!(
        unfit.starts_with("the private key in DIR/other.key does not match the certificate in DIR/node.pem"),
        "{unfit}"
    );
    let empty = folder.write("empty.pem", "");
    assert_eq!(
        error_of(TlsFiles { client_ca_file: Some(empty), ..files }),
        "there is no certificate in DIR/empty.pem; check that it is the right file"
    );
}

#[tokio::test]
async fn a_missing_client_certificate_may_be_one_with_an_unsupported_key() {
    let (ca, folder) = (Authority::default(), Folder::default());
    let port = port(TlsFiles { client_ca_file: Some(folder.write("ca.pem", &ca.pem())), ..folder.node(&ca) });
    let (near, far) = duplex(1 << 16);
    let error = tokio::join!(port.accept(far), ca.connect(near)).0.unwrap_err().to_string();
    assert!(error.contains("Ed448") && error.ends_with(formats::NEW_KEY), "{error}");
}
