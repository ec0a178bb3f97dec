//! Dependency layering: the table of crate levels, checked against every Cargo.toml and the source of the pure crates.

use super::{Finding, SourceFile};
use crate::metadata::Package;
use crate::source;

/// What a crate may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// State machines: no I/O, clock or entropy.
    Pure,
    /// May use threads, but no clock.
    Simulation,
    Io,
}

/// The crates by level, lowest first. A crate depends only on crates of strictly lower levels.
const LEVELS: &[(Kind, &[&str])] = &[
    (Kind::Pure, &["base"]),
    (Kind::Pure, &["wire", "auth", "crypt", "table"]),
    (Kind::Pure, &["entry", "tenancy", "ledger", "bookie", "meta-api"]),
    (Kind::Pure, &["offload", "service"]),
    (Kind::Pure, &["link", "parity", "lease", "managed", "membership", "schemas", "selector", "offloader"]),
    (Kind::Pure, &["api", "storage-index", "mqtt", "amqp"]),
    (
        Kind::Pure,
        &["pulsar-protocol", "http-protocol", "kafka", "hosting", "postgres-wire", "rabbitmq-api", "txn", "groups"],
    ),
    (Kind::Pure, &["context"]),
    (Kind::Pure, &["subscription"]),
    (Kind::Pure, &["topic"]),
    (Kind::Pure, &["broker"]),
    (Kind::Pure, &["admin"]),
    (Kind::Pure, &["node"]),
    (Kind::Simulation, &["model", "sim"]),
    (Kind::Io, &["files"]),
    (Kind::Io, &["net"]),
    (Kind::Io, &["object", "meta", "quic", "client", "kafka-client"]),
    (Kind::Io, &["term", "backup", "storage-io"]),
    (Kind::Io, &["server", "live", "bench", "playground", "migrate"]),
    (Kind::Io, &["meridian", "xtask"]),
    // The worker's workspace is above all others, so that the server cannot depend on it.
    (Kind::Pure, &["functions", "pg-catalog"]),
    (Kind::Io, &["runtimes"]),
    (Kind::Io, &["connectors", "lake"]),
    (Kind::Io, &["meridian-worker"]),
];

/// The top-level directories, lowest first. Outside tests, a crate depends only on its own directory and earlier ones.
const DIRECTORIES: [&str; 16] = [
    "base",
    "wire",
    "auth",
    "tenancy",
    "net",
    "storage",
    "replicator",
    "region",
    "protocols",
    "server",
    "client",
    "tools",
    "cli",
    "worker",
    "chaos",
    "xtask",
];

/// Dependencies that the levels allow but only tests may have.
const ONLY_IN_TESTS: [(&str, &[&str]); 4] = [
    ("api", &["ledger", "managed", "membership", "offloader"]),
    ("admin", &["broker", "topic"]),
    ("broker", &["pulsar-protocol", "http-protocol", "kafka"]),
    ("context", &["pulsar-protocol", "http-protocol", "kafka"]),
];

fn level_of(name: &str) -> Option<(usize, Kind)> {
    LEVELS.iter().enumerate().find(|(_, (_, names))| names.contains(&name)).map(|(level, (kind, _))| (level, *kind))
}

/// Crates that only I/O crates may depend on, even in tests.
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

/// Forbidden in pure crates: files, sockets, threads, clocks, entropy, tasks.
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

/// Forbidden in simulation crates, whose runs must not depend on a clock.
const CLOCK_WORDS: [&str; 2] = ["Instant", "SystemTime"];

/// Compares every package with the table.
pub(super) fn check(packages: &[Package]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for package in packages {
        let Some((level, kind)) = level_of(&package.name) else {
            findings.push(Finding::new(&package.name, "has no level: add it to the table in xtask/src/tidy/levels.rs"));
            continue;
        };
        let broken = package.dependencies.iter().filter_map(|edge| {
            let name = edge.name.as_str();
            let in_tests = edge.kind.as_deref() == Some("dev");
            let does_io = IO_CRATES.contains(&name) || matches!(level_of(name), Some((_, Kind::Io)));
            if kind != Kind::Io && does_io {
                return Some(format!("depends on {name}, but must not do I/O"));
            }
            if !in_tests && ONLY_IN_TESTS.iter().any(|(of, names)| *of == package.name && names.contains(&name)) {
                return Some(format!("depends on {name}, which only its tests may use: go through `api`"));
            }
            let (other, _) = level_of(name)?;
            (other >= level && !(in_tests && name == package.name))
                .then(|| format!("level {level} depends on {name} of level {other}: a crate uses only lower levels"))
        });
        findings.extend(broken.map(|text| Finding::new(&package.name, text)));
    }
    let listed = LEVELS.iter().flat_map(|(_, names)| names.iter());
    let gone = listed.filter(|name| !packages.iter().any(|package| package.name == **name));
    findings.extend(gone.map(|name| Finding::new(*name, "is in the table of levels but not in the workspace")));
    findings
}

