//! Checks the lengths in a request before it is decoded.
//!
//! The codec reserves memory for the count that an array declares, so five bytes could ask for hundreds of gigabytes and abort the
//! process. A request is therefore first walked along a description of its fields.
//!
//! **Invariants**
//! - I1  in a request that passes, every array has the elements that it declares, and all arrays and tagged fields together have
//!   at most [`ITEMS_MAX`].

use bytes::Buf;

/// Topics, partitions, groups and other array elements in one request.
pub(crate) const ITEMS_MAX: usize = 50_000;

/// The encoding of a field. Strings, byte strings and arrays may be null.
#[derive(Debug)]
pub(crate) enum Field {
    Fixed(usize),
    Text,
    Data,
    Array(&'static Self),
    Struct(&'static [Self]),
    /// A struct that may be null.
    Optional(&'static Self),
    Since(i16, &'static Self),
    Until(i16, &'static Self),
}

/// Walks over a request. Each method returns `None` if it is truncated or has too many items.
pub(crate) struct Scanner<'a> {
    rest: &'a [u8],
    version: i16,
    /// Lengths are varints, and structs end with tagged fields.
    is_flexible: bool,
    items_left: usize,
}

/// The bytes after the compact string that starts here.
pub(crate) fn after_text(bytes: &[u8]) -> Option<&[u8]> {
    let mut scanner = Scanner::new(bytes, 0, true);
    scanner.field(&Field::Text).map(|()| scanner.rest)
}

impl<'a> Scanner<'a> {
    pub(crate) fn new(bytes: &'a [u8], version: i16, is_flexible: bool) -> Self {
        Self { rest: bytes, version, is_flexible, items_left: ITEMS_MAX }
    }

    /// Checks a request from the tagged fields of its header on, and returns the length of those.
    pub(crate) fn request(mut self, fields: &[Field]) -> Option<usize> {
        let length = self.rest.len();
        self.fields(&[])?;
        let header_bytes = length - self.rest.len();
        self.fields(fields).map(|()| header_bytes)
    }

    fn fields(&mut self, fields: &[Field]) -> Option<()> {
        fields.iter().try_for_each(|field| self.field(field))?;
        let tags = if self.is_flexible { self.varint()? } else { 0 };
        self.items_left = self.items_left.checked_sub(tags)?;
        (0..tags).try_for_each(|_| {
            let _tag = self.varint()?;
            let length = self.varint()?;
            self.skip(length)
        })
    }

    fn field(&mut self, field: &Field) -> Option<()> {
        match field {
            Field::Fixed(length) => self.skip(*length),
            Field::Text => self.length(2).and_then(|length| self.skip(length)),
            Field::Data => self.length(4).and_then(|length| self.skip(length)),
            Field::Array(element) => {
                let count = self.length(4)?;
                self.items_left = self.items_left.checked_sub(count)?; // I1
                (0..count).try_for_each(|_| self.field(element))
            }
            Field::Struct(fields) => self.fields(fields),
            Field::Optional(field) => match self.rest.try_get_i8().ok()? {
                1 => self.field(field),
                _ => Some(()),
            },
            Field::Since(first, field) if self.version >= *first => self.field(field),
            Field::Until(last, field) if self.version <= *last => self.field(field),
            Field::Since(..) | Field::Until(..) => Some(()),
        }
    }

    /// Null counts as 0.
    fn length(&mut self, width: usize) -> Option<usize> {
        let length = match (self.is_flexible, width) {
            (true, _) => return Some(self.varint()?.saturating_sub(1)),
            (false, 2) => self.rest.try_get_i16().ok()?.into(),
            (false, _) => self.rest.try_get_i32().ok()?,
        };
        if length == -1 { Some(0) } else { usize::try_from(length).ok() }
    }

    /// Four bytes hold any length that fits in a request.
    fn varint(&mut self) -> Option<usize> {
        let mut value = 0;
        for shift in [0, 7, 14, 21] {
            let byte = self.rest.try_get_u8().ok()?;
            value |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }

    fn skip(&mut self, length: usize) -> Option<()> {
        self.rest = self.rest.get(length..)?;
        Some(())
    }
}
