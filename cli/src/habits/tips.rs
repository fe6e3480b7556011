//! Tips for the commands and options of kcat, rpk and Kafka's scripts that have no exact equivalent.

use std::ffi::OsString;

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, Error};

const LOGIN: &str =
    "log in with -X user=NAME -X pass=PASSWORD -X sasl.mechanism=SCRAM-SHA-512, or --command-config FILE";
const PRINT: &str = "choose the fields with --print timestamp,partition,offset,headers,key, -K SEPARATOR or -f FORMAT";
const RESET: &str = "a group continues at its offsets; `ottla groups reset-offsets GROUP --topic TOPIC --to-earliest` or `--to-latest` moves them";

/// Rows of a command, the words that it does not know, and the tip. A row also applies to the command's actions, and `*`
/// stands for all commands. The first row that applies is taken.
#[rustfmt::skip]
const TIPS: &[(&str, &str, &str)] = &[
    ("", "cluster brokers metadata", "`ottla status` shows the cluster, `ottla quorum` its nodes, and `ottla configs` its settings"),
    ("", "list ls create", "name the subject first, as in `ottla topics list` or `ottla groups delete NAME`"),
    ("", "security", "`ottla users` manages passwords, and `ottla acls` access rules"),
    ("", "delete-records", "use `ottla topics delete-records TOPIC`"),
    ("", "leader-election", "use `ottla topics elect-leaders`"),
    ("", "producer-perf-test consumer-perf-test", "use `ottla perf produce TOPIC` or `ottla perf consume TOPIC`"),
    ("", "storage", "`ottla broker format` takes the options of Kafka's storage tool"),
    ("delete", "topic topics group groups", "name the subject first, as in `ottla topics delete NAME`; `ottla delete -f FILE` takes manifests"),
    ("", "-Q", "`ottla topics offsets TOPIC --time TIME` finds the offsets of a time"),
    ("", "-b -t -X --bootstrap-server --topic --list --describe --create", "name a command first, as in `ottla consume TOPIC -b HOST:PORT` or `ottla produce TOPIC`"),
    ("consume", "--property --formatter-property --formatter --formatter-config -O --meta-only", PRINT),
    ("consume", "--all-topics", "use --include '.*'"),
    ("consume", "-u -C", "leave it out; records are printed as they arrive"),
    ("consume", "--key-deserializer --value-deserializer --key-proto-type --value-proto-type", "--decode reads each record with the schema that it names"),
    ("consume", "--filter --grep --filter-key --filter-value --filter-header", "use --key TEXT, --header NAME=VALUE, --contains TEXT or --where EXPRESSION"),
    ("produce", "--property --reader-property", "for parse.key and key.separator, use -K SEPARATOR; for null.marker, --null-marker TEXT"),
    ("produce", "-v", "--value TEXT sends one record"),
    ("produce", "--key-schema-version --value-schema-version", "use --key-schema or --value-schema with SUBJECT:VERSION"),
    ("produce", "-f --format --input-format", "lines are split with -K SEPARATOR, or read as JSON with --json; --file FILE reads a file"),
    ("produce", "--acks --required-acks --request-required-acks --sync", "leave it out; all in-sync replicas acknowledge every record"),
    ("topics", "add-partitions", "use `ottla topics alter TOPIC --partitions TOTAL`, with the new total"),
    ("topics", "trim trim-prefix", "use `ottla topics delete-records TOPIC --partition NUMBER --before OFFSET`"),
    ("topics", "describe-storage", "use `ottla log-dirs describe --topic TOPIC`"),
    ("topics", "-J", "use --output json"),
    ("topics", "--replica-assignment", "the brokers place new replicas; `ottla reassign` moves them"),
    ("topics list", "-i --internal", "leave it out; internal topics are listed unless --exclude-internal is given"),
    ("topics list", "-d --detailed --topic", "`ottla topics describe [TOPIC]` shows the partitions"),
    ("topics describe", "-c --print-configs --topics-with-overrides", "`ottla configs describe --topic TOPIC` shows the settings"),
    ("topics describe", "-p -a --print-partitions --print-all", "leave it out; `ottla topics offsets TOPIC` adds the offsets"),
    ("topics describe", "--under-min-isr-partitions --at-min-isr-partitions", "use --under-replicated-partitions; `ottla status` reports partitions below their minimum"),
    ("topics offsets", "-1 -2", "leave --time out; the first and the next offset are always shown"),
    ("topics delete-records", "--offset-json-file", "use --partition NUMBER --before OFFSET, --before-time TIME or --all"),
    ("contexts", "print view show", "`ottla contexts client-config NAME` prints the settings, with their secrets"),
    ("contexts", "set edit", "use `ottla contexts create NAME --replace`, or edit the file in ~/.config/ottla/contexts"),
    ("contexts create", "--context", "--kube-context NAME chooses the context of kubectl"),
    ("contexts create", "--password", "use --password-file FILE, or `--password-file -` for a pipe"),
    ("groups", "seek", RESET),
    ("groups list", "--type", "leave it out; the type is always shown"),
    ("groups describe", "--verbose", "leave it out; --members shows the assignment"),
    ("groups reset-offsets", "--export", "use --output json; --from-file reads lines such as orders,0,4711"),
    ("groups reset-offsets", "--to --to-current", "use --to-earliest, --to-latest, --to-offset OFFSET, --to-datetime TIME or --shift-by COUNT"),
    ("groups", "--all-groups", "name one group; `ottla groups` lists them"),
    ("configs", "--user --client --ip --user-defaults --client-defaults --ip-defaults", "users, clients and addresses have quotas; see `ottla quotas --help`"),
    ("configs", "get set", "use `ottla configs describe` or `ottla configs alter`, with --topic NAME or --broker-defaults"),
    ("configs alter", "--config --add-config-file", "use --add-config KEY=VALUE"),
    ("quotas", "--entity-type --entity-name --entity-default", "use --user NAME, --client ID or --ip ADDRESS, or their defaults, such as --user-defaults"),
    ("acls", "--force --no-confirm", "leave it out; no question is asked"),
    ("acls", "--idempotent", "leave it out; the right to write to a topic is enough"),
    ("compare-replicas", "--topics-include --topic-white-list", "name the topics, or none for all"),
    ("compare-replicas", "--time", "use --since TIME, or leave it out to compare all records"),
    ("compare-replicas", "--fetch-size --max-wait-ms --report-interval-ms", "leave it out; the command compares once, and --throttle RATE limits its reads"),
    ("features", "--release-version --metadata", "use --feature metadata.version=RELEASE"),
    ("transactions list", "--duration-filter", "use --older-than DURATION, such as 5m"),
    ("perf", "--producer-props --producer.props", "use --bootstrap-server HOST:PORT, and -X KEY=VALUE for TLS and logins"),
    ("dump-log", "--deep-iteration --cluster-metadata-decoder --offsets-decoder --transaction-log-decoder", "use --records; internal topics are recognized and decoded"),
    ("*", "--zookeeper --broker-list --bootstrap-controller", "name a broker with --bootstrap-server HOST:PORT"),
    ("*", "--user --password --sasl-mechanism", LOGIN),
    ("*", "--tls-enabled --tls-truststore --tls-cert --tls-key", "use -X tls.ca=FILE, and for a client certificate -X tls.cert=FILE -X tls.key=FILE"),
    ("*", "--format --json", "for JSON, use --output json"),
];

