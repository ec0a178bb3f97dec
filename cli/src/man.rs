//! `meridian man`: a man page for every command, from the definitions that `--help` uses.

use crate::admin;
use clap::Command;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};
use client::exit::Failure;
use std::io;
use std::path::Path;

/// Writes the pages of all visible commands, and replaces earlier ones.
pub(crate) fn write(program: Command, directory: &Path) -> Result<(), Failure> {
    let mut program = with_all_help(program).disable_help_subcommand(true);
    program.build();
    std::fs::create_dir_all(directory)
        .and_then(|()| write_tree(program, None, directory))
        .map_err(|error| Failure::io(format!("cannot write man pages to {}", directory.display()), error))
}

/// `clap_mangen` omits the description of an option that `-h` hides.
fn with_all_help(command: Command) -> Command {
    command.mut_args(|arg| arg.hide_short_help(false)).mut_subcommands(with_all_help)
}

fn write_tree(mut command: Command, parent: Option<&str>, directory: &Path) -> io::Result<()> {
    let name =
        parent.map_or_else(|| command.get_name().to_owned(), |parent| format!("{parent}-{}", command.get_name()));
    for child in command.get_subcommands().filter(|child| !child.is_hide_set()) {
        write_tree(child.clone(), Some(&name), directory)?;
    }
    let mut sections = footer(&command.get_after_help().map(ToString::to_string).unwrap_or_default());
    let usage = command.render_usage().to_string().replacen("Usage:", "", 1);
    if name == "meridian-admin" {
        // Its footer lists the nouns, which get pages of their own.
        sections = Roff::new();
        for (noun, verbs) in admin::man::pages() {
            write_page(&noun, &format!("{name}-{}", noun.get_name()), &verbs, Some(&name), directory)?;
            command = command.subcommand(noun);
        }
    }
    write_page(&command.override_usage(usage), &name, &sections, parent, directory)
}

fn write_page(
    command: &Command,
    name: &str,
    sections: &Roff,
    parent: Option<&str>,
    directory: &Path,
) -> io::Result<()> {
    let man = Man::new(command.clone().display_name(name).disable_help_flag(true).disable_help_subcommand(true));
    // No date keeps the pages reproducible. Without the quotes, the source would take its place.
    let man = man.title(name.to_uppercase()).date("\"\"").source(concat!("Meridian ", env!("CARGO_PKG_VERSION")));
    let mut page = Vec::new();
    man.render_title(&mut page)?;
    // Hyphenation would split flags and names.
    Roff::new().control("nh", []).control("ad", ["l"]).to_writer(&mut page)?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut page)?;
    }
    sections.to_writer(&mut page)?;
    if let Some(parent) = parent {
        Roff::new().control("SH", ["SEE ALSO"]).text([bold(parent), roman("(1)")]).to_writer(&mut page)?;
    }
    std::fs::write(directory.join(format!("{name}.1")), page)
}

/// The text after the options in `--help`. Examples get a section, and indented lines keep their layout.
fn footer(text: &str) -> Roff {
    let mut roff = Roff::new();
    let mut has_notes = false;
    for paragraph in text.split("\n\n").filter(|paragraph| !paragraph.trim().is_empty()) {
        let examples = ["Examples:\n", "Example:\n"].into_iter().find_map(|heading| paragraph.strip_prefix(heading));
        match examples {
            Some(_) => roff.control("SH", ["EXAMPLES"]),
            None if has_notes => roff.control("PP", []),
            None => roff.control("SH", ["NOTES"]),
        };
        has_notes = examples.is_none();
        let lines: Vec<&str> = examples.unwrap_or(paragraph).lines().collect();
        for block in lines.chunk_by(|a, b| a.starts_with(' ') == b.starts_with(' ')) {
            let text = [roman(block.join("\n"))];
            if block[0].starts_with(' ') {
                roff.control("nf", []).text(text).control("fi", []);
            } else {
                roff.text(text);
            }
        }
    }
    roff
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn examples_keep_their_lines_and_text_is_no_request() {
        let roff = footer(".hidden files\n\nExamples:\n  a -n 1\n  b").to_roff();
        assert_eq!(roff, ".SH NOTES\n\\&.hidden files\n.SH EXAMPLES\n.nf\n  a \\-n 1\n  b\n.fi\n");
    }

    #[test]
    fn commands_and_nouns_have_pages_and_hidden_commands_have_none() {
        let directory = tempfile::tempdir().unwrap();
        write(crate::Cli::command(), directory.path()).unwrap();
        let page = |name: &str| std::fs::read_to_string(directory.path().join(format!("meridian{name}.1")));
        for (name, text) in [
            ("", r"meridian\-geo(1)"),
            ("-geo-status", r"\fBmeridian geo status\fR"),
            ("-consume", "Authentication plugin"),
            ("-admin", r"meridian\-admin\-namespaces(1)"),
            ("-admin-namespaces", ".SS set-retention"),
            ("-admin-apply", "Permission: "),
        ] {
            assert!(page(name).unwrap().contains(text), "{name}: {text}");
        }
        assert!(page(&format!("-{}", server::watchdog::SUBCOMMAND)).is_err() && page("-help").is_err());
    }
}
