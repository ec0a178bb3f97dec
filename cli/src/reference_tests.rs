//! Checks that the generated parts of the reference pages match the code. With `UPDATE_DOCS=1`, the tests rewrite them instead.
//!
//! A generated part lies between the lines `<!-- generated: NAME -->` and `<!-- end of generated -->`.

mod commands;
pub(crate) mod markdown;
mod settings;

use std::path::PathBuf;

const START: &str = "<!-- generated: ";
const END: &str = "<!-- end of generated -->";
/// The end of every failure message.
const REGENERATE: &str = "run `cargo xtask docs` and commit the result";

/// A file of the repository.
struct Page {
    path: PathBuf,
    text: String,
}

impl Page {
    fn read(path: &str) -> Self {
        let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(path);
        Self { text: std::fs::read_to_string(&path).unwrap().replace("\r\n", "\n"), path }
    }

    /// The name of each generated part, and the hand-written text that follows it.
    fn parts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.text.split(START).skip(1).map(|part| {
            let (name, rest) = part.split_once(" -->").expect("the comment is closed");
            (name, rest.split_once(END).unwrap_or_else(|| panic!("`{name}` lacks the line {END}")).1)
        })
    }

    fn render(&self, generate: impl Fn(&str) -> String) -> String {
        let parts =
            self.parts().map(|(name, after)| format!("{START}{name} -->\n\n{}\n\n{END}{after}", generate(name)));
        self.text.split(START).take(1).map(str::to_owned).chain(parts).collect()
    }

    /// Fails if a generated part differs from what `generate` returns for its name.
    fn check(&self, generate: impl Fn(&str) -> String) {
        let current = self.render(generate);
        if current == self.text {
            return;
        }
        if std::env::var_os("UPDATE_DOCS").is_some_and(|value| value == "1") {
            return std::fs::write(&self.path, current).unwrap();
        }
        let (found, expected) = self.text.lines().zip(current.lines()).find(|(a, b)| a != b).unwrap_or_default();
        panic!("{} is stale: {REGENERATE}\n   found: {found}\nexpected: {expected}", self.path.display());
    }
}

#[test]
fn only_the_generated_parts_of_a_page_are_replaced() {
    let page = |part: &str| format!("before\n{START}a b -->\n{part}{END}\nafter\n");
    let stale = Page { path: PathBuf::new(), text: page("old\n") };
    assert_eq!(stale.render(str::to_uppercase), page("\nA B\n\n"));
}
