//! Reads `.proto` files and descriptor sets with their imports, and links them.
//!
//! Must never: read more than [`MAX_BYTES`], or follow an import twice.

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use chronik_util::text_file;
use prost::Message;
use prost_reflect::FileDescriptor;
use prost_reflect::prost_types::{FileDescriptorProto, FileDescriptorSet};

use super::{Linker, is_built_in, parse_text};

/// The size of all files together.
const MAX_BYTES: u64 = 16 << 20;
/// The most files, including those in descriptor sets. Linking takes quadratic time in their number.
const MAX_FILES: usize = 512;

/// Where a file is.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Location {
    /// At this canonical path.
    Disk(PathBuf),
    /// In a descriptor set, with this name.
    Set(String),
}

struct Loader {
    /// The directories in which imports are looked for, in order.
    directories: Vec<PathBuf>,
    /// The files of the descriptor sets, by name.
    sets: HashMap<String, FileDescriptorProto>,
    linker: Linker,
    /// The files whose imports are being loaded.
    open: HashSet<Location>,
    /// The index in the pool of each file that has been linked.
    linked: HashMap<Location, usize>,
    /// The first import that was not found, and the file that has it. It is an error only if a type is missing.
    missing: Option<(String, String)>,
    remaining_bytes: u64,
}

/// Links the files. Returns the first of them; for a descriptor set, its last file.
pub(super) fn load(paths: &[PathBuf], import_paths: &[PathBuf]) -> Result<FileDescriptor> {
    if let Some(path) = import_paths.iter().find(|path| !path.is_dir()) {
        bail!("--proto-path {} is not a directory; check the path", path.display());
    }
    let own = paths.iter().filter_map(|path| path.parent()).map(Path::to_path_buf);
    let mut loader = Loader {
        directories: import_paths.iter().cloned().chain(own).chain([PathBuf::new()]).collect(),
        sets: HashMap::new(),
        linker: Linker::new()?,
        open: HashSet::new(),
        linked: HashMap::new(),
        missing: None,
        remaining_bytes: MAX_BYTES,
    };
    let mut roots = Vec::new();
    for path in paths {
        if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("proto")) {
            roots.push(Location::Disk(path.canonicalize().map_err(|error| unreadable(path, &error))?));
        } else {
            roots.extend(loader.read_set(path)?.into_iter().rev().map(Location::Set));
        }
    }
    for root in &roots {
        loader.link(root)?;
    }
    let first = roots.first().and_then(|root| loader.linked.get(root));
    let first = first.and_then(|index| loader.linker.pool.files().nth(*index));
    first.context("the files have only built-in types; pass your own schema with --proto")
}

impl Loader {
    /// Returns the names of the files in a descriptor set.
    fn read_set(&mut self, path: &Path) -> Result<Vec<String>> {
        let set = FileDescriptorSet::decode(self.read(path)?.as_slice()).ok();
        let set = set.filter(|set| !set.file.is_empty() && set.file.iter().all(|file| file.name.is_some()));
        let set = set.with_context(|| format!("{} is not a descriptor set; write one with protoc --include_imports --descriptor_set_out, or pass a \
                 file whose name ends in .proto",
                path.display()))?;
        let mut names = Vec::new();
        for file in set.file.into_iter().filter(|file| !is_built_in(file.name())) {
            names.push(file.name().to_owned());
            self.sets.entry(file.name().to_owned()).or_insert(file);
        }
        Ok(names)
    }

    /// Links a file after its imports. [`MAX_FILES`] limits the recursion.
    fn link(&mut self, location: &Location) -> Result<()> {
        if self.linked.contains_key(location) {
            return Ok(());
        }
        let name = match location {
            Location::Disk(path) => path.display().to_string(),
            Location::Set(name) => name.clone(),
        };
        if !self.open.insert(location.clone()) {
            bail!("{name} imports itself, directly or through other files; remove the cycle");
        }
        if self.open.len() + self.linked.len() > MAX_FILES {
            bail!("the schema has more than {MAX_FILES} files; pass only those that the records need");
        }
        let file = match location {
            Location::Disk(path) => self.parse(path)?,
            Location::Set(name) => self.sets.get(name).cloned().unwrap_or_default(),
        };
        for import in file.dependency.iter().filter(|import| !is_built_in(import)) {
            match self.find(import) {
                Some(location) => self.link(&location)?,
                None => drop(self.missing.get_or_insert_with(|| (import.clone(), name.clone()))),
            }
        }
        let index = self.linker.pool.files().len();
        self.linker.add(file).map_err(|error| match &self.missing {
            Some((import, importer)) => anyhow!(
                "{name}: {error}; the import \"{import}\" of {importer} was not found: pass the directory that has it \
                 with --proto-path"
            ),
            None => anyhow!("{name}: {error}"),
        })?;
        self.open.remove(location);
        self.linked.insert(location.clone(), index);
        Ok(())
    }

    fn find(&self, import: &str) -> Option<Location> {
        if self.sets.contains_key(import) {
            return Some(Location::Set(import.to_owned()));
        }
        let path =
            self.directories.iter().map(|directory| directory.join(import)).find(|path| path.is_file())?;
        path.canonicalize().ok().map(Location::Disk)
    }

    fn parse(&mut self, path: &Path) -> Result<FileDescriptorProto> {
        let bytes = self.read(path)?;
        // protoc accepts comments in other encodings.
        let text = text_file::decode(&bytes).text;
        parse_text(&text).map_err(|error| {
            let (before, rest) =
                error.span().and_then(|span| text.split_at_checked(span.start)).unwrap_or_default();
            // protox-parse 0.10 uses this text for an invalid import too. Remove this when it has one of its own.
            let cause = match error.to_string() {
                cause if cause == "invalid group name" && rest.starts_with(['"', '\'']) => {
                    "an import must be a relative path without backslashes, . and ..; use --proto-path"
                        .to_owned()
                }
                cause if cause.ends_with("found 'edition'") => {
                    "only proto2 and proto3 are supported, not editions".into()
                }
                cause => cause,
            };
            let line =
                error.span().map(|_| format!(":{}", before.matches('\n').count() + 1)).unwrap_or_default();
            anyhow!("{}{line}: {cause}", path.display())
        })
    }

    fn read(&mut self, path: &Path) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let read =
            File::open(path).and_then(|file| file.take(self.remaining_bytes + 1).read_to_end(&mut bytes));
        let length = read.map_err(|error| unreadable(path, &error))?;
        self.remaining_bytes = self.remaining_bytes.checked_sub(length as u64).with_context(|| {
            format!(
                "with {}, the files exceed {} MiB; pass only those that the records need",
                path.display(),
                MAX_BYTES >> 20
            )
        })?;
        Ok(bytes)
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> anyhow::Error {
    anyhow!("cannot read {}: {}", path.display(), text_file::explain(error))
}
