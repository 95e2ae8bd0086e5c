//! The object store: a thin wrapper around the `object_store` library.
//!
//! Uploads are atomic: every request to S3 carries a checksum of its body, and a directory gets a file under
//! its name only once the file is on the disk.
//!
//! The requests return boxed futures: the body of an `async fn` is compiled again in each crate that awaits it.
//!
//! Must never: wait forever, change an object, or confirm a write to a store that lacks the required marker.

use std::fmt;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use chronik_config::{ObjectStoreConfig, StoreKind};
use chronik_util::blocking;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt};
use thiserror::Error;

use crate::object::{Footer, FooterError, Run, read_footer};
use crate::versions::{ListingError, VersionLister};
use crate::{mounts, providers};

/// How many objects a store lists or deletes in one request.
const PAGE: usize = 1000;
/// How many bytes of the end of an object are read at first. Most footers are shorter.
const TAIL: u64 = 64 << 10;
/// The number of objects requested concurrently.
const AT_ONCE: usize = 16;

/// Why a request to the store failed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StoreError {
    /// There is no such object.
    #[error("{0} is not in the object store")]
    Missing(String),
    /// The object is not what was written.
    #[error("{0} is damaged in the object store")]
    Corrupt(String),
    /// The store is not the one that has the cluster's archive.
    #[error(
        "{store} is not this cluster's archive, because it lacks {marker}; check the mount and the \
         object_store settings, or see \"Move to another store\" in backup.md"
    )]
    Foreign {
        /// The display name of the store.
        store: String,
        /// The path of the marker, with the prefix of the store.
        marker: String,
    },
    /// The cluster has no timeline that it may use now.
    #[error("archiving is paused: {0}")]
    Paused(String),
    /// The store does not respond, or rejects the request.
    #[error("the object store: {0}")]
    Refused(String),
}

