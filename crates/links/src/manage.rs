//! Creates, alters, pauses and deletes links.
//!
//! Must never: store a connection that has not reached the link's source, or send stored credentials to a new address.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_admin_types::ErrorCode::{
    InvalidRequest, LinkExists, NoArchive, SourceUnavailable, Standby, UnknownLink,
};
use chronik_admin_types::v1::{Hazard, LinkAnswer, LinkConnection, NewLinkRequest, UpdateLinkRequest};
use chronik_config::settings::LINK_CREDENTIALS_FILE;
use chronik_link::credentials::NodeCredentials;
use chronik_link::source::{Source, Topology};
use chronik_link::views::{self, Reports};
use chronik_link::{acls, principals, selection, shown};
use chronik_metadata::MetadataImage;
use chronik_metadata::link::{Connection, CredentialsRef, Link, LinkChange, Options};
use chronik_util::{HostPort, nearest};
use tokio::time::timeout;

use super::Links;
use chronik_history::Consequences;
use chronik_node::base::errors::{ServiceError, TIMEOUT, conflict, invalid, shortened, unknown};
use chronik_node::data::exposure::can_store_acceptance;

/// How long the source may take to answer before a change.
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);
const MAX_NAME: usize = 64;
const MAX_BOOTSTRAP: usize = 64;
/// The lowest rate, in bytes per second. Below it, a single batch would take minutes.
const MIN_RATE: u64 = 10_000;

/// Finds a link, or returns an error that suggests a similar name.
pub fn link_named(image: &MetadataImage, name: &str) -> Result<Arc<Link>, ServiceError> {
    image.link_named(name).cloned().ok_or_else(|| {
        let names: Vec<&str> = image.links().map(|link| link.name.as_str()).collect();
        let message = format!("link '{}' does not exist", shortened(name));
        unknown(UnknownLink, message, nearest(name, &names), "chronikctl link list")
    })
}

fn bad(message: impl Into<String>) -> ServiceError {
    invalid(InvalidRequest, message, "see chronikctl link create --help")
}

fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-".contains(character)
}

fn check_name(name: &str) -> Result<(), ServiceError> {
    if name.len() <= MAX_NAME
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(is_name_character)
    {
        return Ok(());
    }
    let remedy =
        format!("use up to {MAX_NAME} letters, digits, '.', '_' and '-', and begin with a letter or a digit");
    Err(invalid(InvalidRequest, format!("'{}' is not a valid name for a link", shown(name)), remedy))
}

fn connection(LinkConnection { bootstrap, tls, sasl }: LinkConnection) -> Result<Connection, ServiceError> {
    if bootstrap.len() > MAX_BOOTSTRAP {
        return Err(bad(format!(
            "bootstrap may name at most {MAX_BOOTSTRAP} brokers; the link finds the others"
        )));
    }
    let bootstrap: Result<Vec<HostPort>, _> = bootstrap.iter().map(|address| address.parse()).collect();
    let bootstrap = bootstrap.map_err(|error| bad(shown(format_args!("bootstrap: {error}"))))?;
    if bootstrap.is_empty() {
        return Err(bad("bootstrap names no broker"));
    }
    let (uses_tls, tls) = (tls.is_some(), tls.unwrap_or_default());
    if tls.certificate.is_some() != tls.key.is_some() {
        return Err(bad("a client certificate and its key must be given together"));
    }
    let login = sasl.map(|sasl| (sasl.mechanism, sasl.user, sasl.password));
    Ok(Connection {
        bootstrap,
        tls: uses_tls,
        ca: tls.ca,
        identity: tls.certificate.zip(tls.key),
        login,
        credentials: None,
    })
}

