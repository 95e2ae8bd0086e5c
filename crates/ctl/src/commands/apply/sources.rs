//! Reads the files, the directories and the standard input that `--file` names.
//!
//! The walk is not `walkdir`'s, which enters a directory again for each link to it.
//!
//! Must never: skip something that it cannot read, because `--prune` would delete the objects in it; read a file twice.

use std::collections::{HashMap, HashSet};
use std::fs::{self, File, Metadata};
use std::io::{self, IsTerminal, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use chronik_util::text_file;

use super::document::Document;
use super::syntax::Format;

/// The most bytes of all files together.
const MAX_INPUT: u64 = 64 << 20;
/// The files that are read in a directory.
const EXTENSIONS: [&str; 4] = ["yaml", "yml", "toml", "json"];

/// The device and the inode, which are the same under every name of a file.
type FileId = (u64, u64);

/// Returns the documents in the order of the paths, and of the names in each directory. `format` applies to the named
/// files. `prune` rejects an empty subdirectory, which may be a missing submodule or volume.
pub(super) fn read(paths: &[PathBuf], format: Option<Format>, prune: bool) -> Result<Vec<Document>, String> {
    let mut reader = Reader { prune, ..Reader::default() };
    let mut has_read_input = false;
    for path in paths {
        if path.as_os_str() != "-" {
            reader.named(path, format)?;
        } else if !std::mem::replace(&mut has_read_input, true) {
            reader.standard_input(format.unwrap_or(Format::Yaml))?;
        }
    }
    reader.finish()
}

#[derive(Default)]
struct Reader {
    prune: bool,
    documents: Vec<Document>,
    size: u64,
    files: HashSet<FileId>,
    /// Whether each visited directory has a file to read, at any depth.
    directories: HashMap<FileId, bool>,
    /// The JSON files of directories that are no documents, with their errors. They may be schemas.
    other_json: Vec<(FileId, String)>,
}

impl Reader {
    fn standard_input(&mut self, format: Format) -> Result<(), String> {
        const NAME: &str = "standard input";
        if io::stdin().is_terminal() {
            return Err(format!("{NAME} is a terminal; pipe the file in, or pass its name to --file"));
        }
        let bytes = self.bytes(Path::new(NAME), Ok(io::stdin()))?;
        self.documents.extend(Document::parse_all(NAME, Path::new("."), &bytes, format)?);
        Ok(())
    }

    fn named(&mut self, path: &Path, format: Option<Format>) -> Result<(), String> {
        let metadata = fs::metadata(path).map_err(|error| unreadable(path, &error))?;
        if metadata.is_dir() {
            if !self.directory(path, &metadata)? {
                return Err(format!("{} has no YAML, TOML or JSON file; check --file", path.display()));
            }
        } else if self.files.insert(id(&metadata)) {
            let bytes = self.bytes(path, File::open(path))?;
            self.documents.extend(parse(path, &bytes, format.unwrap_or_else(|| Format::of(path)))?);
        }
        Ok(())
    }

    /// Returns whether the directory has a file to read.
    fn directory(&mut self, directory: &Path, metadata: &Metadata) -> Result<bool, String> {
        if let Some(has_files) = self.directories.get(&id(metadata)) {
            return Ok(*has_files);
        }
        self.directories.insert(id(metadata), false);
        let names = fs::read_dir(directory).and_then(|all| all.map(|it| Ok(it?.file_name())).collect());
        let mut names: Vec<_> = names.map_err(|error| unreadable(directory, &error))?;
        if names.is_empty() && self.prune {
            return Err(format!(
                "{} is empty, so files may be missing; restore them, or remove the directory",
                directory.display()
            ));
        }
        names.retain(|name| !name.as_encoded_bytes().starts_with(b"."));
        names.sort();
        let mut has_files = false;
        for name in names {
            has_files |= self.entry(directory, &directory.join(name))?;
        }
        self.directories.insert(id(metadata), has_files);
        Ok(has_files)
    }

    /// Returns whether the entry is, or has, a file to read.
    fn entry(&mut self, directory: &Path, path: &Path) -> Result<bool, String> {
        let metadata = fs::metadata(path).map_err(|error| unreadable(path, &error))?;
        if metadata.is_dir() {
            // Such a link could add the directories of other teams.
            if path.is_symlink() && resolved(directory)?.starts_with(resolved(path)?) {
                return Err(format!(
                    "{} is a link to a directory that contains it; remove it",
                    path.display()
                ));
            }
            return self.directory(path, &metadata);
        }
        let has_extension = |wanted: &str| path.extension().is_some_and(|it| it.eq_ignore_ascii_case(wanted));
        if !EXTENSIONS.into_iter().any(has_extension) {
            return Ok(false);
        }
        // Opening a named pipe would block.
        if !metadata.is_file() {
            return Err(format!("{} is not a regular file; remove it", path.display()));
        }
        if self.files.insert(id(&metadata)) {
            let bytes = self.bytes(path, File::open(path))?;
            match parse(path, &bytes, Format::of(path)) {
                Err(error) if has_extension("json") => self.other_json.push((id(&metadata), error)),
                documents => self.documents.extend(documents?),
            }
        }
        Ok(true)
    }

    fn bytes(&mut self, path: &Path, input: io::Result<impl Read>) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        let size = input.and_then(|input| input.take(MAX_INPUT - self.size + 1).read_to_end(&mut bytes));
        self.size += size.map_err(|error| unreadable(path, &error))? as u64;
        if self.size > MAX_INPUT {
            let limit = MAX_INPUT >> 20;
            return Err(format!("the input exceeds {limit} MiB at {}; check --file", path.display()));
        }
        Ok(bytes)
    }

    fn finish(self) -> Result<Vec<Document>, String> {
        if self.other_json.is_empty() {
            return Ok(self.documents);
        }
        let referenced = self.documents.iter().flat_map(Document::referenced_files);
        let referenced: HashSet<_> =
            referenced.filter_map(|path| Some(id(&fs::metadata(path).ok()?))).collect();
        match self.other_json.into_iter().find(|(file, _)| !referenced.contains(file)) {
            Some((_, error)) => Err(format!("{error} (if the file is a schema, list it under schemas)")),
            None => Ok(self.documents),
        }
    }
}

fn parse(path: &Path, bytes: &[u8], format: Format) -> Result<Vec<Document>, String> {
    let directory = path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    Document::parse_all(&path.display().to_string(), directory, bytes, format)
}

fn id(metadata: &Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

fn resolved(path: &Path) -> Result<PathBuf, String> {
    path.canonicalize().map_err(|error| unreadable(path, &error))
}

fn unreadable(path: &Path, error: &io::Error) -> String {
    format!("{} cannot be read: {}", path.display(), text_file::explain(error))
}
