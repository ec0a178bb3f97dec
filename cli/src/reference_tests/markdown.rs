//! Markdown for the reference pages: tables, and options that several commands share.

use std::collections::BTreeMap;

/// A table without its empty columns; nothing if there are no rows.
pub(crate) fn table<const N: usize>(header: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let rows: Vec<[String; N]> = rows.into_iter().collect();
    let columns: Vec<usize> = (0..N).filter(|column| rows.iter().any(|row| !row[*column].is_empty())).collect();
    if columns.is_empty() {
        return String::new();
    }
    let line = |row: &[String; N]| {
        let cells: Vec<String> = columns.iter().map(|column| row[*column].replace('|', "\\|")).collect();
        format!("| {} |", cells.join(" | ")).replace("|  ", "| ")
    };
    let head = [line(&header.map(str::to_owned)), format!("|{}", "---|".repeat(columns.len()))];
    head.into_iter().chain(rows.iter().map(line)).collect::<Vec<_>>().join("\n")
}

/// Joins the blocks that are not empty.
pub(crate) fn paragraphs(blocks: impl IntoIterator<Item = String>) -> String {
    blocks.into_iter().filter(|block| !block.is_empty()).collect::<Vec<_>>().join("\n\n")
}

/// A code span; nothing for empty text.
pub(crate) fn code(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("`{text}`") }
}

/// Code spans, separated by commas.
pub(crate) fn codes(words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    words.into_iter().map(|word| code(word.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Help text as one line of Markdown.
pub(crate) fn prose(help: &str) -> String {
    let line = help.split_whitespace().collect::<Vec<_>>().join(" ");
    let escape = |(at, part): (usize, &str)| match at % 2 {
        0 => part.replace('<', "&lt;").replace('*', "\\*"),
        _ => part.to_owned(),
    };
    line.split('`').enumerate().map(escape).collect::<Vec<_>>().join("`")
}

/// Splits `TEXT [default: VALUE]` into the text and the value.
pub(super) fn split_default(text: &str) -> (&str, &str) {
    let split = text.trim().strip_suffix(']').and_then(|text| text.rsplit_once(" [default: "));
    split.unwrap_or_else(|| (text.trim(), ""))
}

/// One option or positional argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OptionRow {
    /// The primary spelling.
    pub(crate) name: String,
    /// All spellings, and the placeholder of the value.
    pub(crate) syntax: String,
    /// Markdown, which may end in `[default: …]`.
    pub(crate) help: String,
}

pub(crate) fn options_table<'a>(options: impl IntoIterator<Item = &'a OptionRow>) -> String {
    let row = |option: &OptionRow| {
        let (help, default) = split_default(&option.help);
        [code(&option.syntax), default.to_owned(), help.to_owned()]
    };
    table(["Argument", "Default", "Description"], options.into_iter().map(row))
}

/// The options that at least `users_min` of the commands have in identical form, sorted by name. Among options of the same
/// name, only the most frequent form is shared, so that a name identifies it.
pub(crate) fn shared(commands: &[Vec<OptionRow>], users_min: usize) -> Vec<OptionRow> {
    let users = |option: &OptionRow| commands.iter().filter(|options| options.contains(option)).count();
    let options = commands.iter().flatten().filter(|option| option.name.starts_with('-'));
    let mut frequent: Vec<&OptionRow> = options.filter(|option| users(option) >= users_min).collect();
    frequent.sort_by_cached_key(|option| users(option));
    let by_name: BTreeMap<&str, &OptionRow> = frequent.into_iter().map(|option| (&*option.name, option)).collect();
    by_name.into_values().cloned().collect()
}

#[test]
fn a_table_escapes_its_cells_and_omits_empty_columns() {
    let rows = [["`a|b`", "", ""], ["c", "", "d"]].map(|row| row.map(str::to_owned));
    assert_eq!(table(["A", "B", "C"], rows), "| A | C |\n|---|---|\n| `a\\|b` | |\n| c | d |");
    assert_eq!(prose("<a> or\n`<b>`"), "&lt;a> or `<b>`");
}

#[test]
fn only_the_most_frequent_form_of_an_option_is_shared() {
    let option = |name: &str, help: &str| OptionRow { name: name.into(), syntax: name.into(), help: help.into() };
    let mut commands = vec![vec![option("--a", "usual"), option("TOPIC", "positional")]; 3];
    commands.extend([vec![option("--a", "other")], vec![option("--a", "other"), option("--b", "rare")]]);
    assert_eq!(shared(&commands, 2), [option("--a", "usual")]);
}
