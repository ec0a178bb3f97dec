//! The structure inside a crate: no cycles between top-level modules, and no type with too many methods.
//!
//! Test code is not counted.

use super::{Finding, SourceFile};
use crate::source::{self, is_word};
use std::collections::{BTreeMap, BTreeSet};

const METHODS_MAX: usize = 65;
/// Types that are not split yet, with a limit that may only be lowered.
const LARGE_TYPES: [(&str, &str, usize); 1] = [("chaos/sim", "World", 153)];

/// For each top-level module, the others that it names.
type Graph<'a> = BTreeMap<&'a str, BTreeSet<String>>;

pub(super) fn check(sources: &[SourceFile]) -> Vec<Finding> {
    let mut graphs: BTreeMap<&str, Graph<'_>> = BTreeMap::new();
    let mut methods: BTreeMap<(&str, String), usize> = BTreeMap::new();
    for file in sources {
        let Some((dir, path)) = file.path.split_once("/src/") else { continue };
        if path.contains("tests") || path.contains("fixture") {
            continue;
        }
        let code = source::code_only(&file.text);
        let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let module = path.split(['/', '.']).next().unwrap_or_default();
        let depth = path.matches('/').count() + usize::from(!path.ends_with("mod.rs"));
        if module != "lib" && module != "main" {
            let used = used_modules(code, depth).into_iter().filter(|used| used != module);
            graphs.entry(dir).or_default().entry(module).or_default().extend(used);
        }
        for name in method_owners(code) {
            *methods.entry((dir, name.to_owned())).or_default() += 1;
        }
    }
    let cycles = graphs.iter().filter_map(|(dir, graph)| {
        let cycle = graph.keys().find_map(|start| path_to(graph, start, start, &mut BTreeSet::new()))?;
        Some(Finding::new(*dir, format!("modules form a cycle ({cycle}): move what they share to a lower module")))
    });
    let large = methods.iter().filter_map(|((dir, name), count)| {
        let listed = LARGE_TYPES.iter().find(|(in_dir, large, _)| in_dir == dir && large == name);
        let max = listed.map_or(METHODS_MAX, |(_, _, max)| *max);
        let text = format!("`{name}` has {count} methods, at most {max}: give a part of it its own state");
        (*count > max).then(|| Finding::new(*dir, text))
    });
    cycles.chain(large).collect()
}

/// The first segment of each path that starts at the crate's root, from a file `depth` modules below it.
fn used_modules(code: &str, depth: usize) -> Vec<String> {
    let supers = "super::".repeat(depth);
    let starts = code.match_indices("crate::").chain(code.match_indices(&supers));
    let mut used = Vec::new();
    for (at, root) in starts.filter(|(at, _)| !code[..*at].ends_with(|c| c == ':' || is_word(c))) {
        let (mut nesting, mut is_first) = (0, true);
        for piece in code[at + root.len()..].split_inclusive(|c| !is_word(c)) {
            let word = piece.trim_end_matches(|c| !is_word(c));
            if !word.is_empty() && std::mem::take(&mut is_first) {
                used.push(word.to_owned());
            }
            nesting += i32::from(piece.ends_with('{')) - i32::from(piece.ends_with('}'));
            is_first |= nesting == 1 && piece.ends_with(',');
            if nesting <= 0 || !code[at + root.len()..].starts_with('{') {
                break;
            }
        }
    }
    used
}

/// A chain of uses from one module to another, as text.
fn path_to<'a>(graph: &'a Graph<'_>, from: &'a str, to: &str, seen: &mut BTreeSet<&'a str>) -> Option<String> {
    graph.get(from)?.iter().find_map(|next| {
        let rest =
            if next == to { next.clone() } else { seen.insert(next).then(|| path_to(graph, next, to, seen))?? };
        Some(format!("{from} → {rest}"))
    })
}

/// The type of each method in an inherent `impl` block of formatted code.
fn method_owners(code: &str) -> Vec<&str> {
    let (mut owners, mut current) = (Vec::new(), None);
    for line in code.lines() {
        if let Some(rest) = line.strip_prefix("impl").filter(|rest| !rest.contains(" for ")) {
            let name = if rest.starts_with('<') { rest.split_once("> ").map_or("", |(_, name)| name) } else { rest };
            current = name.trim_start().split(|c| !is_word(c)).next();
        } else if line == "}" {
            current = None;
        } else if !line.starts_with("     ") && source::find_word(line, "fn").is_some() {
            owners.extend(current);
        }
    }
    owners
}

#[cfg(test)]
mod tests {
    use super::{METHODS_MAX, check};
    use crate::tidy::SourceFile;

    fn findings(files: &[(&str, &str)]) -> Vec<String> {
        let file = |(path, text): &(&str, &str)| SourceFile { path: format!("x/src/{path}"), text: (*text).to_owned() };
        check(&files.iter().map(file).collect::<Vec<_>>()).into_iter().map(|finding| finding.text).collect()
    }

    #[test]
    fn a_cycle_is_found_through_every_form_of_path() {
        for back in ["use crate::a::A;", "use crate::{z::{y, Z}, a};", "fn f() { super::super::a::g() }"] {
            let found = findings(&[("a.rs", "use super::b::B;"), ("b/mod.rs", "use super::c;"), ("c/d.rs", back)]);
            assert!(matches!(&found[..], [text] if text.contains("a → b → c → a")), "{back}: {found:?}");
        }
    }

    #[test]
    fn tests_comments_and_inner_modules_make_no_cycle() {
        for back in [
            "// crate::a",
            "#[cfg(test)]\nmod tests {\n    use crate::a;\n}",
            "use crate::{z::{y, a}};",
            "use super::a;",
        ] {
            assert_eq!(
                findings(&[("a.rs", "use crate::b;"), ("b/c.rs", back), ("b/tests.rs", "use crate::a;")]),
                [""; 0]
            );
        }
    }

    #[test]
    fn methods_are_counted_over_all_files_without_trait_methods() {
        let block = |head: &str, count| format!("{head} {{\n{}}}\n", "    pub fn f(&self) {}\n".repeat(count));
        let most = block("impl<'a> Big<'a>", METHODS_MAX);
        assert_eq!(findings(&[("a.rs", &most), ("b.rs", &block("impl Debug for Big<'_>", 1))]), [""; 0]);
        assert_eq!(findings(&[("a.rs", &most), ("b.rs", &block("impl Big<'_>", 1))]).len(), 1);
    }
}
