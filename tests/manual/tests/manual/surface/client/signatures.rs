//! Turns items into facts. A fact leaves out what callers cannot notice: the names of parameters, the modules that types
//! are imported from, and whether a trait is derived.
//!
//! Callers can write out all fields of a struct, match all variants of an enum, and implement a trait. So their numbers
//! are facts too, and adding one fails.

use quote::{ToTokens, quote};
use syn::{Attribute, Fields, FnArg, Generics, ImplItem, Item, ItemImpl, ItemTrait, Signature, TraitItem};

use super::modules::is_public;
use crate::surface::list::List;

/// Adds the facts of an item at a public path. With `may_grow`, the number of its members is not among them.
pub(super) fn add_item(list: &mut List, path: &str, item: &Item, may_grow: bool) {
    let is_closed =
        |attributes: &[Attribute]| !may_grow && !attributes.iter().any(|one| one.path().is_ident("non_exhaustive"));
    match item {
        Item::Const(one) => list.fact(path, format!("const {}", text(&one.ty))),
        Item::Static(one) => list.fact(path, format!("static {}", text(&one.ty))),
        Item::Type(one) => list.fact(path, format!("type{} = {}", generics(&one.generics), text(&one.ty))),
        Item::Fn(one) => add_function(list, path, &one.sig, "Self"),
        Item::Trait(one) => add_trait(list, path, one),
        Item::Struct(one) => {
            list.fact(path, format!("struct{}", generics(&one.generics)));
            add_derived(list, path, &one.attrs);
            let public = fields(&one.fields).zip(&one.fields).filter(|(_, field)| is_public(&field.vis, &field.attrs));
            let public: Vec<String> = public.map(|(field, _)| field).collect();
            public.iter().for_each(|field| list.fact(path, format!(".{field}")));
            if is_closed(&one.attrs) && public.len() == one.fields.len() {
                list.fact(path, format!("fields: {}", public.len()));
            }
        }
        Item::Enum(one) => {
            list.fact(path, format!("enum{}", generics(&one.generics)));
            add_derived(list, path, &one.attrs);
            for variant in &one.variants {
                let name = format!("{path}::{}", variant.ident);
                list.fact(&name, format!("variant({})", Vec::from_iter(fields(&variant.fields)).join(", ")));
                variant.discriminant.iter().for_each(|(_, value)| list.fact(&name, format!("= {}", text(value))));
            }
            if is_closed(&one.attrs) {
                list.fact(path, format!("variants: {}", one.variants.len()));
            }
        }
        _ => {}
    }
}

/// Adds the trait or the public members of an `impl` block.
pub(super) fn add_implementation(list: &mut List, path: &str, block: &ItemImpl) {
    let subject = text(&block.self_ty);
    let bounds = if block.generics.type_params().next().is_some() { generics(&block.generics) } else { String::new() };
    if let Some((_, implemented, _)) = &block.trait_ {
        let is_plain = subject.split('<').next() == path.rsplit("::").next();
        let subject = if is_plain { String::new() } else { format!(" for {subject}") };
        list.fact(path, format!("impl{bounds} {}{subject}", text(implemented)));
    }
    for member in &block.items {
        match member {
            ImplItem::Fn(one) if is_public(&one.vis, &one.attrs) => {
                let name = format!("{path}::{}", one.sig.ident);
                add_function(list, &name, &one.sig, &subject);
                if !bounds.is_empty() {
                    list.fact(&name, format!("in impl{bounds}"));
                }
            }
            ImplItem::Const(one) if is_public(&one.vis, &one.attrs) => {
                list.fact(
                    &format!("{path}::{}", one.ident),
                    format!("const {}", text(&one.ty).replace("Self", &subject)),
                );
            }
            ImplItem::Type(one) => list.fact(path, format!("type {} = {}", one.ident, text(&one.ty))),
            _ => {}
        }
    }
}

fn add_trait(list: &mut List, path: &str, item: &ItemTrait) {
    list.fact(path, format!("trait{}: {}", generics(&item.generics), text(&item.supertraits)));
    let mut required = 0;
    for member in &item.items {
        let has_default = match member {
            TraitItem::Fn(one) => {
                add_function(list, &format!("{path}::{}", one.sig.ident), &one.sig, "Self");
                one.default.is_some()
            }
            TraitItem::Const(one) => {
                list.fact(path, format!("const {}: {}", one.ident, text(&one.ty)));
                one.default.is_some()
            }
            TraitItem::Type(one) => {
                list.fact(path, format!("type {}: {}", one.ident, text(&one.bounds)));
                false
            }
            _ => true,
        };
        required += usize::from(!has_default);
    }
    list.fact(path, format!("required members: {required}"));
}

fn add_function(list: &mut List, path: &str, signature: &Signature, subject: &str) {
    let Signature { constness, asyncness, generics, inputs, output, .. } = signature;
    let inputs = inputs.iter().map(|input| match input {
        FnArg::Receiver(receiver) => text(&receiver.ty).replace("Self", "self").parse().unwrap(),
        FnArg::Typed(parameter) => parameter.ty.to_token_stream(),
    });
    let bounds = &generics.where_clause;
    list.fact(path, text(&quote!(#asyncness fn #generics (#(#inputs),*) #output #bounds)).replace("Self", subject));
    if constness.is_some() {
        list.fact(path, "const");
    }
}

fn add_derived(list: &mut List, path: &str, attributes: &[Attribute]) {
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("derive")) {
        let traits = text(&attribute.meta.require_list().unwrap().tokens);
        traits.split(", ").for_each(|name| list.fact(path, format!("impl {name}")));
    }
}

fn fields(fields: &Fields) -> impl Iterator<Item = String> {
    fields.members().zip(fields).map(|(name, field)| format!("{}: {}", text(&name), text(&field.ty)))
}

fn generics(generics: &Generics) -> String {
    let bounds = &generics.where_clause;
    text(&quote!(#generics #bounds))
}

/// Formats tokens much as rustfmt does, without the modules of paths.
fn text(tokens: &impl ToTokens) -> String {
    let mut text = String::new();
    for part in tokens.to_token_stream().to_string().split_inclusive(" :: ") {
        let before =
            part.trim_end_matches(" :: ").trim_end_matches(|letter: char| letter.is_alphanumeric() || letter == '_');
        let is_module = part.ends_with(" :: ") && part[before.len()..].starts_with(char::is_lowercase);
        text += if is_module { before } else { part };
    }
    for spaced in [" :: ", " < ", "< ", " >", " ,", " :", " ;", "& "] {
        text = text.replace(spaced, spaced.trim());
    }
    text.replace("fn (", "fn(").replace(",>", ">").replace(",)", ")").trim_end_matches(',').to_owned()
}
