//! Comment checks: every invariant is asserted, and every cited file exists.
//!
//! An invariant is a line `//! - I7 …`, with any capital letter. It counts as asserted if `I7` appears again in an assertion, in
//! a comment on the line that enforces it, or in a test name, in the same file or its tests: the tests beside it and the files
//! that its header lists under **Tests**. `Reader I7` refers to the file that defines `Reader`.
//!
//! **Out of scope**  Forbidden words (`files`).

use super::{Finding, SourceFile};
use crate::source::{self, is_word};
use std::collections::{BTreeMap, BTreeSet};

/// Extensions of files that comments may cite. Others are mostly users' own files.
const CITED: [&str; 3] = [".md", ".rs", ".py"];
/// Directories that a crate may have, in addition to those at the root.
const CRATE_DIRS: [&str; 4] = ["tests", "examples", "fixtures", "fuzz"];

/// The files that define a type, by crate and type name.
type Types = BTreeMap<(String, String), BTreeSet<String>>;

/// Every numbered invariant is asserted in its file or in the tests of that.
pub(super) fn check_invariants(dirs: &[(String, String)], sources: &[SourceFile]) -> Vec<Finding> {
    let crates: Vec<&str> = dirs.iter().map(|(_, dir)| dir.as_str()).collect();
    let types = types(&crates, sources);
    let mut findings = Vec::new();
    for file in sources {
        let stated = stated_invariants(&file.text);
        if stated.is_empty() {
            continue;
        }
        let crate_dir = crate_of(&crates, &file.path);
        let foreign = |name: &str| {
            let declared = types.get(&(crate_dir.to_owned(), name.to_owned()));
            declared.is_some_and(|files| !files.contains(&file.path))
        };
        let prefixes = test_prefixes(crate_dir, file);
        let is_test = |other: &&SourceFile| prefixes.iter().any(|prefix| other.path.starts_with(prefix));
        let candidates: Vec<&SourceFile> = std::iter::once(file).chain(sources.iter().filter(is_test)).collect();
        for (line, number) in stated {
            if !candidates.iter().any(|candidate| quotes(&candidate.text, &number, &foreign)) {
                let text = format!(
                    "nothing in this file or its tests asserts {number}: assert it, mark the line that enforces it \
                     with `// {number}`, or take it out"
                );
                findings.push(Finding::new(format!("{}:{line}", file.path), text));
            }
        }
    }
    findings
}

/// Line and number of each `//! - I7 …`.
fn stated_invariants(text: &str) -> Vec<(usize, String)> {
    let stated = |line: &str| {
        let number = line.strip_prefix("//! - ")?.split_whitespace().next()?;
        is_number(number).then(|| number.to_owned())
    };
    text.lines().enumerate().filter_map(|(at, line)| Some((at + 1, stated(line)?))).collect()
}

fn is_number(word: &str) -> bool {
    word.strip_prefix(|c: char| c.is_ascii_uppercase())
        .is_some_and(|digits| !digits.is_empty() && digits.chars().all(|c| c.is_ascii_digit()))
}

/// Whether a text mentions this invariant outside its header, and means this file's.
fn quotes(text: &str, number: &str, foreign: &impl Fn(&str) -> bool) -> bool {
    let test = format!("fn {}_", number.to_lowercase());
    text.lines().filter(|line| !line.trim_start().starts_with("//!")).any(|line| {
        let mut from = 0;
        while let Some(at) = source::find_word(&line[from..], number) {
            if !owner(&line[..from + at]).is_some_and(foreign) {
                return true;
            }
            from += at + number.len();
        }
        line.contains(&test)
    })
}

/// The name before a number: `Reader` before the last number of `Reader I1, I2`.
fn owner(before: &str) -> Option<&str> {
    let before = before.trim_end_matches([' ', ',', '–', '`']);
    let start = before.char_indices().rev().take_while(|(_, c)| is_word(*c)).last()?.0;
    let (rest, word) = before.split_at(start);
    if is_number(word) || word == "and" { owner(rest) } else { Some(word) }
}

