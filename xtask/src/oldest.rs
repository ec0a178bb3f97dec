//! Build of the oldest version that regions can be upgraded from, for the upgrade tests.
//!
//! The commit's tree is unpacked under the target directory and built, unoptimized, into the tests' own directory. Its sources
//! are unchanged. Its manifests get the current lock file, the current profiles and a member that enables the current features of
//! third-party crates, so that cargo reuses their builds; and another binary name, so that it does not replace the current one.

use crate::metadata::{Dependency, Metadata};
use crate::steps::{self, Outcome};
use anyhow::{Context, Result, ensure};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The commit that wrote `chaos/live/data-folders/format-1`.
const COMMIT: &str = "1831921";
/// The member that asks for today's features.
const FEATURES: &str = "todays-features";

/// Path of the built binary.
pub(crate) fn binary(metadata: &Metadata) -> PathBuf {
    metadata.target_directory.join("ci").join(name())
}

/// Builds the binary unless it exists. Without git history it is not built, and the scenario reports that.
pub(crate) fn build(root: &Path, metadata: &Metadata) -> Outcome {
    if binary(metadata).exists() {
        eprintln!("    {} is built already", binary(metadata).display());
        return Outcome::Passed;
    }
    let mut known = Command::new("git");
    known.current_dir(root).args(["cat-file", "-e", &format!("{COMMIT}^{{commit}}")]).stderr(Stdio::null());
    if !known.status().is_ok_and(|status| status.success()) {
        eprintln!("    no git history with the commit {COMMIT}: `git fetch --unshallow` brings it");
        return Outcome::Passed;
    }
    let tree = metadata.target_directory.join(format!("sources-{COMMIT}"));
    if let Err(error) = unpack(root, &tree).and_then(|()| adapt(root, &tree, metadata)) {
        eprintln!("    {error:#}");
        return Outcome::Failed(1);
    }
    let mut cargo = steps::cargo(&tree);
    cargo.args(["build", "--profile", "ci", "-p", "meridian", "-p", FEATURES, "--config", "profile.ci.opt-level=0"]);
    steps::execute(cargo.arg("--target-dir").arg(&metadata.target_directory))
}

fn name() -> String {
    format!("meridian-{COMMIT}")
}

fn unpack(root: &Path, tree: &Path) -> Result<()> {
    if tree.exists() {
        fs::remove_dir_all(tree).with_context(|| format!("cannot empty {}", tree.display()))?;
    }
    fs::create_dir_all(tree).with_context(|| format!("cannot create {}", tree.display()))?;
    let archive = tree.join("sources.tar");
    let mut pack = Command::new("git");
    pack.current_dir(root).args(["archive", COMMIT, "--output"]).arg(&archive);
    ensure!(steps::execute(&mut pack) == Outcome::Passed, "git cannot pack {COMMIT}");
    let unpacked = steps::execute(Command::new("tar").arg("-xf").arg(&archive).current_dir(tree));
    ensure!(unpacked == Outcome::Passed, "tar cannot unpack {}", archive.display());
    Ok(fs::remove_file(archive)?)
}

fn adapt(root: &Path, tree: &Path, metadata: &Metadata) -> Result<()> {
    fs::copy(root.join("Cargo.lock"), tree.join("Cargo.lock"))?;
    let old = fs::read_to_string(tree.join("Cargo.toml"))?;
    let current = fs::read_to_string(root.join("Cargo.toml"))?;
    fs::write(tree.join("Cargo.toml"), workspace_manifest(&old, &current)?)?;
    let cli = fs::read_to_string(tree.join("cli/Cargo.toml"))?;
    fs::write(tree.join("cli/Cargo.toml"), format!("{cli}\n[[bin]]\nname = \"{}\"\npath = \"src/main.rs\"\n", name()))?;
    fs::create_dir_all(tree.join(FEATURES).join("src"))?;
    fs::write(tree.join(FEATURES).join("src/lib.rs"), "")?;
    let manifest = manifest(metadata.packages.iter().flat_map(|package| &package.dependencies))?;
    Ok(fs::write(tree.join(FEATURES).join("Cargo.toml"), manifest)?)
}

/// The old workspace manifest with the added member and the current profiles.
fn workspace_manifest(old: &str, current: &str) -> Result<String> {
    let mut manifest: toml::Table = old.replacen("members = [", &format!("members = [\"{FEATURES}\","), 1).parse()?;
    let profiles = current.parse::<toml::Table>()?.remove("profile").context("Cargo.toml has no profiles")?;
    manifest.insert("profile".to_owned(), profiles);
    Ok(manifest.to_string())
}

/// A manifest that enables all third-party features that these dependencies enable.
fn manifest<'a>(edges: impl Iterator<Item = &'a Dependency>) -> Result<String> {
    let mut wanted: BTreeMap<&str, (&str, bool, BTreeSet<&str>)> = BTreeMap::new();
    for edge in edges.filter(|edge| edge.source.is_some()) {
        let (_, defaults, features) = wanted.entry(&edge.name).or_insert_with(|| (&edge.req, false, BTreeSet::new()));
        *defaults |= edge.uses_default_features;
        features.extend(edge.features.iter().map(String::as_str));
    }
    let mut text = format!("[package]\nname = \"{FEATURES}\"\nedition = \"2024\"\n\n[dependencies]\n");
    for (name, (version, defaults, features)) in wanted {
        let features = Vec::from_iter(features);
        writeln!(text, "{name} = {{ version = {version:?}, default-features = {defaults}, features = {features:?} }}")?;
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::{manifest, workspace_manifest};
    use crate::metadata::Dependency;
    use serde_json::json;

    #[test]
    fn the_old_workspace_gets_the_current_profiles() -> anyhow::Result<()> {
        let old = "workspace.members = [\"cli\"]\nprofile.ci.debug = 1";
        let adapted = workspace_manifest(old, "workspace.members = []\nprofile.ci.codegen-units = 1")?;
        let expected = "workspace.members = [\"todays-features\", \"cli\"]\nprofile.ci.codegen-units = 1";
        assert_eq!(adapted.parse::<toml::Table>()?, expected.parse()?);
        Ok(())
    }

    #[test]
    fn features_of_all_edges_are_joined_and_own_crates_left_out() -> anyhow::Result<()> {
        let edges: Vec<Dependency> = serde_json::from_value(json!([
            {"name": "rustix", "source": "registry", "req": "^1.1", "features": ["net", "fs"], "uses_default_features": false},
            {"name": "rustix", "source": "registry", "req": "^1.1", "features": ["fs", "mm"], "uses_default_features": true},
            {"name": "base", "source": null, "req": "*", "features": [], "uses_default_features": true},
        ]))?;
        let parsed: toml::Table = manifest(edges.iter())?.parse()?;
        let expected = r#"rustix = { version = "^1.1", default-features = true, features = ["fs", "mm", "net"] }"#;
        assert_eq!(parsed["dependencies"].as_table(), Some(&expected.parse()?));
        Ok(())
    }
}