/// Replaces clap's guesses in a usage error with a tip, if there is one for this command line.
pub(super) fn improve(program: &Command, words: &[OsString], mut error: Error) -> Error {
    let (path, command) = named_command(program, words);
    let mut tips = match error.remove(ContextKind::Suggested) {
        Some(ContextValue::StyledStrs(tips)) => tips,
        _ => Vec::new(),
    };
    // An unknown option is hardly ever meant as a name.
    tips.retain(|tip| !tip.to_string().contains("as a value"));
    if let Some(tip) = find(&path, command, &error) {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::SuggestedSubcommand);
        tips = vec![StyledStr::from(tip)];
    }
    if !tips.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    error
}

/// Returns the command and action that a line names, such as `topics list`, and the definition of the last.
fn named_command<'p>(program: &'p Command, words: &[OsString]) -> (String, &'p Command) {
    let mut rest = words.iter().skip(super::command_place(words));
    let Some(command) = rest.next().and_then(|word| program.find_subcommand(word)) else {
        return (String::new(), program);
    };
    match rest.find_map(|word| command.find_subcommand(word)) {
        Some(action) => (format!("{} {}", command.get_name(), action.get_name()), action),
        None => (command.get_name().to_owned(), command),
    }
}

fn find(path: &str, command: &Command, error: &Error) -> Option<&'static str> {
    let is_start =
        |option: &str| ["--new", "--since", "--offset", "--last"].iter().any(|start| option.starts_with(start));
    let name = path.split(' ').next().unwrap_or_default();
    let subject = error.get(ContextKind::InvalidSubcommand).or(error.get(ContextKind::InvalidArg))?.to_string();
    match error.kind() {
        ErrorKind::InvalidValue if name == "acls" && subject.starts_with("--cluster") => {
            return Some("--whole-cluster names the cluster as the resource of a rule");
        }
        // An empty variable leaves the same line as kafkactl's `-b`, and must not select another cluster.
        ErrorKind::InvalidValue if name == "consume" && subject.starts_with("--bootstrap-server") => {
            return Some("-b names the brokers; reading starts at the beginning without it");
        }
        ErrorKind::MissingRequiredArgument if path == "groups reset-offsets" && subject.contains("--topic") => {
            return Some("--all-topics selects every topic for which the group has offsets");
        }
        ErrorKind::ArgumentConflict if name == "consume" => {
            let pair = [subject, error.get(ContextKind::PriorArg)?.to_string()];
            let moves_group = pair.iter().any(|one| one.starts_with("--group")) && pair.iter().any(|one| is_start(one));
            return moves_group.then_some(RESET);
        }
        ErrorKind::ArgumentConflict
            if name == "produce" && (subject.starts_with("--topic") || subject == "[TOPIC]") =>
        {
            return Some("--file FILE sends the lines of a file, and with --whole the file is one record");
        }
        ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand => {}
        _ => return None,
    }
    let connects = command.get_arguments().any(|option| option.get_long() == Some("bootstrap-server"));
    let applies = |place: &&str| [path, name].contains(place) || (*place == "*" && connects);
    let row = TIPS.iter().find(|(place, known, _)| applies(place) && known.split(' ').any(|word| word == subject));
    let takes_one = ["topics delete", "groups delete"].contains(&path);
    let surplus =
        (takes_one && !subject.starts_with('-')).then_some("this command takes one name; run it once for each");
    row.map(|(.., tip)| *tip).or(surplus)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_tip_belongs_to_a_command() {
        let program = crate::program();
        for (path, ..) in TIPS.iter().filter(|(path, ..)| *path != "*") {
            let words: Vec<OsString> = format!("ottla {path}").split(' ').map(OsString::from).collect();
            assert_eq!(named_command(&program, &words).0, *path);
        }
    }
}
