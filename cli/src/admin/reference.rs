//! The nouns and verbs of `meridian admin` for docs/reference/cli.md. Compiled only for the test that generates that page.

use super::field::Field;
use super::help;
use super::verbs::{Action, NOUNS, UNSUPPORTED_NOUNS, Verb, files, first};
use crate::reference_tests::markdown::{OptionRow, code, codes, options_table, paragraphs, prose, shared, table};

/// An option is listed once if this many verbs have it.
const USERS_MIN: usize = 10;

fn option(field: &Field) -> OptionRow {
    let help = help::description(field);
    let off_by_default = help.strip_suffix(" [default: false]").filter(|_| !field.takes_value());
    OptionRow {
        name: field.name().to_owned(),
        syntax: format!("{}{}", field.flags.replace(' ', ", "), field.placeholder()),
        help: prose(off_by_default.unwrap_or(&help)),
    }
}

fn options(verb: &Verb) -> Vec<OptionRow> {
    verb.fields.iter().map(option).collect()
}

fn row(verb: &Verb, shared: &[OptionRow]) -> [String; 3] {
    let arguments = help::arguments(verb).map(|argument| format!(" {argument}")).collect::<String>();
    let aliases = codes(verb.names.split('|').skip(1));
    let aliases = if aliases.is_empty() { aliases } else { format!("<br>also {aliases}") };
    let mut description = prose(&verb.help);
    if let Action::Unsupported(reason) = verb.action {
        description += &format!(". Not supported: {}", prose(reason));
    }
    let (named, own): (Vec<_>, Vec<_>) = options(verb).into_iter().partition(|option| shared.contains(option));
    let own = own.iter().map(|option| format!("{}: {}", code(&option.syntax), option.help));
    let named = (!named.is_empty()).then(|| codes(named.iter().map(|option| &option.name)));
    let options = own.chain(named).collect::<Vec<_>>().join("<br>");
    [format!("`{}{arguments}`{aliases}", first(&verb.names)), description, options]
}

/// A section for the shared options, one for each noun, and one for the verbs without a noun.
pub(crate) fn sections() -> String {
    let verbs = NOUNS.iter().flat_map(|noun| (noun.verbs)());
    let mut shared = shared(&verbs.map(|verb| options(&verb)).collect::<Vec<_>>(), USERS_MIN);
    // An option that is required or has a default is spelled out at each verb.
    shared.retain(|option| !option.help.ends_with(']'));
    let verbs =
        |verbs: Vec<Verb>| table(["Verb", "Description", "Options"], verbs.iter().map(|verb| row(verb, &shared)));
    let link = |name: &str| format!("[{name}](#meridian-admin-{})", name.to_lowercase());
    let mut blocks = vec![
        format!("Nouns: {}.", NOUNS.iter().map(|noun| link(first(noun.names))).collect::<Vec<_>>().join(" · ")),
        format!("Not supported: {}.", codes(UNSUPPORTED_NOUNS.split('|'))),
        "`--help` after a verb also gives its required permission, its output and examples. These verbs need no noun:"
            .to_owned(),
        verbs(files()),
        "The tables below name these options without repeating their description:".to_owned(),
        options_table(&shared),
    ];
    for noun in NOUNS {
        let aliases = codes(noun.names.split('|').skip(1));
        let aliases = if aliases.is_empty() { aliases } else { format!(" Also: {aliases}.") };
        blocks.push(format!("### meridian admin {}", first(noun.names)));
        blocks.push(format!("{}.{aliases}", prose(noun.help)));
        blocks.push(verbs((noun.verbs)()));
    }
    paragraphs(blocks)
}