fn request_failed(error: impl std::error::Error) -> StoreError {
    let mut message = error.to_string();
    let mut cause = error.source();
    while let Some(next) = cause {
        let text = next.to_string();
        if !message.contains(&text) {
            message = format!("{message}: {text}");
        }
        cause = next.source();
    }
    StoreError::Refused(message)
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

/// The connection to a simulated store, which can be slow and can fail.
pub trait Link: fmt::Debug + Send + Sync {
    /// Carries a request or its response.
    fn carry(&self) -> BoxFuture<'static, Result<(), StoreError>>;
}

/// Counters of a node's requests to the store. Retries within the client are not counted.
#[derive(Debug, Default)]
pub struct Usage {
    /// Uploads.
    pub puts: AtomicU64,
    /// Downloads.
    pub gets: AtomicU64,
    /// Pages of listings.
    pub lists: AtomicU64,
    /// Requests that delete objects.
    pub deletes: AtomicU64,
    /// Requests that have failed, other than for a missing object.
    pub failures: AtomicU64,
    /// Bytes that were uploaded.
    pub uploaded_bytes: AtomicU64,
}

/// An object store.
#[derive(Debug, Clone)]
pub struct Store {
    inner: Arc<dyn ObjectStore>,
    prefix: Path,
    name: String,
    /// The directory, if the store is one.
    directory: Option<PathBuf>,
    link: Option<Arc<dyn Link>>,
    usage: Arc<Usage>,
    /// The name of an object that the store must have.
    marker: Option<Arc<str>>,
    /// Whether an upload has returned a version id; `None` if the store's responses do not show versioning.
    is_versioned: Option<Arc<AtomicBool>>,
    versions: Option<Arc<VersionLister>>,
    /// Whether the store may keep what is deleted, unlike a directory or memory.
    is_cloud: bool,
}

impl Store {
    /// Opens the store. No request is sent, but a directory is checked for existence, which may block the
    /// thread.
    ///
    /// # Errors
    /// The configuration is invalid for the store's library, or there is no such directory: it may be on a
    /// disk that is not mounted, so it is not created.
    pub fn open(config: &ObjectStoreConfig) -> Result<Self, StoreError> {
        let prefix = config.prefix.as_deref().unwrap_or_default().trim_matches('/');
        let (inner, versions) = providers::clients(config).map_err(request_failed)?;
        Ok(Self {
            inner,
            versions,
            is_cloud: config.backend != StoreKind::Local,
            prefix: Path::parse(prefix).map_err(request_failed)?,
            name: format!("{} {}", config.backend, config.bucket),
            directory: (config.backend == StoreKind::Local).then(|| config.bucket.clone().into()),
            link: None,
            usage: Arc::default(),
            marker: None,
            is_versioned: providers::shows_versioning(config.backend, config.endpoint.as_deref())
                .then(Arc::default),
        })
    }

    /// An empty store in memory, for simulations.
    pub fn in_memory() -> Self {
        let (inner, name) = (Arc::new(InMemory::new()), "memory".to_owned());
        Self {
            inner,
            prefix: Path::default(),
            name,
            directory: None,
            link: None,
            usage: Arc::default(),
            marker: None,
            is_versioned: None,
            versions: None,
            is_cloud: false,
        }
    }

    /// The same store, reached through `link`, with counters of its own.
    #[must_use]
    pub fn through(&self, link: Arc<dyn Link>) -> Self {
        Self { link: Some(link), usage: Arc::default(), ..self.clone() }
    }

    /// The same store, whose writes fail with [`StoreError::Foreign`] unless it has the object `marker`. In a
    /// directory, whose mount can vanish at any time, all requests do.
    #[must_use]
    pub fn requiring(self, marker: &str) -> Self {
        Self { marker: Some(marker.into()), ..self }
    }

    /// Checks that the store has the required marker.
    ///
    /// # Errors
    /// [`StoreError::Foreign`], or the store does not respond.
    pub async fn check_marker(&self) -> Result<(), StoreError> {
        self.request(&self.usage.gets, self.read_marker()).await
    }

    async fn read_marker(&self) -> Result<(), StoreError> {
        let Some(marker) = &self.marker else { return Ok(()) };
        match self.inner.get(&self.path(marker)).await {
            Ok(_) => Ok(()),
            Err(object_store::Error::NotFound { .. }) => Err(self.foreign(marker)),
            Err(error) => Err(request_failed(error)),
        }
    }

    /// The error for a store that lacks `marker`.
    pub fn foreign(&self, marker: &str) -> StoreError {
        StoreError::Foreign { store: self.name.clone(), marker: self.path(marker).into() }
    }

    /// Checks a directory against the machine's configured mounts, for as long as no marker identifies it.
    ///
    /// # Errors
    /// The directory belongs on a file system that is not mounted.
    pub async fn check_declared_mounts(&self) -> Result<(), StoreError> {
        let Some(directory) = self.directory.clone() else { return Ok(()) };
        match blocking::run(move || mounts::missing(&directory, "/etc".as_ref())).await {
            Some(None) => Ok(()),
            Some(Some((point, file))) => Err(StoreError::Refused(format!(
                "{} is not mounted; mount it, or remove it from {}",
                point.display(),
                file.display()
            ))),
            None => Err(StoreError::Refused("the node is stopping".to_owned())),
        }
    }

    async fn check_mount(&self) -> Result<(), StoreError> {
        if self.directory.is_some() { self.read_marker().await } else { Ok(()) }
    }

    /// Whether an upload has shown that the bucket keeps deleted objects as noncurrent versions.
    pub fn is_versioned(&self) -> bool {
        self.is_versioned.as_ref().is_some_and(|flag| flag.load(Ordering::Relaxed))
    }

    /// Whether the bucket keeps deleted or overwritten objects of these folders. The error is the cause if that is unknown.
    pub fn keeps_versions(&self, folders: Vec<String>) -> BoxFuture<'_, Result<bool, String>> {
        const NO_LISTING: &str =
            "this kind of store does not show them, or soft-deleted objects, to the nodes";
        Box::pin(async move {
            let Some(versions) = &self.versions else {
                return if self.is_cloud && !self.is_versioned() {
                    Err(NO_LISTING.to_owned())
                } else {
                    Ok(self.is_versioned())
                };
            };
            for folder in folders {
                self.usage.lists.fetch_add(1, Ordering::Relaxed);
                match versions.has_noncurrent(&self.path(&folder)).await {
                    Ok(false) => {}
                    Ok(true) => return Ok(true),
                    Err(ListingError::Unsupported) if self.is_versioned.is_none() => {
                        return Err(NO_LISTING.to_owned());
                    }
                    Err(ListingError::Unsupported) => return Ok(self.is_versioned()),
                    Err(ListingError::Failed(cause)) => return Err(cause),
                }
            }
            Ok(false)
        })
    }

    /// The requests so far.
    pub fn usage(&self) -> &Usage {
        &self.usage
    }

    /// Sends a request, and counts it.
    async fn request<T>(
        &self,
        counter: &AtomicU64,
        request: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        counter.fetch_add(1, Ordering::Relaxed);
        let request = Box::pin(async {
            self.check_mount().await?;
            let response = request.await;
            self.check_mount().await.and(response)
        });
        let result = match &self.link {
            None => request.await,
            Some(link) => {
                async {
                    link.carry().await?;
                    let response = request.await;
                    link.carry().await.and(response)
                }
                .await
            }
        };
        if matches!(result, Err(StoreError::Refused(_) | StoreError::Foreign { .. })) {
            self.usage.failures.fetch_add(1, Ordering::Relaxed);
        }
        result
    }

    /// The display name of the store: `s3 backups`.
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

    /// Writes an object, which consists of these pieces. Once this returns, the object is durable.
    ///
    /// # Errors
    /// The object may have been written despite the error.
    pub fn write<'a>(&'a self, name: &'a str, pieces: Vec<Bytes>) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let (path, bytes) = (self.path(name), pieces.iter().map(|piece| piece.len() as u64).sum());
            let put = async {
                self.prepare_folder(name).await?;
                let written =
                    self.inner.put(&path, pieces.into_iter().collect()).await.map_err(request_failed)?;
                if let Some(flag) = &self.is_versioned {
                    flag.fetch_or(
                        written.version.is_some_and(|id| !matches!(&*id, "" | "null")),
                        Ordering::Relaxed,
                    );
                }
                self.confirm_write(&path).await
            };
            self.request(&self.usage.puts, put).await.map_err(|error| self.with_remedy(error))?;
            self.usage.uploaded_bytes.fetch_add(bytes, Ordering::Relaxed);
            if let Some(file) = self.directory.as_ref().map(|root| root.join(path.as_ref())) {
                blocking::run(move || providers::hide_from_others(&file)).await;
            }
            Ok(())
        })
    }

    /// Copies an object with records within the store. In a directory, the copy is a hard link.
    ///
    /// # Errors
    /// The store cannot copy, or the copy is not complete: a store may respond before it is.
    pub fn copy<'a>(&'a self, object: &'a Object, name: &'a str) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let copy = async {
                let path = self.path(name);
                self.inner.copy(&self.path(&object.name), &path).await.map_err(request_failed)?;
                self.confirm_write(&path).await
            };
            self.request(&self.usage.puts, copy).await?;
            self.footer(&Object { name: name.to_owned(), ..*object }).await.map(drop)
        })
    }

    /// Checks that an object was written to the store that has the required marker.
    async fn confirm_write(&self, path: &Path) -> Result<(), StoreError> {
        self.usage.gets.fetch_add(u64::from(self.marker.is_some()), Ordering::Relaxed);
        self.read_marker().await?;
        if self.directory.is_some() {
            // The mount may have been absent during the write only.
            self.inner.head(path).await.map_err(request_failed)?;
        }
        Ok(())
    }

    /// In a directory, closes the first folder of `name` to other users before a file is written below it.
    async fn prepare_folder(&self, name: &str) -> Result<(), StoreError> {
        let Some((root, (first, _))) = self.directory.clone().zip(name.split_once('/')) else {
            return Ok(());
        };
        let folder = PathBuf::from(self.path(first).as_ref());
        let made = blocking::run(move || providers::make_private_folder(&root, &folder)).await;
        made.unwrap_or(Ok(())).map_err(request_failed)
    }

    fn with_remedy(&self, error: StoreError) -> StoreError {
        match (error, &self.directory) {
            (StoreError::Refused(cause), Some(root)) if cause.contains("Read-only file system") => {
                StoreError::Refused(format!(
                    "{cause}; under systemd, add ReadWritePaths={} to the unit",
                    root.display()
                ))
            }
            (error, _) => error,
        }
    }

    /// Reads a part of an object.
    ///
    /// # Errors
    /// There is no such object, or the store does not respond.
    pub fn read<'a>(&'a self, name: &'a str, range: Range<u64>) -> BoxFuture<'a, Result<Bytes, StoreError>> {
        Box::pin(async move {
            if range.is_empty() {
                return Ok(Bytes::new());
            }
            let get = async {
                self.inner.get_range(&self.path(name), range).await.map_err(|error| self.lost(name, error))
            };
            self.request(&self.usage.gets, get).await
        })
    }

    /// Reads an object as a whole.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_all<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Bytes, StoreError>> {
        Box::pin(async move {
            let get = async {
                let found = self.inner.get(&self.path(name)).await.map_err(|error| self.lost(name, error))?;
                found.bytes().await.map_err(request_failed)
            };
            self.request(&self.usage.gets, get).await
        })
    }

    fn lost(&self, name: &str, error: object_store::Error) -> StoreError {
        match error {
            object_store::Error::NotFound { .. } => StoreError::Missing(format!("{name} ({})", self.name)),
            error => request_failed(error),
        }
    }

    /// Deletes objects. Missing objects are not an error.
    ///
    /// # Errors
    /// Some of the objects may have been deleted.
    pub fn delete(&self, names: Vec<String>) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            for page in names.chunks(PAGE) {
                self.request(&self.usage.deletes, self.delete_page(page)).await?;
            }
            Ok(())
        })
    }

    async fn delete_page(&self, names: &[String]) -> Result<(), StoreError> {
        let paths: Vec<_> = names.iter().map(|name| Ok(self.path(name))).collect();
        let mut deleted = self.inner.delete_stream(futures::stream::iter(paths).boxed());
        while let Some(result) = deleted.next().await {
            match result {
                Ok(_) | Err(object_store::Error::NotFound { .. }) => {}
                Err(error) => return Err(request_failed(error)),
            }
        }
        Ok(())
    }

    /// Lists the objects in a folder and in the folders below it, in the order of their names.
    ///
    /// # Errors
    /// The store does not respond.
    pub fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<Object>, StoreError>> {
        Box::pin(async move { self.sorted(|| self.inner.list(Some(&self.path(folder)))).await })
    }

    /// Like [`Self::list`], without the objects whose name is `after` or before it.
    ///
    /// # Errors
    /// The store does not respond.
    pub fn list_after<'a>(
        &'a self,
        folder: &'a str,
        after: &'a str,
    ) -> BoxFuture<'a, Result<Vec<Object>, StoreError>> {
        Box::pin(async move {
            let (folder, after) = (self.path(folder), self.path(after));
            self.sorted(|| {
                let listed = self.inner.list_with_offset(Some(&folder), &after);
                // Some stores ignore the offset.
                listed.try_filter(move |meta| std::future::ready(meta.location > after)).boxed()
            })
            .await
        })
    }

    async fn sorted(
        &self,
        list: impl FnOnce() -> BoxStream<'static, object_store::Result<ObjectMeta>>,
    ) -> Result<Vec<Object>, StoreError> {
        let object = |meta: ObjectMeta| {
            let name = self.name_of(&meta.location)?;
            Some(Object { name, size: meta.size, written_ms: meta.last_modified.timestamp_millis() })
        };
        let listed = async { list().try_collect().await.map_err(request_failed) };
        let found: Vec<ObjectMeta> = self.request(&self.usage.lists, listed).await?;
        self.usage.lists.fetch_add((found.len() / PAGE) as u64, Ordering::Relaxed);
        let mut objects: Vec<Object> = found.into_iter().filter_map(object).collect();
        objects.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(objects)
    }

    /// Lists the folders in a folder, by their own names.
    ///
    /// # Errors
    /// The store does not respond.
    pub fn folders<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<String>, StoreError>> {
        Box::pin(async move {
            let path = self.path(folder);
            let within = if path.as_ref().is_empty() { None } else { Some(&path) };
            let listed = async { self.inner.list_with_delimiter(within).await.map_err(request_failed) };
            let found = self.request(&self.usage.lists, listed).await?;
            Ok(found
                .common_prefixes
                .iter()
                .filter_map(|path| path.filename().map(ToOwned::to_owned))
                .collect())
        })
    }

    /// Reads the footer of an object.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if the footer is malformed.
    pub fn footer<'a>(&'a self, object: &'a Object) -> BoxFuture<'a, Result<Footer, StoreError>> {
        Box::pin(async move {
            let mut length = TAIL.min(object.size);
            loop {
                let tail = self.read(&object.name, object.size - length..object.size).await?;
                match read_footer(&tail, object.size) {
                    Ok(footer) => return Ok(footer),
                    Err(FooterError::Longer(needed)) if needed > length => length = needed,
                    Err(_) => return Err(StoreError::Corrupt(object.name.clone())),
                }
            }
        })
    }

    /// Passes the footers of these objects to `visit`, and returns the names of the corrupt ones. Skips objects
    /// that have been deleted meanwhile.
    ///
    /// # Errors
    /// The store does not respond.
    pub async fn visit_footers(
        &self,
        objects: Vec<Object>,
        mut visit: impl FnMut(Object, Footer),
    ) -> Result<Vec<String>, StoreError> {
        let read = async |object: Object| (self.footer(&object).await, object);
        let (mut all, mut corrupt) = (futures::stream::iter(objects).map(read).buffered(AT_ONCE), Vec::new());
        while let Some((footer, object)) = all.next().await {
            match footer {
                Ok(footer) => visit(object, footer),
                Err(StoreError::Missing(_)) => {}
                Err(StoreError::Corrupt(_)) => corrupt.push(object.name),
                Err(error) => return Err(error),
            }
        }
        Ok(corrupt)
    }

    /// Reads the batches of a run.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if they are not those that were archived.
    pub async fn records(&self, name: &str, run: &Run) -> Result<Bytes, StoreError> {
        let records = self.read(name, run.range()).await?;
        if run.is_intact(&records) { Ok(records) } else { Err(StoreError::Corrupt(name.to_owned())) }
    }
}

