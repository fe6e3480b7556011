//! Checks the Markdown pages against the broker's command line.

use ottla_harness::pages;

use super::*;

#[test]
fn the_command_lines_in_the_pages_parse() {
    pages::check_commands("ottla-broker", |words| Options::try_parse_from(words).map(drop)).unwrap();
}
