//! The cluster link: what is read from a source cluster, and what is made of it. `links` runs it on a node, and
//! the README has the design.
//!
//! | module | subject |
//! |---|---|
//! | [`source`] | the requests to the source; the only module that does I/O |
//! | [`cursor`], [`entries`] | where a partition is fetched, and the log entries that a response becomes |
//! | [`progress`], [`throttle`] | lag, errors and suspected faults; the rate limit |
//! | [`selection`], [`settings`], [`acls`], [`quotas`] | what is copied besides records |
//! | [`omission`] | the objects that are not copied, and which keys may see them |
//! | [`checksums`], [`comparison`] | verification |
//! | [`inventory`], [`visibility`] | the topics, partitions and offsets that the copy lacks; what the source may hide |
//! | [`promotion`] | what prevents a promotion |
//! | [`views`] | the responses of the admin API |

pub mod acls;
pub mod checksums;
pub mod comparison;
pub mod credentials;
pub mod cursor;
pub mod entries;
pub mod epochs;
pub mod inventory;
pub mod omission;
pub mod principals;
pub mod progress;
pub mod promotion;
pub mod quotas;
#[cfg(test)]
mod samples;
pub mod selection;
pub mod settings;
pub mod source;
pub mod throttle;
pub mod views;
pub mod visibility;

use std::fmt::Display;

use chronik_util::screen::visible;

use omission::{Omission, Resource};

/// The most bytes of a text from the source that are kept.
const MAX_TEXT: usize = 400;

/// Makes a text that comes in part from the source safe to log and to show.
pub fn shown(text: impl Display) -> String {
    let text = text.to_string();
    visible(&text[..text.floor_char_boundary(MAX_TEXT)]).into_owned()
}

/// Lists an object as not copied. Every key may see the entry, so it must not name an ACL or a user.
pub fn not_copied(object: impl Display, reason: impl Display) -> Omission {
    Omission::new(Resource::Public, object, reason)
}
