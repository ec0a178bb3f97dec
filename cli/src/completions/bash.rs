//! Bash's quoting. Bash splits words at `:` and `=`, and inserts a candidate as it is, so both jobs are done here.

/// The unquoted words of the line's last command, and the quote that is open at its end. The last word may be empty.
pub(super) fn split(line: &str) -> (Vec<String>, Option<char>) {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    let mut letters = line.chars().peekable();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, ' ' | '\t' | '\n') => words.extend(word.take()),
            (None, '\\') if letters.next_if_eq(&'\n').is_some() => (),
            (None, '\\') => word.get_or_insert_default().extend(letters.next()),
            (None, '\'' | '"') => {
                quote = Some(letter);
                word = Some(word.unwrap_or_default());
            }
            (Some(open), _) if open == letter => quote = None,
            (Some('"'), '\\') => {
                word.get_or_insert_default().push(letters.next_if(|next| "$`\"\\".contains(*next)).unwrap_or('\\'));
            }
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.push(word.unwrap_or_default());
    (words, quote)
}

/// The text that bash replaces, followed by `rest` as literal text (I1). `None` if the open quote cannot hold it.
pub(super) fn extend(replaced: &str, rest: &str, quote: Option<char>) -> Option<String> {
    if let Some(quote) = quote {
        let special = if quote == '"' { "\"$`\\!" } else { "'" };
        return (!rest.contains(|letter| special.contains(letter))).then(|| format!("{replaced}{rest}"));
    }
    // The common prefix of earlier candidates can end in the middle of an escape.
    let unpaired = replaced.chars().rev().take_while(|letter| *letter == '\\').count() % 2;
    let mut text = replaced[..replaced.len() - unpaired].to_owned();
    for letter in rest.chars() {
        if letter.is_ascii() && !letter.is_ascii_alphanumeric() && !"-_./,".contains(letter) {
            text.push('\\');
        }
        text.push(letter);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_unquoted_and_not_split_at_colons() {
        assert_eq!(split(r#"m a\ b 'c d'"\$e" --f=g://h "#).0, ["m", "a b", "c d$e", "--f=g://h", ""]);
        assert_eq!(split("m '' \\\n 'a b"), (vec!["m".to_owned(), String::new(), "a b".to_owned()], Some('\'')));
    }

    #[test]
    fn i1_a_name_is_inserted_as_literal_text() {
        assert_eq!(extend("a", " $(b);*", None).unwrap(), r"a\ \$\(b\)\;\*");
        assert_eq!(extend(r"a\", " b", None).unwrap(), r"a\ b");
        assert_eq!(extend("a", " $b", Some('\'')).unwrap(), "a $b");
        assert_eq!([extend("a", "$b", Some('"')), extend("a", "'b", Some('\''))], [None, None]);
    }
}
