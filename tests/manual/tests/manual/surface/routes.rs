//! The routes of the HTTP servers, from the tables and the `match` arms that dispatch them. `{}` is any segment.
//! The console's API serves only its own page, so it is not listed.

use regex_lite::Regex;

use super::list::List;
use super::{literals, owner};
use crate::sources;

/// The files that compare whole paths, such as those of probes.
const WITH_PLAIN_PATHS: [&str; 5] = [
    "broker/program/src/http.rs",
    "connect/worker/src/metrics.rs",
    "lib/http/src/management.rs",
    "operator/program/src/http.rs",
    "registry/program/src/respond.rs",
];

#[test]
fn no_route_is_lost() {
    let mut list = List::default();
    add_tables(&mut list);
    for file in WITH_PLAIN_PATHS {
        for path in sources::find(&[file], "\"/", r#""(/\w+)""#).keys() {
            list.fact(&format!("{} {path}", owner(file)), "GET");
        }
    }
    for (_, text) in sources::shipped(&["connect/worker/src/rest.rs"]) {
        let (top, connectors) = text.split_once("fn route_connectors").unwrap();
        add_arms(&mut list, "connect ", top);
        add_arms(&mut list, "connect /connectors", connectors);
    }
    list.check("routes");
}

/// Adds the routes of the bridge and the registry, and their query parameters.
fn add_tables(list: &mut List) {
    let route = Regex::new(r#""([A-Z]+)"(?:, template:)? "(/[^"]*)""#).unwrap();
    let variable = Regex::new(r"\{\w+\}").unwrap();
    for (file, text) in sources::shipped(&["bridge/api/src/route.rs", "registry/api/src/routes.rs"]) {
        for (found, row) in route.captures_iter(&text).zip(route.split(&text).skip(1)) {
            let name = format!("{} {}", owner(&file), variable.replace_all(&found[2], "{}"));
            list.fact(&name, &found[1]);
            let query = row.split_once("query: &[").and_then(|(_, rest)| rest.split(']').next());
            literals(query.unwrap_or_default()).for_each(|key| list.fact(&name, format!("{} ?{key}", &found[1])));
        }
    }
    for key in sources::find(&["bridge/api/src/route.rs"], "hape::", r#"\("(\w+)", [Ss]hape::"#).keys() {
        list.fact("bridge", format!("?{key}"));
    }
}

/// Adds the arms that match a method and segments, such as `("GET", [name, "status"])`.
fn add_arms(list: &mut List, prefix: &str, text: &str) {
    let arm = Regex::new(r#"^ *\("(\w+)", \[([^\]|]*)\]\) =>"#).unwrap();
    for found in text.lines().filter_map(|line| arm.captures(line)) {
        let segments = found[2].split_terminator(", ").map(|segment| literals(segment).next().unwrap_or("{}"));
        let path: String = segments.flat_map(|segment| ["/", segment]).collect();
        list.fact(&format!("{prefix}{path}"), &found[1]);
    }
}