/// The prefixes of the paths that test `file`, which belongs to the crate in `crate_dir`.
fn test_prefixes(crate_dir: &str, file: &SourceFile) -> Vec<String> {
    let (dir, stem) = split_path(&file.path);
    let mut prefixes = vec![
        format!("{}tests", module_dir(&file.path)),
        format!("{dir}{stem}_tests.rs"),
        format!("{dir}tests_{stem}.rs"),
        format!("{dir}tests/{stem}.rs"),
        format!("{crate_dir}tests/{stem}.rs"),
        format!("{crate_dir}tests/{}", if stem == "lib" { String::new() } else { stem + "/" }),
    ];
    // Invariants of a test file may be asserted by its submodules.
    prefixes.extend(file.path.contains("/tests/").then(|| module_dir(&file.path)));
    // The files and directories that its header lists under **Tests**.
    let header = file.text.lines().take_while(|line| line.starts_with("//!"));
    for name in header.skip_while(|line| !line.contains("**Tests**")).flat_map(cited) {
        let endings: &[&str] = if name.ends_with(".rs") { &[""] } else { &[".rs", "/"] };
        for dir in around(&file.path) {
            prefixes.extend(endings.iter().map(|ending| format!("{dir}{name}{ending}")));
        }
    }
    prefixes
}

/// Checks that every file and directory named in a comment exists.
pub(super) fn check_references(paths: &BTreeSet<String>, sources: &[SourceFile]) -> Vec<Finding> {
    let dirs: BTreeSet<&str> =
        paths.iter().filter_map(|path| Some(path.split_once('/')?.0)).chain(CRATE_DIRS).collect();
    let is_path = |name: &str| {
        let in_dir = name.split_once('/').is_some_and(|(first, _)| dirs.contains(first));
        in_dir || CITED.iter().any(|ending| name.ends_with(ending))
    };
    let mut findings = Vec::new();
    for file in sources {
        for (number, line) in source::comments_only(&file.text).lines().enumerate() {
            let exists = |name: &str| {
                around(&file.path).any(|dir| {
                    let full = format!("{dir}{name}");
                    paths.contains(&full) || paths.contains(&format!("{full}.rs"))
                })
            };
            findings.extend(cited(line).filter(|name| is_path(name) && !exists(name)).map(|name| {
                let text = format!("names `{name}`, which does not exist: say in a few words what it says");
                Finding::new(format!("{}:{}", file.path, number + 1), text)
            }));
        }
    }
    findings
}

/// The words of a comment that could be paths, without a trailing `/`.
fn cited(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|c: char| c.is_whitespace() || "`()[]<>,;\"'".contains(c));
    words
        .filter(|word| !word.contains("://"))
        .map(|word| word.split('#').next().unwrap_or(word).trim_end_matches(['.', ':', '/']))
        .filter(|word| !word.is_empty())
}

/// Base directories for cited paths: the module's own, then each ancestor up to the root.
fn around(path: &str) -> impl Iterator<Item = String> {
    let mut next = Some(path.strip_suffix(".rs").unwrap_or(path).to_owned() + "/");
    std::iter::from_fn(move || {
        let dir = next.take()?;
        if !dir.is_empty() {
            let parent = dir.trim_end_matches('/').rfind('/').map_or("", |at| &dir[..=at]);
            next = Some(parent.to_owned());
        }
        Some(dir)
    })
}

/// The directory, with a trailing `/`, and the file stem.
fn split_path(path: &str) -> (String, String) {
    let (dir, name) = path.rsplit_once('/').map_or(("", path), |(dir, name)| (dir, name));
    let dir = if dir.is_empty() { String::new() } else { format!("{dir}/") };
    (dir, name.trim_end_matches(".rs").to_owned())
}

/// Where the submodules of a file are.
fn module_dir(path: &str) -> String {
    let (dir, stem) = split_path(path);
    if ["mod", "lib", "main"].contains(&stem.as_str()) { dir } else { format!("{dir}{stem}/") }
}

fn crate_of<'a>(crates: &[&'a str], path: &str) -> &'a str {
    let around = crates.iter().filter(|dir| path.starts_with(**dir));
    around.max_by_key(|dir| dir.len()).copied().unwrap_or_default()
}

