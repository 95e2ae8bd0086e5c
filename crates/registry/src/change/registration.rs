//! Adds versions: those whose id the registry chooses, and imported ones.

use std::sync::Arc;

use chronik_acl::Operation;
use chronik_formats::{Format, Schema, Validation};

use super::{Batch, check_subject};
use crate::limits::VERSIONS;
use crate::matching::{Search, stored_form};
use crate::parser::{Parser, check_size};
use crate::record::{Key, Value};
use crate::settings::has_rules;
use crate::{
    Authorizer, Candidate, Content, Deleted, Error, Feature, Import, Location, Metadata, Mode, Permission,
    Reference, Registration, SchemaId, Version,
};

impl Batch<'_> {
    pub(super) fn register(
        &mut self,
        candidate: &Candidate,
        expected: Option<Version>,
        authorizer: Authorizer<'_>,
    ) -> Result<Arc<Registration>, Error> {
        let (state, subject) = (self.state, &candidate.subject);
        let config = &state.config(Some(subject));
        let normalize = candidate.normalize || config.normalize == Some(true);
        let submitted = &state.submitted(candidate, Deleted::Exclude)?;

        // By naming the next version, a client makes an earlier schema the latest again.
        let hinted = submitted.property(Metadata::VERSION).and_then(|text| text.parse().ok()).map(Version);
        let is_repeated =
            expected.or(hinted).is_some_and(|named| state.next_version(subject, None) == Ok(named));
        // Serializers register their schema at each start, also while the registry is read-only.
        let search = Search { subject, submitted, config, deleted: Deleted::Exclude, normalize };
        if !is_repeated
            && let Some(found) = state.find(&search, authorizer)?
            && expected.is_none_or(|expected| expected == found.location.version)
        {
            return Ok(found.clone());
        }

        check_subject(subject)?;
        if state.writable(Some(subject))? == Mode::Import {
            return Err(Error::NotPermitted(format!(
                "Subject '{subject}' is in import mode: supply an id, or set its mode to READWRITE"
            )));
        }
        let latest = state.latest(subject, Deleted::Exclude).ok();
        let inherits_rules = latest.is_some_and(|latest| has_rules(latest.content.rule_set.as_ref()));
        if let Some(feature) = config.omitted_feature().or(inherits_rules.then_some(Feature::RuleSets)) {
            return Err(Error::NotPermitted(format!(
                "Subject '{subject}' uses {feature}, which Chronik's schema registry does not support: delete the \
                 configuration or the version that has them, or use another subject"
            )));
        }

        let metadata = state.new_metadata(subject, submitted.metadata.as_ref(), config);
        let level = config.level.unwrap_or_default();
        let protected = state.protected_versions(subject, metadata.as_ref(), config);
        let (schema, violations) = state.compare(submitted, &protected, level.directions(), authorizer)?;
        if !violations.is_empty() {
            return Err(Error::Incompatible { subject: subject.clone(), level, violations });
        }

        let mut content = Content { metadata, ..stored_form(submitted, &schema, normalize) };
        let numbered = content.metadata.as_mut().and_then(|own| own.properties.get_mut(Metadata::VERSION));
        let is_numbered = numbered.is_some();
        if let Some(number) = numbered {
            *number = state.next_version(subject, None)?.to_string();
        }
        let mut known = state.known_id(&content);
        if known.is_none() && !normalize {
            // An imported schema keeps its own spelling.
            let verbatim = Content { text: submitted.text.clone(), ..content.clone() };
            if let Some(id) = state.known_id(&verbatim) {
                (known, content) = (Some(id), verbatim);
            }
        }
        let version = state.next_version(subject, known.filter(|_| !is_numbered))?;
        if let Some(expected) = expected.filter(|expected| *expected != version) {
            return Err(Error::InvalidSchema(format!(
                "the next version of subject '{subject}' is {version}, not {expected}. Read its latest version again"
            )));
        }
        let id = known.map_or_else(|| state.next_id(), Ok)?;
        self.add(Location::new(subject, version), id, Arc::new(content))
    }

    pub(super) fn import(
        &mut self,
        import: &Import,
        authorizer: Authorizer<'_>,
    ) -> Result<Arc<Registration>, Error> {
        let Import { candidate, id, version, force } = import;
        let (state, subject, id) = (self.state, &candidate.subject, *id);
        check_subject(subject)?;
        if id.0 < 1 {
            return Err(Error::BadRequest(format!("The id {id} is invalid: use a number from 1")));
        }
        if let Some(version) = version.filter(|version| version.0 < 1) {
            return Err(Error::InvalidVersion(version.to_string()));
        }
        let content = self.imported_content(import, authorizer)?;
        let same = |found: &&Arc<Registration>| {
            found.id == id && version.is_none_or(|n| n == found.location.version)
        };
        if let Some(found) = state.versions(subject, Deleted::Exclude).find(same) {
            return Ok(found.clone());
        }

        let location =
            Location::new(subject, version.map_or_else(|| state.next_version(subject, Some(id)), Ok)?);
        if content.references.iter().any(|reference| reference.target() == location) {
            return Err(Error::InvalidSchema(format!(
                "as {location}, it would refer to itself. Choose another version"
            )));
        }
        let is_forced = *force && state.target_id(&location).is_none();
        if !state.keeps_referrers(&location, Some(id)) && !is_forced {
            return Err(Error::NotPermitted(format!(
                "Other schemas refer to {location}, and id {id} may change their meaning: choose another version, or \
                 delete them permanently. If that version was lost, set force=true"
            )));
        }
        if let Some(replaced) = state.at(&location).filter(|replaced| replaced.id != id) {
            Permission::on(Operation::Delete, subject).require(authorizer)?;
            self.retire_ids(&[replaced]);
        }
        self.add(location, id, content)
    }

    /// Puts a version back as it was, unless its id or its references would change their meaning.
    pub(super) fn restore(
        &mut self,
        earlier: &Registration,
        authorizer: Authorizer<'_>,
    ) -> Result<(), Error> {
        let (state, Registration { location, id, content, deleted, .. }) = (self.state, earlier);
        state.writable(Some(&location.subject))?;
        for target in content.references.iter().map(Reference::target) {
            if !deleted && state.at(&target).is_none_or(|found| found.deleted) {
                return Err(Error::MissingReference(target));
            }
        }
        let has_same_meaning = match state.with_id(*id).next() {
            Some(stored) => stored.content == *content,
            None => state.retired_fingerprint(*id) == Some(&state.fingerprint(content)),
        };
        if !has_same_meaning || !state.keeps_referrers(location, Some(*id)) {
            return Err(Error::NotPermitted(format!(
                "The {location} cannot get id {id} again, because its references or referrers have changed: register \
                 the schema anew"
            )));
        }
        if let Some(replaced) = state.at(location).filter(|replaced| replaced.id != *id) {
            Permission::on(Operation::Delete, &location.subject).require(authorizer)?;
            self.retire_ids(&[replaced]);
        }
        self.store(Arc::new(earlier.clone()));
        Ok(())
    }

    /// Returns the content to store, unless the id has or may have had another meaning.
    fn imported_content(&self, import: &Import, authorizer: Authorizer<'_>) -> Result<Arc<Content>, Error> {
        let (state, id) = (self.state, import.id);
        let submitted = state.submitted(&import.candidate, Deleted::Include)?;
        let parse = |content: &Content| Parser::new(state, authorizer).parse(content, Validation::Lenient);
        let schema = parse(&submitted)?;
        let printed = stored_form(&submitted, &schema, import.candidate.normalize);
        let taken = || {
            Error::NotPermitted(format!(
                "Overwriting schema {id} is not permitted: the id stands for another schema, which clients may have \
                 cached. Choose another id"
            ))
        };
        if let Some(first) = state.with_id(id).next() {
            let stored = &first.content;
            let respelled =
                |parsed: Schema| stored_form(stored, &parsed, import.candidate.normalize) == printed;
            let is_equal = **stored == submitted || parse(stored).is_ok_and(respelled);
            return if is_equal { Ok(stored.clone()) } else { Err(taken()) };
        }
        if let Some(retired) = state.retired_fingerprint(id) {
            let original =
                [submitted, printed].into_iter().find(|content| state.fingerprint(content) == *retired);
            return original.map(Arc::new).ok_or_else(taken);
        }
        if id <= state.counter().floor && !import.force {
            return Err(Error::NotPermitted(format!(
                "The id {id} may have stood for another schema before the registry was restored or migrated. If it \
                 did not, set force=true"
            )));
        }
        // The text of a Protobuf schema has at least one of these, and base64 has none.
        let is_descriptor = submitted.format == Format::Protobuf && !submitted.text.contains([';', '{']);
        Ok(Arc::new(if is_descriptor || import.candidate.normalize { printed } else { submitted }))
    }

    fn add(
        &mut self,
        location: Location,
        id: SchemaId,
        content: Arc<Content>,
    ) -> Result<Arc<Registration>, Error> {
        check_size(&content)?;
        let subject = &location.subject;
        if self.state.at(&location).is_none()
            && self.state.versions(subject, Deleted::Include).count() >= VERSIONS
        {
            return Err(Error::NotPermitted(format!(
                "Subject '{subject}' has {VERSIONS} versions: delete some of them permanently"
            )));
        }
        let stored = self.state.with_id(id).next();
        let guid = stored.map_or_else(|| content.guid(), |stored| stored.guid);
        // The GUID ignores the format and the boundaries between the parts, and MD5 has collisions.
        if stored.is_none() && self.state.with_guid(guid).any(|other| other.content != content) {
            return Err(Error::InvalidSchema(format!(
                "a different schema has the same GUID, {guid}. Add a description or other metadata to this one"
            )));
        }
        let registration = Arc::new(Registration { location, id, guid, content, deleted: false });
        self.store(registration.clone());
        Ok(registration)
    }

    fn store(&mut self, registration: Arc<Registration>) {
        let (location, id) = (registration.location.clone(), registration.id);
        self.count(id);
        self.put(&Key::Schema(location.clone()), &Value::Schema(registration));
        self.remove(&Key::RetiredVersion(location));
        self.remove(&Key::RetiredId(id));
    }
}
