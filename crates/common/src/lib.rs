//! What `chronik-server` and `chronikctl` share: the client of the admin API, the commands that both programs have, and
//! their output.

pub mod admin;
pub mod record_text;
