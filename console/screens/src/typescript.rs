//! Writes the types that routes exchange with the page as TypeScript: one file for each screen, and `shared.ts`.
//!
//! The files are committed in `console/web/src/api/types`, and `tests/types.rs` proves that they are fresh.

use std::any::type_name;
use std::collections::{BTreeMap, BTreeSet};

use ottla_console_cluster::image::{Direction, Trouble};
use ottla_console_cluster::{Action, Exact, Freshness, Outcome, Page, Problem, Report, Series};
use ts_rs::{Config, TS, TypeVisitor};

const HEADER: &str = "// Generated from the Rust types. Do not edit; run\n\
                      // OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types\n";

/// The declarations by file and name.
#[derive(Debug, Default)]
pub struct Types {
    files: BTreeMap<&'static str, BTreeMap<String, Declaration>>,
}

#[derive(Debug)]
struct Declaration {
    /// The path of the Rust type, without generic arguments.
    origin: &'static str,
    text: String,
    /// The types that it mentions, each with its file.
    uses: BTreeSet<(&'static str, String)>,
}

/// Collects the types that one type mentions.
#[derive(Default)]
struct Mentions(BTreeSet<(&'static str, String)>);

impl Types {
    /// Returns the types that the page's own parts use.
    pub(crate) fn shared() -> Types {
        let mut types = Types::default();
        types.add::<Action<()>>().add::<Outcome<()>>().add::<Page<()>>().add::<Problem>().add::<Report>();
        types.add::<Exact>().add::<Freshness>().add::<Series>().add::<Direction>().add::<Trouble>();
        types
    }

    /// Adds a type and all types that it mentions.
    ///
    /// # Panics
    /// If two types of one file have the same name.
    pub fn add<T: TS + 'static + ?Sized>(&mut self) -> &mut Types {
        self.visit::<T>();
        self
    }

    /// Returns the content of each file by its name.
    pub fn files(&self) -> BTreeMap<String, String> {
        let files = self.files.iter().map(|(file, declarations)| {
            let mut imports: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
            for (other, name) in declarations.values().flat_map(|one| &one.uses).filter(|(other, _)| other != file) {
                imports.entry(other).or_default().insert(name);
            }
            let imports = imports.into_iter().map(|(other, names)| {
                format!("import type {{ {} }} from \"./{other}\";\n", Vec::from_iter(names).join(", "))
            });
            let declarations = declarations.values().map(|one| format!("\n{}\n", one.text));
            (format!("{file}.ts"), [HEADER.to_owned()].into_iter().chain(imports).chain(declarations).collect())
        });
        files.collect()
    }
}

impl TypeVisitor for Types {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        T::visit_generics(self);
        if T::output_path().is_none() {
            return;
        }
        let (name, origin) = (T::ident(&config()), origin::<T>());
        let declarations = self.files.entry(file::<T>()).or_default();
        if let Some(known) = declarations.get(&name) {
            assert_eq!(known.origin, origin, "two types of one file are named {name}");
            return;
        }
        let mut mentions = Mentions::default();
        T::WithoutGenerics::visit_dependencies(&mut mentions);
        let text = format!("{}export {}", T::docs().unwrap_or_default(), T::decl(&config()));
        let text = text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
        declarations.insert(name, Declaration { origin, text, uses: mentions.0 });
        T::visit_dependencies(self);
    }
}

impl TypeVisitor for Mentions {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        self.0.extend(T::output_path().map(|_| (file::<T>(), T::ident(&config()))));
    }
}

/// Declares 64-bit integers as the JSON numbers that they are. Those that can exceed 2^53 must be an `Exact`.
fn config() -> Config {
    Config::new().with_large_int("number")
}

fn origin<T: ?Sized>() -> &'static str {
    type_name::<T>().split('<').next().unwrap_or_default()
}

/// Returns the file of a type, which follows from the module that defines it.
fn file<T: ?Sized>() -> &'static str {
    let mut path = origin::<T>().split("::");
    match (path.next(), path.next()) {
        (Some("ottla_console_screens"), Some(screen)) => screen,
        (Some("ottla_search"), _) => "messages",
        (Some("ottla_console_cluster"), Some(module @ ("journal" | "kubernetes"))) => module,
        (Some("ottla_console"), _) => "session",
        _ => "shared",
    }
}
