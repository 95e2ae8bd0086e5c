//! `debug bundle`: collects diagnostics from every node into one archive, for a bug report. The nodes omit
//! secrets from their responses.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use chronik_admin_types::v1::{LIST_NODES, NODE_DEBUG_BUNDLE};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::process::signals;
use chronik_util::screen::line;
use clap::{Args, Subcommand};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;

use crate::support::call::{Call, help_end};
use crate::support::time;

/// The subcommands of `debug`.
#[derive(Debug, Clone, Subcommand)]
pub enum DebugCommand {
    /// Collect diagnostics from every node into one archive, for a bug report
    Bundle(BundleArgs),
}

/// The arguments of `debug bundle`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["debug bundle", "debug bundle --file incident-7.tar.gz"]))]
pub struct BundleArgs {
    /// Where to write the archive [default: chronik-debug-TIME.tar.gz]
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,
}

/// What was packed.
#[derive(Debug, Serialize)]
struct Packed {
    file: PathBuf,
    nodes: Vec<i32>,
    /// Nodes that delivered nothing, and why.
    missing: Vec<Missing>,
}

#[derive(Debug, Serialize)]
struct Missing {
    node_id: i32,
    reason: String,
}

/// A file of the archive.
struct Entry {
    name: String,
    content: Vec<u8>,
}

impl DebugCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Self::Bundle(args) = self;

        let client = call.client()?;
        let nodes: Vec<_> = client.fetch(&LIST_NODES, [], &[]).await?.into_views().collect();
        call.warn_if_stale(&client);
        let mut entries = vec![entry("nodes.json", &BTreeMap::from([("nodes", &nodes)]))?];
        if let Ok(health) = client.health_report().await {
            entries.push(entry("health.json", &health)?);
        }
        let (mut packed, mut missing) = (Vec::new(), Vec::new());
        for node in &nodes {
            match client.fetch_json(&NODE_DEBUG_BUNDLE, [&node.node_id.to_string()]).await {
                Ok(bundle) => {
                    entries.push(entry(&format!("node-{}.json", node.node_id), &bundle)?);
                    packed.push(node.node_id);
                }
                Err(error) => missing.push(Missing { node_id: node.node_id, reason: error.to_string() }),
            }
        }
        entries.push(entry("missing.json", &missing)?);
        let stamp = time::moment(chronik_util::now_ms()).replace([' ', ':'], "-");
        let file = args.file.unwrap_or_else(|| format!("chronik-debug-{stamp}.tar.gz").into());
        pack(&file, &entries)
            .map_err(|error| CommandError::Usage(format!("{} cannot be written: {error}", file.display())))?;
        let packed = Packed { file, nodes: packed, missing };
        let exit_code = u8::from(packed.nodes.is_empty());
        let names = || vec![packed.file.display().to_string()];
        Ok(call.report("DebugBundle", &packed, |_| render(&packed), names)?.with_exit_code(exit_code))
    }
}

fn entry(name: &str, content: &impl Serialize) -> Result<Entry, CommandError> {
    let content =
        serde_json::to_vec_pretty(content).map_err(|error| CommandError::Internal(error.to_string()))?;
    Ok(Entry { name: name.to_owned(), content })
}

/// Writes the archive. Only its owner can read it, because it shows how the cluster is built.
fn pack(path: &Path, entries: &[Entry]) -> io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt;
    signals::defer();
    let file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::default()));
    for Entry { name, content } in entries {
        let mut header = tar::Header::new_gnu();
        header.set_size(u64::try_from(content.len()).unwrap_or(u64::MAX));
        header.set_mode(0o600);
        archive.append_data(&mut header, format!("chronik-debug/{name}"), content.as_slice())?;
    }
    archive.into_inner()?.finish()?.sync_all()
}

fn render(packed: &Packed) -> String {
    let mut out = format!("{}: collected from {} nodes.\n", packed.file.display(), packed.nodes.len());
    for Missing { node_id, reason } in &packed.missing {
        line(&mut out, format_args!("  missing: node {node_id}: {reason}"));
    }
    out
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn an_archive_holds_what_was_packed_and_replaces_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("b.tar.gz");
        let entries = [entry("node-1.json", &serde_json::json!({ "node_id": 1 })).unwrap()];
        pack(&path, &entries).unwrap();
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(File::open(&path).unwrap()));
        let mut file = archive.entries().unwrap().next().unwrap().unwrap();
        assert_eq!(file.path().unwrap().to_str(), Some("chronik-debug/node-1.json"));
        let mut text = String::new();
        file.read_to_string(&mut text).unwrap();
        assert_eq!(text, "{\n  \"node_id\": 1\n}");
        assert_eq!(pack(&path, &entries).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
    }

    #[test]
    fn what_is_missing_is_reported() {
        let missing = vec![Missing { node_id: 3, reason: "no node answers".into() }];
        let packed = Packed { file: "b.tar.gz".into(), nodes: vec![1, 2], missing };
        insta::assert_snapshot!("bundle", render(&packed));
    }
}
