//! The three steps that replace all keys and CAs, and their reports.
//!
//! Must never: suggest that an old key is rejected while its CA is trusted.

use chronik_common::admin::command::CommandError;
use chronik_util::CommandLine;

use super::folder::{Folder, Keys};

pub(super) fn add_authorities(folder: &Folder) -> Result<String, CommandError> {
    Ok(format!(
        "Added the new CAs, in {}: {}.\nCopy these files to all nodes and clients. Then replace the keys:\n  {}\n",
        folder.0.display(),
        folder.add_authorities()?.join(", "),
        command(folder, "--new-keys")
    ))
}

pub(super) fn replace_keys(folder: &Folder, days: u32) -> Result<String, CommandError> {
    let renewed = folder.renew(days, Keys::Replace)?.join(", ");
    let skipped = match folder.clients_without_key()?.join(", ") {
        none if none.is_empty() => none,
        names => format!(
            "Not renewed, because their keys are elsewhere: {names}. Delete each, and use \"cert create --client\".\n"
        ),
    };
    let next = if folder.trusts_old_authority()? {
        format!(
            "The old keys are accepted until you then drop the old CAs:\n  {}",
            command(folder, "--drop-old-ca")
        )
    } else {
        format!(
            "The old keys are accepted until their certificates expire. If one has leaked, replace the CAs:\n  {}",
            command(folder, "--add-ca")
        )
    };
    Ok(format!(
        "Renewed for {days} days with new keys, in {}: {renewed}.\n{skipped}\
         Copy each certificate and its key to where they are used.\n{next}\n",
        folder.0.display()
    ))
}

pub(super) fn drop_old_authorities(folder: &Folder) -> Result<String, CommandError> {
    Ok(format!(
        "Removed the old CAs, in {}: {}.\nCopy these files to all nodes and clients, which then reject the old keys.\n\
         Open connections are not checked again: to end them, restart the nodes one at a time.\n",
        folder.0.display(),
        folder.drop_old_authorities()?.join(", ")
    ))
}

fn command(folder: &Folder, step: &'static str) -> CommandLine {
    CommandLine::new("chronikctl cert renew").words(step).option("--dir", folder.0.display())
}
