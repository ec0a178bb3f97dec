//! Topic name patterns, in the regular expression dialects of the clients.
//!
//! A pattern matches the whole name without its domain and partition suffix. It is compiled to a DFA, so matching costs one table
//! lookup per byte, whatever the pattern. What a DFA cannot express (look-around, back references) or what costs too much to
//! compile is left to the client, which has the pattern anyway. `\w`, `\d`, `\s` and `\b` are ASCII, as in Pulsar.
//!
//! **Out of scope**  Listing topics (`listing`), notifying watchers (`watchers`).

use base::Domain;
use regex_automata::dfa::{Automaton, StartKind, dense};
use regex_automata::nfa::thompson::{NFA, State, WhichCaptures};
use regex_automata::{Anchored, Input, MatchKind};
use regex_syntax::ast::{self, AssertionKind, Ast, ClassPerlKind, ClassSetItem, ErrorKind, Flag, parse::Parser};

/// Longest pattern evaluated here. Pulsar's engine can be made to work for long, so it stops at 50.
const PATTERN_BYTES_MAX: usize = 1_000;
/// Memory of one compiled pattern.
const REGEX_BYTES_MAX: usize = 1 << 19;
/// NFA states that the construction of the DFA may visit, roughly.
const BUILD_WORK_MAX: usize = 2 << 20;
/// Wide classes in a case-insensitive pattern. Folding the case of one visits up to a million characters.
const FOLDED_CLASSES_MAX: usize = 3;
/// Between a partitioned topic's name and the number of a partition.
const PARTITION: &str = "-partition-";

/// A pattern that can be evaluated here.
#[derive(Debug)]
pub(crate) struct TopicPattern {
    dfa: dense::DFA<Vec<u32>>,
    /// The domain that a watcher with this pattern watches.
    domain: Domain,
}

/// Why a pattern cannot be evaluated here.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PatternError {
    /// Only its client can evaluate it.
    Unsupported(String),
    /// Not a valid regular expression.
    Invalid(String),
}

impl TopicPattern {
    /// # Errors
    /// [`PatternError`] with the broken rule.
    pub(crate) fn parse(text: &str) -> Result<Self, PatternError> {
        if text.len() > PATTERN_BYTES_MAX {
            return Err(PatternError::Unsupported(format!("it is longer than {PATTERN_BYTES_MAX} bytes")));
        }
        let bare = without_domain(text);
        let ast = Parser::new().parse(&bare).map_err(|error| match error.kind() {
            ErrorKind::ClassRangeInvalid
            | ErrorKind::ClassUnclosed
            | ErrorKind::EscapeUnexpectedEof
            | ErrorKind::GroupUnclosed
            | ErrorKind::GroupUnopened
            | ErrorKind::RepetitionCountInvalid
            | ErrorKind::RepetitionCountUnclosed
            | ErrorKind::RepetitionMissing => PatternError::Invalid(error.kind().to_string()),
            other => PatternError::Unsupported(other.to_string()),
        })?;
        let scan = ast::visit(&ast, Scan::default()).map_err(PatternError::Unsupported)?;
        let dfa = compile(&format!("(?:{})$", scan.with_ascii_classes(&bare))).map_err(PatternError::Unsupported)?;
        Ok(Self { dfa, domain: domain_of(text) })
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.dfa.memory_usage()
    }

    /// Whether the pattern matches this topic or partition, given by its full name.
    pub(crate) fn matches(&self, name: &str) -> bool {
        let bare = name.split_once("://").map_or(name, |(_, rest)| rest);
        let input = Input::new(without_partition(bare)).anchored(Anchored::Yes);
        matches!(self.dfa.try_search_fwd(&input), Ok(Some(_)))
    }

    /// Whether a watcher with this pattern is notified of this topic. Clients accept every name they receive and cannot specify a
    /// domain, so the pattern's domain applies; persistent by default, as in Pulsar.
    pub(crate) fn watches(&self, name: &str) -> bool {
        let domain = name.split_once("://").and_then(|(domain, _)| Domain::parse(domain));
        domain == Some(self.domain) && self.matches(name)
    }
}

