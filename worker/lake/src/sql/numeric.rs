//! PostgreSQL's binary form of `numeric`: a count, a weight, a sign, a scale, and digits in base 10,000.

const NEGATIVE: i16 = 0x4000;
/// With the upper byte of their signs.
const SPECIAL: [(&str, u8); 3] = [("NaN", 0xc0), ("Infinity", 0xd0), ("-Infinity", 0xf0)];

/// `text` is a decimal number without an exponent, or one of [`SPECIAL`].
pub(crate) fn encode(text: &str) -> Vec<u8> {
    if let Some((_, sign)) = SPECIAL.iter().find(|(name, _)| *name == text) {
        return vec![0, 0, 0, 0, *sign, 0, 0, 0];
    }
    let unsigned = text.trim_start_matches('-');
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let before = whole.len().next_multiple_of(4);
    let after = fraction.len().next_multiple_of(4);
    let padded = format!("{whole:0>before$}{fraction:0<after$}");
    let digits =
        padded.as_bytes().chunks(4).map(|four| four.iter().fold(0, |sum, byte| sum * 10 + i16::from(byte & 15)));
    let mut digits: Vec<_> = digits.skip_while(|digit| *digit == 0).collect();
    let weight = if digits.is_empty() { 0 } else { digits.len() as i16 - after as i16 / 4 - 1 };
    while digits.pop_if(|digit| *digit == 0).is_some() {}
    let sign = if text.starts_with('-') { NEGATIVE } else { 0 };
    [digits.len() as i16, weight, sign, fraction.len() as i16]
        .into_iter()
        .chain(digits)
        .flat_map(i16::to_be_bytes)
        .collect()
}

/// `None` if it is malformed, infinite or not a number.
pub(crate) fn decode(bytes: &[u8]) -> Option<String> {
    let words: Vec<_> = bytes.as_chunks().0.iter().map(|word| i16::from_be_bytes(*word)).collect();
    let [_, weight, sign @ (0 | NEGATIVE), scale @ 0..=i16::MAX, ref digits @ ..] = words[..] else { return None };
    let digit = |power: i32| {
        let index = usize::try_from(i32::from(weight) - power).ok();
        format!("{:04}", index.and_then(|index| digits.get(index)).unwrap_or(&0))
    };
    let whole: String = (0..=weight.into()).rev().map(digit).collect();
    let fraction: String = (1..=i32::from(scale) / 4 + 1).map(|power| digit(-power)).collect();
    let sign = if sign == 0 { "" } else { "-" };
    let point = if scale == 0 { "" } else { "." };
    Some(format!("{sign}{:0>1}{point}{}", whole.trim_start_matches('0'), &fraction[..scale as usize]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_survive_a_round_trip() {
        assert_eq!(encode("-10002.50"), [0, 3, 0, 1, 0x40, 0, 0, 2, 0, 1, 0, 2, 0x13, 0x88]);
        for text in ["0", "0.00", "100000000", "-0.000001", "12345.67890"] {
            assert_eq!(decode(&encode(text)).as_deref(), Some(text));
        }
    }
}
