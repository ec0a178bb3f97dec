//! Module boundaries within a crate: directories that must not use certain names.

use super::{Finding, SourceFile};
use crate::source;

/// Non-test code under the directory must not contain any of the words.
struct Boundary {
    dir: &'static str,
    words: &'static [&'static str],
    remedy: &'static str,
}

const PULSAR: [&str; 4] = ["wire::commands", "wire::pulsar", "wire::frame", "ServerError"];
const REMEDY: &str =
    "topics emit protocol-independent client events; only `protocols/pulsar` knows Pulsar's commands and frames";
const BOUNDARIES: [Boundary; 2] = [
    Boundary { dir: "region/topic/src/", words: &PULSAR, remedy: REMEDY },
    Boundary { dir: "region/subscription/src/", words: &PULSAR, remedy: REMEDY },
];

pub(super) fn check(sources: &[SourceFile]) -> Vec<Finding> {
    BOUNDARIES.iter().flat_map(|boundary| sources.iter().flat_map(|file| check_file(boundary, file))).collect()
}

fn check_file(boundary: &Boundary, file: &SourceFile) -> Vec<Finding> {
    if !file.path.starts_with(boundary.dir) || file.path.contains("tests") {
        return Vec::new();
    }
    let mut findings = Vec::new();
    for (number, line) in source::code_only(&file.text).lines().enumerate() {
        if line.trim() == "#[cfg(test)]" {
            break;
        }
        for word in boundary.words.iter().filter(|word| line.contains(**word)) {
            findings
                .push(Finding::new(format!("{}:{}", file.path, number + 1), format!("`{word}`: {}", boundary.remedy)));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::tidy::SourceFile;

    #[test]
    fn a_topic_that_writes_a_frame_is_found_and_its_tests_may_read_them() {
        let file = |path: &str| SourceFile { path: path.to_owned(), text: "//! a\nuse wire::commands;\n".to_owned() };
        let found = check(&[
            file("region/topic/src/a.rs"),
            file("region/topic/src/tests/a.rs"),
            file("region/broker/src/session/a.rs"),
        ]);
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].location, "region/topic/src/a.rs:2");
    }
}
