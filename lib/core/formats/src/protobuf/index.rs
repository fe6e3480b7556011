//! The tree of all names that a file can use, and the lookup of a name from a scope outwards.
//!
//! Nodes hold one part of a name each. Full names as keys would repeat a long package for every type.

use std::collections::BTreeMap;

use super::syntax::{Declarations, Enum, Field, FieldType, File, Message, Scalar};
use crate::error::{Error, excerpt};
use crate::limits::Budget;

/// An index into [`Index::nodes`].
pub(super) type Id = usize;

pub(super) const ROOT: Id = 0;

pub(super) struct Index<'f> {
    nodes: Vec<Node<'f>>,
    /// The package of the schema's own file.
    pub package: Id,
    /// A name that the schema's own file defines twice.
    pub duplicate: Option<Id>,
}

struct Node<'f> {
    name: &'f str,
    parent: Id,
    children: BTreeMap<&'f str, Id>,
    definition: Definition<'f>,
    /// Whether the schema's own file defines it.
    is_own: bool,
    /// True if this name is defined in a proto3 file.
    is_proto3: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Definition<'f> {
    Package,
    /// A message, with the result of [`Message::map_entry`].
    Message(&'f Message, Option<(Scalar, &'f FieldType)>),
    Enum(&'f Enum),
    Extension(&'f Field),
}

/// A field's type, with its name looked up.
pub(super) enum Resolved<'t> {
    Scalar(Scalar),
    Enum(Id),
    Message(Id),
    Group(Id),
    Map(Scalar, Box<Resolved<'t>>),
    /// A name that is not defined. Only stored schemas have these.
    Unknown(&'t str),
}

impl<'f> Index<'f> {
    /// Indexes a file and those that it may use. A later definition of a name replaces an earlier one.
    pub(super) fn new(
        others: impl Iterator<Item = &'f File>,
        own: &'f File,
        budget: &mut Budget,
    ) -> Result<Self, Error> {
        let mut index = Self { nodes: vec![Node::package("", ROOT)], package: ROOT, duplicate: None };
        for (file, is_own) in others.map(|file| (file, false)).chain([(own, true)]) {
            let parts = file.package.iter().flat_map(|package| package.split('.'));
            index.package = parts.fold(ROOT, |parent, part| index.add(parent, part));
            index.declare(
                index.package,
                &file.declarations,
                file.declarations.nested(),
                (is_own, file.is_proto3()),
                budget,
            )?;
        }
        Ok(index)
    }

    pub(super) fn definition(&self, id: Id) -> Definition<'f> {
        self.nodes[id].definition
    }

    pub(super) fn is_own(&self, id: Id) -> bool {
        self.nodes[id].is_own
    }

    pub(super) fn is_proto3(&self, id: Id) -> bool {
        self.nodes[id].is_proto3
    }

    pub(super) fn children(&self, scope: Id) -> impl Iterator<Item = (&'f str, Id)> {
        self.nodes[scope].children.iter().map(|(name, id)| (*name, *id))
    }

    pub(super) fn parent(&self, id: Id) -> Id {
        self.nodes[id].parent
    }

    pub(super) fn child(&self, scope: Id, name: &str) -> Option<Id> {
        self.nodes[scope].children.get(name).copied()
    }

    /// Returns the node of a type that the tree declares directly in a scope.
    pub(super) fn declared(&self, scope: Id, name: &str) -> Id {
        self.child(scope, name).expect("every declaration is indexed")
    }

    /// Returns the parts of a type's name after its package.
    pub(super) fn local_name(&self, id: Id) -> Vec<&'f str> {
        let types = self.ancestors(id).take_while(|id| !matches!(self.definition(*id), Definition::Package));
        let mut parts: Vec<_> = types.map(|id| self.nodes[id].name).collect();
        parts.reverse();
        parts
    }

    /// Returns a full name with a leading dot.
    pub(super) fn full_name(&self, id: Id, budget: &mut Budget) -> Result<String, Error> {
        let mut parts: Vec<_> = self.ancestors(id).map(|id| self.nodes[id].name).collect();
        parts.reverse();
        let name = parts.join(".");
        // More than copying costs, because the callers keep the name.
        budget.spend(parts.len() + name.len() / 8).map(|()| name)
    }

    /// Looks up a message or an enum.
    pub(super) fn find_type(&self, scope: Id, name: &str, budget: &mut Budget) -> Result<Option<Id>, Error> {
        self.find(scope, name, |found| matches!(found, Definition::Message(..) | Definition::Enum(_)), budget)
    }

    /// Looks up a message or an enum that must exist.
    pub(super) fn require_type(&self, scope: Id, name: &str, budget: &mut Budget) -> Result<Id, Error> {
        self.find_type(scope, name, budget)?.ok_or_else(|| undefined(name))
    }

    /// Returns the full name, with a leading dot, of a message or an enum that must exist.
    pub(super) fn qualify(&self, scope: Id, name: &str, budget: &mut Budget) -> Result<String, Error> {
        self.full_name(self.require_type(scope, name, budget)?, budget)
    }

    /// Looks up a field of an `extend` block, such as a custom option.
    pub(super) fn find_extension(&self, scope: Id, name: &str, budget: &mut Budget) -> Result<Option<Id>, Error> {
        self.find(scope, name, |found| matches!(found, Definition::Extension(_)), budget)
    }

    pub(super) fn resolve<'t>(
        &self,
        scope: Id,
        given: &'t FieldType,
        budget: &mut Budget,
    ) -> Result<Resolved<'t>, Error> {
        Ok(match given {
            FieldType::Scalar(scalar) => Resolved::Scalar(scalar),
            FieldType::Map(key, value) => Resolved::Map(key, self.resolve(scope, value, budget)?.into()),
            FieldType::Group(message) => Resolved::Group(self.declared(scope, &message.name)),
            FieldType::Named(name) => match self.find_type(scope, name, budget)? {
                Some(id) if matches!(self.definition(id), Definition::Enum(_)) => Resolved::Enum(id),
                Some(id) => Resolved::Message(id),
                None => Resolved::Unknown(name),
            },
        })
    }

    /// Resolves a type, and takes the generated entry message of a map for the map. Descriptors spell maps that way.
    pub(super) fn resolve_maps(
        &self,
        scope: Id,
        given: &'f FieldType,
        budget: &mut Budget,
    ) -> Result<Resolved<'f>, Error> {
        let resolved = self.resolve(scope, given, budget)?;
        if let Resolved::Message(id) = resolved
            && let Definition::Message(_, Some((key, value))) = self.definition(id)
        {
            return Ok(Resolved::Map(key, self.resolve(id, value, budget)?.into()));
        }
        Ok(resolved)
    }

    fn find(
        &self,
        scope: Id,
        name: &str,
        fits: fn(Definition<'_>) -> bool,
        budget: &mut Budget,
    ) -> Result<Option<Id>, Error> {
        let (scope, name) = name.strip_prefix('.').map_or((scope, name), |name| (ROOT, name));
        for outer in self.ancestors(scope) {
            budget.spend_on(name)?;
            let found = name.split('.').try_fold(outer, |id, part| self.child(id, part));
            if let Some(id) = found.filter(|id| fits(self.definition(*id))) {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    /// Returns a node and those around it, up to the root.
    fn ancestors(&self, id: Id) -> impl Iterator<Item = Id> {
        std::iter::successors(Some(id), |id| (*id != ROOT).then(|| self.parent(*id)))
    }

    fn declare(
        &mut self,
        scope: Id,
        declarations: &'f Declarations,
        messages: impl Iterator<Item = &'f Message>,
        (is_own, is_proto3): (bool, bool),
        budget: &mut Budget,
    ) -> Result<(), Error> {
        let extensions =
            declarations.extends.iter().flat_map(|extend| &extend.fields).filter(|field| field.group().is_none());
        let extensions = extensions.map(|field| (&field.name, Definition::Extension(field)));
        let enums = declarations.enums.iter().map(|enumeration| (&enumeration.name, Definition::Enum(enumeration)));
        let messages = messages.map(|message| (&message.name, Definition::Message(message, message.map_entry())));
        for (name, definition) in extensions.chain(enums).chain(messages) {
            budget.spend_on(name)?;
            let id = self.add(scope, name);
            self.duplicate = self.duplicate.or(self.nodes[id].is_own.then_some(id));
            let node = &mut self.nodes[id];
            (node.definition, node.is_own, node.is_proto3) = (definition, is_own, is_proto3);
            if let Definition::Message(message, _) = definition {
                budget.spend(message.all_fields().count() / 8)?;
                self.declare(id, &message.declarations, message.nested(), (is_own, is_proto3), budget)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, parent: Id, name: &'f str) -> Id {
        let next = self.nodes.len();
        let id = *self.nodes[parent].children.entry(name).or_insert(next);
        if id == next {
            self.nodes.push(Node::package(name, parent));
        }
        id
    }
}

impl<'f> Node<'f> {
    fn package(name: &'f str, parent: Id) -> Self {
        Self {
            name,
            parent,
            children: BTreeMap::new(),
            definition: Definition::Package,
            is_own: false,
            is_proto3: false,
        }
    }
}

/// Returns the error for a name that is not defined.
pub(super) fn undefined(name: &str) -> Error {
    Error::invalid(format!(
        "type {} is not defined; define it, or import its file and add a reference to that",
        excerpt(name)
    ))
}