fn types(crates: &[&str], sources: &[SourceFile]) -> Types {
    let mut types = Types::new();
    for file in sources {
        let crate_dir = crate_of(crates, &file.path);
        let code = source::code_only(&file.text);
        let mut words = code.split(|c| !is_word(c)).filter(|word| !word.is_empty()).peekable();
        while let Some(word) = words.next() {
            if let ("struct" | "enum" | "trait" | "type", Some(name)) = (word, words.peek())
                && name.starts_with(char::is_uppercase)
            {
                types.entry((crate_dir.to_owned(), (*name).to_owned())).or_default().insert(file.path.clone());
            }
        }
    }
    types
}

#[cfg(test)]
mod tests {
    use super::{check_invariants, check_references};
    use crate::tidy::SourceFile;

    fn file(path: &str, text: &str) -> SourceFile {
        SourceFile { path: path.to_owned(), text: text.to_owned() }
    }

    /// The locations of findings for file `a` in a crate with one more file.
    fn unasserted(text: &str, other: &str, content: &str) -> Vec<String> {
        let dirs = [("ledger".to_owned(), "storage/ledger/".to_owned())];
        let files = [file("storage/ledger/src/a.rs", text), file(&format!("storage/ledger/{other}"), content)];
        check_invariants(&dirs, &files).into_iter().map(|found| found.location).collect()
    }

    #[test]
    fn an_invariant_can_be_asserted_in_its_own_file() {
        let docs = "//! - I1  dense ids.\n//! - I2  order.\n//! - I3  bounds.\n";
        let code = "assert!(x, \"I1: dense\");\nlet y = 1; // I3\n";
        assert_eq!(unasserted(&format!("{docs}{code}"), "src/b.rs", "// I2\n"), ["storage/ledger/src/a.rs:2"]);
    }

    #[test]
    fn the_tests_of_a_file_are_those_beside_it_and_those_that_its_header_names() {
        let docs = "//! - I2  order.\n//!\n//! **Tests**  `tests/sim`.\n";
        for path in
            ["src/a/tests.rs", "src/a/tests/b.rs", "src/a_tests.rs", "src/tests/a.rs", "tests/a.rs", "tests/sim/b.rs"]
        {
            assert_eq!(unasserted(docs, path, "fn i2_order_is_kept() {}\n"), [""; 0], "{path}");
        }
        for path in ["src/b/tests.rs", "tests/b.rs", "src/b.rs"] {
            assert_eq!(unasserted(docs, path, "// I2\n").len(), 1, "{path}");
        }
    }

    #[test]
    fn a_number_after_a_type_name_refers_to_the_file_of_that_type() {
        let text = |name: &str| format!("//! - I2  order.\nstruct Ours;\n// {name} I1, I2\n");
        assert_eq!(unasserted(&text("Ours"), "src/b.rs", "struct Theirs;"), [""; 0]);
        assert_eq!(unasserted(&text("Holds"), "src/b.rs", "struct Theirs;"), [""; 0]);
        assert_eq!(unasserted(&text("Theirs"), "src/b.rs", "struct Theirs;").len(), 1);
    }

    #[test]
    fn a_comment_that_names_a_missing_file_is_found() {
        let paths =
            ["docs", "docs/a.md", "wire", "wire/src/x.rs", "wire/src/x/tests.rs", "wire/tests", "wire/tests/b.rs"];
        let paths = paths.map(str::to_owned).into();
        let found = |text: &str| check_references(&paths, &[file("wire/src/x.rs", text)]).len();
        for good in [
            "docs/a.md",
            "a folder `tests/`",
            "`tests.rs`, `tests/b`",
            "x/tests.rs.",
            "https://x.org/b.md",
            "and/or, /v2/b",
        ] {
            assert_eq!(found(&format!("let a = \"gone.md\"; // {good}\n")), 0, "{good}");
        }
        for bad in ["a.md", "(docs/b.md)", "`tests/c.rs`", "gone.rs:"] {
            assert_eq!(found(&format!("//! see {bad}\n")), 1, "{bad}");
        }
    }
}
