//! Findings of the diagnostic commands: severity, cause, remedy, and their display.

use client::exit::Failure;
use serde::Serialize;
use term::escape_controls;

/// Severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Level {
    Ok,
    Note,
    Warning,
    Problem,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Finding {
    pub(crate) level: Level,
    /// Stable identifier for scripts; it does not change with the wording.
    pub(crate) code: &'static str,
    pub(crate) cause: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) remedy: Option<String>,
}

impl Level {
    pub(crate) fn of(self, code: &'static str, cause: impl Into<String>) -> Finding {
        Finding { level: self, code, cause: cause.into(), remedy: None }
    }

    /// The highest severity among the findings.
    pub(crate) fn worst<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Self {
        findings.into_iter().map(|finding| finding.level).max().unwrap_or(Self::Ok)
    }
}

impl Finding {
    pub(crate) fn remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        let (colour, label) = match self.level {
            Level::Ok => ("32", "ok     "),
            Level::Note => ("36", "note   "),
            Level::Warning => ("33", "warning"),
            Level::Problem => ("31", "problem"),
        };
        let mut lines = vec![format!("{}  {}: {}", term::paint(colour, label), self.code, one_line(&self.cause))];
        lines.extend(self.remedy.iter().map(|remedy| format!("         what to do: {}", one_line(remedy))));
        lines
    }
}

/// Escapes text, so that client-chosen names can neither control the terminal nor start a new line.
pub(crate) fn one_line(text: &str) -> String {
    escape_controls(text).replace('\n', "\\n")
}

/// Quotes a name for a shell command that the user may copy.
pub(crate) fn quoted(name: &impl ToString) -> String {
    let name = name.to_string();
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./:=@,".contains(&byte);
    if !name.is_empty() && name.bytes().all(is_plain) { name } else { format!("'{}'", name.replace('\'', r"'\''")) }
}

/// Joins the first few names and counts the rest.
pub(crate) fn short_list(names: impl IntoIterator<Item = impl ToString>) -> String {
    const NAMED: usize = 5;
    let names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    match names.split_at_checked(NAMED) {
        Some((named, rest)) if !rest.is_empty() => format!("{} and {} more", named.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

/// Prints JSON.
///
/// # Errors
/// If the write fails.
pub(crate) fn print_json(value: &impl serde::Serialize) -> Result<(), Failure> {
    term::output(&escape_controls(&serde_json::to_string_pretty(value).map_err(Failure::refused)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text_in_lines_and_in_commands() {
        let lines = Level::Note.of("standby", "a\nproblem \x1b[2J").remedy("wait").lines();
        assert!(lines[0].ends_with("standby: a\\nproblem \\u001b[2J"), "{lines:?}");
        assert_eq!(lines[1], "         what to do: wait");
        assert_eq!(quoted(&"persistent://a/b/c-1"), "persistent://a/b/c-1");
        assert_eq!(quoted(&"it's $(x)"), r"'it'\''s $(x)'");
        assert_eq!([short_list(1..=5), short_list(1..=7)], ["1, 2, 3, 4, 5", "1, 2, 3, 4, 5 and 2 more"]);
    }
}
