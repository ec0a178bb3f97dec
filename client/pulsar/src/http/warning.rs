//! The `Warning` response header (RFC 7234, section 5.5): `299 - "text"`, optionally followed by a quoted date.

/// The texts of one header value, in which a proxy may have joined several warnings with commas. A value without a quoted text
/// is returned whole.
pub(super) fn texts(value: &str) -> Vec<String> {
    let mut texts = Vec::new();
    let mut letters = value.chars();
    let mut expects_text = true;
    while let Some(letter) = letters.next() {
        match letter {
            ',' => expects_text = true,
            '"' => {
                let mut text = String::new();
                while let Some(letter) = letters.next().filter(|letter| *letter != '"') {
                    text.extend(if letter == '\\' { letters.next() } else { Some(letter) });
                }
                texts.extend(std::mem::take(&mut expects_text).then_some(text));
            }
            _ => (),
        }
    }
    if texts.is_empty() { vec![value.to_owned()] } else { texts }
}

#[cfg(test)]
mod tests {
    use super::texts;

    #[test]
    fn texts_are_unquoted_and_dates_are_dropped() {
        assert_eq!(texts(r#"299 - "a, \"b\" \\ c""#), [r#"a, "b" \ c"#]);
        assert_eq!(texts(r#"299 - "a" "Sat, 25 Aug 2012 23:34:45 GMT", 199 proxy:80 "b""#), ["a", "b"]);
        assert_eq!(texts("no quotes"), ["no quotes"]);
    }
}
