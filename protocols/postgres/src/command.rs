//! Splits a script into statements, and recognizes those that only change the session.

/// More than any session command has.
const TOKENS_MAX: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Empty,
    /// For a worker.
    Query(String),
    Begin,
    /// With its command tag, like `Ignored`.
    End(&'static str),
    Ignored(&'static str),
    /// `None` resets it.
    Set {
        name: String,
        value: Option<String>,
        is_local: bool,
    },
    /// `None` is all prepared statements.
    Deallocate(Option<String>),
    DiscardAll,
    Declare(Declaration),
    Fetch(String, Direction),
    Move(String, Direction),
    /// `None` is all cursors.
    Close(Option<String>),
}

/// `DECLARE name CURSOR FOR query`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Declaration {
    pub name: String,
    pub query: String,
    pub is_binary: bool,
    pub is_held: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    /// This many rows; backward if negative.
    Forward(i64),
    /// One row, counted from the start or, if negative, from the end.
    Absolute(i64),
    /// One row, counted from the current one.
    Relative(i64),
}

/// The first statement of `script` that is not empty, and the bytes up to its end.
pub(crate) fn next(script: &str) -> (Command, usize) {
    let mut at = 0;
    let mut start = 0;
    let mut tokens = Vec::new();
    // The number of tokens before the first FOR, and the offset after it.
    let mut first_for = None;
    while let Some(first) = script[at..].chars().next() {
        let token = &script[at..at + token_length(&script[at..], first)];
        at += token.len();
        if first == ';' && !tokens.is_empty() {
            break;
        } else if first == ';' || (first == '\u{feff}' && tokens.is_empty()) {
            start = at;
        } else if !(first.is_whitespace() || token.starts_with("--") || token.starts_with("/*"))
            && tokens.len() < TOKENS_MAX
        {
            if token.eq_ignore_ascii_case("for") {
                first_for.get_or_insert((tokens.len(), at));
            }
            tokens.push(normalize(token));
        }
    }
    let tokens: Vec<_> = tokens.iter().map(String::as_str).collect();
    let declared = first_for.and_then(|(count, offset)| declaration(&tokens[..count], &script[offset..at]));
    let command = declared.or_else(|| session_command(&tokens));
    (command.unwrap_or_else(|| Command::Query(script[start..at].to_owned())), at)
}

fn declaration(tokens: &[&str], query: &str) -> Option<Command> {
    let ["declare", name, rest @ ..] = tokens else { return None };
    let (options, is_held) = match rest {
        [options @ .., "cursor", "with", "hold"] => (options, true),
        [options @ .., "cursor", "without", "hold"] | [options @ .., "cursor"] => (options, false),
        _ => return None,
    };
    options.iter().all(|option| ["binary", "asensitive", "insensitive", "no", "scroll"].contains(option)).then(|| {
        let is_binary = options.contains(&"binary");
        Command::Declare(Declaration { name: (*name).to_owned(), query: query.to_owned(), is_binary, is_held })
    })
}

fn direction(tokens: &[&str]) -> Option<Direction> {
    let count = |tokens: &[&str]| match tokens {
        [] => Some(1),
        ["all"] => Some(i64::MAX),
        number => number.concat().parse::<i64>().ok(),
    };
    let ([tokens @ .., "from" | "in"] | tokens) = tokens;
    Some(match tokens {
        ["next"] => Direction::Forward(1),
        ["prior"] => Direction::Forward(-1),
        ["first"] => Direction::Absolute(1),
        ["last"] => Direction::Absolute(-1),
        ["absolute", number @ ..] => Direction::Absolute(number.concat().parse().ok()?),
        ["relative", number @ ..] => Direction::Relative(number.concat().parse().ok()?),
        ["backward", rest @ ..] => Direction::Forward(count(rest)?.saturating_neg()),
        ["forward", rest @ ..] | rest => Direction::Forward(count(rest)?),
    })
}

