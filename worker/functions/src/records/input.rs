//! Reads bytes and variable-length integers from the front of a payload.

const CUT_OFF: &str = "the payload ends too early";

pub(crate) struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    pub(crate) fn take(&mut self, length: usize) -> Result<&'a [u8], String> {
        Ok(self.0.split_off(..length).ok_or(CUT_OFF)?)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], String> {
        Ok(*self.take(N)?.first_chunk().ok_or(CUT_OFF)?)
    }

    pub(crate) fn varint(&mut self) -> Result<u64, String> {
        let reason = if self.0.len() < 10 { CUT_OFF } else { "an integer has more than 64 bits" };
        prost::encoding::decode_varint(&mut self.0).map_err(|_| reason.to_owned())
    }

    pub(crate) fn signed(&mut self) -> Result<i64, String> {
        self.varint().map(unzigzag)
    }

    /// A length or an index in Avro's encoding.
    pub(crate) fn size(&mut self) -> Result<usize, String> {
        self.signed()?.try_into().map_err(|_| "a length or index is negative".to_owned())
    }

    pub(crate) fn end(&self) -> Result<(), String> {
        if self.0.is_empty() { Ok(()) } else { Err(format!("{} bytes follow the value", self.0.len())) }
    }
}

pub(crate) fn unzigzag(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -(number & 1).cast_signed()
}
