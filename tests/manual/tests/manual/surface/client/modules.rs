//! Reads the modules of some crates, and follows their imports. A *definition* is the path at which an item is declared.

use std::collections::{BTreeMap, BTreeSet};

use quote::ToTokens;
use regex_lite::Regex;
use syn::{Attribute, Item, ItemImpl, ItemMacro, Type, UseTree, Visibility};

/// Modules by their definitions.
#[derive(Default)]
pub(super) struct Modules(BTreeMap<String, Module>);

#[derive(Default)]
struct Module {
    /// A function and a module can have the same name.
    items: BTreeMap<String, Vec<Item>>,
    imports: BTreeMap<String, String>,
    /// The paths of `pub use path::*`.
    globs: Vec<String>,
    public: BTreeSet<String>,
    implementations: Vec<ItemImpl>,
    macros: BTreeMap<String, String>,
}

impl Modules {
    /// Parses the crates in `folders`. `files` has the text of each source file.
    pub(super) fn read(folders: &[&str], files: &BTreeMap<String, String>) -> Modules {
        let mut modules = Modules::default();
        for folder in folders {
            let stem = format!("{folder}/src");
            modules.add(&crate_name(folder), &stem, parse(&stem, files), files);
        }
        modules
    }

    /// Returns each path that a user of a crate can write, with its definition.
    pub(super) fn public_paths(&self, name: &str) -> Vec<(String, String)> {
        let (mut pending, mut paths) = (vec![(name.to_owned(), name.to_owned())], Vec::new());
        while let Some((path, definition)) = pending.pop() {
            // The contents of a re-exported crate are left out.
            let is_listed_here = definition.contains("::") || path == definition;
            if let Some(module) = self.0.get(&definition).filter(|_| is_listed_here) {
                pending.extend(
                    module.public.iter().map(|name| (format!("{path}::{name}"), self.resolve(&definition, name))),
                );
                pending.extend(module.globs.iter().map(|glob| (path.clone(), self.resolve(&definition, glob))));
            }
            paths.push((path, definition));
        }
        paths
    }

    /// Returns the items at a definition.
    pub(super) fn items(&self, definition: &str) -> &[Item] {
        let found = definition.rsplit_once("::").and_then(|(module, name)| self.0.get(module)?.items.get(name));
        found.map_or(&[], Vec::as_slice)
    }

    /// Returns the `impl` blocks by the definition of their type, or of their trait if the type is not ours.
    pub(super) fn implementations(&self) -> BTreeMap<String, Vec<&ItemImpl>> {
        let mut all = BTreeMap::<String, Vec<&ItemImpl>>::new();
        for (name, module) in &self.0 {
            for block in &module.implementations {
                let subject =
                    if let Type::Reference(reference) = &*block.self_ty { &reference.elem } else { &block.self_ty };
                let of_type = if let Type::Path(named) = &**subject { Some(&named.path) } else { None };
                let mut definitions =
                    of_type.into_iter().chain(block.trait_.iter().map(|(_, path, _)| path)).map(|path| {
                        let segments = path.segments.iter().map(|segment| segment.ident.to_string());
                        self.resolve(name, &Vec::from_iter(segments).join("::"))
                    });
                if let Some(definition) = definitions.find(|definition| !self.items(definition).is_empty()) {
                    all.entry(definition).or_default().push(block);
                }
            }
        }
        all
    }

    /// Returns the definition of a path in a module. A path into other crates stays as it is.
    fn resolve(&self, module: &str, path: &str) -> String {
        let found = path.split("::").try_fold(module.to_owned(), |parent, name| match name {
            "self" => Some(parent),
            "super" => Some(parent.rsplit_once("::")?.0.to_owned()),
            "crate" => parent.split("::").next().map(str::to_owned),
            name if self.0.contains_key(name) => Some(name.to_owned()),
            name => self.look_up(&parent, name),
        });
        found.unwrap_or_else(|| path.to_owned())
    }

    fn look_up(&self, parent: &str, name: &str) -> Option<String> {
        let module = self.0.get(parent)?;
        if module.items.contains_key(name) {
            return Some(format!("{parent}::{name}"));
        }
        if let Some(import) = module.imports.get(name) {
            return Some(self.resolve(parent, import));
        }
        module.globs.iter().find_map(|glob| self.look_up(&self.resolve(parent, glob), name))
    }

