//! One step per statement: no statement builds a tuple only to take it apart again, as `let (a, b) = (x, y);` does.
//!
//! A `let` with an `else`, and an `if let`, test several values at once. They are allowed.

use super::{Finding, SourceFile};
use crate::source;

pub(super) fn check(sources: &[SourceFile]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in sources {
        let code = source::code_only(&file.text);
        for (at, sign) in code.match_indices(") =") {
            let left = &code[..=at];
            let right = code[at + sign.len()..].trim_start();
            if ends_with_tuple_pattern(left) && is_whole_tuple(right) {
                let line = 1 + left.matches('\n').count();
                let location = format!("{}:{line}", file.path);
                findings.push(Finding::new(location, "assigns a tuple to a tuple: give each value its own statement"));
            }
        }
    }
    findings
}

/// Whether the parenthesis that ends `code` closes a tuple, and not a call or a pattern such as `Some(…)`.
fn ends_with_tuple_pattern(code: &str) -> bool {
    let mut depth = 0;
    for (at, c) in code.char_indices().rev() {
        match c {
            ')' => depth += 1,
            '(' => depth -= 1,
            _ => (),
        }
        if depth == 0 {
            let before = &code[..at];
            let is_condition = ["if let ", "while let ", "&& let "].iter().any(|start| before.ends_with(start));
            let is_type_of_one_name = before.ends_with(": ") && !before.ends_with("): ");
            return before.ends_with(char::is_whitespace) && !is_condition && !is_type_of_one_name;
        }
    }
    false
}

/// Whether `code` starts with a tuple of several values, after which the expression ends.
fn is_whole_tuple(code: &str) -> bool {
    if !code.starts_with('(') {
        return false;
    }
    let mut depth = 0;
    let mut has_comma = false;
    for (at, c) in code.char_indices() {
        match c {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            ',' if depth == 1 => has_comma = true,
            _ => (),
        }
        if depth == 0 {
            let rest = code[at + 1..].trim_start();
            return has_comma && rest.starts_with([';', ',', ')', '}']);
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::tidy::SourceFile;

    fn locations(statement: &str) -> Vec<String> {
        let file = SourceFile { path: "a.rs".to_owned(), text: format!("fn f() {{\n    {statement}\n}}\n") };
        check(&[file]).into_iter().map(|finding| finding.location).collect()
    }

    #[test]
    fn tuple_statements_are_found() {
        for statement in [
            "let (a, mut b) = (f(1, 2), [3, 4]);",
            "let (a, b): (u8, u8) = (1, 2);",
            "let (a, b) =\n        (1, 2);",
            "(self.a, self.b) = (1, 2);",
            "update(|own| (own.a, own.b) = (1, 2));",
        ] {
            assert_eq!(locations(statement), ["a.rs:2"], "{statement}");
        }
    }

    #[test]
    fn tests_of_several_values_and_results_of_calls_are_allowed() {
        for statement in [
            "let (Some(a), Some(b)) = (x, y) else { return };",
            "if let (Some(a), Some(b)) = (x, y) {}",
            "let (a, b) = f(1, 2);",
            "let (a, b) = (0..9).map(|n| (n, n)).unzip();",
            "let (a, b) = if c { (1, 2) } else { (2, 1) };",
            "const PAIR: (u8, u8) = (1, 2);",
            "*self.pair() = (1, 2);",
            "assert!((a, b) == (1, 2));",
            "match x { (1, 2) => (3, 4), _ => x }",
            "// let (a, b) = (1, 2);",
        ] {
            assert_eq!(locations(statement), [""; 0], "{statement}");
        }
    }
}