/// Checks the order of the top-level directories. `dirs` has each package's name and directory.
pub(super) fn check_directories(dirs: &[(String, String)], packages: &[Package]) -> Vec<Finding> {
    let rank = |package: &str| {
        let (_, dir) = dirs.iter().find(|(name, _)| name == package)?;
        DIRECTORIES.iter().position(|top| dir.split('/').next() == Some(top))
    };
    let mut findings = Vec::new();
    for package in packages {
        let Some(own) = rank(&package.name) else {
            findings.push(Finding::new(&package.name, "is in none of the directories of xtask/src/tidy/levels.rs"));
            continue;
        };
        for edge in package.dependencies.iter().filter(|edge| edge.kind.as_deref() != Some("dev")) {
            if let Some(other) = rank(&edge.name).filter(|other| *other > own) {
                let text =
                    format!("depends on {}, but {}/ must not use {}/", edge.name, DIRECTORIES[own], DIRECTORIES[other]);
                findings.push(Finding::new(&package.name, text));
            }
        }
    }
    findings
}

/// Searches pure and simulation crates for forbidden words. The binaries (`src/bin`) of simulation crates are exempt.
pub(super) fn check_sources(dirs: &[(String, String)], sources: &[SourceFile]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, dir) in dirs {
        let (is_pure, words, place) = match level_of(name) {
            Some((_, Kind::Pure)) => (true, &IO_WORDS[..], "in a pure crate"),
            Some((_, Kind::Simulation)) => (false, &CLOCK_WORDS[..], "in a simulation"),
            Some((_, Kind::Io)) | None => continue,
        };
        let prefix = format!("{dir}src/");
        let binaries = format!("{dir}src/bin/");
        let is_checked =
            |file: &&SourceFile| file.path.starts_with(&prefix) && (is_pure || !file.path.starts_with(&binaries));
        for file in sources.iter().filter(is_checked) {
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
    use super::{LEVELS, check, check_directories, check_sources};
    use crate::metadata::Package;
    use crate::tidy::SourceFile;
    use serde_json::json;

    /// All crates as declared, with the given dependencies for one of them.
    fn packages(of: &str, edges: &[(&str, Option<&str>)]) -> Vec<Package> {
        let package = |name: &&str| {
            let edges: &[_] = if *name == of { edges } else { &[] };
            let edges: Vec<_> = edges.iter().map(|(name, kind)| json!({"name": name, "kind": kind})).collect();
            serde_json::from_value(json!({
                "name": name, "version": "0.1.0", "source": null, "license": null, "manifest_path": "/x/Cargo.toml",
                "dependencies": edges,
            }))
            .unwrap()
        };
        LEVELS.iter().flat_map(|(_, names)| names.iter()).map(package).collect()
    }

    #[test]
    fn only_tests_may_use_a_later_directory() {
        let dirs =
            [("admin", "region/admin/"), ("mqtt", "protocols/mqtt/")].map(|(name, dir)| (name.into(), dir.into()));
        for (kind, findings) in [(None, 1), (Some("dev"), 0)] {
            let mut admin = packages("admin", &[("mqtt", kind)]);
            admin.retain(|package| package.name == "admin");
            assert_eq!(check_directories(&dirs, &admin).len(), findings);
        }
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
    fn the_server_cannot_use_functions_and_functions_cannot_do_io() {
        assert_eq!(check(&packages("meridian", &[("functions", None)])).len(), 1);
        assert_eq!(check(&packages("functions", &[("base", None), ("client", None)])).len(), 1);
    }

    #[test]
    fn a_package_without_a_level_and_a_level_without_a_package_are_found() {
        let mut all = packages("base", &[]);
        all[0].name = "common".to_owned();
        assert_eq!(check(&all).len(), 2);
    }

    #[test]
    fn only_the_tests_of_admin_may_use_the_broker() {
        assert_eq!(check(&packages("admin", &[("broker", None)])).len(), 1);
        assert_eq!(check(&packages("admin", &[("broker", Some("dev"))])), []);
    }

    #[test]
    fn a_clock_in_a_core_crate_is_found_in_code_and_not_in_comments() {
        let text = "// no Instant::now here\nlet now = Instant::now();\n".to_owned();
        let file = |path: &str| SourceFile { path: path.to_owned(), text: text.clone() };
        let dirs =
            [("broker".to_owned(), "region/broker/".to_owned()), ("storage-io".to_owned(), "storage/io/".to_owned())];
        let found = check_sources(&dirs, &[file("region/broker/src/a.rs"), file("storage/io/src/disk/b.rs")]);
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
