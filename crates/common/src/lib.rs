//! What `chronik-server` and `chronikctl` share: the client of the admin API, the commands that both programs have, their
//! output, and their handling of signals.

pub mod admin;
pub mod process;
pub mod record_text;
