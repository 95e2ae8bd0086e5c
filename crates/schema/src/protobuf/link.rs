//! Links parsed files, in any order, to a pool of types. Pure.
//!
//! A schema that protoc accepts gets the types that protoc gives it. Two faults are tolerated: a missing import on which no
//! field can depend, and the full name of a built-in type without its import.
//!
//! A registry's schema can refer to several versions of one file. Each file then gets the version that it refers to.
//!
//! Must never: give a field any other type from a file that the field's file does not import.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt::Display;

use anyhow::{Result, anyhow, bail};
use prost_reflect::prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use prost_reflect::{DescriptorPool, MessageDescriptor};

use super::built_in;
use super::names::{Symbol, Symbols, View, definitions, enclosing, qualified};
use super::simplify::Simplifier;

/// The estimated memory of the built-in types in a pool, in bytes.
const BUILT_IN_BYTES: usize = 512 << 10;
/// Begins the name of a built-in file in a pool.
pub(super) const BUILT_IN_MARK: &str = "the built-in ";
/// Ends the part of a package's name that distinguishes a further version of a file in a pool.
const VERSION_MARK: &str = "#.";

/// A file of a schema.
pub(super) struct File {
    /// Its unique name in errors and in the pool. A schema that has only an id has the empty name.
    pub name: String,
    /// The same for all versions of the file.
    pub path: String,
    /// Its content.
    pub descriptor: FileDescriptorProto,
    /// For each of its imports, the position of the imported file if the schema has it.
    pub imports: Vec<Option<usize>>,
}

/// The types of a schema, including the built-in ones that it does not define itself.
pub(super) struct Linked {
    /// The types.
    pub pool: DescriptorPool,
    /// Their estimated memory.
    pub bytes: usize,
}

/// The place of a file among the others.
struct Outline {
    name: String,
    path: String,
    /// Precedes the names of its types in the pool. Empty for the first version of a file.
    version: String,
    package: String,
    imports: Vec<Import>,
    /// The parts of the names of its custom options.
    option_words: HashSet<String>,
}

struct Import {
    path: String,
    /// `None` if it is missing.
    file: Option<usize>,
    is_public: bool,
}

/// Links the files. `remedy` tells the user how to supply a missing import.
pub(super) fn link(files: Vec<File>, remedy: &str) -> Result<Linked> {
    let own = files.len();
    let (mut outlines, mut descriptors, mut symbols) = (Vec::<Outline>::new(), Vec::new(), Symbols::new());
    let mut simplifier = Simplifier::default();
    for File { name, path, mut descriptor, imports } in files {
        let mut outline = Outline::new(name, &descriptor, &imports, own);
        if outlines.iter().any(|earlier| earlier.path == path) {
            outline.version = format!("{}{VERSION_MARK}", outlines.len());
        }
        outline.path = path;
        outline.option_words =
            simplifier.file(&mut descriptor).map_err(|error| in_file(&outline.name, error))?;
        outlines.push(outline);
        define(&mut symbols, &outlines, &descriptor)?;
        descriptors.push(descriptor);
    }
    for mut descriptor in built_in::files()?.iter().cloned() {
        let package = descriptor.package().to_owned();
        descriptor.message_type.retain(|it| !symbols.contains_key(&qualified(&package, it.name())));
        descriptor.enum_type.retain(|it| !symbols.contains_key(&qualified(&package, it.name())));
        outlines.push(Outline::new(format!("{BUILT_IN_MARK}{}", descriptor.name()), &descriptor, &[], own));
        define(&mut symbols, &outlines, &descriptor)?;
        descriptors.push(descriptor);
    }

    let mut extensions = HashMap::new();
    for (position, descriptor) in descriptors.iter_mut().enumerate() {
        let (view, missing) = view(&symbols, &outlines, position);
        let resolver = Resolver {
            outlines: &outlines,
            file: &outlines[position],
            is_built_in: position >= own,
            view,
            missing,
            remedy,
            used: BTreeSet::new(),
            extensions: &mut extensions,
        };
        resolver.file(descriptor).map_err(|error| in_file(&outlines[position].name, error))?;
    }
    let mut pool = DescriptorPool::new();
    pool.add_file_descriptor_protos(descriptors)
        .map_err(|error| in_file(error.file().unwrap_or_default(), &error))?;
    Ok(Linked { pool, bytes: BUILT_IN_BYTES + simplifier.bytes() })
}

