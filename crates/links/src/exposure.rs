//! Finds the topics of a link's source that would be [open](chronik_node::data::exposure) here.
//!
//! Must never: create a topic while it is unknown whether the source protects it.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::SourceUnavailable;
use chronik_link::source::{Source, Topology};
use chronik_link::views::Round;
use chronik_link::{selection, shown};
use chronik_metadata::link::Link;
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

    /// Returns those of these topics that the link must not create, and reports the exposed ones.
    pub(super) async fn withheld<'n>(
        &self,
        link: &Link,
        source: &Source,
        names: &'n [String],
        round: &mut Round,
    ) -> BTreeSet<&'n str> {
        if link.options.accepts_exposure || !can_store_acceptance(&self.context) {
            return BTreeSet::new();
        }
        let (withheld, error) = match self.exposed(link, source, names).await {
            Ok(exposed) => {
                let acceptance = format!("chronikctl link alter {} --accept-exposure", link.name);
                let rejection = reject(&self.context, &exposed, &acceptance).err();
                (exposed, rejection)
            }
            Err(error) => (names.iter().map(String::as_str).collect(), Some(error)),
        };
        round.errors.extend(error.map(|error| format!("{}; {}", error.message, error.remedy)));
        withheld.into_iter().collect()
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
