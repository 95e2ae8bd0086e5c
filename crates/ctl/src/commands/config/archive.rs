//! The archive of one host. Unpacked as root in `/`, it has the owners and modes that the Debian package expects.
//!
//! Must never: contain the key of a CA or of another host.

use std::io;
use std::path::Path;

use chronik_config::{CLUSTER_CONFIG_FILE, SERVICE_VARIABLES_FILE};
use flate2::Compression;
use flate2::write::GzEncoder;
use tar::{Builder, EntryType, Header};

use crate::commands::cert::ON_A_HOST;

/// The files of a host's directory of certificates, with their modes.
const TLS_FILES: [(&str, u32); 6] = [
    ("ca.pem", 0o644),
    ("nodes-ca.pem", 0o644),
    ("server.pem", 0o644),
    ("server.key", 0o640),
    ("node.pem", 0o644),
    ("node.key", 0o640),
];

/// `certificates` is the host's own directory.
pub(super) fn build(configuration: &str, first_key: &str, certificates: &Path) -> io::Result<Vec<u8>> {
    let mut archive = Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    let mut add = |path: &str, kind, group, mode, content: &[u8]| {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_size(content.len() as u64);
        header.set_mode(mode);
        // A host whose clock is behind would warn of a time in the future.
        header.set_mtime((chronik_util::now_ms() / 1000 - 86_400).unsigned_abs());
        // tar prefers the names. If the package has not created the group yet, only root can read the keys.
        header.set_uid(0);
        header.set_gid(0);
        header.set_username("root")?;
        header.set_groupname(group)?;
        archive.append_data(&mut header, path.trim_start_matches('/'), content)
    };
    add(CLUSTER_CONFIG_FILE, EntryType::Regular, "root", 0o644, configuration.as_bytes())?;
    let variables = format!("CHRONIK_ADMIN_API_KEY={first_key}\n");
    add(SERVICE_VARIABLES_FILE, EntryType::Regular, "root", 0o600, variables.as_bytes())?;
    add(ON_A_HOST, EntryType::Directory, "root", 0o755, &[])?;
    for (name, mode) in TLS_FILES {
        add(
            &format!("{ON_A_HOST}/{name}"),
            EntryType::Regular,
            "chronik",
            mode,
            &std::fs::read(certificates.join(name))?,
        )?;
    }
    archive.into_inner()?.finish()
}
