//! Generates docs/reference/commands.md from what the built programs print for `--help`. So it shows what users see, and
//! the programs need no code for it.

use std::path::Path;
use std::process::Command;

use ottla_harness::pages::{self, PROGRAMS};
use ottla_harness::process;

use crate::markdown::{self, anchor, codes, escaped};

/// An option of this many commands of a program is described once, at its start.
const SHARED_COMMANDS_MIN: usize = 8;
/// The parser indents the lines of a description at least this far, and an option or a command less.
const DESCRIPTION_INDENT: &str = "          ";

const INTRODUCTION: &str = "\
`ottla` runs clusters on your machine and works with any Kafka cluster. [The command line](command-line.md) says how it connects, what it prints, and
how it differs from other tools. The other programs are the servers, which the images contain. Every command takes `--help`, and every program `--version`.";

/// An option, an argument or a command, and its description.
type Item = (String, String);

/// The help of a command.
#[derive(Default)]
pub(crate) struct Help {
    /// The words that call it, such as `ottla topics list`.
    pub(crate) name: String,
    about: String,
    pub(crate) usage: String,
    pub(crate) options: Vec<Item>,
    /// The examples, and whatever follows them.
    examples: String,
    pub(crate) commands: Vec<Help>,
}

impl Help {
    /// Returns the help of each program.
    pub(crate) fn of_programs() -> impl Iterator<Item = Help> {
        PROGRAMS.into_iter().map(|(program, _)| Help::read(&process::built(program).unwrap(), program))
    }

    fn read(program: &Path, name: &str) -> Help {
        // The help shows the values of the variables that options read.
        let output = Command::new(program).args(name.split(' ').skip(1)).arg("--help").env_clear().output().unwrap();
        assert!(output.status.success(), "{name} --help: {}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).unwrap();
        let (text, examples) = text.split_once("\nExamples:\n").unwrap_or((&text, ""));
        let (about, rest) = text.split_once("Usage: ").unwrap();
        let (usage, lists) = rest.split_once("\n\n").unwrap();
        let mut help = Help {
            name: name.to_owned(),
            about: about.trim().split("\n\n").map(sentence).collect::<Vec<_>>().join(" "),
            usage: usage.lines().map(str::trim).collect::<Vec<_>>().join("\n"),
            examples: examples.lines().map(|line| format!("{}\n", line.strip_prefix("  ").unwrap_or(line))).collect(),
            ..Help::default()
        };
        for (label, description) in items(lists) {
            match label.as_str() {
                "help" | "-h, --help" | "-V, --version" => {}
                option if option.starts_with(['-', '<', '[']) => help.options.push((option.to_owned(), description)),
                command => help.commands.push(Help::read(program, &format!("{name} {command}"))),
            }
        }
        help
    }

    /// Renders the command and those below it. `shared` are the program's shared options, and `above` those of the parents.
    fn render(&self, shared: &[Item], above: &[Item]) -> String {
        // Such a command is another program, whose section has the same anchor.
        if self.about.contains("like `ottla-") {
            return String::new();
        }
        let depth = self.name.split(' ').count();
        let mut text = format!("\n{} {}\n\n{}\n", "#".repeat(depth + 1), self.name, escaped(&self.about));
        text += &format!("\n```text\n{}\n```\n", self.usage);
        let own = self.options.iter().filter(|option| !above.contains(option));
        let (common, own): (Vec<&Item>, Vec<&Item>) = own.partition(|option| shared.contains(option));
        let listed = if depth == 1 { own.into_iter().chain(shared).collect() } else { own };
        let rows = listed.iter().map(|(label, about)| vec![format!("`{label}`"), escaped(about)]);
        text += &markdown::table(&["option", "meaning"], &Vec::from_iter(rows));
        if depth == 1 && !shared.is_empty() {
            text += "\nMany commands share these options. The section of each command names those that it takes.\n";
        } else if !common.is_empty() {
            let names = common.iter().filter_map(|(label, _)| label.split(' ').find(|word| word.starts_with("--")));
            text += &format!("\n[Shared options](#{}): {}.\n", self.program(), codes(names));
        }
        let row = |command: &Help| {
            let word = command.name.rsplit(' ').next().unwrap();
            vec![format!("[`{word}`](#{})", anchor(&command.name)), escaped(&command.about)]
        };
        if depth == 1 {
            text += &markdown::table(&["command", "what it does"], &Vec::from_iter(self.commands.iter().map(row)));
        }
        // Deeper commands only repeat the examples of their parent.
        if depth <= 2 && !self.examples.is_empty() {
            text += &format!("\nExamples:\n\n```text\n{}```\n", self.examples);
        }
        let above = if depth == 1 { Vec::new() } else { [above, &self.options[..]].concat() };
        text + &self.commands.iter().map(|command| command.render(shared, &above)).collect::<String>()
    }

    fn program(&self) -> &str {
        self.name.split(' ').next().unwrap()
    }

    fn shared_options(&self) -> Vec<Item> {
        let all = || self.commands.iter().flat_map(|command| &command.options);
        let mut shared = Vec::new();
        for option in all() {
            if SHARED_COMMANDS_MIN <= all().filter(|other| *other == option).count() && !shared.contains(option) {
                shared.push(option.clone());
            }
        }
        shared
    }
}

/// Parses the lists of a help. A description starts beside its item or below it.
fn items(lists: &str) -> Vec<Item> {
    let mut items: Vec<Item> = Vec::new();
    for line in lists.lines().filter(|line| line.starts_with(' ') && !line.trim().is_empty()) {
        let mut more = line.trim();
        if !line.starts_with(DESCRIPTION_INDENT) {
            let (label, description) = more.split_once("  ").unwrap_or((more, ""));
            items.push((label.to_owned(), String::new()));
            more = description.trim();
        }
        let (_, description) = items.last_mut().unwrap();
        // A later line is a paragraph, a possible value, or a fact in brackets.
        if !description.is_empty() {
            *description += if description.ends_with(['.', ':', ']']) { " " } else { ". " };
        }
        *description += &more.trim_start_matches("- ").replace("=]", "]");
    }
    items
}

fn sentence(paragraph: &str) -> String {
    format!("{}.", paragraph.trim_end_matches('.'))
}

#[test]
fn the_page_is_fresh() {
    let row = |(program, folder): (&str, &str)| {
        vec![format!("[`{program}`](#{program})"), format!("`cargo install --locked --path {folder}`")]
    };
    let mut page = markdown::head("Commands", "commands", "the programs' parsers", INTRODUCTION);
    page += &markdown::table(&["program", "to install it"], &PROGRAMS.map(row));
    for help in Help::of_programs() {
        page += &help.render(&help.shared_options(), &[]);
    }
    pages::check_generated("docs/reference/commands.md", &page).unwrap();
}
