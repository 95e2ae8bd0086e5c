//! Builds the client of each kind of object store from the configuration.

use std::fs::{DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chronik_config::{ObjectStoreConfig, Secret, StoreKind};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredential, Checksum};
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::local::LocalFileSystem;
use object_store::{BackoffConfig, ObjectStore, RetryConfig, StaticCredentialProvider};

use crate::http::{self, Connector};
use crate::versions::VersionLister;

/// How long requests that fail are repeated before the caller gets an error.
const RETRIES: RetryConfig = RetryConfig {
    backoff: BackoffConfig {
        init_backoff: Duration::from_millis(100),
        max_backoff: Duration::from_secs(2),
        base: 2.0,
    },
    max_retries: 3,
    retry_timeout: Duration::from_secs(10),
};
const GCS_ENDPOINT: &str = "https://storage.googleapis.com";

/// The client of a store and, for S3, that of its versions.
type Clients = (Arc<dyn ObjectStore>, Option<Arc<VersionLister>>);

/// The environment's session token, if the configured key is the environment's. Another key may be another provider's.
fn session_token(key_id: &str, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    variable("SESSION_TOKEN").filter(|_| variable("ACCESS_KEY_ID").is_some_and(|own| own == key_id))
}

/// Returns the clients. No request is sent, but a directory is looked for, which may block the thread.
pub(crate) fn clients(config: &ObjectStoreConfig) -> object_store::Result<Clients> {
    let ObjectStoreConfig { bucket, endpoint, .. } = config;
    let provider = match config.backend {
        StoreKind::Gcs => "GOOGLE",
        StoreKind::Azure => "AZURE",
        StoreKind::S3 | StoreKind::Local => "AWS",
    };
    let variable =
        |name: &str| std::env::var(format!("{provider}_{name}")).ok().filter(|value| !value.is_empty());
    let options = http::options(endpoint.as_deref(), variable);
    let keys = config.access_key.as_deref().zip(config.secret_key.as_ref().map(Secret::reveal));
    let s3 = |builder: AmazonS3Builder| {
        let builder = builder
            .with_bucket_name(bucket)
            .with_client_options(options.clone())
            .with_http_connector(Connector)
            .with_retry(RETRIES);
        let Some((id, key)) = keys else { return builder };
        let token = session_token(id, variable).filter(|_| config.backend == StoreKind::S3);
        let credential = AwsCredential { key_id: id.to_owned(), secret_key: key.to_owned(), token };
        builder.with_credentials(Arc::new(StaticCredentialProvider::new(credential)))
    };
    let store: Arc<dyn ObjectStore> = match config.backend {
        StoreKind::S3 => {
            // Buckets with Object Lock reject uploads without a checksum.
            let mut store = s3(AmazonS3Builder::from_env())
                .with_region(&config.region)
                .with_checksum_algorithm(Checksum::SHA256)
                .with_virtual_hosted_style_request(!config.path_style);
            if let Some(endpoint) = endpoint {
                // Unlike `with_endpoint`, this overrides AWS_ENDPOINT_URL_S3.
                store = store.with_config(
                    AmazonS3ConfigKey::S3Endpoint,
                    if config.path_style { endpoint.clone() } else { with_bucket(endpoint, bucket) },
                );
            }
            let store = store.build()?;
            let versions = VersionLister::new(store.clone(), config.region.clone(), options);
            return Ok((Arc::new(store), Some(Arc::new(versions))));
        }
        // The keys of Google Cloud Storage are HMAC keys for its S3 protocol, which deletes one object per request.
        StoreKind::Gcs if keys.is_some() => Arc::new(
            s3(AmazonS3Builder::new())
                .with_region("auto")
                .with_endpoint(endpoint.as_deref().unwrap_or(GCS_ENDPOINT))
                .with_config(AmazonS3ConfigKey::DisableBulkDelete, "true")
                .build()?,
        ),
        StoreKind::Gcs => {
            let mut store = GoogleCloudStorageBuilder::from_env().with_bucket_name(bucket);
            if let Some(endpoint) = endpoint {
                store = store.with_base_url(endpoint.trim_end_matches('/'));
            }
            Arc::new(
                store
                    .with_client_options(options)
                    .with_http_connector(Connector)
                    .with_retry(RETRIES)
                    .build()
                    .map_err(explain_google_credentials)?,
            )
        }
        StoreKind::Azure => {
            let mut store = MicrosoftAzureBuilder::from_env().with_container_name(bucket);
            if let Some(endpoint) = endpoint {
                store = store.with_endpoint(endpoint.clone());
            }
            if let Some((account, key)) = keys {
                store = store.with_account(account).with_access_key(key);
            }
            Arc::new(
                store
                    .with_client_options(options)
                    .with_http_connector(Connector)
                    .with_retry(RETRIES)
                    .build()?,
            )
        }
        StoreKind::Local => Arc::new(LocalFileSystem::new_with_prefix(bucket)?.with_fsync(true)),
    };
    Ok((store, None))
}

