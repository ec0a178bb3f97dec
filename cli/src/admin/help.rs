//! Help pages, generated from the command tables.

use super::field::{Field, Presence};
use super::verbs::{Action, NOUNS, Noun, POLICIES, Permission, Verb, files, first};

const WRAP_COLUMN: usize = 96;

pub(super) fn of_nouns() -> String {
    let nouns: String = NOUNS.iter().map(|noun| format!("  {:<21}{}\n", first(noun.names), noun.help)).collect();
    let files: String = files().iter().map(|verb| format!("  {:<21}{}\n", verb.names, verb.help)).collect();
    format!(
        "Nouns:\n{nouns}\nFiles:\n{files}\nA noun alone lists its verbs; --help after a verb explains \
         it.\n\nExamples:\n  meridian admin tenants list\n  meridian admin namespaces set-retention acme/orders \
         --time 3h --size 10G\n  meridian admin topics stats persistent://acme/orders/new -o json"
    )
}

/// The verbs by group, one line each.
pub(super) fn of_noun(noun: &Noun) -> String {
    let name = first(noun.names);
    let verbs = (noun.verbs)();
    let (policies, others): (Vec<_>, Vec<_>) = verbs.iter().partition(|verb| verb.group == POLICIES);
    let width = others.iter().map(|verb| first(&verb.names).len()).max().unwrap_or(0);
    let mut parts = vec![format!("{}.", noun.help), format!("Usage: meridian admin {name} VERB [ARGUMENTS]")];
    for group in others.chunk_by(|a, b| a.group == b.group) {
        let lines: String =
            group.iter().map(|verb| format!("\n  {:<width$}  {}", first(&verb.names), verb.help)).collect();
        parts.push(format!("{}:{lines}", group[0].group));
    }
    let mut names: Vec<&str> = policies.iter().filter_map(|verb| first(&verb.names).strip_prefix("set-")).collect();
    names.sort_unstable();
    if !names.is_empty() {
        parts.push(format!("{POLICIES}:\n{}", wrapped(&names)));
    }
    parts.push(format!("`meridian admin {name} VERB --help` shows the options and an example."));
    parts.join("\n\n")
}

/// Indented lines of comma-separated words.
fn wrapped(words: &[&str]) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut().filter(|line| line.len() + word.len() < WRAP_COLUMN) {
            Some(line) => line.extend([", ", word]),
            None => lines.push(format!("  {word}")),
        }
    }
    lines.join(",\n")
}

fn command<'a>(noun: &'a str, words: impl Iterator<Item = &'a str>) -> String {
    ["meridian admin", noun].into_iter().chain(words).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// The placeholders of a verb's positional arguments.
pub(super) fn arguments(verb: &Verb) -> impl Iterator<Item = String> {
    verb.arguments().map(|name| match name {
        "ns" => "TENANT/NAMESPACE".to_owned(),
        "subject" => "TOPIC".to_owned(),
        name if verb.needs(name) => name.to_uppercase(),
        name => format!("[{}]", name.to_uppercase()),
    })
}

/// The usage line of a verb.
pub(super) fn usage(noun: &str, verb: &Verb) -> String {
    let words: Vec<String> = arguments(verb).chain(verb.fields.iter().map(Field::usage)).collect();
    command(noun, std::iter::once(&verb.names).chain(&words).map(String::as_str))
}

pub(super) fn of_verb(noun: &str, verb: &Verb) -> String {
    let mut parts = vec![format!("{}.", verb.help), format!("Usage: {}", usage(noun, verb))];
    if !verb.fields.is_empty() {
        parts.push(format!("Options:{}", verb.fields.iter().map(option).collect::<String>()));
    }
    parts.push(format!("Permission:\n  {}.", permission(verb.permission)));
    let example = example(noun, verb);
    let more = if verb.prints.is_empty() { "--context prod" } else { "-o json" };
    parts.push(format!("Examples:\n  {example}\n  {example} {more}"));
    parts.push(format!("Output:\n  {}.", output(verb)));
    parts.push(
        "Times: 30s, 15m, 3h, 7d. Sizes: 10K, 5M, 2G. Addresses and authentication: `meridian admin --help`."
            .to_owned(),
    );
    parts.join("\n\n")
}

pub(super) fn example(noun: &str, verb: &Verb) -> String {
    let arguments = verb.arguments().map(|name| sample(noun, verb, name));
    command(noun, [first(&verb.names)].into_iter().chain(arguments).chain([verb.example]))
}

pub(super) fn output(verb: &Verb) -> String {
    match verb.action {
        Action::Unsupported(reason) => format!("Exit code 64: {reason}"),
        _ if verb.prints.is_empty() => "Nothing; exit code 0 means success".to_owned(),
        _ => verb.prints.clone(),
    }
}

fn option(field: &Field) -> String {
    format!("\n  {}{}\n      {}", field.flags.replace(' ', ", "), field.placeholder(), description(field))
}

/// A flag's help, with its choices and its default.
pub(super) fn description(field: &Field) -> String {
    let words = field.kind.choices();
    let words = if words.is_empty() { String::new() } else { format!(": {}", words.join(", ")) };
    let need = match field.presence {
        Presence::Required => " [required]".to_owned(),
        Presence::Either => " [one of these is required]".to_owned(),
        Presence::Optional | Presence::Default("") => String::new(),
        Presence::Default(text) => format!(" [default: {text}]"),
    };
    format!("{}{words}{need}", field.help)
}

pub(super) fn permission(who: Permission) -> &'static str {
    match who {
        Permission::Anybody => "None",
        Permission::Role => "Any authenticated role",
        Permission::Client => "produce or consume, an admin of the tenant, or a super user",
        Permission::Producer => "produce, an admin of the tenant, or a super user",
        Permission::Consumer => "consume, an admin of the tenant, or a super user",
        Permission::Functions => "functions, an admin of the tenant, or a super user",
        Permission::Packages => "packages, an admin of the tenant, or a super user",
        Permission::Sources => "sources, an admin of the tenant, or a super user",
        Permission::Sinks => "sinks, an admin of the tenant, or a super user",
        Permission::Admin => "An admin of the tenant, or a super user",
        Permission::Super => "A super user",
        Permission::Owner => "An admin of the tenant for its contents; a super user for tenants and resource groups",
    }
}

/// A sample value for an argument in an example.
fn sample(noun: &str, verb: &Verb, name: &str) -> &'static str {
    match name {
        "tenant" => "acme",
        "ns" => "acme/orders",
        "topic" if verb.names.contains("partition") => "persistent://acme/orders/paid",
        "topic" | "subject" => "persistent://acme/orders/new",
        "cluster" if noun == "clusters" && !verb.names.contains("domain") => "west",
        "cluster" => "east",
        "package" => "function://acme/orders/upper@1",
        "package-name" => "function://acme/orders/upper",
        "node" | "connection" => "3",
        "client-id" => "sensor-7",
        "queue" => "invoices",
        "file" => "acme.yaml",
        "group" if noun == "kafka-groups" => "billing",
        "group" | "policy" => "gold",
        _ => "default",
    }
}
