//! The patterns of `to_char`, `to_timestamp` and `to_date`, such as `YYYY-MM-DD HH24:MI`.

use super::calendar;
use super::interval::{DAY, HOUR, MINUTE, SECOND, take};
use crate::sql::error::{invalid_argument, unsupported};
use chrono::Datelike;
use datafusion::error::Result;

/// A field comes before those that are its prefixes.
const FIELDS: &str = "A.D. A.M. B.C. P.M. AD BC AM PM CC DAY DDD DD DY D FF1 FF2 FF3 FF4 FF5 FF6 FX HH24 HH12 HH IDDD ID IW IYYY IYY \
    IY I J MI MM MONTH MON MS OF Q RM SSSSS SSSS SS TM TZH TZM TZ US WW W Y,YYY YYYY YYY YY Y";
const MONTHS: &str = "January February March April May June July August September October November December";
const WEEKDAYS: &str = "Monday Tuesday Wednesday Thursday Friday Saturday Sunday";
pub(super) const JULIAN_DAY_OF_1970: i64 = 2_440_588;

#[derive(Clone)]
struct Field {
    name: &'static str,
    spelling: String,
    is_padded: bool,
    /// `TH` or `th`.
    ordinal: Option<&'static str>,
}

#[derive(Clone)]
enum Part {
    Literal(char),
    Field(Field),
}

#[derive(Clone)]
pub(super) struct Pattern(Vec<Part>);

impl Pattern {
    pub(super) fn new(mut rest: &str) -> Self {
        let mut parts = Vec::new();
        let mut is_quoted = false;
        while let Some(first) = rest.chars().next() {
            if !is_quoted && let Some(field) = Field::take(&mut rest) {
                parts.push(Part::Field(field));
                continue;
            }
            let mut after = rest[first.len_utf8()..].chars();
            match first {
                '"' => is_quoted = !is_quoted,
                '\\' if is_quoted || after.as_str().starts_with('"') => parts.extend(after.next().map(Part::Literal)),
                other => parts.push(Part::Literal(other)),
            }
            rest = after.as_str();
        }
        Self(parts)
    }

    pub(super) fn format(&self, micros: i64, has_zone: bool) -> Result<String> {
        let mut out = String::new();
        for part in &self.0 {
            match part {
                Part::Literal(literal) => out.push(*literal),
                Part::Field(field) => out += &field.format(micros, has_zone)?,
            }
        }
        Ok(out)
    }

    /// The local time, and its offset from UTC.
    pub(super) fn parse(&self, text: &str) -> Result<(i64, i64)> {
        let mut rest = text;
        let mut parsed = Parsed { year: 0, month: 1, day: 1, ..Parsed::default() };
        for (index, part) in self.0.iter().enumerate() {
            let next = if let Some(Part::Field(next)) = self.0.get(index + 1) { next.name } else { "" };
            match part {
                _ if rest.is_empty() => break,
                Part::Literal(literal) => {
                    let is_separator = |c: char| !(c.is_alphanumeric() || next == "TZH" && c == '-');
                    rest = rest.strip_prefix(|c| literal.is_alphanumeric() || is_separator(c)).unwrap_or(rest);
                }
                Part::Field(field) => {
                    rest = rest.trim_start();
                    parsed.read(field, &mut rest, !next.is_empty()).ok_or_else(|| {
                        invalid_argument(format!("cannot read {} from \"{text}\"; check the pattern", field.name))
                    })?;
                    rest = rest.trim_start();
                }
            }
        }
        let hour = parsed.half_day.map_or(parsed.hour, |half| parsed.hour % 12 + half * 12);
        let local = calendar::date(parsed.year, parsed.month, parsed.day)? + hour * HOUR + parsed.micros;
        Ok((local, if parsed.is_west { -parsed.offset } else { parsed.offset }))
    }
}

impl Field {
    fn take(text: &mut &str) -> Option<Self> {
        let is_padded = !text.starts_with("FM") && !text.starts_with("fm");
        let rest = if is_padded { *text } else { &text[2..] };
        let name = FIELDS.split(' ').find(|name| {
            rest.get(..name.len()).filter(|start| start.eq_ignore_ascii_case(name)).is_some_and(|start| {
                start == *name || !start.contains(char::is_uppercase) || ["Day", "Dy", "Month", "Mon"].contains(&start)
            })
        })?;
        let (spelling, rest) = rest.split_at(name.len());
        let ordinal = ["TH", "th"].into_iter().find(|suffix| rest.starts_with(suffix));
        *text = &rest[ordinal.map_or(0, str::len)..];
        Some(Self { name, spelling: spelling.to_owned(), is_padded, ordinal })
    }

    /// The digits of a fraction of a second.
    fn decimals(&self) -> Option<u32> {
        match self.name {
            "MS" => Some(3),
            "US" => Some(6),
            name => name.strip_prefix("FF")?.parse().ok(),
        }
    }

