//! Dependency layering: the table of crate levels, checked against every Cargo.toml and the source of the core crates.

use super::{Finding, SourceFile};
use crate::metadata::Package;
use crate::source;

/// One crate's level and kind: `core` (no I/O) or `shell` (I/O layer).
struct CrateLevel {
    name: &'static str,
    level: u8,
    kind: &'static str,
}

const fn level(name: &'static str, level: u8, kind: &'static str) -> CrateLevel {
    CrateLevel { name, level, kind }
}

/// The levels of docs/ARCHITECTURE.md. A crate depends only on crates of strictly lower levels.
const LEVELS: [CrateLevel; 34] = [
    level("base", 0, "core"),
    level("wire", 1, "core"),
    level("auth", 1, "core"),
    level("crypt", 1, "core"),
    level("tenancy", 2, "core"),
    level("ledger", 2, "core"),
    level("bookie", 2, "core"),
    level("meta-api", 2, "core"),
    level("cursors", 3, "core"),
    level("link", 3, "core"),
    level("parity", 3, "core"),
    level("managed", 3, "core"),
    level("membership", 3, "core"),
    level("schemas", 3, "core"),
    level("broker", 4, "core"),
    level("admin", 5, "core"),
    level("http-protocol", 5, "core"),
    level("node", 6, "core"),
    level("files", 5, "shell"),
    level("identity", 6, "shell"),
    level("transport", 6, "shell"),
    level("tls", 6, "shell"),
    level("http-client", 6, "shell"),
    level("object", 7, "shell"),
    level("disk", 7, "shell"),
    level("meta", 7, "shell"),
    level("peer", 7, "shell"),
    level("model", 7, "core"),
    level("quic", 7, "shell"),
    level("server", 8, "shell"),
    level("sim", 8, "core"),
    level("live", 8, "shell"),
    level("meridian", 9, "shell"),
    level("xtask", 9, "shell"),
];

/// The highest level of I/O-free state machines. `identity` shares it: I/O crates use it, and no core crate can. `files`, on a
/// lower level, is among [`IO_CRATES`].
const PURE_LEVEL_MAX: u8 = 6;

/// Crates that a core crate cannot depend on, even in tests.
const IO_CRATES: [&str; 12] = [
    "tokio",
    "tokio-rustls",
    "quinn",
    "mio",
    "socket2",
    "rustix",
    "openraft",
    "foyer",
    "axum",
    "getrandom",
    "rand",
    "files",
];

/// Forbidden in core crates up to [`PURE_LEVEL_MAX`]: files, sockets, threads, clocks, entropy, tasks.
const IO_WORDS: [&str; 14] = [
    "std::fs",
    "std::net",
    "std::thread",
    "std::process",
    "Instant::now",
    "SystemTime::now",
    "tokio",
    "quinn",
    "mio",
    "socket2",
    "rustix",
    "OsRng",
    "SystemRandom",
    "thread_rng",
];

/// Forbidden in core crates of any level: simulators and models may use threads, but must not depend on a clock.
const CLOCK_WORDS: [&str; 2] = ["Instant", "SystemTime"];

/// Compares every package with the table.
pub(super) fn check(packages: &[Package]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for package in packages {
        let Some(entry) = LEVELS.iter().find(|entry| entry.name == package.name) else {
            findings.push(Finding::new(&package.name, "has no level: add it to the table in xtask/src/tidy/levels.rs"));
            continue;
        };
        findings.extend(check_declaration(package, entry));
        findings.extend(package.dependencies.iter().filter_map(|edge| {
            let core_uses_io = entry.kind == "core" && IO_CRATES.contains(&edge.name.as_str());
            if core_uses_io {
                let text = format!("is a core and depends on {}: core crates must not do I/O", edge.name);
                return Some(Finding::new(&package.name, text));
            }
            let other = LEVELS.iter().find(|other| other.name == edge.name)?;
            let itself_in_tests = other.name == entry.name && edge.kind.as_deref() == Some("dev");
            (other.level >= entry.level && !itself_in_tests).then(|| {
                let text = format!("level {} depends on {} of level {}", entry.level, other.name, other.level);
                Finding::new(&package.name, text + ": a crate uses only lower levels")
            })
        }));
    }
    let gone = LEVELS.iter().filter(|entry| !packages.iter().any(|package| package.name == entry.name));
    findings.extend(gone.map(|entry| Finding::new(entry.name, "is in the table of levels but not in the workspace")));
    findings
}

fn check_declaration(package: &Package, entry: &CrateLevel) -> Option<Finding> {
    let declared = package.metadata.as_ref().and_then(|metadata| metadata.house.as_ref());
    let declared = declared.map(|house| (house.level, house.kind.as_str()));
    let expected = (entry.level, entry.kind);
    (declared != Some(expected)).then(|| {
        let text = format!("[package.metadata.house] says {declared:?}, the table of levels says {expected:?}");
        Finding::new(&package.name, text)
    })
}

