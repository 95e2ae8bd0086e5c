//! The object store: a thin shell around the library that knows the stores.
//!
//! An upload is there as a whole or not at all: every request to S3 carries a checksum of its body, and a directory gets a file under
//! its name only once the file is on the disk.
//!
//! Must never: wait for ever, or change an object.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_common::config::{ObjectStoreConfig, Secret, StoreKind};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use object_store::aws::AmazonS3Builder;
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ClientOptions, ObjectMeta, ObjectStore, ObjectStoreExt, RetryConfig};
use thiserror::Error;

use crate::object::{FooterError, Run, read_runs};

/// How long one request may take. An object has at most a few dozen MB.
const PATIENCE: Duration = Duration::from_mins(1);
/// How long requests that fail are repeated before the caller is told.
const RETRIES: RetryConfig = RetryConfig {
    backoff: object_store::BackoffConfig {
        init_backoff: Duration::from_millis(100),
        max_backoff: Duration::from_secs(2),
        base: 2.0,
    },
    max_retries: 3,
    retry_timeout: Duration::from_secs(10),
};
/// How many bytes of the end of an object are read at first. Most footers are shorter.
const TAIL: u64 = 64 << 10;
/// How many objects are asked for at the same time.
const AT_ONCE: usize = 16;

/// Why the store did not do what it was asked to.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StoreError {
    /// There is no such object.
    #[error("{0} is not in the object store")]
    Missing(String),
    /// The object is not what was written.
    #[error("{0} is damaged in the object store")]
    Damaged(String),
    /// The store does not answer, or refuses.
    #[error("the object store: {0}")]
    Refused(String),
}

fn refused(error: impl std::error::Error) -> StoreError {
    let mut told = error.to_string();
    let mut cause = error.source();
    while let Some(next) = cause {
        let text = next.to_string();
        if !told.contains(&text) {
            told = format!("{told}: {text}");
        }
        cause = next.source();
    }
    StoreError::Refused(told)
}

/// An object as the store lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Object {
    /// Its name, without the prefix of the store.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
    /// When it was written, in milliseconds since 1970, by the clock of the store.
    pub written_ms: i64,
}

/// An object store.
#[derive(Debug, Clone)]
pub struct Store {
    inner: Arc<dyn ObjectStore>,
    prefix: Path,
    name: String,
}

