//! Records which cluster wrote each object of the store. Clusters run in turn, so every change belongs to
//! the one that has just run.

use std::collections::BTreeMap;

use chronik_archive::Object;
use futures::FutureExt;

use super::world::SiteId;
use crate::store::SharedStore;

#[derive(Default)]
pub struct Owners {
    objects: BTreeMap<String, (Object, SiteId)>,
    /// The store's number of messages at the last listing.
    messages: u64,
}

impl Owners {
    /// Attributes the latest changes to `site`. Returns the names and owners of the other clusters' objects
    /// that it has deleted or overwritten. Writing an empty object again changes nothing.
    pub fn update(&mut self, store: &SharedStore, site: SiteId) -> Vec<(String, SiteId)> {
        if std::mem::replace(&mut self.messages, store.messages()) == self.messages {
            return Vec::new();
        }
        let listing = store.objects.list("").now_or_never().and_then(Result::ok);
        let mut lost = std::mem::take(&mut self.objects);
        for object in listing.expect("a store in memory responds at once") {
            let is_same =
                lost.get(&object.name).is_some_and(|(old, _)| *old == object || old.size + object.size == 0);
            let unchanged = if is_same { lost.remove(&object.name) } else { None };
            self.objects.insert(object.name.clone(), unchanged.unwrap_or((object, site)));
        }
        lost.into_iter().map(|(name, (_, owner))| (name, owner)).filter(|(_, owner)| *owner != site).collect()
    }
}
