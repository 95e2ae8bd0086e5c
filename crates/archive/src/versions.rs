//! Lists the noncurrent versions in an S3 bucket, for which the library has no request. Uploads do not reveal them
//! once versioning is suspended.
//!
//! Must never: report that there are none without a complete listing.

use std::time::Duration;

use object_store::ClientOptions;
use object_store::aws::{AmazonS3, AwsAuthorizer};
use object_store::client::{HttpClient, HttpConnector, HttpRequest, HttpRequestBody};
use object_store::path::Path;
use object_store::signer::Signer;
use reqwest::{Method, StatusCode, Url};

use crate::http::Connector;

/// The most pages of one listing. Each has up to 1,000 versions.
const MAX_PAGES: usize = 1_000;

#[derive(Debug)]
pub(crate) struct VersionLister {
    store: AmazonS3,
    region: String,
    options: ClientOptions,
}

/// Why the versions of a folder are unknown.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ListingError {
    /// The store does not implement the request.
    Unsupported,
    /// The request was denied or failed, or its response is incomplete.
    Failed(String),
}

fn failed(cause: impl std::fmt::Display) -> ListingError {
    ListingError::Failed(cause.to_string())
}

/// What a page of `ListObjectVersions` shows.
#[derive(Debug, PartialEq, Eq)]
enum Page {
    Noncurrent,
    /// Only current versions and delete markers, and the listing continues at this key.
    Truncated(String),
    Last,
}

impl VersionLister {
    pub(crate) fn new(store: AmazonS3, region: String, options: ClientOptions) -> Self {
        Self { store, region, options }
    }

    /// Whether a folder has a noncurrent version.
    pub(crate) async fn has_noncurrent(&self, folder: &Path) -> Result<bool, ListingError> {
        let client = Connector.connect(&self.options).map_err(failed)?;
        // Only the library knows the bucket's address.
        let url = self.store.signed_url(Method::GET, &Path::default(), Duration::from_secs(1)).await;
        let (mut url, mut marker) = (url.map_err(failed)?, None);
        for _ in 0..MAX_PAGES {
            url.query_pairs_mut()
                .clear()
                .extend_pairs([("versions", ""), ("prefix", &format!("{folder}/"))])
                .extend_pairs(marker.iter().map(|key| ("key-marker", key)));
            let xml = self.get(&client, &url).await?;
            // A store without versions may ignore the parameter, and list the objects.
            if xml.contains("<ListBucketResult") {
                return Err(ListingError::Unsupported);
            }
            match read_page(&xml).ok_or_else(|| failed("an unreadable response"))? {
                Page::Truncated(key) => marker = Some(key),
                page => return Ok(page == Page::Noncurrent),
            }
        }
        Err(failed(format!("more than {MAX_PAGES} pages")))
    }

    async fn get(&self, client: &HttpClient, url: &Url) -> Result<String, ListingError> {
        let credential = self.store.credentials().get_credential().await.map_err(failed)?;
        let mut request = HttpRequest::new(HttpRequestBody::empty());
        *request.uri_mut() = url.as_str().parse().map_err(failed)?;
        AwsAuthorizer::new(&credential, "s3", &self.region)
            .try_authorize(&mut request, None)
            .map_err(failed)?;
        let response = client.execute(request).await.map_err(failed)?;
        match response.status() {
            StatusCode::NOT_IMPLEMENTED => Err(ListingError::Unsupported),
            StatusCode::FORBIDDEN => Err(failed("the nodes' keys lack s3:ListBucketVersions")),
            status if !status.is_success() => Err(failed(status)),
            _ => {
                String::from_utf8(response.into_body().bytes().await.map_err(failed)?.into()).map_err(failed)
            }
        }
    }
}

/// The texts of all elements of this name. Keys are escaped, so they contain no tag.
fn elements<'a>(xml: &'a str, name: &str) -> Vec<&'a str> {
    let (open, close) = (format!("<{name}>"), format!("</{name}>"));
    xml.split(&open).skip(1).filter_map(|rest| Some(rest.split_once(&close)?.0)).collect()
}

fn read_page(xml: &str) -> Option<Page> {
    if !xml.contains("<ListVersionsResult") {
        return None;
    }
    if elements(xml, "Version").iter().any(|version| elements(version, "IsLatest") != ["true"]) {
        return Some(Page::Noncurrent);
    }
    match elements(xml, "IsTruncated")[..] {
        ["false"] => Some(Page::Last),
        // A page that ends within a key would hide its older versions from a listing that continues after that key.
        ["true"] => {
            let keys = elements(xml, "Key");
            let last = keys.iter().max()?;
            let before = keys.iter().filter(|key| *key < last).max().filter(|key| !key.contains('&'))?;
            Some(Page::Truncated((*before).to_owned()))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_listing_shows_that_no_version_is_left() {
        let entry = |kind, key, is_latest| {
            format!("<{kind}><Key>{key}</Key><IsLatest>{is_latest}</IsLatest></{kind}>")
        };
        let page = |is_truncated, entries: &[String]| {
            let head = format!("<IsTruncated>{is_truncated}</IsTruncated>");
            read_page(&format!(
                "<ListVersionsResult xmlns=\"x\">{head}{}</ListVersionsResult>",
                entries.concat()
            ))
        };
        let entries =
            [entry("Version", "a", true), entry("DeleteMarker", "b", true), entry("Version", "b", false)];
        assert_eq!(page(false, &entries), Some(Page::Noncurrent));
        assert_eq!(page(false, &entries[..2]), Some(Page::Last));
        assert_eq!(page(true, &entries[..2]), Some(Page::Truncated("a".into())));
        assert_eq!(read_page("<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"), None);
    }
}