fn session_command(tokens: &[&str]) -> Option<Command> {
    Some(match tokens {
        [] => Command::Empty,
        ["begin", ..] | ["start", "transaction", ..] => Command::Begin,
        ["rollback", "to", ..] | ["rollback", _, "to", ..] => Command::Ignored("ROLLBACK"),
        ["commit" | "end", ..] => Command::End("COMMIT"),
        ["rollback" | "abort", ..] => Command::End("ROLLBACK"),
        ["savepoint", _] => Command::Ignored("SAVEPOINT"),
        ["release", ..] => Command::Ignored("RELEASE"),
        ["unlisten", _] => Command::Ignored("UNLISTEN"),
        ["close", name] => Command::Close((*name != "all").then(|| (*name).to_owned())),
        ["fetch", rest @ .., name] => Command::Fetch((*name).to_owned(), direction(rest)?),
        ["move", rest @ .., name] => Command::Move((*name).to_owned(), direction(rest)?),
        ["discard", "all"] => Command::DiscardAll,
        ["deallocate", .., name] => Command::Deallocate((*name != "all").then(|| (*name).to_owned())),
        ["set", "transaction", ..] | ["set", "session", "characteristics", ..] => Command::Ignored("SET"),
        ["set", "local", rest @ ..] => assignment(rest, true)?,
        ["set", "session", rest @ ..] | ["set", rest @ ..] => assignment(rest, false)?,
        ["reset", name @ ..] => Command::Set { name: name.concat(), value: None, is_local: false },
        _ => return None,
    })
}

fn assignment(tokens: &[&str], is_local: bool) -> Option<Command> {
    let (name, value) = match tokens {
        ["time", "zone", value @ ..] => ("timezone", value),
        ["names", value @ ..] => ("client_encoding", value),
        ["schema", value @ ..] => ("search_path", value),
        ["role" | "session_authorization", ..] => return None,
        [name, "=" | "to", value @ ..] => (*name, value),
        _ => return None,
    };
    // `default` is also the name of a namespace.
    let is_reset = value == ["default"] && name != "search_path";
    Some(Command::Set { name: name.to_lowercase(), value: (!is_reset).then(|| value.concat()), is_local })
}

fn normalize(token: &str) -> String {
    let unquoted = |quote: &str| Some(token.strip_prefix(quote)?.strip_suffix(quote)?.replace(&quote.repeat(2), quote));
    unquoted("'").or_else(|| unquoted("\"")).unwrap_or_else(|| token.to_lowercase())
}

/// A token without its closing delimiter takes all of `text`.
fn token_length(text: &str, first: char) -> usize {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let length = match text.as_bytes() {
        [b'-', b'-', ..] => text.find(['\n', '\r']),
        [b'/', b'*', ..] => comment_length(text.as_bytes()),
        [b'\'' | b'"', ..] => quoted_length(text.as_bytes(), false),
        [b'e' | b'E', b'\'', ..] => quoted_length(&text.as_bytes()[1..], true).map(|length| length + 1),
        [b'$', ..] => match text[1..].trim_start_matches(is_word).strip_prefix('$') {
            Some(rest) => {
                let tag = &text[..text.len() - rest.len()];
                rest.find(tag).map(|length| length + 2 * tag.len())
            }
            None => Some(1),
        },
        _ if is_word(first) => text.find(|c| !is_word(c) && c != '$' && c != '.'),
        _ => Some(first.len_utf8()),
    };
    length.unwrap_or(text.len())
}

fn quoted_length(text: &[u8], has_escapes: bool) -> Option<usize> {
    let quote = text[0];
    let mut at = 1;
    loop {
        let byte = *text.get(at)?;
        if byte == quote && text.get(at + 1) != Some(&quote) {
            return Some(at + 1);
        }
        at += if byte == quote || (has_escapes && byte == b'\\') { 2 } else { 1 };
    }
}

fn comment_length(text: &[u8]) -> Option<usize> {
    let mut depth = 1usize;
    let mut at = 2;
    while depth > 0 {
        (depth, at) = match text.get(at..at + 2)? {
            b"/*" => (depth + 1, at + 2),
            b"*/" => (depth - 1, at + 2),
            _ => (depth, at + 1),
        };
    }
    Some(at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_semicolon_in_a_string_or_comment_ends_no_statement() {
        for part in
            ["';''é;'", "\";\"", r"E'\';\é'", r"'\'", "$$;$$", "$é$;$$;$é$", "$1, a$b$", "/*;/*;*/;*/", "--;\r\n"]
        {
            let first = format!("select {part};");
            let script = format!("\u{feff};{first} select 2");
            assert_eq!(next(&script), (Command::Query(first.clone()), first.len() + 4));
            script.char_indices().for_each(|(end, _)| assert!(next(&script[..end]).1 <= end));
        }
    }

    #[test]
    fn session_commands_are_recognized_in_any_case() {
        let set = Command::Set { name: "search_path".into(), value: Some("a,B".into()), is_local: false };
        assert_eq!(next("/**/ Set SESSION Search_Path TO A, \"B\"").0, set);
        assert_eq!([next("-- ping").0, next("BEGIN READ ONLY;").0], [Command::Empty, Command::Begin]);
    }
}
