//! The structure inside a crate: no cycles between top-level modules.
//!
//! Test code is not counted.

use super::{Finding, SourceFile};
use crate::source::{self, is_word};
use std::collections::{BTreeMap, BTreeSet};

/// Crates whose top-level modules are components. The modules inside each component must form no cycle either.
const COMPONENT_ROOTS: [&str; 7] =
    ["net", "storage/index", "storage/io", "protocols/amqp", "worker/runtimes", "worker/connectors", "worker/lake"];

/// For each top-level module, the others that it names.
type Graph<'a> = BTreeMap<&'a str, BTreeSet<String>>;

pub(super) fn check(sources: &[SourceFile]) -> Vec<Finding> {
    let mut graphs: BTreeMap<String, Graph<'_>> = BTreeMap::new();
    for file in sources {
        let Some((dir, path)) = file.path.split_once("/src/") else { continue };
        if path.contains("tests") || path.contains("fixture") {
            continue;
        }
        let code = source::code_only(&file.text);
        let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        add_uses(graphs.entry(dir.to_owned()).or_default(), "crate::", path, code);
        if let Some((component, path)) = path.split_once('/').filter(|_| COMPONENT_ROOTS.contains(&dir)) {
            let graph = graphs.entry(format!("{dir}/src/{component}")).or_default();
            add_uses(graph, &format!("crate::{component}::"), path, code);
        }
    }
    let cycles = graphs.iter().filter_map(|(dir, graph)| {
        let cycle = graph.keys().find_map(|start| path_to(graph, start, start, &mut BTreeSet::new()))?;
        Some(Finding::new(dir, format!("modules form a cycle ({cycle}): move what they share to a lower module")))
    });
    cycles.collect()
}

/// Adds the uses of a file, whose `path` is relative to the directory of the module `root`.
fn add_uses<'a>(graph: &mut Graph<'a>, root: &str, path: &'a str, code: &str) {
    let module = path.split(['/', '.']).next().unwrap_or_default();
    let depth = path.matches('/').count() + usize::from(!path.ends_with("mod.rs"));
    if !["lib", "main", "mod"].contains(&module) {
        let used = used_modules(code, root, depth).into_iter().filter(|used| used != module);
        graph.entry(module).or_default().extend(used);
    }
}

/// The first segment of each path that starts at `root`, from a file `depth` modules below it.
fn used_modules(code: &str, root: &str, depth: usize) -> Vec<String> {
    let supers = "super::".repeat(depth);
    let starts = code.match_indices(root).chain(code.match_indices(&supers));
    let mut used = Vec::new();
    for (at, root) in starts.filter(|(at, _)| !code[..*at].ends_with(|c| c == ':' || is_word(c))) {
        let mut nesting = 0;
        let mut is_first = true;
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

#[cfg(test)]
mod tests {
    use super::check;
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
    fn a_cycle_inside_a_component_is_found() {
        let file = |path: &str, text: &str| SourceFile { path: format!("net/src/peer/{path}"), text: text.to_owned() };
        let found = check(&[file("a.rs", "use crate::peer::b::B;"), file("b.rs", "use super::a::A;")]);
        assert!(matches!(&found[..], [finding] if finding.location == "net/src/peer"), "{found:?}");
    }
}
