//! Text decoding that tolerates different editors and shells.
//!
//! Handles byte order marks, UTF-16 (which PowerShell writes) and all line endings.

/// Decodes UTF-8 or UTF-16, strips the byte order mark and normalizes line endings to `\n`. `None` if it is not text.
pub fn plain_text(bytes: &[u8]) -> Option<String> {
    let text = match bytes {
        [0xef, 0xbb, 0xbf, rest @ ..] => std::str::from_utf8(rest).ok()?.to_owned(),
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes)?,
        _ => std::str::from_utf8(bytes).ok()?.to_owned(),
    };
    Some(if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n") } else { text })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
    if rest.is_empty() { String::from_utf16(&units).ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::plain_text;

    #[test]
    fn the_same_text_comes_out_of_every_form_that_it_is_saved_in() {
        let wide = |unit: fn(u16) -> [u8; 2]| "\u{feff}a=ü\r\nb".encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        let forms: [&[u8]; 6] = [
            "a=ü\nb".as_bytes(),
            "a=ü\r\nb".as_bytes(),
            "a=ü\rb".as_bytes(),
            "\u{feff}a=ü\r\nb".as_bytes(),
            &wide(u16::to_le_bytes),
            &wide(u16::to_be_bytes),
        ];
        for form in forms {
            assert_eq!(plain_text(form).as_deref(), Some("a=ü\nb"), "{form:?}");
        }
        assert_eq!(plain_text(&[0x30, 0x82, 0xff]), None);
        assert_eq!(plain_text(&[0xff, 0xfe, 0x61]), None);
        assert_eq!(plain_text(b"").as_deref(), Some(""));
    }
}