#[cfg(test)]
mod tests {
    use object_store::{
        CopyOptions, GetOptions, GetResult, ListResult, MultipartUpload, PutMultipartOptions, PutOptions,
        PutPayload, PutResult,
    };

    use super::*;
    use crate::{Moment, ObjectBuilder};

    type Response<T> = object_store::Result<T>;
    type Responses<T> = BoxStream<'static, Response<T>>;

    /// A store that lists a folder from its start, whatever the offset is.
    #[derive(Debug, Default)]
    struct WithoutOffsets(InMemory);

    impl fmt::Display for WithoutOffsets {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a store without offsets")
        }
    }

    #[async_trait::async_trait]
    impl ObjectStore for WithoutOffsets {
        async fn put_opts(&self, path: &Path, body: PutPayload, options: PutOptions) -> Response<PutResult> {
            self.0.put_opts(path, body, options).await
        }

        async fn put_multipart_opts(
            &self,
            path: &Path,
            options: PutMultipartOptions,
        ) -> Response<Box<dyn MultipartUpload>> {
            self.0.put_multipart_opts(path, options).await
        }

        async fn get_opts(&self, path: &Path, options: GetOptions) -> Response<GetResult> {
            self.0.get_opts(path, options).await
        }

        fn delete_stream(&self, paths: Responses<Path>) -> Responses<Path> {
            self.0.delete_stream(paths)
        }

        fn list(&self, folder: Option<&Path>) -> Responses<ObjectMeta> {
            self.0.list(folder)
        }

        fn list_with_offset(&self, folder: Option<&Path>, _: &Path) -> Responses<ObjectMeta> {
            self.0.list(folder)
        }

        async fn list_with_delimiter(&self, folder: Option<&Path>) -> Response<ListResult> {
            self.0.list_with_delimiter(folder).await
        }

        async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Response<()> {
            self.0.copy_opts(from, to, options).await
        }
    }

    #[tokio::test]
    async fn a_listing_begins_after_its_offset_even_if_the_store_ignores_it() {
        let store =
            Store { inner: Arc::new(WithoutOffsets::default()), prefix: "a/b".into(), ..Store::in_memory() };
        for name in ["c/1", "c/2", "c/3"] {
            store.write(name, vec![Bytes::new()]).await.unwrap();
        }
        let listed = store.list_after("c", "c/2").await.unwrap();
        assert_eq!(listed.iter().map(|object| &*object.name).collect::<Vec<_>>(), ["c/3"]);
    }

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
        for private in ["archive/a/b/c1", "archive/a/b/c1/x/1"] {
            let permissions = std::fs::metadata(dir.path().join(private)).unwrap().permissions();
            assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o007, 0, "{private}");
        }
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
    async fn records_that_were_corrupted_in_the_store_are_not_given_out() {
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
        assert_eq!(store.footer(&object).await.unwrap().runs, runs, "its footer is long");
        assert_eq!(store.records("object", &runs[0]).await, Ok(Bytes::from_static(b"records")));
        let path = dir.path().join("archive/object");
        let mut corrupt = std::fs::read(&path).unwrap();
        corrupt[3] ^= 1;
        std::fs::write(&path, corrupt).unwrap();
        assert_eq!(store.records("object", &runs[0]).await, Err(StoreError::Corrupt("object".into())));
    }

    #[tokio::test]
    async fn no_write_is_confirmed_without_the_marker() {
        let dir = tempfile::tempdir().unwrap();
        for plain in [directory(dir.path(), Some("a")), Store::in_memory()] {
            plain.write("c/store/1", vec![]).await.unwrap();
            let store = plain.clone().requiring("c/store/1");
            store.write("c/log/1", vec![]).await.unwrap();
            plain.delete(vec!["c/store/1".into()]).await.unwrap();
            assert_eq!(store.write("c/log/2", vec![]).await, Err(store.foreign("c/store/1")));
        }
        assert!(!dir.path().join("archive/a/c/log/2").exists(), "the mount point's disk does not fill");
    }

    #[tokio::test]
    async fn a_mount_point_is_not_read_as_an_archive_that_has_lost_its_objects() {
        let dir = tempfile::tempdir().unwrap();
        let store = directory(dir.path(), None).requiring("c/store/1");
        assert_eq!(store.list("c/log").await, Err(store.foreign("c/store/1")));
        assert_eq!(store.read_all("c/log/1").await, Err(store.foreign("c/store/1")));
    }
}
