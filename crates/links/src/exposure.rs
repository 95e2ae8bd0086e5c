//! Finds the topics of a link's source that would be [open](chronik_node::data::exposure) here.
//!
//! Must never: create a topic, or stop or resume its copying, while it is unknown whether the source protects it.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::SourceUnavailable;
use chronik_link::source::{Source, Topology};
use chronik_link::views::Round;
use chronik_link::{selection, shown};
use chronik_metadata::link::{Link, LinkChange};
use tokio::time::timeout;

use super::Links;
use chronik_node::base::errors::{ServiceError, TIMEOUT, invalid};
use chronik_node::data::exposure::{can_store_acceptance, protection, reject};

impl Links {
    /// Rejects a link that would expose a topic that it does not copy yet.
    pub(super) async fn check_exposure(
        &self,
        link: &Link,
        source: &Source,
        topology: &Topology,
    ) -> Result<(), ServiceError> {
        let (names, _) = selection::new_topics(&self.context.metadata.image(), link, topology);
        reject(&self.context, &self.exposed(link, source, &names).await?, "--accept-exposure")
    }

    /// Stops the copying of those of these topics that are exposed, reports them, and resumes the others. Returns the topics that
    /// the link must neither create nor adopt.
    pub(super) async fn withhold<'n>(
        &self,
        link: &Link,
        source: &Source,
        names: &'n [String],
        round: &mut Round,
    ) -> BTreeSet<&'n str> {
        let is_checked = !link.options.accepts_exposure && can_store_acceptance(&self.context);
        let exposed = if is_checked { self.exposed(link, source, names).await } else { Ok(Vec::new()) };
        let text = |error: ServiceError| format!("{}; {}", error.message, error.remedy);
        let exposed = match exposed {
            Ok(exposed) => exposed,
            Err(error) => {
                round.errors.push(text(error));
                return names.iter().map(String::as_str).collect();
            }
        };
        let acceptance = format!("chronikctl link alter {} --accept-exposure", link.name);
        round.errors.extend(reject(&self.context, &exposed, &acceptance).err().map(text));
        let exposed = BTreeSet::from_iter(exposed);
        round.errors.extend(self.mark_exposed(link, names, &exposed).await.err().map(text));
        exposed
    }

    /// Records for the partitions' leaders which of the link's topics among `names` are `exposed`, if that has changed.
    async fn mark_exposed(
        &self,
        link: &Link,
        names: &[String],
        exposed: &BTreeSet<&str>,
    ) -> Result<(), ServiceError> {
        let image = self.context.metadata.image();
        let change = |name: &String| {
            let (id, is_exposed) = (image.topic(name)?.id, exposed.contains(name.as_str()));
            let linked = image.linked(&id).filter(|linked| linked.link == link.id)?;
            (linked.is_exposed != is_exposed).then_some((id, is_exposed))
        };
        let changes: Vec<_> = names.iter().filter_map(change).collect();
        if changes.is_empty() { Ok(()) } else { self.propose(LinkChange::MarkExposed(changes)).await }
    }

    async fn exposed<'n>(
        &self,
        link: &Link,
        source: &Source,
        names: &'n [String],
    ) -> Result<Vec<&'n str>, ServiceError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let unknown = |cause: String| {
            let message = format!("it is unknown whether the source protects its topics: {}", shown(cause));
            invalid(SourceUnavailable, message, "see the source's log")
        };
        let has_login = self.has_login(link).await.map_err(|error| unknown(error.to_string()))?;
        let response = timeout(TIMEOUT, source.protection(has_login)).await;
        let response = response.map_err(|_| unknown("it did not list its ACLs in time".into()))?;
        let (theirs, their_acls) = response.map_err(|error| unknown(error.message))?;
        let (image, own, there) =
            (self.context.metadata.image(), protection(&self.context), theirs.readers(&their_acls));
        // A topic exists before its ACLs are copied, and must be protected at both times.
        let copied = their_acls.iter().filter(|_| link.options.acls);
        let here = [own.readers(image.acls().iter()), own.readers(image.acls().iter().chain(copied))];
        let names = names.iter().map(String::as_str);
        Ok(names.filter(|name| here.iter().any(|here| here.exposes(name, &there, name))).collect())
    }

    async fn has_login(&self, link: &Link) -> anyhow::Result<bool> {
        match &link.connection.credentials {
            Some(credentials) => self.node_credentials(&credentials.name)?.authenticates().await,
            None => Ok(link.connection.login.is_some() || link.connection.identity.is_some()),
        }
    }
}