impl Store {
    /// Opens the store. Nothing is asked of it yet, but a directory is looked for, which may block the thread.
    ///
    /// # Errors
    /// The configuration makes no sense to the store's library, or there is no such directory: it may be on a disk that is not
    /// mounted, so it is not created.
    pub fn open(config: &ObjectStoreConfig) -> Result<Self, StoreError> {
        // The HTTP client is built without a crypto provider. One that the process has installed already stays.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let ObjectStoreConfig {
            backend,
            bucket,
            region,
            endpoint,
            access_key,
            secret_key,
            path_style,
            prefix,
            cache_bytes: _,
            keep_deleted: _,
        } = config;
        let plain = endpoint.as_ref().is_some_and(|endpoint| endpoint.starts_with("http://"));
        let options = ClientOptions::new()
            .with_timeout(PATIENCE)
            .with_connect_timeout(Duration::from_secs(5))
            .with_allow_http(plain);
        let secret_key = secret_key.as_ref().map(Secret::reveal);
        let inner: Arc<dyn ObjectStore> = match backend {
            StoreKind::S3 => {
                let mut store = AmazonS3Builder::from_env()
                    .with_bucket_name(bucket)
                    .with_region(region)
                    .with_virtual_hosted_style_request(!path_style)
                    .with_client_options(options)
                    .with_retry(RETRIES);
                if let Some(endpoint) = endpoint {
                    store = store.with_endpoint(endpoint);
                }
                if let (Some(id), Some(key)) = (access_key, secret_key) {
                    store = store.with_access_key_id(id).with_secret_access_key(key);
                }
                Arc::new(store.build().map_err(refused)?)
            }
            StoreKind::Gcs => {
                let store = GoogleCloudStorageBuilder::from_env().with_bucket_name(bucket);
                Arc::new(store.with_client_options(options).with_retry(RETRIES).build().map_err(refused)?)
            }
            StoreKind::Azure => {
                let mut store = MicrosoftAzureBuilder::from_env().with_container_name(bucket);
                if let Some(endpoint) = endpoint {
                    store = store.with_endpoint(endpoint.clone());
                }
                if let (Some(account), Some(key)) = (access_key, secret_key) {
                    store = store.with_account(account).with_access_key(key);
                }
                Arc::new(store.with_client_options(options).with_retry(RETRIES).build().map_err(refused)?)
            }
            StoreKind::Local => {
                Arc::new(LocalFileSystem::new_with_prefix(bucket).map_err(refused)?.with_fsync(true))
            }
        };
        let prefix = Path::parse(prefix.as_deref().unwrap_or_default().trim_matches('/')).map_err(refused)?;
        Ok(Self { inner, prefix, name: format!("{backend} {bucket}") })
    }

    /// The store as people know it: `s3 backups`.
    pub fn name(&self) -> &str {
        &self.name
    }

    fn path(&self, name: &str) -> Path {
        let parts =
            self.prefix.parts().chain(name.split('/').filter(|part| !part.is_empty()).map(Into::into));
        parts.collect()
    }

    /// The name of an object whose whole path this is.
    fn name_of(&self, path: &Path) -> Option<String> {
        let parts: Vec<_> = path.prefix_match(&self.prefix)?.collect();
        Some(parts.iter().map(AsRef::as_ref).collect::<Vec<&str>>().join("/"))
    }

    /// Writes an object, which consists of these pieces. Once this returns, the store has it for good.
    ///
    /// # Errors
    /// It may be there all the same.
    pub async fn write(&self, name: &str, pieces: Vec<Bytes>) -> Result<(), StoreError> {
        self.inner.put(&self.path(name), pieces.into_iter().collect()).await.map(drop).map_err(refused)
    }

    /// Reads a part of an object.
    ///
    /// # Errors
    /// There is no such object, or the store does not answer.
    pub async fn read(&self, name: &str, range: Range<u64>) -> Result<Bytes, StoreError> {
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        self.inner.get_range(&self.path(name), range).await.map_err(|error| self.lost(name, error))
    }

    /// Reads an object as a whole.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub async fn read_all(&self, name: &str) -> Result<Bytes, StoreError> {
        let found = self.inner.get(&self.path(name)).await.map_err(|error| self.lost(name, error))?;
        found.bytes().await.map_err(refused)
    }

    fn lost(&self, name: &str, error: object_store::Error) -> StoreError {
        match error {
            object_store::Error::NotFound { .. } => StoreError::Missing(format!("{name} ({})", self.name)),
            error => refused(error),
        }
    }

    /// Deletes objects. Those that are not there are no error.
    ///
    /// # Errors
    /// Some of them may be gone then.
    pub async fn delete(&self, names: Vec<String>) -> Result<(), StoreError> {
        let paths: Vec<_> = names.iter().map(|name| Ok(self.path(name))).collect();
        let mut deleted = self.inner.delete_stream(futures::stream::iter(paths).boxed());
        while let Some(result) = deleted.next().await {
            match result {
                Ok(_) | Err(object_store::Error::NotFound { .. }) => {}
                Err(error) => return Err(refused(error)),
            }
        }
        Ok(())
    }

    /// Lists the objects in a folder and in the folders below it, in the order of their names.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn list(&self, folder: &str) -> Result<Vec<Object>, StoreError> {
        self.sorted(self.inner.list(Some(&self.path(folder)))).await
    }

    /// Like [`Self::list`], without the objects whose name is `after` or before it.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn list_after(&self, folder: &str, after: &str) -> Result<Vec<Object>, StoreError> {
        self.sorted(self.inner.list_with_offset(Some(&self.path(folder)), &self.path(after))).await
    }

    async fn sorted(
        &self,
        listed: BoxStream<'static, object_store::Result<ObjectMeta>>,
    ) -> Result<Vec<Object>, StoreError> {
        let object = |meta: ObjectMeta| {
            let name = self.name_of(&meta.location)?;
            Some(Object { name, size: meta.size, written_ms: meta.last_modified.timestamp_millis() })
        };
        let found: Vec<ObjectMeta> = listed.try_collect().await.map_err(refused)?;
        let mut objects: Vec<Object> = found.into_iter().filter_map(object).collect();
        objects.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(objects)
    }

    /// Lists the folders in a folder, by their own names.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn folders(&self, folder: &str) -> Result<Vec<String>, StoreError> {
        let path = self.path(folder);
        let within = if path.as_ref().is_empty() { None } else { Some(&path) };
        let found = self.inner.list_with_delimiter(within).await.map_err(refused)?;
        Ok(found.common_prefixes.iter().filter_map(|path| path.filename().map(ToOwned::to_owned)).collect())
    }

    /// Reads what an object says that it has.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if it says nothing that makes sense.
    pub async fn runs(&self, object: &Object) -> Result<Vec<Run>, StoreError> {
        let mut length = TAIL.min(object.size);
        loop {
            let tail = self.read(&object.name, object.size - length..object.size).await?;
            match read_runs(&tail, object.size) {
                Ok(runs) => return Ok(runs),
                Err(FooterError::Longer(needed)) if needed > length => length = needed,
                Err(_) => return Err(StoreError::Damaged(object.name.clone())),
            }
        }
    }

    /// Passes what these objects say that they have to `visit`. Objects that are gone meanwhile, or damaged, are left out.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn visit_runs(
        &self,
        objects: Vec<Object>,
        mut visit: impl FnMut(&Arc<Object>, Run),
    ) -> Result<(), StoreError> {
        let read = async |object: Object| match self.runs(&object).await {
            Ok(runs) => Ok((Arc::new(object), runs)),
            Err(StoreError::Missing(_) | StoreError::Damaged(_)) => Ok((Arc::new(object), Vec::new())),
            Err(error) => Err(error),
        };
        let mut all = futures::stream::iter(objects).map(read).buffered(AT_ONCE);
        while let Some((object, runs)) = all.try_next().await? {
            for run in runs {
                visit(&object, run);
            }
        }
        Ok(())
    }

    /// Reads the batches of a run.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if they are not those that were archived.
    pub async fn records(&self, name: &str, run: &Run) -> Result<Bytes, StoreError> {
        let records = self.read(name, run.range()).await?;
        if run.is_intact(&records) { Ok(records) } else { Err(StoreError::Damaged(name.to_owned())) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Moment, ObjectBuilder};

    fn directory(dir: &std::path::Path, prefix: Option<&str>) -> Store {
        std::fs::create_dir_all(dir.join("archive")).unwrap();
        let config = ObjectStoreConfig {
            prefix: prefix.map(ToOwned::to_owned),
            ..ObjectStoreConfig::directory(&dir.join("archive"))
        };
        Store::open(&config).unwrap()
    }

    #[tokio::test]
    async fn objects_are_written_listed_read_and_deleted_below_the_prefix() {
        let dir = tempfile::tempdir().unwrap();
        let store = directory(dir.path(), Some("/a/b/"));
        assert_eq!((store.list("c1").await, store.folders("").await), (Ok(vec![]), Ok(vec![])));
        for name in ["c1/x/2", "c1/x/1", "c2/y"] {
            store.write(name, vec![Bytes::from_static(b"hel"), Bytes::from_static(b"lo")]).await.unwrap();
        }
        assert!(dir.path().join("archive/a/b/c1/x/1").exists());
        let listed = store.list("c1").await.unwrap();
        assert_eq!(
            listed.iter().map(|object| (&*object.name, object.size)).collect::<Vec<_>>(),
            [("c1/x/1", 5), ("c1/x/2", 5)]
        );
        assert_eq!(store.folders("").await, Ok(vec!["c1".into(), "c2".into()]));
        assert_eq!(store.read("c1/x/1", 1..3).await, Ok(Bytes::from_static(b"el")));
        store.delete(vec!["c1/x/1".into(), "c1/x/0".into()]).await.unwrap();
        assert!(matches!(store.read_all("c1/x/1").await, Err(StoreError::Missing(_))));
        assert_eq!(store.read_all("c1/x/2").await, Ok(Bytes::from_static(b"hello")));
    }

    #[tokio::test]
    async fn records_that_were_damaged_in_the_store_are_not_given_out() {
        let dir = tempfile::tempdir().unwrap();
        let store = directory(dir.path(), None);
        let moments = vec![Moment(1, 1); 20_000];
        let run = Run {
            moments,
            end: 1,
            topic: uuid::Uuid::nil(),
            partition: 0,
            term: 1,
            first: 0,
            log_start: 0,
            at: 0,
            bytes: 0,
            crc: 0,
        };
        let mut builder = ObjectBuilder::default();
        builder.push(run, vec![Bytes::from_static(b"records")]);
        let (pieces, runs) = builder.finish();
        store.write("object", pieces).await.unwrap();
        let object = store.list("").await.unwrap().remove(0);
        assert_eq!(store.runs(&object).await.as_ref(), Ok(&runs), "its footer is long");
        assert_eq!(store.records("object", &runs[0]).await, Ok(Bytes::from_static(b"records")));
        let path = dir.path().join("archive/object");
        let mut damaged = std::fs::read(&path).unwrap();
        damaged[3] ^= 1;
        std::fs::write(&path, damaged).unwrap();
        assert_eq!(store.records("object", &runs[0]).await, Err(StoreError::Damaged("object".into())));
    }
}
