//! The tables of docs/reference/configuration.md.
//!
//! The name of a generated part is a list of prefixes. A setting goes to the part with the longest prefix of its `section.key`.

use super::markdown::{code, split_default, table};
use super::{Page, REGENERATE};
use crate::Cli;
use crate::server_cmd::{ServerArgs, defaults};
use clap::CommandFactory;
use server::config::Setting;

fn name(setting: &Setting) -> String {
    format!("{}.{}", setting.section, setting.key)
}

fn part_of<'a>(page: &'a Page, setting: &Setting) -> &'a str {
    let name = name(setting);
    let prefixes = page.parts().flat_map(|(part, _)| part.split(' ').map(move |prefix| (prefix, part)));
    let longest = prefixes.filter(|(prefix, _)| name.starts_with(prefix)).max_by_key(|(prefix, _)| prefix.len());
    longest
        .unwrap_or_else(|| panic!("{name} has no table: add a part for its section to the page, then {REGENERATE}"))
        .1
}

fn row(setting: &Setting) -> [String; 5] {
    let name = name(setting);
    let (description, in_words) = split_default(setting.description);
    assert!(!description.is_empty(), "{name} has no description: write a doc comment above its row, then {REGENERATE}");
    let default = setting.default_value(&defaults().unwrap());
    assert!(
        default.is_empty() || in_words.is_empty(),
        "{name} defaults to {default}: remove [default: …] from its comment"
    );
    let mut flags = ServerArgs::default().flags().into_iter();
    let flag = flags.find(|(_, section, key, _)| (*section, *key) == (setting.section, setting.key));
    let variable = setting.variable();
    let others = [variable.as_str(), setting.pulsar, flag.map_or("", |(flag, ..)| flag)];
    let others = others.iter().filter(|other| !other.is_empty()).map(|other| format!("<br>`{other}`"));
    [
        format!("**`{name}`**{}", others.collect::<String>()),
        format!("{:?}", setting.value_type).to_lowercase(),
        code(&default) + in_words,
        if setting.is_dynamic() { "yes" } else { "" }.to_owned(),
        // Comments name files from the root of the repository.
        description.replace("](docs/reference/", "](").replace("](docs/", "](../"),
    ]
}

#[test]
fn the_configuration_page_is_current() {
    let page = Page::read("docs/reference/configuration.md");
    page.check(|part| {
        let settings = Setting::all().filter(|setting| part_of(&page, setting) == part);
        table(["Setting", "Type", "Default", "Dynamic", "Description"], settings.map(row))
    });
}

#[test]
fn the_server_help_and_the_packaged_file_name_every_section_and_the_page() {
    let help = Cli::command().find_subcommand_mut("server").unwrap().render_long_help().to_string();
    for (place, text) in [("server --help", help), ("meridian.toml", Page::read("deploy/deb/meridian.toml").text)] {
        let sections = Setting::all().map(|setting| format!("[{}]", setting.section));
        for expected in sections.chain(["reference/configuration.md".to_owned()]) {
            assert!(text.contains(&expected), "{place} does not name {expected}");
        }
    }
}

#[test]
fn the_server_help_gives_the_defaults_of_the_settings() {
    let program = Cli::command();
    let server = program.find_subcommand("server").unwrap();
    for (flag, section, key, _) in ServerArgs::default().flags() {
        let argument = server.get_arguments().find(|argument| argument.get_long() == flag.strip_prefix("--")).unwrap();
        let setting = Setting::all().find(|setting| (setting.section, setting.key) == (section, key)).unwrap();
        let default = setting.default_value(&defaults().unwrap());
        if !matches!(default.as_str(), "" | "false") {
            assert_eq!(split_default(&argument.get_help().unwrap().to_string()).1, default, "{flag}");
        }
    }
}
