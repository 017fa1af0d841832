//! Reads the fields of a command or a step.

use std::time::Duration;

use jzon::JsonValue;

#[derive(Clone, Copy)]
pub struct Fields<'a>(pub &'a JsonValue);

impl<'a> Fields<'a> {
    pub fn has(self, name: &str) -> bool {
        !self.0[name].is_null()
    }

    pub fn id(self) -> u64 {
        self.number("id")
    }

    pub fn text(self, name: &str) -> &'a str {
        self.0[name].as_str().expect(name)
    }

    pub fn number(self, name: &str) -> u64 {
        self.0[name].as_u64().expect(name)
    }

    pub fn small(self, name: &str) -> u32 {
        self.0[name].as_u32().expect(name)
    }

    pub fn signed(self, name: &str) -> i64 {
        self.0[name].as_i64().expect(name)
    }

    /// -1 is for ever.
    pub fn time(self, name: &str) -> Duration {
        u64::try_from(self.signed(name)).map_or(Duration::MAX, Duration::from_millis)
    }

    /// Empty if the field is missing.
    pub fn bytes(self, name: &str) -> Vec<u8> {
        let digit = |letter: u8| char::from(letter).to_digit(16).expect(name) as u8;
        let pairs = self.0[name].as_str().unwrap_or("").as_bytes().chunks(2);
        pairs
            .map(|two| digit(two[0]) << 4 | digit(two[1]))
            .collect()
    }

    pub fn list(self, name: &str) -> impl Iterator<Item = Fields<'a>> {
        self.0[name].members().map(Fields)
    }

    /// Sets an option of a request, if the command has it.
    pub fn apply<R, T>(
        self,
        request: R,
        name: &str,
        read: impl FnOnce(Self, &str) -> T,
        set: impl FnOnce(R, T) -> R,
    ) -> R {
        match self.has(name) {
            true => set(request, read(self, name)),
            false => request,
        }
    }

    pub fn is(self, name: &str) -> bool {
        self.0[name].as_bool() == Some(true)
    }

    pub fn flag<R>(self, request: R, name: &str, set: impl FnOnce(R) -> R) -> R {
        match self.is(name) {
            true => set(request),
            false => request,
        }
    }
}

pub fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(2 * bytes.len());
    for byte in bytes {
        text.push(b"0123456789abcdef"[usize::from(byte >> 4)].into());
        text.push(b"0123456789abcdef"[usize::from(byte & 15)].into());
    }
    text
}
