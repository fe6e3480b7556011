//! The API of the Rust client: every public path, with its signature. A re-exported crate is listed only by its name.
//!
//! The sources are parsed, because rustdoc's JSON needs a nightly compiler and a build of its own. So the list lacks what
//! only the compiler knows, and a test of its own says what is `Send`.

mod modules;
mod signatures;

use std::collections::BTreeMap;

use ottla_client::{
    Admin, ClientError, Consumer, Edge, ExclusiveProducer, GroupConsumer, Producer, Receipt, SharedProducer,
    TransactionalProducer,
};
use ottla_harness::pages;

use self::modules::{Modules, crate_name};
use super::list::List;

/// The client, and then the crates whose types it re-exports.
const CRATES: [&str; 6] = [
    "lib/client",
    "lib/core/authorization",
    "lib/core/records",
    "lib/core/sasl",
    "lib/core/vocabulary",
    "lib/core/wire",
];

#[test]
fn no_item_is_lost_or_changes_its_signature() {
    let sources = CRATES.map(|folder| format!("{folder}/src/*.rs"));
    let files = pages::files(&sources.each_ref().map(String::as_str)).unwrap();
    api(&CRATES, &BTreeMap::from_iter(files)).check("client");
}

/// The compiler checks this, so the futures are never polled.
#[test]
fn clients_and_their_futures_can_be_spawned() {
    fn is_send<T: Send>() {}
    fn spawn(_: impl Future<Output = Result<(), ClientError>> + Send) {}
    is_send::<(ExclusiveProducer, TransactionalProducer, Receipt, &SharedProducer, &ClientError)>();
    spawn(async { Admin::connect(&[], Default::default()).await?.topic("").await.map(drop) });
    spawn(async { Producer::connect(&[], Default::default()).await?.send("", &[]).await.map(drop) });
    spawn(async { Consumer::read_topic(&[], Default::default(), "", Edge::End).await?.next().await.map(drop) });
    spawn(async { GroupConsumer::join(&[], Default::default(), "", &[""]).next().await.map(drop) });
}

fn api(folders: &[&str], files: &BTreeMap<String, String>) -> List {
    let (mut list, modules) = (List::default(), Modules::read(folders, files));
    let implementations = modules.implementations();
    for (path, definition) in modules.public_paths(&crate_name(folders[0])) {
        list.name(&path);
        // A new version of Kafka's protocol adds fields and variants to the generated types.
        let may_grow = definition.starts_with("ottla_wire::generated::");
        modules.items(&definition).iter().for_each(|item| signatures::add_item(&mut list, &path, item, may_grow));
        for block in implementations.get(&definition).into_iter().flatten() {
            signatures::add_implementation(&mut list, &path, block);
        }
    }
    list
}

#[test]
fn only_changes_that_can_break_a_caller_lose_a_fact() {
    let source = "pub use inner::*;
        mod inner {
            #[derive(Clone)] pub struct Open { pub a: u8 }
            pub struct Opaque { pub b: u8, c: u8 }
            pub enum Choice { One(i8) }
            pub trait Source { fn next(&self); }
            impl super::Open { pub async fn send(&self, key: std::string::String) -> Self {} fn private() {} }
            impl Default for Opaque {}
            macro_rules! id { ($name:ident) => { pub struct $name(u8); impl $name { pub fn get() {} } }; }
            id! { Group }
        }";
    let list = |text: &str| api(&["a"], &BTreeMap::from([("a/src/lib.rs".to_owned(), text.to_owned())]));
    for (from, to, breaks) in [
        ("inner", "moved", false),
        ("key: std::string::", "renamed: ", false),
        ("-> Self", "-> Open", false),
        ("fn private", "pub fn added", false),
        ("c: u8", "d: i8, pub e: u8", false),
        ("next(&self);", "next(&self); fn provided() {}", false),
        ("next(&self);", "next(&self); fn required();", true),
        ("pub use", "use", true),
        ("pub use", "#[doc(hidden)] pub use", true),
        ("pub async", "pub(crate) async", true),
        ("async ", "", true),
        ("&self, ", "&mut self, ", true),
        ("String", "Other", true),
        ("Clone", "Debug", true),
        ("impl Default", "impl Debug", true),
        ("b: u8", "b: i8", true),
        ("a: u8", "a: u8, pub more: u8", true),
        ("One(i8)", "One(i8), Two", true),
        ("One(i8)", "One(u8)", true),
        ("fn get", "fn renamed", true),
    ] {
        let lost = list(source).without(&list(&source.replace(from, to)));
        assert_eq!(!lost.is_empty(), breaks, "{from} to {to} loses: {lost}");
    }
}