/// Searches every core crate for I/O words. Binaries (`src/bin`) of core crates above [`PURE_LEVEL_MAX`] are exempt.
pub(super) fn check_sources(dirs: &[(String, String)], sources: &[SourceFile]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, dir) in dirs {
        let Some(entry) = LEVELS.iter().find(|entry| entry.name == *name && entry.kind == "core") else { continue };
        let below = entry.level <= PURE_LEVEL_MAX;
        let (words, place) =
            if below { (&IO_WORDS[..], "in an I/O-free crate") } else { (&CLOCK_WORDS[..], "in a core") };
        let (prefix, binaries) = (format!("{dir}src/"), format!("{dir}src/bin/"));
        let of_core =
            |file: &&SourceFile| file.path.starts_with(&prefix) && (below || !file.path.starts_with(&binaries));
        for file in sources.iter().filter(of_core) {
            for (number, line) in source::code_only(&file.text).lines().enumerate() {
                let words = words.iter().filter(|word| source::find_word(line, word).is_some());
                findings.extend(words.map(|word| {
                    let text = format!("`{word}` {place}: take it as an argument or an effect");
                    Finding::new(format!("{}:{}", file.path, number + 1), text)
                }));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::{LEVELS, check, check_sources};
    use crate::metadata::Package;
    use crate::tidy::SourceFile;
    use serde_json::json;

    /// All crates as declared, with the given dependencies for one of them.
    fn packages(of: &str, edges: &[(&str, Option<&str>)]) -> Vec<Package> {
        let package = |entry: &super::CrateLevel| {
            let edges: &[_] = if entry.name == of { edges } else { &[] };
            let edges: Vec<_> = edges.iter().map(|(name, kind)| json!({"name": name, "kind": kind})).collect();
            let house = json!({"house": {"level": entry.level, "kind": entry.kind}});
            serde_json::from_value(json!({
                "name": entry.name, "version": "0.1.0", "source": null, "license": null, "manifest_path": "/x/Cargo.toml",
                "dependencies": edges, "metadata": house,
            }))
            .unwrap()
        };
        LEVELS.iter().map(package).collect()
    }

    #[test]
    fn lower_levels_may_be_used_and_a_crate_may_test_with_itself() {
        assert_eq!(check(&packages("broker", &[("managed", None), ("bytes", None), ("broker", Some("dev"))])), []);
    }

    #[test]
    fn the_same_or_a_higher_level_is_refused_even_in_tests() {
        assert_eq!(check(&packages("link", &[("managed", None)])).len(), 1);
        assert_eq!(check(&packages("ledger", &[("broker", Some("dev"))])).len(), 1);
    }

    #[test]
    fn tokio_is_rejected_in_a_core_crate_but_not_in_an_io_crate() {
        assert_eq!(check(&packages("broker", &[("tokio", Some("dev"))])).len(), 1);
        assert_eq!(check(&packages("server", &[("tokio", None)])), []);
    }

    #[test]
    fn a_package_without_a_level_and_a_level_without_a_package_are_found() {
        let mut all = packages("base", &[]);
        all[0].name = "common".to_owned();
        assert_eq!(check(&all).len(), 2);
    }

    #[test]
    fn a_declaration_that_differs_from_the_table_is_found() {
        let mut all = packages("base", &[]);
        all[0].metadata = None;
        assert_eq!(check(&all).len(), 1);
    }

    #[test]
    fn a_clock_in_a_core_crate_is_found_in_code_and_not_in_comments() {
        let text = "// no Instant::now here\nlet now = Instant::now();\n".to_owned();
        let file = |path: &str| SourceFile { path: path.to_owned(), text: text.clone() };
        let dirs =
            [("broker".to_owned(), "region/broker/".to_owned()), ("disk".to_owned(), "storage/disk/".to_owned())];
        let found = check_sources(&dirs, &[file("region/broker/src/a.rs"), file("storage/disk/src/b.rs")]);
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].location, "region/broker/src/a.rs:2");
    }
    #[test]
    fn a_simulator_that_reads_a_clock_is_found_and_the_program_that_starts_it_may() {
        let text = "use std::time::Instant;\nstd::thread::scope(|_| ());\n".to_owned();
        let file = |path: &str| SourceFile { path: path.to_owned(), text: text.clone() };
        let files = [file("chaos/sim/src/campaign.rs"), file("chaos/sim/src/bin/sim.rs")];
        let found = check_sources(&[("sim".to_owned(), "chaos/sim/".to_owned())], &files);
        assert_eq!(
            found.iter().map(|found| found.location.as_str()).collect::<Vec<_>>(),
            ["chaos/sim/src/campaign.rs:1"]
        );
    }
}