/// Computing a transition of the DFA walks the NFA states of its source and the empty transitions of the NFA. The two limits bound
/// the sums of these over all transitions.
fn compile(pattern: &str) -> Result<dense::DFA<Vec<u32>>, String> {
    let config = NFA::config().nfa_size_limit(Some(REGEX_BYTES_MAX)).which_captures(WhichCaptures::None);
    let nfa = NFA::compiler().configure(config).build(pattern).map_err(|error| error.to_string())?;
    let empty_transitions = nfa.states().iter().map(|state| match state {
        State::Union { alternates } => alternates.len(),
        State::BinaryUnion { .. } => 2,
        State::Look { .. } => 1,
        _ => 0,
    });
    let transitions_max = BUILD_WORK_MAX / empty_transitions.sum::<usize>().max(1);
    let config = dense::Config::new()
        .match_kind(MatchKind::All)
        .start_kind(StartKind::Anchored)
        .accelerate(false)
        .dfa_size_limit(Some(REGEX_BYTES_MAX.min(transitions_max * size_of::<u32>())))
        .determinize_size_limit(Some(BUILD_WORK_MAX / nfa.byte_classes().alphabet_len()));
    let built = dense::Builder::new().configure(config).build_from_nfa(&nfa);
    built.map_err(|_| "it is too complex to be evaluated by the server".to_owned())
}

/// What must be known of a pattern before it is compiled.
#[derive(Default)]
struct Scan {
    /// The escapes that are Unicode-aware in this engine, in order, and their ASCII forms.
    replacements: Vec<(ast::Span, String)>,
    ignores_case: bool,
    wide_classes: usize,
}

impl Scan {
    fn record_class(&mut self, class: &ast::ClassPerl) {
        let name = match class.kind {
            ClassPerlKind::Digit => "digit",
            ClassPerlKind::Space => "space",
            ClassPerlKind::Word => "word",
        };
        self.replacements.push((class.span, format!("[{}[:{name}:]]", if class.negated { "^" } else { "" })));
    }

    fn record_flags(&mut self, flags: Option<&ast::Flags>) {
        self.ignores_case |= flags.and_then(|flags| flags.flag_state(Flag::CaseInsensitive)) == Some(true);
    }

    fn with_ascii_classes(&self, pattern: &str) -> String {
        let mut pattern = pattern.to_owned();
        for (span, ascii) in self.replacements.iter().rev() {
            pattern.replace_range(span.start.offset..span.end.offset, ascii);
        }
        pattern
    }
}

impl ast::Visitor for Scan {
    type Output = Self;
    type Err = String;

    fn finish(self) -> Result<Self, String> {
        if self.ignores_case && self.wide_classes > FOLDED_CLASSES_MAX {
            return Err(format!("it ignores case and has more than {FOLDED_CLASSES_MAX} wide or nested classes"));
        }
        Ok(self)
    }

    fn visit_pre(&mut self, ast: &Ast) -> Result<(), String> {
        match ast {
            Ast::ClassPerl(class) => self.record_class(class),
            Ast::ClassUnicode(_) => self.wide_classes += 1,
            Ast::Flags(set) => self.record_flags(Some(&set.flags)),
            Ast::Group(group) => self.record_flags(group.flags()),
            Ast::Assertion(assertion) if assertion.kind == AssertionKind::WordBoundary => {
                self.replacements.push((assertion.span, r"(?-u:\b)".to_owned()));
            }
            _ => (),
        }
        Ok(())
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), String> {
        let is_wide = match item {
            ClassSetItem::Perl(class) => {
                self.record_class(class);
                class.negated
            }
            ClassSetItem::Ascii(class) => class.negated,
            ClassSetItem::Range(range) => u32::from(range.end.c).abs_diff(range.start.c.into()) > 1_000,
            ClassSetItem::Bracketed(_) | ClassSetItem::Unicode(_) => true,
            ClassSetItem::Empty(_) | ClassSetItem::Literal(_) | ClassSetItem::Union(_) => false,
        };
        self.wide_classes += usize::from(is_wide);
        Ok(())
    }

    fn visit_class_set_binary_op_pre(&mut self, _: &ast::ClassSetBinaryOp) -> Result<(), String> {
        self.wide_classes += 1;
        Ok(())
    }
}

fn domain_of(text: &str) -> Domain {
    let start = text.split_once("://").map_or("", |(start, _)| start);
    if start.ends_with("non-persistent") { Domain::NonPersistent } else { Domain::Persistent }
}

/// Strips the domain, but keeps anything before it (an anchor, a flag).
fn without_domain(text: &str) -> String {
    let Some((start, rest)) = text.split_once("://") else { return text.to_owned() };
    let kept = start.strip_suffix("non-persistent").or_else(|| start.strip_suffix("persistent")).unwrap_or_default();
    format!("{kept}{rest}")
}

