//! The folder with the CAs of a cluster and the certificates that they have signed: one folder for each host,
//! and two files for each client. The names tell who signed a certificate and who shows it.
//!
//! The `.pem` file of a CA has all trusted CAs of its purpose, and its `.key` file selects the one that signs. A CA that
//! is trusted but does not sign yet has its key in a `.next.key` file.
//!
//! Must never: overwrite a private key unless new keys were requested; sign an old key with the next CA; let others read
//! a key.

use std::io;
use std::path::{Path, PathBuf};

use chronik_common::admin::command::CommandError;
use chronik_tls::authority::{Authority, AuthorityError, Holder, Side, new_key};
use chronik_tls::{hosts, pem};
use rustls::pki_types::ServerName;

use super::nodes::Node;
use crate::support::files::{Put, put, unusable};

/// A CA: the name of its files, its own name, and what it signs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Signer {
    file: &'static str,
    purpose: &'static str,
    does: &'static str,
}

/// Signs the certificates that clients see, and those of clients.
const CLIENTS: Signer = Signer {
    file: "ca",
    purpose: "Chronik",
    does: "signs client-facing certificates: give it to clients, chronikctl and Prometheus",
};
/// Signs only the certificates that nodes show to each other.
const NODES: Signer = Signer {
    file: "nodes-ca",
    purpose: "Chronik nodes",
    does: "signs only the certificates used between nodes",
};
/// The names of a node's certificates in the folder of its host.
const SERVER: &str = "server";
const NODE: &str = "node";

/// The ending of the key of a CA that does not sign yet.
const NEXT_KEY: &str = "next.key";

/// Whether a renewal replaces the private keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keys {
    Keep,
    Replace,
}

/// The folder with everything that was signed.
pub(super) struct Folder(pub PathBuf);

/// A certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    /// The path of both files in the folder, without their endings.
    file: String,
    name: String,
    hosts: Vec<String>,
    side: Side,
    signer: Signer,
}

/// The certificates that were made, and those that existed already, by the names of their files.
#[derive(Debug, Default)]
pub(super) struct Made {
    pub new: Vec<String>,
    pub kept: Vec<String>,
    /// The new CAs: the name of their files without the ending, and what they sign.
    pub authorities: Vec<(&'static str, &'static str)>,
}

impl Entry {
    /// Returns the certificate that a node shows to clients, and the one that it shows to other nodes.
    pub(super) fn of_node(node: &Node) -> Result<[Self; 2], CommandError> {
        for host in node.for_nodes.iter().chain(&node.for_clients) {
            // A certificate may be for all names below a domain.
            if ServerName::try_from(host.strip_prefix("*.").unwrap_or(host)).is_err() {
                let text =
                    format!("cannot issue a certificate for \"{host}\": not a host name or an IP address");
                return Err(CommandError::Usage(text));
            }
        }
        let entry = |file, hosts: &[String], side, signer| Self {
            file: format!("{}/{file}", node.name),
            name: node.name.clone(),
            hosts: hosts.to_vec(),
            side,
            signer,
        };
        Ok([
            entry(SERVER, &node.for_clients, Side::Server, CLIENTS),
            entry(NODE, &node.for_nodes, Side::Both, NODES),
        ])
    }

    pub(super) fn of_client(name: &str) -> Result<Self, CommandError> {
        let is_taken =
            [CLIENTS, NODES].iter().any(|signer| name.strip_suffix(".next").unwrap_or(name) == signer.file);
        let is_file = !name.is_empty() && !name.starts_with(['.', '-']);
        if is_taken || !is_file || name.chars().any(|c| c == '/' || c.is_control()) || name.len() > 64 {
            let text = format!("\"{name}\" is not a valid client name: it must be usable as a file name");
            return Err(CommandError::Usage(text));
        }
        let name = name.to_owned();
        Ok(Self { file: name.clone(), name, hosts: Vec::new(), side: Side::Client, signer: CLIENTS })
    }

    fn sign(&self, by: &Authority, key: &str, days: u32) -> Result<String, AuthorityError> {
        by.sign(&Holder { name: &self.name, hosts: &self.hosts, side: self.side }, key, days)
    }
}

impl Folder {
    /// Makes the certificates that do not exist yet.
    pub(super) fn create(&self, entries: Vec<Entry>, days: u32) -> Result<Made, CommandError> {
        let mut made = Made::default();
        let (mut of_clients, mut of_nodes) = (Vec::new(), Vec::new());
        for entry in entries {
            let name = format!("{}.pem", entry.file);
            match self.lacking(entry)? {
                None => made.kept.push(name),
                Some(entry) if entry.signer == CLIENTS => of_clients.push(entry),
                Some(entry) => of_nodes.push(entry),
            }
        }
        for (signer, entries) in [(CLIENTS, of_clients), (NODES, of_nodes)] {
            if entries.is_empty() {
                continue;
            }
            if !self.at(signer.file, "pem").exists() {
                self.found(signer)?;
                made.authorities.push((signer.file, signer.does));
            }
            let authority = self.authority(signer, "key")?;
            for entry in entries {
                let (certificate, key) = (self.at(&entry.file, "pem"), self.key(&entry.file)?);
                let signed = entry.sign(&authority, &key, days).map_err(|e| unusable(&certificate, &e))?;
                put(&certificate, &signed, Put::Replace)?;
                made.new.push(format!("{}.pem", entry.file));
            }
        }
        Ok(made)
    }

