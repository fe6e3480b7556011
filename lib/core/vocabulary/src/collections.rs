//! Hash maps for cores. The hasher's seed is fixed, so iteration order is the same in every run.
//!
//! A fixed seed lets an attacker precompute collisions. Use these maps only for ids that the cluster assigns itself,
//! and `BTreeMap` for keys that clients choose, such as topic and group names.

#![allow(clippy::disallowed_types)] // only here is the standard map given its fixed hasher

use core::hash::BuildHasherDefault;
use std::collections::{HashMap, HashSet};
use std::hash::DefaultHasher;

/// A hash map whose order is the same in every run.
pub type Map<K, V> = HashMap<K, V, BuildHasherDefault<DefaultHasher>>;
/// A hash set whose order is the same in every run.
pub type Set<T> = HashSet<T, BuildHasherDefault<DefaultHasher>>;