/// As `TopicName::partitioned`, without taking the name apart.
fn without_partition(name: &str) -> &str {
    let Some((base, digits)) = name.rsplit_once(PARTITION) else { return name };
    let is_canonical = digits == "0" || !digits.starts_with('0') && digits.bytes().all(|b| b.is_ascii_digit());
    if is_canonical && !base.ends_with('/') && digits.parse::<u32>().is_ok() { base } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::TopicName;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    fn parse_error(text: &str) -> PatternError {
        TopicPattern::parse(text).unwrap_err()
    }

    #[test]
    fn a_partition_goes_by_the_name_of_its_topic() {
        let locals = ["a", "a-partition-0", "a-partition-07", "-partition-3", "a-partition-", "a-partition-4294967296"];
        for local in locals.iter().chain(&["a-partition-1-partition-2", "a-partition-12", "a-partition-+1"]) {
            let name = format!("acme/orders/{local}");
            let expected = TopicName::parse(&name).unwrap().partitioned().to_string();
            assert_eq!(format!("persistent://{}", without_partition(&name)), expected);
        }
    }

    #[test]
    fn the_domain_is_stripped_and_its_prefix_is_kept() {
        for (text, expected) in [
            ("persistent://a/b/c", "a/b/c"),
            ("^non-persistent://a/b/c$", "^a/b/c$"),
            ("(?i)persistent://a/b/c", "(?i)a/b/c"),
            ("(persistent|non-persistent)://a/b/c", "a/b/c"),
            ("a/b/c", "a/b/c"),
        ] {
            assert_eq!(without_domain(text), expected);
        }
        let any_case = TopicPattern::parse("(?i)persistent://a/b/C.*").unwrap();
        assert!(any_case.matches("persistent://a/b/cd") && !any_case.matches("persistent://a/b/d"));
    }

    #[test]
    fn unsupported_patterns_are_distinguished_from_invalid_ones() {
        for unsupported in ["a/b/(?!x).*", "a/b/(?<=x)y", r"a/b/(x)\1", r"a/b/\Qx.y\E", "a/b/(?>x*)", r"a/b/\w{9000}"] {
            assert!(
                matches!(parse_error(unsupported), PatternError::Unsupported(_)),
                "{unsupported}: {:?}",
                parse_error(unsupported)
            );
        }
        assert!(
            matches!(parse_error(&"x".repeat(1_001)), PatternError::Unsupported(text) if text.contains("1000 bytes"))
        );
        for invalid in ["a/b/(", "a/b/)", "a/b/[x", "*", "a/b/[z-a]", r"a/b/\", "a/b/x{2,1}"] {
            assert!(matches!(parse_error(invalid), PatternError::Invalid(_)), "{invalid}: {:?}", parse_error(invalid));
        }
    }

    #[test]
    fn patterns_that_cost_too_much_are_left_to_the_client() {
        let folded = format!("(?i){}", r"[\s\S]".repeat(100));
        for costly in [".*a.{20}", "a{0,900}[^a](?:b?){2000}", "((a{1000}){1000}){1000}", &folded] {
            assert!(matches!(parse_error(costly), PatternError::Unsupported(_)), "{costly}");
        }
        assert!(matches!(
            parse_error(&format!("{}{}", "(".repeat(400), ")".repeat(400))),
            PatternError::Unsupported(_)
        ));
    }

    #[test]
    fn a_long_list_of_names_is_evaluated_here() {
        let names: Vec<String> = (10..60).map(|n| format!("team-{n}-order-log")).collect();
        let pattern = TopicPattern::parse(&format!("persistent://acme/orders/({})", names.join("|"))).unwrap();
        assert!(names.iter().all(|name| pattern.matches(&format!("persistent://acme/orders/{name}"))));
        assert!(!pattern.matches("persistent://acme/orders/team-60-order-log"));
    }

    #[test]
    fn shorthand_classes_are_ascii_and_the_rest_is_unicode() {
        for (text, name, expected) in [
            (r"\w+", "a_1", true),
            (r"\w+", "ü", false),
            (r"[\w-]+\b\W[^\d]\S", "a-b.üü", true),
            (r"\\w", r"\w", true),
            ("(?i).Ü", "€ü", true),
            ("a|ab", "ab", true),
            ("b", "ab", false),
        ] {
            assert_eq!(TopicPattern::parse(text).unwrap().matches(name), expected, "{text} {name}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 300, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn fuzz_properties_hold_for_seeded_patterns(
            text in r"([abü./|()^$*+?-]|\\[wdSbB.]|\[\^?[ab]\]|\{[0-9]{1,2}\}|\(\?i\)|://){0,10}",
            name in "[abü/.-]{0,8}",
        ) {
            crate::fuzz::topic_pattern(format!("{text}\n{name}").as_bytes());
        }
    }

    #[test]
    fn common_patterns_fit_in_their_memory() {
        for text in [r"a/b/\w+-\d+", r"a/b/(eu|us)-\w+-events-\d{4}-\d{2}", r"a/b/[^-]+-[^-]+-.*", r"a/b/\S+\.\S+"] {
            assert!(TopicPattern::parse(text).is_ok(), "{text}: {:?}", parse_error(text));
        }
    }
}