    /// Adds items to a module, whose files start with `stem`.
    fn add(&mut self, path: &str, stem: &str, items: Vec<Item>, files: &BTreeMap<String, String>) {
        for mut item in items {
            let module = self.0.entry(path.to_owned()).or_default();
            match &mut item {
                Item::Use(import) => module.import("", &import.tree, is_public(&import.vis, &import.attrs)),
                Item::Impl(block) if is_shipped(&block.attrs) => module.implementations.push(block.clone()),
                Item::Macro(call) => {
                    let expanded = module.expand(call);
                    self.add(path, stem, expanded, files);
                }
                Item::Mod(inner) if is_shipped(&inner.attrs) => {
                    let (path, stem) = (format!("{path}::{}", inner.ident), format!("{stem}/{}", inner.ident));
                    let items = inner.content.take().map_or_else(|| parse(&stem, files), |(_, items)| items);
                    module.declare(item);
                    self.add(&path, &stem, items, files);
                }
                _ => module.declare(item),
            }
        }
    }
}

impl Module {
    fn declare(&mut self, item: Item) {
        let (name, visibility, attributes) = match &item {
            Item::Const(one) => (&one.ident, &one.vis, &one.attrs),
            Item::Enum(one) => (&one.ident, &one.vis, &one.attrs),
            Item::Fn(one) => (&one.sig.ident, &one.vis, &one.attrs),
            Item::Mod(one) => (&one.ident, &one.vis, &one.attrs),
            Item::Static(one) => (&one.ident, &one.vis, &one.attrs),
            Item::Struct(one) => (&one.ident, &one.vis, &one.attrs),
            Item::Trait(one) => (&one.ident, &one.vis, &one.attrs),
            Item::Type(one) => (&one.ident, &one.vis, &one.attrs),
            _ => return,
        };
        self.public.extend(is_public(visibility, attributes).then(|| name.to_string()));
        self.items.entry(name.to_string()).or_default().push(item);
    }

    fn import(&mut self, prefix: &str, tree: &UseTree, is_public: bool) {
        let (original, name) = match tree {
            UseTree::Path(path) => return self.import(&format!("{prefix}{}::", path.ident), &path.tree, is_public),
            UseTree::Group(group) => return group.items.iter().for_each(|tree| self.import(prefix, tree, is_public)),
            UseTree::Glob(_) => return self.globs.extend(is_public.then(|| format!("{prefix}self"))),
            UseTree::Name(one) if one.ident == "self" => (&one.ident, prefix.rsplit("::").nth(1).unwrap().to_owned()),
            UseTree::Name(one) => (&one.ident, one.ident.to_string()),
            UseTree::Rename(one) => (&one.ident, one.rename.to_string()),
        };
        self.public.extend(is_public.then(|| name.clone()));
        self.imports.insert(name, format!("{prefix}{original}"));
    }

    /// Remembers a macro's definition, or returns the items of a call. Our macros have one rule, and take rows of names.
    fn expand(&mut self, call: &ItemMacro) -> Vec<Item> {
        let comments = Regex::new(r#"# \[doc = "(?:[^"\\]|\\.)*"\]|\$ \(# \[[^\]]*\]\) \*"#).unwrap();
        let text = comments.replace_all(&call.mac.tokens.to_string(), "").into_owned();
        if let Some(name) = &call.ident {
            self.macros.insert(name.to_string(), text);
            return Vec::new();
        }
        let rule = self.macros.get(&call.mac.path.to_token_stream().to_string());
        let (pattern, body) = rule.expect("a macro that declares items is in their file").split_once("=> {").unwrap();
        let body = body.rsplit_once('}').unwrap().0.trim();
        let body = body.strip_prefix("$ (").and_then(|body| body.strip_suffix(") *")).unwrap_or(body);
        let variable = Regex::new(r"\$ \w+").unwrap();
        let row = |row: &str| {
            let values: BTreeMap<&str, &str> =
                variable.find_iter(pattern).map(|name| name.as_str()).zip(row.split(',')).collect();
            syn::parse_file(&variable.replace_all(body, |name: &regex_lite::Captures| values[&name[0]])).unwrap().items
        };
        text.split_terminator(';').flat_map(row).collect()
    }
}

/// Returns the name of the crate in a folder.
pub(super) fn crate_name(folder: &str) -> String {
    format!("ottla_{}", folder.rsplit('/').next().unwrap())
}

/// Returns whether an item is in the documented API.
pub(super) fn is_public(visibility: &Visibility, attributes: &[Attribute]) -> bool {
    let is_hidden =
        |attribute: &Attribute| attribute.meta.to_token_stream().to_string().replace(' ', "") == "doc(hidden)";
    matches!(visibility, Visibility::Public(_)) && is_shipped(attributes) && !attributes.iter().any(is_hidden)
}

/// These crates have no features, so every condition selects tests.
fn is_shipped(attributes: &[Attribute]) -> bool {
    !attributes.iter().any(|attribute| attribute.path().is_ident("cfg"))
}

fn parse(stem: &str, files: &BTreeMap<String, String>) -> Vec<Item> {
    let text = [".rs", "/mod.rs", "/lib.rs"].iter().find_map(|end| files.get(&format!("{stem}{end}")));
    syn::parse_file(text.unwrap_or_else(|| panic!("the module {stem} has no file"))).unwrap().items
}