fn check_options(options: &Options, nodes: usize) -> Result<(), ServiceError> {
    let is_pattern =
        |pattern: &str| !pattern.is_empty() && pattern.chars().all(|c| c == '*' || is_name_character(c));
    if let Some(wrong) = options.topics.iter().chain(&options.exclude).find(|pattern| !is_pattern(pattern)) {
        let remedy =
            "write a topic's name, in which * stands for any text; regular expressions are not supported";
        return Err(invalid(
            InvalidRequest,
            format!("'{}' is not a pattern of topics", shown(wrong)),
            remedy,
        ));
    }
    principals::check(&options.principals).map_err(bad)?;
    if options.rate.is_some_and(|rate| rate < MIN_RATE) {
        return Err(bad(format!("the rate must be at least {MIN_RATE} bytes per second, or 0 for no limit")));
    }
    match options.replication_factor {
        Some(factor) if !(1..=nodes).contains(&(factor as usize)) => {
            Err(bad(format!("the replication factor must be between 1 and the number of nodes, {nodes}")))
        }
        _ => Ok(()),
    }
}

impl Links {
    /// Checks the options and the source, and creates a link. By default it selects all topics and groups.
    pub async fn create(
        &self,
        request: NewLinkRequest,
        consequences: &Consequences,
    ) -> Result<LinkAnswer, ServiceError> {
        check_name(&request.name)?;
        let all = || vec!["*".to_owned()];
        let options = Options {
            topics: request.topics.unwrap_or_else(all),
            exclude: request.exclude,
            groups: request.groups.unwrap_or_else(all),
            acls: !request.without_acls,
            quotas: !request.without_quotas,
            principals: request.principals.unwrap_or_default(),
            replication_factor: request.replication_factor,
            rate: request.rate.filter(|rate| *rate > 0),
            local_retention_bytes: self.local_retention(request.local_retention_bytes.unwrap_or(0))?,
            accepts_exposure: self.stored_acceptance(request.accept_exposure, consequences),
        };
        let id = (self.context.new_id)();
        let connection = self.secured(connection(request.connection)?, request.credentials).await?;
        let mut link = Link { id, name: request.name, connection, options, ..Link::default() };
        let image = self.current_image().await?;
        check_options(&link.options, image.brokers().len())?;
        if image.link_named(&link.name).is_some() {
            let remedy = "change it with chronikctl link alter, or choose another name";
            return Err(conflict(LinkExists, format!("link '{}' already exists", link.name), remedy));
        }
        if image.following().is_some() {
            return Err(conflict(
                Standby,
                "a standby cannot have links",
                "create the link on the primary cluster",
            ));
        }
        MetadataImage::clone(&image).apply(LinkChange::Create(link.clone()).into())?;
        let (source, topology) = self.probe(&link).await?;
        if topology.cluster.is_some() && topology.cluster.as_deref() == image.cluster_id() {
            return Err(invalid(
                InvalidRequest,
                "the source is this cluster",
                "name the brokers of the other cluster",
            ));
        }
        link.cluster.clone_from(&topology.cluster);
        if link.options.acls {
            // Without them, later rounds would take a lasting denial for a fence.
            match timeout(TIMEOUT, source.acls()).await {
                Ok(Ok((theirs, _))) => {
                    link.write_denials = theirs.into_iter().filter(acls::denies_writes).collect();
                }
                Ok(Err(error)) if error.is_refusal => {}
                _ => {
                    return Err(invalid(
                        SourceUnavailable,
                        "the source did not list its ACLs",
                        "try again, or give --no-acls",
                    ));
                }
            }
        }
        if !request.accept_exposure {
            self.check_exposure(&link, &source, &topology).await?;
        }
        let (topics, mut not_copied) = selection::new_topics(&image, &link, &topology);
        not_copied.extend(selection::provider_topics(&image, &link, &topology));
        let response = self.change(&link, LinkChange::Create(link.clone()), request.dry_run).await?;
        Ok(LinkAnswer { topics, not_copied: not_copied.into_iter().map(Into::into).collect(), ..response })
    }

