//! Link checker for Markdown pages: target files and headings must exist.

use super::{Finding, SourceFile};
use std::collections::BTreeSet;

/// Checks that every link within the repository resolves.
pub(super) fn check(paths: &BTreeSet<String>, pages: &[SourceFile]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for page in pages {
        for (line, link) in links(&page.text) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.path.clone() } else { resolve(&page.path, file) };
            let known = pages.iter().find(|other| other.path == target);
            let wrong = if !paths.contains(&target) {
                "no such file"
            } else if !heading.is_empty() && known.is_some_and(|other| !headings(&other.text).any(|one| one == heading))
            {
                "the page has no such heading"
            } else {
                continue;
            };
            findings.push(Finding::new(format!("{}:{line}", page.path), format!("links to `{link}`: {wrong}")));
        }
    }
    findings
}

/// Lines outside of code blocks, counted from 1.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut in_code = false;
    text.lines().enumerate().filter_map(move |(at, line)| {
        let is_fence = line.trim_start().starts_with("```");
        in_code ^= is_fence;
        (!in_code && !is_fence).then_some((at + 1, line))
    })
}

/// Line and target of each `[text](target)` that is not a URL.
fn links(text: &str) -> Vec<(usize, &str)> {
    let mut links = Vec::new();
    for (at, line) in prose(text) {
        let targets = line.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        links.extend(targets.filter(|link| !link.contains("://")).map(|link| (at, link)));
    }
    links
}

/// Heading anchors: lower-case letters, digits, and `-` for each space.
fn headings(text: &str) -> impl Iterator<Item = String> {
    let titles = prose(text).filter(|(_, line)| line.starts_with('#'));
    titles.map(|(_, line)| {
        let title = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect()
    })
}

/// Resolves a page's link to a path from the root.
fn resolve(page: &str, link: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.trim_end_matches('/').split('/') {
        match part {
            ".." => drop(parts.pop()),
            "." => (),
            name => parts.push(name),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::tidy::SourceFile;

    #[test]
    fn a_link_to_a_missing_file_or_heading_is_found() {
        let page = |path: &str, text: &str| SourceFile { path: path.to_owned(), text: text.to_owned() };
        let paths = ["README.md", "docs", "docs/a.md", "docs/adr"].map(str::to_owned).into();
        let found = |text: &str| {
            let readme = page("README.md", "# Start\n## What survives kill -9\n");
            check(&paths, &[readme, page("docs/a.md", text)]).len()
        };
        for good in ["../README.md", "../README.md#what-survives-kill--9", "adr/", "https://x.org/b.md", "#here"] {
            assert_eq!(found(&format!("# Here\nsee [b]({good}) and [c](a.md).\n")), 0, "{good}");
        }
        for bad in ["README.md", "../README.md#end", "#there", "adr/1.md"] {
            assert_eq!(found(&format!("# Here\nsee [b]({bad}).\n")), 1, "{bad}");
        }
        assert_eq!(found("```\n[b](gone.md)\n```\n"), 0, "code is no link");
    }
}
