//! One-dimensional arrays in PostgreSQL's text and binary formats. An element of `None` is null.

/// `None` if the text is malformed, or has several dimensions.
pub fn from_text(text: &str) -> Option<Vec<Option<String>>> {
    let mut rest = text.trim().strip_prefix('{')?.strip_suffix('}')?.trim_start();
    let mut elements = Vec::new();
    while !rest.is_empty() {
        if !elements.is_empty() {
            rest = rest.strip_prefix(',')?.trim_start();
        }
        let (element, after) = match rest.strip_prefix('"') {
            Some(quoted) => unquote(quoted).map(|(element, after)| (Some(element), after))?,
            None => {
                let (word, after) = rest.split_at(rest.find([',', '{', '}', '"', '\\']).unwrap_or(rest.len()));
                let word = Some(word.trim_end()).filter(|word| !word.is_empty())?;
                ((!word.eq_ignore_ascii_case("null")).then(|| word.to_owned()), after)
            }
        };
        elements.push(element);
        rest = after.trim_start();
    }
    Some(elements)
}

/// The text before the closing quote, and what follows that.
fn unquote(text: &str) -> Option<(String, &str)> {
    let mut characters = text.chars();
    let mut element = String::new();
    loop {
        match characters.next()? {
            '"' => return Some((element, characters.as_str())),
            '\\' => element.push(characters.next()?),
            other => element.push(other),
        }
    }
}

pub fn to_text(elements: impl IntoIterator<Item = Option<String>>) -> String {
    let is_special = |c: char| c.is_whitespace() || "{},\"\\".contains(c);
    let elements = elements.into_iter().map(|element| match element {
        None => "NULL".to_owned(),
        Some(text) if text.is_empty() || text.eq_ignore_ascii_case("null") || text.contains(is_special) => {
            format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
        }
        Some(text) => text,
    });
    format!("{{{}}}", elements.collect::<Vec<_>>().join(","))
}

/// `None` if the bytes are malformed, or have several dimensions or a lower bound other than 1.
pub fn from_binary(mut bytes: &[u8]) -> Option<Vec<Option<&[u8]>>> {
    fn number(bytes: &mut &[u8]) -> Option<i32> {
        bytes.split_off(..4)?.try_into().ok().map(i32::from_be_bytes)
    }
    let dimensions = number(&mut bytes)?;
    let _has_nulls = number(&mut bytes)?;
    let _element_type = number(&mut bytes)?;
    let (count, lower_bound) = if dimensions == 0 { (0, 1) } else { (number(&mut bytes)?, number(&mut bytes)?) };
    let mut elements = Vec::new();
    for _ in 0..count {
        elements.push(match usize::try_from(number(&mut bytes)?) {
            Ok(length) => Some(bytes.split_off(..length)?),
            Err(_) => None,
        });
    }
    (dimensions <= 1 && lower_bound == 1 && bytes.is_empty()).then_some(elements)
}

pub fn to_binary(element_type: u32, elements: &[Option<Vec<u8>>]) -> Vec<u8> {
    let header =
        [u32::from(!elements.is_empty()), elements.contains(&None).into(), element_type, elements.len() as u32, 1];
    let mut out = header.map(u32::to_be_bytes)[..if elements.is_empty() { 3 } else { 5 }].concat();
    elements.iter().for_each(|element| put_value(&mut out, element.as_deref()));
    out
}

/// Appends a value after its length, as in an array or a DataRow.
pub fn put_value(out: &mut Vec<u8>, value: Option<&[u8]>) {
    out.extend(value.map_or(u32::MAX, |bytes| bytes.len() as u32).to_be_bytes());
    out.extend_from_slice(value.unwrap_or_default());
}
