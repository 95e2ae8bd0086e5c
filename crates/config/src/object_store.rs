//! `[object_store]`: where the cluster is archived. The variables are named after S3, which most object stores speak.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use strum::IntoEnumIterator;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::outside::{Environment, boolean, whole_number};
use super::policy::StoreAccess;
use super::section::{Section, parse};
use super::shown::at;

/// The region that a request is signed for if none is set.
const REGION: &str = "us-east-1";
const CACHE_BYTES: u64 = 1 << 30;
const KEEP_DELETED_MS: u64 = 7 * DAY_MS as u64;
const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// At least twice the size of the largest object.
const CACHES: RangeInclusive<i64> = 64 << 20..=i64::MAX;
/// Not less than a day, within which a deleted topic can be restored.
const KEEPING_MS: RangeInclusive<i64> = DAY_MS..=3660 * DAY_MS;
const BACKENDS: &str = "use s3, gcs, azure or local";

/// The kind of object store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::EnumIter)]
#[strum(serialize_all = "lowercase")]
pub enum StoreKind {
    /// Amazon S3, and whatever speaks its protocol.
    S3,
    /// Google Cloud Storage.
    Gcs,
    /// Azure Blob Storage.
    Azure,
    /// A directory, which all nodes must share.
    Local,
}

impl FromStr for StoreKind {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::iter().find(|kind| kind.to_string().eq_ignore_ascii_case(text.trim()));
        found.ok_or_else(|| format!("\"{text}\" is not a supported object store"))
    }
}

/// A password that cannot be printed by accident.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    pub(super) fn new(text: &str) -> Self {
        Self(text.to_owned())
    }

    /// The password itself.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The object store of the archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectStoreConfig {
    /// What kind it is.
    pub backend: StoreKind,
    /// The bucket, the container or the directory.
    pub bucket: String,
    /// The region of the bucket.
    pub region: String,
    /// The address of a store other than the provider's own.
    pub endpoint: Option<String>,
    /// The access key; `None`: the machine's role or the provider's own variables are used.
    pub access_key: Option<String>,
    /// The password of `access_key`.
    pub secret_key: Option<Secret>,
    /// Whether the bucket stands in the path and not in the host name.
    pub path_style: bool,
    /// What all names of objects begin with.
    pub prefix: Option<String>,
    /// How many bytes of records from the store a node keeps on its disk, so that they are fetched once.
    pub cache_bytes: u64,
    /// How long the store keeps what was deleted in the cluster.
    pub keep_deleted: Duration,
}

/// The settings of one source, before defaults are applied.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ObjectStoreSettings {
    backend: Setting<StoreKind>,
    bucket: Setting<String>,
    region: Setting<String>,
    /// The region in the variables of AWS, which counts if no source sets `region`.
    aws_region: Setting<String>,
    endpoint: Setting<String>,
    /// The endpoint in the variables of AWS, which counts for S3 if no source sets `endpoint`.
    aws_endpoint: Setting<String>,
    access_key: Setting<String>,
    secret_key: Setting<Secret>,
    path_style: Setting<bool>,
    prefix: Setting<String>,
    cache_bytes: Setting<u64>,
    keep_deleted_ms: Setting<u64>,
}

fn backend(text: Setting<String>) -> Result<Setting<StoreKind>, ConfigError> {
    text.map(|text| parse(text, BACKENDS)).transpose()
}

fn secret(text: Setting<String>) -> Setting<Secret> {
    text.map(|text| Located::new(Secret(text.value), text.origin))
}

/// Whether the host name of `endpoint` begins with the bucket, or its path ends with it.
fn names_bucket(endpoint: &str, bucket: &str) -> bool {
    let address = endpoint.split_once("://").map_or(endpoint, |(_, rest)| rest).trim_end_matches('/');
    address.starts_with(&format!("{bucket}.")) || address.ends_with(&format!("/{bucket}"))
}

