//! The worker's imports and their encoding (docs/reference/function-abi.md in Meridian's manual).

use crate::message::{Message, MessageId, Window};

#[link(wasm_import_module = "meridian_v1")]
unsafe extern "C" {
    fn read(target: *mut u8);
    fn fail(text: *const u8, length: usize);
    fn call(request: *const u8, length: usize) -> i32;
    fn state(request: *const u8, length: usize) -> i32;
}

const NULL: u32 = u32::MAX;

pub(crate) enum Call {
    Publish = 1,
    Log,
    Metric,
    Info,
    Config,
    Secret,
    Schema,
    Ack,
    Get = 16,
    Put,
    Delete,
    Increment,
    Counter,
}

pub(crate) type Response = Result<Option<Vec<u8>>, String>;

/// # Safety
/// `length` is that of the host's last response.
pub(crate) unsafe fn response(length: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(length);
    // SAFETY: the host writes exactly `length` bytes.
    unsafe {
        read(bytes.as_mut_ptr());
        bytes.set_len(length);
    }
    bytes
}

pub(crate) fn report(error: &str) {
    // SAFETY: the host only reads the text.
    unsafe { fail(error.as_ptr(), error.len()) }
}

pub(crate) struct Request(Vec<u8>);

impl Request {
    pub(crate) fn new(call: Call) -> Self {
        Self(Vec::with_capacity(256)).raw([call as u8])
    }

    pub(crate) fn raw(mut self, bytes: impl AsRef<[u8]>) -> Self {
        self.0.extend_from_slice(bytes.as_ref());
        self
    }

    pub(crate) fn field(self, bytes: impl AsRef<[u8]>) -> Self {
        self.raw((bytes.as_ref().len() as u32).to_le_bytes()).raw(bytes)
    }

    pub(crate) fn optional(self, bytes: Option<impl AsRef<[u8]>>) -> Self {
        match bytes {
            Some(bytes) => self.field(bytes),
            None => self.raw(NULL.to_le_bytes()),
        }
    }

    pub(crate) fn call(self) -> Response {
        self.send(call)
    }

    /// The linker drops this import from a function that does not use the state.
    pub(crate) fn call_state(self) -> Response {
        self.send(state)
    }

    fn send(self, import: unsafe extern "C" fn(*const u8, usize) -> i32) -> Response {
        // SAFETY: the host only reads the request, and its status gives the length of the response.
        unsafe {
            match import(self.0.as_ptr(), self.0.len()) {
                -1 => Ok(None),
                length @ 0.. => Ok(Some(response(length as usize))),
                status => Err(String::from_utf8_lossy(&response((-2 - status) as usize)).into_owned()),
            }
        }
    }
}

pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    fn array<const N: usize>(&mut self) -> [u8; N] {
        let (bytes, rest) = self.0.split_first_chunk().expect("the host's response is complete");
        self.0 = rest;
        *bytes
    }

    fn u32(&mut self) -> u32 {
        u32::from_le_bytes(self.array())
    }

    pub(crate) fn u64(&mut self) -> u64 {
        u64::from_le_bytes(self.array())
    }

    fn field(&mut self) -> Option<&'a [u8]> {
        let length = Some(self.u32()).filter(|&length| length != NULL)?;
        let (bytes, rest) = self.0.split_at(length as usize);
        self.0 = rest;
        Some(bytes)
    }

    fn text(&mut self) -> Option<&'a str> {
        // SAFETY: the ABI guarantees that topics, keys and properties are UTF-8.
        self.field().map(|bytes| unsafe { std::str::from_utf8_unchecked(bytes) })
    }

    pub(crate) fn window(&mut self) -> Window<'a> {
        Window {
            start: self.u64(),
            end: self.u64(),
            messages: (0..self.u32()).map(|index| self.message(index)).collect(),
        }
    }

    fn message(&mut self, index: u32) -> Message<'a> {
        let ledger = self.u64();
        let entry = self.u64();
        Message {
            id: MessageId { ledger, entry, partition: self.u32() as i32, batch_index: self.u32() as i32 },
            publish_time: self.u64(),
            event_time: self.u64(),
            topic: self.text().unwrap_or_default(),
            key: self.text(),
            value: self.field(),
            properties: (0..self.u32()).filter_map(|_| self.text().zip(self.text())).collect(),
            index,
        }
    }
}