    /// Changes a link's options or its connection. Whatever the request omits stays.
    pub async fn alter(
        &self,
        name: &str,
        request: UpdateLinkRequest,
        consequences: &Consequences,
    ) -> Result<LinkAnswer, ServiceError> {
        let image = self.current_image().await?;
        let mut link = Link::clone(&*link_named(&image, name)?);
        let (before, options) = (link.options.clone(), &mut link.options);
        options.topics = request.topics.unwrap_or_else(|| before.topics.clone());
        options.exclude = request.exclude.unwrap_or_else(|| before.exclude.clone());
        options.groups = request.groups.unwrap_or_else(|| before.groups.clone());
        options.principals = request.principals.unwrap_or_else(|| before.principals.clone());
        options.rate = request.rate.or(before.rate).filter(|rate| *rate > 0);
        options.accepts_exposure |= self.stored_acceptance(request.accept_exposure, consequences);
        if let Some(bytes) = request.local_retention_bytes {
            options.local_retention_bytes = self.local_retention(bytes)?;
        }
        check_options(&Options { replication_factor: None, ..options.clone() }, 0)?;
        let new = match (request.connection, request.credentials) {
            (Some(new), credentials) => Some(self.secured(connection(new)?, credentials).await?),
            (None, Some(_)) => return Err(bad("credentials must be given together with connection")),
            (None, None) => None,
        };
        let is_checked = !request.accept_exposure && !before.accepts_exposure;
        let probed = if let Some(new) = &new {
            link.connection = new.clone();
            Some(self.probe(&link).await?)
        } else if is_checked
            && (link.options.topics != before.topics || link.options.exclude != before.exclude)
        {
            // The patterns can change while the source is down. The rounds then withhold exposed topics.
            self.probe(&link).await.ok()
        } else {
            None
        };
        if let Some((source, topology)) = probed.filter(|_| is_checked) {
            self.check_exposure(&link, &source, &topology).await?;
        }
        let options = (link.options != before).then(|| link.options.clone());
        let response = self.change(&link, LinkChange::Alter(link.id, new, options), request.dry_run).await?;
        let not_copied = selection::excluded_topics(&image, &link).into_iter().map(Into::into).collect();
        Ok(LinkAnswer { not_copied, ..response })
    }

    /// Pauses a link, or resumes it if `pauses` is false.
    pub async fn pause(&self, name: &str, pauses: bool, dry_run: bool) -> Result<LinkAnswer, ServiceError> {
        let link = link_named(&*self.current_image().await?, name)?;
        let change = if pauses { LinkChange::Pause(link.id) } else { LinkChange::Resume(link.id) };
        self.change(&Link { is_paused: pauses, ..Link::clone(&link) }, change, dry_run).await
    }

    /// Removes a link from the metadata. Its topics stay.
    pub async fn delete(&self, name: &str, dry_run: bool) -> Result<LinkAnswer, ServiceError> {
        let link = link_named(&*self.current_image().await?, name)?;
        self.change(&link, LinkChange::Delete(link.id), dry_run).await
    }

    /// Reports the hazard of a request that accepts exposure. Returns whether the link can keep the acceptance.
    fn stored_acceptance(&self, accepts_exposure: bool, consequences: &Consequences) -> bool {
        consequences.add_hazards(accepts_exposure.then_some(Hazard::Exposure));
        accepts_exposure && can_store_acceptance(&self.context)
    }

    /// Prepares the connections to a link's source.
    pub(super) fn source(&self, link: &Link) -> anyhow::Result<Source> {
        let source = Source::new(&link.connection, link.cluster.clone(), self.dialer.clone())?;
        let Some(credentials) = &link.connection.credentials else { return Ok(source) };
        Ok(source.with_credentials(self.node_credentials(&credentials.name)?))
    }

