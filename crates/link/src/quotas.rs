//! Which of the source's quotas a link sets here.
//!
//! Must never: change a limit that an operator has set here, or throttle this cluster's own clients by a default.

use chronik_metadata::MetadataImage;
use chronik_metadata::link::Link;
use chronik_quota::{QuotaChange, Quotas};

use crate::omission::Omission;
use crate::{not_copied, principals};

/// Returns the changes to make, and what is left out.
pub fn plan(image: &MetadataImage, link: &Link, source: &Quotas) -> (Vec<QuotaChange>, Vec<Omission>) {
    let source = &principals::quotas(link, source);
    let has_own_topics = image.topics().any(|topic| {
        let is_linked = image.linked(&topic.id).is_some_and(|linked| linked.link == link.id);
        !(topic.internal || is_linked || link.promoted.contains_key(&topic.name))
    });
    let (mut changes, mut left_out) = (Vec::new(), Vec::new());
    let gone = link.quotas.iter().flat_map(|(entity, limits)| limits.keys().map(move |key| (entity, *key)));
    let gone = gone.filter(|(entity, key)| source.limit(entity, *key).is_none());
    let present = source.iter().flat_map(|(entity, limits)| limits.keys().map(move |key| (entity, *key)));
    for (entity, key) in present.chain(gone) {
        let [limit, here, copied] =
            [source, &**image.quotas(), &link.quotas].map(|all| all.limit(entity, key));
        if limit == copied || limit == here {
            continue;
        }
        let object = format!("quota {} of {entity}", key.name());
        if here != copied {
            left_out.push(not_copied(object, "it has been set differently here"));
        } else if copied.is_none() && has_own_topics && entity.parts().all(|(_, name)| name.is_none()) {
            left_out.push(not_copied(object, "a default would also throttle this cluster's own clients"));
        } else {
            changes.push(QuotaChange { entity: entity.clone(), key, limit });
        }
    }
    (changes, left_out)
}

#[cfg(test)]
mod tests {
    use chronik_metadata::Command;
    use chronik_metadata::link::LinkChange;
    use chronik_quota::Entity;

    use super::*;
    use crate::samples::{LINK, image};

    fn rate(user: Option<&str>, limit: Option<f64>) -> QuotaChange {
        let entity = Entity::new([("user".to_owned(), user.map(str::to_owned))]).unwrap();
        QuotaChange::new(entity, "producer_byte_rate", limit).unwrap()
    }

    #[test]
    fn users_that_are_mapped_to_one_give_it_their_highest_limit() {
        let image = image(&["orders"], &[]);
        let (mut link, mut source) = (Link::clone(image.link(&LINK).unwrap()), Quotas::default());
        for (user, limit) in [("a", 1.0), ("b", 3.0), ("c", 2.0)] {
            link.options.principals.insert(format!("User:{user}"), "User:shop".into());
            source.make(rate(Some(user), Some(limit)));
        }
        assert_eq!(plan(&image, &link, &source).0, [rate(Some("shop"), Some(3.0))]);
    }

    #[test]
    fn copied_limits_follow_the_source_and_local_ones_stay() {
        let mut image = image(&["orders"], &["own"]);
        let copied = vec![rate(Some("follows"), Some(1.0)), rate(Some("gone"), Some(1.0))];
        image.apply(LinkChange::CopyQuotas(LINK, copied).into()).unwrap();
        image.apply(Command::AlterQuotas { changes: vec![rate(Some("local"), Some(1.0))] }).unwrap();
        let mut source = Quotas::default();
        for user in [Some("follows"), Some("local"), None] {
            source.make(rate(user, Some(2.0)));
        }
        let (changes, left_out) = plan(&image, image.link(&LINK).unwrap(), &source);
        assert_eq!(changes, [rate(Some("follows"), Some(2.0)), rate(Some("gone"), None)]);
        assert_eq!(left_out.len(), 2);
    }
}