    /// Returns the certificate that has to be signed: a new one, or an existing one to which hosts are added. Returns
    /// `None` if the existing one is for all hosts already.
    fn lacking(&self, mut entry: Entry) -> Result<Option<Entry>, CommandError> {
        let certificate = self.at(&entry.file, "pem");
        if !certificate.exists() {
            return Ok(Some(entry));
        }
        let known = hosts_in(&certificate)?;
        if entry.hosts.iter().all(|host| known.contains(host)) {
            return Ok(None);
        }
        entry.hosts.extend(known);
        entry.hosts.sort();
        entry.hosts.dedup();
        Ok(Some(entry))
    }

    /// Puts the certificates of the CAs into the folder of each host, which then has everything that its node
    /// needs.
    pub(super) fn complete(&self, nodes: &[Node]) -> Result<(), CommandError> {
        for (node, signer) in nodes.iter().flat_map(|node| [(node, CLIENTS), (node, NODES)]) {
            let certificate = read(&self.at(signer.file, "pem"))?;
            put(&self.at(&format!("{}/{}", node.name, signer.file), "pem"), &certificate, Put::Replace)?;
        }
        Ok(())
    }

    /// Signs all certificates again, and returns their names. With new keys, the next CAs replace the present ones.
    pub(super) fn renew(&self, days: u32, keys: Keys) -> Result<Vec<String>, CommandError> {
        let entries = self.entries()?;
        if entries.is_empty() {
            let text =
                format!("there is no certificate in {}; create some with \"cert create\"", self.0.display());
            return Err(CommandError::Usage(text));
        }
        let successors = if keys == Keys::Replace { self.with_successor() } else { Vec::new() };
        let mut signed = Vec::new();
        for signer in [CLIENTS, NODES] {
            let of_signer: Vec<_> = entries.iter().filter(|entry| entry.signer == signer).collect();
            if of_signer.is_empty() {
                continue;
            }
            let authority =
                self.authority(signer, if successors.contains(&signer) { NEXT_KEY } else { "key" })?;
            for entry in of_signer {
                let certificate = self.at(&entry.file, "pem");
                let key = match keys {
                    Keys::Keep => read(&self.at(&entry.file, "key"))?,
                    Keys::Replace => generate_key()?,
                };
                let text = entry.sign(&authority, &key, days).map_err(|e| unusable(&certificate, &e))?;
                signed.push((&entry.file, key, text));
            }
        }
        // All or none: an error is found before any file is replaced.
        for (file, key, text) in &signed {
            if keys == Keys::Replace {
                put(&self.at(file, "key"), key, Put::ReplaceSecret)?;
            }
            put(&self.at(file, "pem"), text, Put::Replace)?;
        }
        // The CAs change last, so that an interrupted run can be repeated.
        for signer in successors {
            let next = self.at(signer.file, NEXT_KEY);
            std::fs::rename(&next, self.at(signer.file, "key")).map_err(|error| unusable(&next, &error))?;
        }
        Ok(signed.into_iter().map(|(file, ..)| format!("{file}.pem")).collect())
    }

    /// Adds a successor to the file of each CA, unless it has one that does not sign yet. Returns the names of the files.
    pub(super) fn add_authorities(&self) -> Result<Vec<String>, CommandError> {
        let mut files = Vec::new();
        for signer in self.signers()? {
            let (path, key) = (self.at(signer.file, "pem"), self.key(&format!("{}.next", signer.file))?);
            let mut trusted = read(&path)?;
            if Authority::open(&trusted, &key).is_err() {
                let next =
                    Authority::create(signer.purpose, &key).map_err(|error| unusable(&path, &error))?;
                trusted = format!("{}\n{}", trusted.trim_end(), next.pem());
            }
            files.extend(self.trust(signer, &trusted)?);
        }
        Ok(files)
    }

    /// Leaves only the CA that signs in the file of each CA. Returns the names of the files.
    pub(super) fn drop_old_authorities(&self) -> Result<Vec<String>, CommandError> {
        if !self.with_successor().is_empty() {
            let text = "the old CAs still sign the certificates; run \"cert renew --new-keys\" first";
            return Err(CommandError::Usage(text.into()));
        }
        if !self.trusts_old_authority()? {
            let text = format!("{} has no old CA; begin with \"cert renew --add-ca\"", self.0.display());
            return Err(CommandError::Usage(text));
        }
        let open = |signer| Ok((signer, self.authority(signer, "key")?));
        let signing: Vec<_> = self.signers()?.into_iter().map(open).collect::<Result<_, CommandError>>()?;
        let mut files = Vec::new();
        for (signer, authority) in signing {
            files.extend(self.trust(signer, authority.pem())?);
        }
        Ok(files)
    }