    pub(super) fn node_credentials(&self, name: &str) -> anyhow::Result<NodeCredentials> {
        let file = self.context.config.get(&LINK_CREDENTIALS_FILE);
        let file =
            file.ok_or_else(|| anyhow!("link_credentials_file is not set on node {}", self.context.id()))?;
        Ok(NodeCredentials::new(file.into(), name.to_owned()))
    }

    /// Makes a connection use the nodes' credentials of this name, if one is given.
    async fn secured(
        &self,
        connection: Connection,
        name: Option<String>,
    ) -> Result<Connection, ServiceError> {
        let Some(name) = name else { return Ok(connection) };
        if connection.ca.is_some() || connection.identity.is_some() || connection.login.is_some() {
            return Err(bad("credentials on the nodes cannot be combined with certificates or a password"));
        }
        let unusable = |cause: String| {
            let message = format!(
                "node {} cannot use the credentials '{}': {cause}",
                self.context.id(),
                shortened(&name)
            );
            invalid(InvalidRequest, shown(message), "check the link_credentials_file of every node")
        };
        let brokers: Vec<_> = connection.bootstrap.iter().map(ToString::to_string).collect();
        let (tls, has_sasl) = self
            .node_credentials(&name)
            .map_err(|error| unusable(error.to_string()))?
            .check(&brokers)
            .await
            .map_err(|error| unusable(error.to_string()))?;
        if connection.tls && !tls {
            return Err(unusable("TLS is requested, but they have tls = false".into()));
        }
        Ok(Connection { tls, credentials: Some(CredentialsRef { name, has_sasl }), ..connection })
    }

    /// Checks the local retention of a request. 0 means that the copies are not tiered.
    fn local_retention(&self, bytes: u64) -> Result<Option<u64>, ServiceError> {
        if i64::try_from(bytes).is_err() {
            return Err(bad(format!("the local retention may be at most {} bytes", i64::MAX)));
        }
        if bytes > 0 && self.context.config.object_store.is_none() {
            let remedy = "configure object_store on all nodes, or give no local retention";
            return Err(conflict(NoArchive, "tiered copies need an object store", remedy));
        }
        Ok((bytes > 0).then_some(bytes))
    }

    /// The metadata with every change that was made before the call.
    pub async fn current_image(&self) -> Result<Arc<MetadataImage>, ServiceError> {
        self.context.metadata.catch_up(TIMEOUT).await?;
        Ok(self.context.metadata.image())
    }

    /// Connects to the source as the link would.
    pub async fn probe(&self, link: &Link) -> Result<(Source, Topology), ServiceError> {
        let source = self.source(link).map_err(|error| bad(error.to_string()))?;
        let (message, remedy) = match timeout(PROBE_TIMEOUT, source.topology(None)).await {
            Ok(Ok(topology)) => return Ok((source, topology)),
            Ok(Err(error)) => (error.message, error.remedy),
            Err(_) => (
                "no broker responded in time".to_owned(),
                "check that every node can reach the source's brokers",
            ),
        };
        Err(invalid(
            SourceUnavailable,
            format!("node {} cannot read the source: {message}", self.context.id()),
            remedy,
        ))
    }

    /// Makes a change, unless this is a dry run. `link` is what the response shows.
    async fn change(
        &self,
        link: &Link,
        change: LinkChange,
        dry_run: bool,
    ) -> Result<LinkAnswer, ServiceError> {
        let mut image = self.context.metadata.image();
        if matches!(change, LinkChange::Alter(..)) {
            Arc::make_mut(&mut image).apply(change.clone().into())?;
        }
        if !dry_run {
            self.propose(change).await?;
            // The operator's next request should see the change. It is made even if this node is slow to apply it.
            drop(self.current_image().await);
        }
        let view = views::detail(&image, link, &Reports::new(), None).link;
        let mut topics: Vec<_> = image.copied_by(link.id).map(|(topic, _)| topic.name.clone()).collect();
        topics.sort_unstable();
        Ok(LinkAnswer { link: view, topics, not_copied: Vec::new(), dry_run })
    }
}
