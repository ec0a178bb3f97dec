//! Per-file rules: module docs and forbidden words.

use super::{Finding, SourceFile};
use crate::source;

/// Placeholder code and ignored tests.
const FORBIDDEN_CODE: [&str; 3] = ["todo!", "unimplemented!", "#[ignore"];
/// Remaining work belongs in an issue. Split in two, so that this file does not contain the word.
const FORBIDDEN_TEXT: [&str; 1] = [concat!("FIX", "ME")];

/// Checks each file by itself.
pub(super) fn check(sources: &[SourceFile]) -> Vec<Finding> {
    sources.iter().flat_map(check_file).collect()
}

fn check_file(file: &SourceFile) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !file.text.starts_with("//!") {
        findings.push(Finding::new(&file.path, "does not open with `//!`: say what it is"));
    }
    let code = source::code_only(&file.text);
    findings.extend(check_words(&file.path, &code, &FORBIDDEN_CODE));
    findings.extend(check_words(&file.path, &file.text, &FORBIDDEN_TEXT));
    findings
}

fn check_words(path: &str, text: &str, words: &[&str]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let found = words.iter().filter(|word| source::find_word(line, word).is_some());
        findings
            .extend(found.map(|word| Finding::new(format!("{path}:{}", number + 1), format!("`{word}` is forbidden"))));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::tidy::SourceFile;

    fn file(path: &str, text: &str) -> SourceFile {
        SourceFile { path: path.to_owned(), text: text.to_owned() }
    }

    #[test]
    fn a_file_without_docs_is_found() {
        assert_eq!(check(&[file("a.rs", "fn a() {}\n")]).len(), 1);
        assert_eq!(check(&[file("a.rs", "//! A.\nfn a() {}\n")]).len(), 0);
    }

    #[test]
    fn placeholder_macros_are_found_in_code_but_not_in_comments() {
        let text = format!("//! a\nfn a() {{ {}!() }}\n// never {}!\n", "todo", "unimplemented");
        assert_eq!(check(&[file("a.rs", &text)]).len(), 1);
    }
}