    /// Whether the file of a CA has more than one certificate.
    pub(super) fn trusts_old_authority(&self) -> Result<bool, CommandError> {
        for signer in self.signers()? {
            let path = self.at(signer.file, "pem");
            if pem::certificates(&path).map_err(|error| CommandError::Usage(error.to_string()))?.len() > 1 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the client certificates that cannot be renewed, because their keys are elsewhere.
    pub(super) fn clients_without_key(&self) -> Result<Vec<String>, CommandError> {
        let lacks_key = |client: &str| Entry::of_client(client).is_ok() && !self.at(client, "key").exists();
        Ok(names(&self.0)?
            .into_iter()
            .filter(|name| name.strip_suffix(".pem").is_some_and(lacks_key))
            .collect())
    }

    /// Returns the CAs that exist.
    fn signers(&self) -> Result<Vec<Signer>, CommandError> {
        let signers: Vec<_> =
            [CLIENTS, NODES].into_iter().filter(|it| self.at(it.file, "pem").exists()).collect();
        if signers.is_empty() {
            let text = format!("there is no CA in {}; pass its directory to --dir", self.0.display());
            return Err(CommandError::Usage(text));
        }
        Ok(signers)
    }

    fn with_successor(&self) -> Vec<Signer> {
        [CLIENTS, NODES].into_iter().filter(|signer| self.at(signer.file, NEXT_KEY).exists()).collect()
    }

    /// Replaces the hosts' copies of the file of a CA, and then the file. Returns their names.
    fn trust(&self, signer: Signer, trusted: &str) -> Result<Vec<String>, CommandError> {
        let name = format!("{}.pem", signer.file);
        let copies = names(&self.0)?.into_iter().map(|host| format!("{host}/{name}"));
        let mut files: Vec<_> = copies.filter(|copy| self.0.join(copy).exists()).collect();
        files.push(name);
        for file in &files {
            put(&self.0.join(file), trusted, Put::Replace)?;
        }
        Ok(files)
    }

    /// Returns the certificates that exist, each for the hosts that it names.
    fn entries(&self) -> Result<Vec<Entry>, CommandError> {
        let mut entries = Vec::new();
        for name in names(&self.0)? {
            if self.0.join(&name).is_dir() {
                for (file, side, signer) in [(SERVER, Side::Server, CLIENTS), (NODE, Side::Both, NODES)] {
                    let file = format!("{name}/{file}");
                    let certificate = self.at(&file, "pem");
                    if certificate.exists() {
                        let hosts = hosts_in(&certificate)?;
                        entries.push(Entry { file, name: name.clone(), hosts, side, signer });
                    }
                }
            } else if let Some(client) = name.strip_suffix(".pem")
                && let Ok(entry) = Entry::of_client(client)
                // A certificate without its key is a copy, or the key has moved to the client, whose owner then asks
                // for a new one.
                && self.at(client, "key").exists()
            {
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    fn found(&self, signer: Signer) -> Result<(), CommandError> {
        let (certificate, key) = (self.at(signer.file, "pem"), self.key(signer.file)?);
        let authority = Authority::create(signer.purpose, &key).map_err(|e| unusable(&certificate, &e))?;
        put(&certificate, authority.pem(), Put::Once)
    }

    /// Opens the CA whose key is in the file with this ending.
    fn authority(&self, signer: Signer, ending: &str) -> Result<Authority, CommandError> {
        let (certificate, key) = (self.at(signer.file, "pem"), self.at(signer.file, ending));
        Authority::open(&read(&certificate)?, &read(&key)?).map_err(|error| unusable(&certificate, &error))
    }

    /// Returns the private key, which is created if there is none.
    fn key(&self, file: &str) -> Result<String, CommandError> {
        let path = self.at(file, "key");
        if !path.exists() {
            put(&path, &generate_key()?, Put::Secret)?;
        }
        read(&path)
    }

    fn at(&self, file: &str, ending: &str) -> PathBuf {
        self.0.join(format!("{file}.{ending}"))
    }
}

fn generate_key() -> Result<String, CommandError> {
    new_key().map_err(|error| CommandError::Internal(error.to_string()))
}

fn names(folder: &Path) -> Result<Vec<String>, CommandError> {
    let list = || -> io::Result<Vec<String>> {
        let names =
            std::fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
        names.collect()
    };
    let mut names = list().map_err(|error| unusable(folder, &error))?;
    names.sort();
    Ok(names)
}

fn read(path: &Path) -> Result<String, CommandError> {
    chronik_util::text_file::read(path).map_err(|error| unusable(path, &error))
}

fn hosts_in(certificate: &Path) -> Result<Vec<String>, CommandError> {
    let own = pem::certificates(certificate).map_err(|error| CommandError::Usage(error.to_string()))?;
    Ok(own.first().map_or_default(hosts))
}