impl ObjectStoreSettings {
    /// Reads the `[object_store]` table.
    pub(super) fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let backend = backend(section.text("backend")?)?;
        let settings = Self {
            backend: Some(section.required("backend", backend)?),
            bucket: section.text("bucket")?,
            region: section.text("region")?,
            aws_region: None,
            aws_endpoint: None,
            endpoint: section.text("endpoint")?,
            access_key: section.text("access_key")?,
            secret_key: secret(section.text("secret_key")?),
            path_style: section.boolean("path_style")?,
            prefix: section.text("prefix")?,
            cache_bytes: section.number("cache_bytes", CACHES)?,
            keep_deleted_ms: section.number("keep_deleted_ms", KEEPING_MS)?,
        };
        section.finish()?;
        Ok(settings)
    }

    pub(super) fn from_environment(environment: &Environment) -> Result<Self, ConfigError> {
        Ok(Self {
            backend: backend(environment.setting("OBJECT_STORE_BACKEND"))?,
            bucket: environment.setting("S3_BUCKET"),
            region: environment.setting("S3_REGION"),
            aws_region: environment
                .setting("AWS_REGION")
                .or_else(|| environment.setting("AWS_DEFAULT_REGION")),
            endpoint: environment.setting("S3_ENDPOINT"),
            aws_endpoint: ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"]
                .into_iter()
                .find_map(|name| environment.setting(name)),
            access_key: environment.setting("S3_ACCESS_KEY"),
            secret_key: secret(environment.setting("S3_SECRET_KEY")),
            path_style: boolean(environment.setting("S3_PATH_STYLE"))?,
            prefix: environment.setting("S3_PREFIX"),
            cache_bytes: whole_number(environment.setting("OBJECT_STORE_CACHE_BYTES"), CACHES)?,
            keep_deleted_ms: whole_number(environment.setting("OBJECT_STORE_KEEP_DELETED_MS"), KEEPING_MS)?,
        })
    }

    /// Merges these settings over `lower`, which supplies whatever they do not set.
    pub(super) fn over(self, lower: Self) -> Self {
        Self {
            backend: self.backend.or(lower.backend),
            bucket: self.bucket.or(lower.bucket),
            region: self.region.or(lower.region),
            aws_region: self.aws_region.or(lower.aws_region),
            endpoint: self.endpoint.or(lower.endpoint),
            aws_endpoint: self.aws_endpoint.or(lower.aws_endpoint),
            access_key: self.access_key.or(lower.access_key),
            secret_key: self.secret_key.or(lower.secret_key),
            path_style: self.path_style.or(lower.path_style),
            prefix: self.prefix.or(lower.prefix),
            cache_bytes: self.cache_bytes.or(lower.cache_bytes),
            keep_deleted_ms: self.keep_deleted_ms.or(lower.keep_deleted_ms),
        }
    }

    /// Returns which means of reaching a store these settings have.
    pub(super) fn access(&self) -> StoreAccess {
        StoreAccess {
            endpoint: self.endpoint.is_some() || self.aws_endpoint.is_some(),
            keys: self.access_key.is_some() && self.secret_key.is_some(),
        }
    }

    /// Resolves a store at another node's location, with the address and the credentials of these settings.
    pub(super) fn at(
        &self,
        backend: StoreKind,
        bucket: &str,
        prefix: Option<&str>,
        region: &str,
    ) -> Option<ObjectStoreConfig> {
        let text = |text: &str| Located::new(text.to_owned(), Origin::Nowhere);
        let settings = Self {
            backend: Some(Located::new(backend, Origin::Nowhere)),
            bucket: Some(text(bucket)),
            prefix: prefix.map(text),
            region: Some(text(region)),
            ..self.clone()
        };
        settings.resolve().ok().flatten()
    }

    pub(super) fn secret_origin(&self) -> Option<&Origin> {
        at(&self.secret_key)
    }

    /// Returns the source of each setting, by its name in the file.
    pub(super) fn origins(&self) -> [(&'static str, Option<&Origin>); 10] {
        [
            ("object_store.backend", at(&self.backend)),
            ("object_store.bucket", at(&self.bucket)),
            ("object_store.region", at(&self.region)),
            ("object_store.endpoint", at(&self.endpoint)),
            ("object_store.access_key", at(&self.access_key)),
            ("object_store.secret_key", at(&self.secret_key)),
            ("object_store.path_style", at(&self.path_style)),
            ("object_store.prefix", at(&self.prefix)),
            ("object_store.cache_bytes", at(&self.cache_bytes)),
            ("object_store.keep_deleted_ms", at(&self.keep_deleted_ms)),
        ]
    }

    /// Resolves the store. Without a backend there is none. A bucket then stops the start of a node, but no other
    /// command.
    pub(super) fn resolve(self) -> Result<Option<ObjectStoreConfig>, ConfigError> {
        let Some(backend) = self.backend else { return Ok(None) };
        let Some(bucket) = self.bucket else {
            let remedy = "set object_store.bucket or S3_BUCKET: a bucket, a container or a directory";
            return Err(ConfigError::new(Kind::Missing, &backend.origin, "no bucket is configured", remedy));
        };
        if let Some(key) = self.access_key.as_ref().filter(|_| self.secret_key.is_none()) {
            let remedy = "set S3_SECRET_KEY too, or neither";
            return Err(ConfigError::new(Kind::Missing, &key.origin, "the secret key is missing", remedy));
        }
        if let Some(key) = self
            .secret_key
            .as_ref()
            .filter(|_| self.access_key.is_none() && backend.value != StoreKind::Local)
        {
            let remedy = "set S3_ACCESS_KEY too, or neither";
            return Err(ConfigError::new(Kind::Missing, &key.origin, "the access key is missing", remedy));
        }
        let is_s3 = backend.value == StoreKind::S3;
        let (endpoint, path_style) = match (self.endpoint, self.aws_endpoint.filter(|_| is_s3)) {
            // Stores with an address of their own seldom have a host name for each bucket.
            (Some(own), _) => (Some(own.value), true),
            (None, Some(aws)) => (Some(aws.value.clone()), !names_bucket(&aws.value, &bucket.value)),
            // Amazon's wildcard certificate covers one label only.
            (None, None) => (None, is_s3 && bucket.value.contains('.')),
        };
        Ok(Some(ObjectStoreConfig {
            backend: backend.value,
            bucket: bucket.value,
            region: self.region.or(self.aws_region).map_or_else(|| REGION.into(), |region| region.value),
            path_style: self.path_style.map_or(path_style, |set| set.value),
            endpoint,
            access_key: self.access_key.map(|key| key.value),
            secret_key: self.secret_key.map(|key| key.value),
            prefix: self.prefix.map(|prefix| prefix.value),
            cache_bytes: self.cache_bytes.map_or(CACHE_BYTES, |bytes| bytes.value),
            keep_deleted: Duration::from_millis(self.keep_deleted_ms.map_or(KEEP_DELETED_MS, |ms| ms.value)),
        }))
    }
}

impl ObjectStoreConfig {
    /// A directory as the object store, with the defaults of everything else.
    pub fn directory(path: &std::path::Path) -> Self {
        Self {
            backend: StoreKind::Local,
            bucket: path.display().to_string(),
            region: String::new(),
            endpoint: None,
            access_key: None,
            secret_key: None,
            path_style: false,
            prefix: None,
            cache_bytes: CACHE_BYTES,
            keep_deleted: Duration::from_millis(KEEP_DELETED_MS),
        }
    }

    /// Returns every setting with its value, by its name in the file; without the secret key.
    pub(super) fn values(&self) -> [(&'static str, Option<String>); 9] {
        [
            ("object_store.backend", Some(self.backend.to_string())),
            ("object_store.bucket", Some(self.bucket.clone())),
            ("object_store.region", Some(self.region.clone())),
            ("object_store.endpoint", self.endpoint.clone()),
            ("object_store.access_key", self.access_key.clone()),
            ("object_store.path_style", Some(self.path_style.to_string())),
            ("object_store.prefix", self.prefix.clone()),
            ("object_store.cache_bytes", Some(self.cache_bytes.to_string())),
            ("object_store.keep_deleted_ms", Some(self.keep_deleted.as_millis().to_string())),
        ]
    }
}