/// Returns an error that begins with the name of a file, if it has one.
pub(super) fn in_file(name: &str, cause: impl Display) -> anyhow::Error {
    if name.is_empty() { anyhow!("{cause}") } else { anyhow!("{name}: {cause}") }
}

/// Returns the full name of something in a pool as its file has it.
pub(super) fn declared_name(full_name: &str) -> &str {
    full_name.split_once(VERSION_MARK).map_or(full_name, |(_, declared)| declared)
}

/// Returns the message with this declared name from each version of its file.
pub(super) fn versions(pool: &DescriptorPool, name: &str) -> Vec<MessageDescriptor> {
    let further = pool.files().filter_map(|file| {
        let (version, _) = file.package_name().split_once(VERSION_MARK.trim_end_matches('.'))?;
        pool.get_message_by_name(&format!("{version}{VERSION_MARK}{name}"))
    });
    pool.get_message_by_name(name).into_iter().chain(further).collect()
}

impl Outline {
    /// The built-in files follow the schema's `own` files.
    fn new(name: String, descriptor: &FileDescriptorProto, found: &[Option<usize>], own: usize) -> Self {
        let public: HashSet<_> =
            descriptor.public_dependency.iter().filter_map(|index| usize::try_from(*index).ok()).collect();
        let import = |(index, path): (usize, &String)| Import {
            path: path.clone(),
            file: found.get(index).copied().flatten().or_else(|| Some(own + built_in::position(path)?)),
            is_public: public.contains(&index),
        };
        let imports = descriptor.dependency.iter().enumerate().map(import).collect();
        let (path, package) = (name.clone(), descriptor.package().to_owned());
        Self { name, path, version: String::new(), package, imports, option_words: HashSet::new() }
    }

    fn label(&self) -> &str {
        if self.name.is_empty() { "the schema" } else { &self.name }
    }

    /// Whether the file has an option that is named after this path, as `(validate.rules)` is after `validate/validate.proto`.
    fn has_option_from(&self, path: &str) -> bool {
        let mut words = path.trim_end_matches(".proto").split('/');
        words.any(|word| self.option_words.contains(word) && self.package.split('.').all(|own| own != word))
    }
}

/// Adds the types of the file that has the last outline.
fn define(symbols: &mut Symbols, outlines: &[Outline], descriptor: &FileDescriptorProto) -> Result<()> {
    let file = outlines.len() - 1;
    for (name, definition) in definitions(descriptor) {
        if let Some(first) = symbols.get(&name).and_then(|all| all.first())
            && outlines[first.file].path != outlines[file].path
        {
            let other = outlines[first.file].label();
            let cause = format!("'{name}' is already defined in {other}; keep only one definition");
            return Err(in_file(&outlines[file].name, cause));
        }
        let is_standard = built_in::is_standard(&name, definition);
        symbols.entry(name).or_default().push(Symbol { file, is_standard });
    }
    Ok(())
}

/// A missing import whose types a file could use.
struct Missing<'a> {
    path: &'a str,
    importer: &'a Outline,
}

/// Returns what a file can use, and its missing imports. Those that evidently define options are last.
fn view<'a>(symbols: &'a Symbols, outlines: &'a [Outline], position: usize) -> (View<'a>, Vec<Missing<'a>>) {
    let mut view = View { symbols, files: HashSet::from([position]), packages: HashSet::new() };
    let (mut pending, mut missing) = (vec![position], Vec::new());
    while let Some(next) = pending.pop() {
        let importer = &outlines[next];
        view.packages.extend(enclosing(&importer.package));
        for import in importer.imports.iter().filter(|import| import.is_public || next == position) {
            match import.file {
                Some(file) => pending.extend(view.files.insert(file).then_some(file)),
                None => missing.push(Missing { path: &import.path, importer }),
            }
        }
    }
    missing.sort_by_key(|it| outlines[position].has_option_from(it.path));
    (view, missing)
}

/// Replaces the type names in one file by full names.
struct Resolver<'a> {
    outlines: &'a [Outline],
    file: &'a Outline,
    is_built_in: bool,
    view: View<'a>,
    missing: Vec<Missing<'a>>,
    remedy: &'a str,
    /// The files that define the types found so far.
    used: BTreeSet<usize>,
    /// The full name of the extension of each message and field number, in all files.
    extensions: &'a mut HashMap<(String, i32), String>,
}

