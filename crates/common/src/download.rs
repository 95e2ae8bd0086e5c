//! Downloads of small documents.

use std::time::Duration;

use chronik_util::may_use_proxy;
use reqwest::{Client, Url, redirect};

use crate::admin::innermost;

/// How many redirects are followed.
const REDIRECTS: usize = 3;

/// Fetches a document.
///
/// # Errors
/// If the connection fails, if the status is not a success, or if the document takes longer than `patience` or has more
/// than `largest` bytes; the text says which.
pub async fn download(url: &Url, patience: Duration, largest: usize) -> Result<Vec<u8>, String> {
    let builder = Client::builder()
        .tls_backend_preconfigured(chronik_tls::https_config(None, None)?)
        .timeout(patience)
        .redirect(redirect::Policy::limited(REDIRECTS))
        // An https address must not be redirected to one without TLS, where the response could be forged.
        .https_only(url.scheme() == "https");
    let builder = if may_use_proxy(url.scheme(), url.host_str()) { builder } else { builder.no_proxy() };
    let client = builder.build();
    let response = client.map_err(|error| innermost(&error))?.get(url.clone()).send().await;
    let mut response = response.map_err(|error| innermost(&error))?;
    if !response.status().is_success() {
        return Err(format!("HTTP status {}", response.status()));
    }
    let mut document = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| innermost(&error))? {
        if document.len() + chunk.len() > largest {
            return Err(format!("it is larger than {largest} bytes"));
        }
        document.extend_from_slice(&chunk);
    }
    Ok(document)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    /// Downloads a document from a server that sends this response.
    async fn download_with(status: &str, body: &str) -> Result<Vec<u8>, String> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/keys", listener.local_addr().unwrap()).parse().unwrap();
        let response = format!("HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{body}");
        let serving = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = [0; 1024];
            assert!(stream.read(&mut request).unwrap() > 0);
            // The client may hang up before it has read everything.
            let _ = stream.write_all(response.as_bytes());
        });
        let downloaded = download(&url, Duration::from_secs(10), 10).await;
        serving.join().unwrap();
        downloaded
    }

    #[tokio::test]
    async fn a_small_document_is_had_and_anything_else_is_not() {
        assert_eq!(download_with("200 OK", "0123456789").await, Ok(b"0123456789".to_vec()));
        assert_eq!(download_with("200 OK", "0123456789+").await, Err("it is larger than 10 bytes".into()));
        assert_eq!(download_with("404 Not Found", "").await, Err("HTTP status 404 Not Found".into()));
        let elsewhere = download_with("302 Found\r\nLocation: http://127.0.0.1:1/", "").await;
        assert_eq!(elsewhere, Err("Connection refused (os error 111)".into()), "it is asked there");
    }
}
