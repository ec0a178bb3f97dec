//! The nouns and verbs of `meridian admin` for `meridian man`.

use super::help;
use super::verbs::{NOUNS, Verb, files, first};
use clap::Command;
use clap_mangen::roff::{Roff, bold, roman};

/// Each noun, and each verb that needs none, with the sections of its page that clap cannot derive.
pub(crate) fn pages() -> Vec<(Command, Roff)> {
    let mut pages = Vec::new();
    for noun in NOUNS {
        let name = first(noun.names);
        let mut roff = Roff::new();
        roff.control("SH", ["VERBS"]);
        for verb in (noun.verbs)() {
            roff.control("SS", [first(&verb.names)]).text([roman(help::usage(name, &verb))]);
            roff.control("PP", []).text([roman(format!("{}.", verb.help))]);
            details(&mut roff, name, &verb);
        }
        let usage = format!("meridian admin {name} VERB [ARGUMENTS]");
        pages.push((Command::new(name).about(noun.help).override_usage(usage), roff));
    }
    // Clap needs `'static` names. Leaking is fine: the process exits right after this.
    for verb in &*files().leak() {
        let mut roff = Roff::new();
        details(roff.control("SH", ["OPTIONS"]), "", verb);
        pages.push((Command::new(first(&verb.names)).about(&verb.help).override_usage(help::usage("", verb)), roff));
    }
    pages
}

fn details(roff: &mut Roff, noun: &str, verb: &Verb) {
    for field in &verb.fields {
        roff.control("TP", []).text([bold(field.flags.replace(' ', ", ")), roman(field.placeholder())]);
        roff.text([roman(help::description(field))]);
    }
    roff.control("PP", []).text([roman(format!("Permission: {}.", help::permission(verb.permission)))]);
    roff.control("br", []).text([roman(format!("Output: {}.", help::output(verb)))]);
    roff.control("br", []).text([roman(format!("Example: {}", help::example(noun, verb)))]);
}