impl Resolver<'_> {
    fn file(mut self, file: &mut FileDescriptorProto) -> Result<()> {
        let package = &self.file.package;
        self.fields(package, &mut file.extension)?;
        file.message_type.iter_mut().try_for_each(|message| self.message(package, message))?;
        file.name = Some(self.file.name.clone());
        file.package = Some(format!("{}{package}", self.file.version).trim_end_matches('.').to_owned());
        let others = self.used.iter().map(|used| &self.outlines[*used].name);
        file.dependency = others.filter(|name| **name != self.file.name).cloned().collect();
        file.public_dependency.clear();
        file.weak_dependency.clear();
        Ok(())
    }

    /// Both parsers have limited the recursion.
    fn message(&mut self, scope: &str, message: &mut DescriptorProto) -> Result<()> {
        let scope = qualified(scope, message.name());
        self.fields(&scope, &mut message.field)?;
        self.fields(&scope, &mut message.extension)?;
        message.nested_type.iter_mut().try_for_each(|nested| self.message(&scope, nested))
    }

    fn fields(&mut self, scope: &str, fields: &mut Vec<FieldDescriptorProto>) -> Result<()> {
        if self.is_built_in {
            // The schema has given the name of the field's type to another type. The field becomes an unknown one.
            fields
                .retain(|field| field.type_name().is_empty() || self.find(scope, field.type_name()).is_ok());
        }
        for field in fields {
            for name in [&mut field.type_name, &mut field.extendee].into_iter().flatten() {
                if !name.is_empty() {
                    let (full_name, file) = self.find(scope, name)?;
                    self.used.insert(file);
                    *name = format!(".{}{full_name}", self.outlines[file].version);
                }
            }
            if let Some(extended) = field.extendee().strip_prefix('.') {
                let (name, number) = (qualified(scope, field.name()), field.number());
                if let Some(other) = self.extensions.insert((extended.to_owned(), number), name.clone())
                    && other != name
                {
                    let extended = declared_name(extended);
                    bail!("{name} and {other} both extend {extended} with number {number}; keep only one");
                }
            }
        }
        Ok(())
    }

    /// Returns the full name of a type and the position of its file.
    fn find(&self, scope: &str, name: &str) -> Result<(String, usize)> {
        let written = name.trim_start_matches('.');
        let Some((full_name, file)) = self.view.resolve(scope, name) else {
            let standard = self.view.symbols.get(written).into_iter().flatten().find(|it| it.is_standard);
            return Ok((written.to_owned(), standard.ok_or_else(|| self.undefined(scope, name))?.file));
        };
        if let Some(Missing { path, importer }) = self.missing.first()
            && !self.file.has_option_from(path)
            && self.may_be_hidden(name, &full_name)
        {
            bail!(
                "'{name}' may be {full_name} or a type in the import \"{path}\" of {}, which was not found: {}",
                importer.label(),
                self.remedy
            );
        }
        Ok((full_name, file))
    }

    /// Whether the type was found outside the file's package, so that a missing file could have a nearer one. A name with
    /// the type's whole package is taken as it is written.
    fn may_be_hidden(&self, name: &str, full_name: &str) -> bool {
        let is_complete = name.starts_with('.') || (name == full_name && name.contains('.'));
        let scope = full_name.strip_suffix(name).unwrap_or_default().trim_end_matches('.');
        !is_complete && scope.len() < self.file.package.len()
    }

    fn undefined(&self, scope: &str, name: &str) -> anyhow::Error {
        let scope = if name.starts_with('.') { "" } else { scope };
        let written = name.trim_start_matches('.');
        let elsewhere =
            enclosing(scope).find_map(|scope| self.view.symbols.get_key_value(&qualified(scope, written)));
        let hint = match (self.missing.split_first(), elsewhere) {
            (Some((Missing { path, importer }, others)), _) => {
                let others = others.iter().filter(|it| !self.file.has_option_from(it.path));
                let others: Vec<_> = others.map(|it| format!(", nor \"{}\"", it.path)).collect();
                let (importer, others) = (importer.label(), others.concat());
                format!("the import \"{path}\" of {importer} was not found{others}: {}", self.remedy)
            }
            (None, Some((full_name, _))) if self.view.file_of(full_name).is_some() => {
                format!("a nearer message or package hides {full_name}; write .{full_name}")
            }
            (None, Some((full_name, symbols))) => {
                format!(
                    "{full_name} is in {}, which it does not import",
                    self.outlines[symbols[0].file].label()
                )
            }
            (None, None) => "define it, or import the file that does".to_owned(),
        };
        anyhow!("'{name}' is not defined; {hint}")
    }
}