/// Whether the response to an upload has a version id only if the bucket keeps versions. Google and Cloudflare R2
/// return one for every object.
pub(crate) fn shows_versioning(backend: StoreKind, endpoint: Option<&str>) -> bool {
    let is_r2 = endpoint.is_some_and(|it| it.to_ascii_lowercase().contains(".r2.cloudflarestorage.com"));
    matches!(backend, StoreKind::S3 | StoreKind::Azure) && !is_r2
}

/// Replaces the library's parse error for a valid credentials file of a type that it does not support.
fn explain_google_credentials(error: object_store::Error) -> object_store::Error {
    let text = error.to_string();
    let unsupported =
        ["external_account", "external_account_authorized_user", "impersonated_service_account"];
    let Some(kind) = unsupported.iter().find(|kind| text.contains(&format!("`{kind}`"))) else {
        return error;
    };
    let message = format!(
        "credentials files of type {kind} are not supported; set HMAC keys as object_store.access_key and \
         secret_key, point GOOGLE_APPLICATION_CREDENTIALS to a service account key, or unset it on GCE and GKE"
    );
    object_store::Error::Generic { store: "GCS", source: message.into() }
}

/// The address of a bucket whose name is in the host name. An endpoint that has the name already, in its host or as its path, stays.
fn with_bucket(endpoint: &str, bucket: &str) -> String {
    let endpoint = endpoint.trim_end_matches('/');
    let (scheme, rest) = endpoint.split_once("://").unwrap_or(("https", endpoint));
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
    if host == bucket || host.starts_with(&format!("{bucket}.")) || !path.is_empty() {
        endpoint.to_owned()
    } else if authority.starts_with('[') || host.parse::<std::net::IpAddr>().is_ok() {
        // No name can be put before an IP address.
        format!("{endpoint}/{bucket}")
    } else {
        format!("{scheme}://{bucket}.{rest}")
    }
}

/// Creates `folder` below `root` without permissions for other users, or takes these away. `root` is not created.
pub(crate) fn make_private_folder(root: &Path, folder: &Path) -> io::Result<()> {
    std::fs::metadata(root)?;
    let path = root.join(folder);
    if !path.exists() {
        DirBuilder::new().recursive(true).mode(0o770).create(&path)?;
        for created in path.ancestors().take_while(|above| above.starts_with(root)) {
            std::fs::File::open(created)?.sync_all()?;
        }
    }
    hide_from_others(&path);
    Ok(())
}

/// Removes the permissions of other users. A file system without permissions, or a file of another user,
/// stays as it is.
pub(crate) fn hide_from_others(path: &Path) {
    if let Ok(mode) = std::fs::metadata(path).map(|found| found.permissions().mode())
        && mode & 0o007 != 0
    {
        let _ = std::fs::set_permissions(path, Permissions::from_mode(mode & !0o007));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_gets_the_name_of_the_bucket_once() {
        for (endpoint, expected) in [
            ("https://s3.example.com/", "https://backups.s3.example.com"),
            ("http://minio:9000", "http://backups.minio:9000"),
            ("https://backups.s3.example.com", "https://backups.s3.example.com"),
            ("https://backups-eu.example.com", "https://backups.backups-eu.example.com"),
            ("http://minio:9000/backups", "http://minio:9000/backups"),
            ("http://127.0.0.1:9000", "http://127.0.0.1:9000/backups"),
            ("http://[::1]:9000", "http://[::1]:9000/backups"),
        ] {
            assert_eq!(with_bucket(endpoint, "backups"), expected);
        }
    }

    #[test]
    fn the_version_ids_of_r2_do_not_show_versioning() {
        let endpoints = [None, Some("https://account.eu.r2.cloudflarestorage.com")];
        assert_eq!(endpoints.map(|endpoint| shows_versioning(StoreKind::S3, endpoint)), [true, false]);
    }

    #[test]
    fn an_external_account_file_is_rejected_with_its_alternatives() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, r#"{"type": "external_account", "audience": "a"}"#).unwrap();
        let builder = GoogleCloudStorageBuilder::new().with_bucket_name("b");
        let error = builder.with_application_credentials(file.path().to_str().unwrap()).build().unwrap_err();
        let text = explain_google_credentials(error).to_string();
        assert!(text.contains("type external_account are not supported; set HMAC keys"), "{text}");
    }

    #[test]
    fn a_session_token_is_sent_only_with_its_own_key() {
        let is_sent = |key: Option<&str>| {
            let variable =
                |name: &str| if name == "SESSION_TOKEN" { Some("token") } else { key }.map(str::to_owned);
            session_token("ASIA1", variable).is_some()
        };
        assert_eq!([Some("ASIA1"), Some("ASIA2"), None].map(is_sent), [true, false, false]);
    }
}
