//! Finding plugin classes without a manifest, in classes that javac compiled.

use std::fs;
use std::process::Command;

use ottla_plugins::find_unlisted_class;

use crate::{run, zip};

const SOURCES: [(&str, &str); 4] = [
    ("Transformation", "package org.apache.kafka.connect.transforms; public interface Transformation {}"),
    ("Base", "package b; public abstract class Base implements org.apache.kafka.connect.transforms.Transformation {}"),
    (
        "Mask",
        "package a; public class Mask extends b.Base { long a = 1L << 40; double b = 0.5; Runnable c = () -> {}; }",
    ),
    ("Plain", "package a; public class Plain implements Cloneable {}"),
];

#[test]
#[ignore = "needs java"]
fn a_transform_is_found_through_its_base_class_in_another_jar() {
    let root = tempfile::tempdir().unwrap();
    let mut javac = Command::new("javac");
    for (name, source) in SOURCES {
        fs::write(root.path().join(format!("{name}.java")), source).unwrap();
        javac.arg(format!("{name}.java"));
    }
    run(javac.args(["-d", "."]).current_dir(root.path()));
    let plugin = [root.path().join("plugin")];
    fs::create_dir_all(plugin[0].join("lib")).unwrap();
    let class = |name: &str| fs::read(root.path().join(name)).unwrap();
    fs::write(plugin[0].join("lib/base.jar"), zip(&[("b/Base.class", &class("b/Base.class"))], &[])).unwrap();
    let unlisted_with = |manifest: &str| {
        let entries: [(&str, &[u8]); 3] = [
            ("a/Mask.class", &class("a/Mask.class")),
            ("a/Plain.class", &class("a/Plain.class")),
            ("META-INF/services/org.apache.kafka.connect.transforms.Transformation", manifest.as_bytes()),
        ];
        fs::write(plugin[0].join("mask.jar"), zip(&entries, &[])).unwrap();
        find_unlisted_class(&plugin).unwrap()
    };
    assert_eq!(unlisted_with("# a.Mask\na.Other\n").as_deref(), Some("a.Mask"));
    assert_eq!(unlisted_with("a.Other\n a.Mask # masks\n"), None);

    fs::write(plugin[0].join("damaged.jar"), "PK").unwrap();
    assert!(find_unlisted_class(&plugin).is_err());
}