    fn format(&self, micros: i64, has_zone: bool) -> Result<String> {
        let date = calendar::civil(micros)?;
        let clock = micros.rem_euclid(DAY);
        if let Some(decimals) = self.decimals() {
            return Ok(format!("{:06}", clock % SECOND)[..decimals as usize].to_owned());
        }
        let last_digits = |year: i32| (i64::from(year) % 10i64.pow(self.name.len() as u32), self.name.len());
        let (number, width): (i64, usize) = match self.name {
            "YYYY" => (date.year().into(), 4),
            "YYY" | "YY" | "Y" => last_digits(date.year()),
            "IYYY" | "IYY" | "IY" | "I" => last_digits(date.iso_week().year()),
            "CC" => (i64::from(date.year() + 99) / 100, 2),
            "Q" => (i64::from(date.month0()) / 3 + 1, 1),
            "MM" => (date.month().into(), 2),
            "WW" => (i64::from(date.ordinal0()) / 7 + 1, 2),
            "W" => (i64::from(date.day0()) / 7 + 1, 1),
            "IW" => (date.iso_week().week().into(), 2),
            "DDD" => (date.ordinal().into(), 3),
            "DD" => (date.day().into(), 2),
            "D" => (date.weekday().number_from_sunday().into(), 1),
            "ID" => (date.weekday().number_from_monday().into(), 1),
            "J" => (micros.div_euclid(DAY) + JULIAN_DAY_OF_1970, 1),
            "HH24" => (clock / HOUR, 2),
            "HH12" | "HH" => ((clock / HOUR + 11) % 12 + 1, 2),
            "MI" => (clock / MINUTE % 60, 2),
            "SS" => (clock / SECOND % 60, 2),
            "SSSS" | "SSSSS" => (clock / SECOND, 1),
            "TZM" => (0, 2),
            "OF" | "TZH" => return Ok("+00".to_owned()),
            "TZ" => return Ok(self.word("UTC", u32::from(!has_zone))),
            "MONTH" | "MON" => return Ok(self.word(MONTHS, date.month0())),
            "DAY" | "DY" => return Ok(self.word(WEEKDAYS, date.weekday().num_days_from_monday())),
            "AM" | "PM" => return Ok(self.word("AM PM", u32::from(clock >= 12 * HOUR))),
            "A.M." | "P.M." => return Ok(self.word("A.M. P.M.", u32::from(clock >= 12 * HOUR))),
            other => return Err(unsupported(format!("the pattern {other}"), "put literal text in double quotes")),
        };
        let suffix = match (self.ordinal, number % 10) {
            (None, _) => "",
            (_, last @ 1..=3) if number / 10 % 10 != 1 => ["st", "nd", "rd"][last as usize - 1],
            _ => "th",
        };
        let text = format!("{number:0width$}{suffix}", width = if self.is_padded { width } else { 1 });
        Ok(if self.ordinal == Some("TH") { text.to_uppercase() } else { text })
    }

    fn word(&self, words: &str, index: u32) -> String {
        let word = words.split(' ').nth(index as usize).unwrap_or_default();
        let word = match self.name {
            "MON" | "DY" => word[..3].to_owned(),
            "MONTH" | "DAY" if self.is_padded => format!("{word:9}"),
            _ => word.to_owned(),
        };
        match self.spelling.as_str() {
            spelling if spelling == self.name => word.to_uppercase(),
            spelling if spelling.starts_with(char::is_lowercase) => word.to_lowercase(),
            _ => word,
        }
    }

    fn read_word(&self, words: &str, rest: &mut &str) -> Option<i64> {
        let words = words.split(' ').map(|word| if matches!(self.name, "MON" | "DY") { &word[..3] } else { word });
        let (word, index) = words
            .zip(0..)
            .find(|(word, _)| rest.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word)))?;
        *rest = &rest[word.len()..];
        Some(index)
    }
}

#[derive(Default)]
struct Parsed {
    year: i64,
    month: i64,
    day: i64,
    hour: i64,
    /// 0 or 1 on a 12-hour clock.
    half_day: Option<i64>,
    micros: i64,
    offset: i64,
    is_west: bool,
}

impl Parsed {
    fn read(&mut self, field: &Field, rest: &mut &str, has_fixed_width: bool) -> Option<()> {
        match field.name {
            "MONTH" | "MON" => return field.read_word(MONTHS, rest).map(|index| self.month = index + 1),
            "DAY" | "DY" => return field.read_word(WEEKDAYS, rest).map(drop),
            "AM" | "PM" => return field.read_word("AM PM", rest).map(|half| self.half_day = Some(half)),
            "TZH" => self.is_west = take(rest, |c| c == '+' || c == '-') == "-",
            _ => (),
        }
        let width = if field.name == "YYYY" { 4 } else { field.decimals().unwrap_or(2) as usize };
        let limit = if has_fixed_width { width } else { 9 };
        let length = rest.bytes().take(limit).take_while(u8::is_ascii_digit).count();
        let number: i64 = rest[..length].parse().ok()?;
        *rest = rest.get(length + field.ordinal.map_or(0, str::len)..)?;
        match (field.name, number) {
            ("YYYY", _) | ("YY", 1000..) => self.year = number,
            ("YY", 0..100) => self.year = number + if number < 70 { 2000 } else { 1900 },
            ("MM", _) => self.month = number,
            ("DD", _) => self.day = number,
            ("HH24", 0..24) => self.hour = number,
            ("HH12" | "HH", 1..=12) => {
                self.hour = number;
                self.half_day = self.half_day.or(Some(0));
            }
            ("MI", 0..60) => self.micros += number * MINUTE,
            ("SS", 0..60) => self.micros += number * SECOND,
            ("TZH", 0..16) => self.offset += number * HOUR,
            ("TZM", 0..60) => self.offset += number * MINUTE,
            _ if length as u32 <= field.decimals()? => self.micros += number * 10i64.pow(6 - length as u32),
            _ => return None,
        }
        Some(())
    }
}
