//! Messages in a stream, each after its length in two bytes (RFC 1035 §4.2.2).
//!
//! This module does not know about sockets or the content of messages.

/// The initial size of the buffer, enough for about a hundred pipelined queries.
const INITIAL_BYTES: usize = 4 * 1024;
/// The length of a message's header (RFC 1035 §4.1.1). A shorter message is not DNS.
pub(super) const HEADER: usize = 12;
/// The length of the length field.
const PREFIX: usize = 2;

/// The bytes of a stream that have arrived and were not used yet.
#[derive(Debug)]
pub(super) struct Frames {
    bytes: Vec<u8>,
    start: usize,
    end: usize,
}

impl Frames {
    /// An empty stream.
    pub(super) fn new() -> Frames {
        Frames { bytes: vec![0; INITIAL_BYTES], start: 0, end: 0 }
    }

    /// The next message, if it has arrived completely.
    pub(super) fn next(&mut self) -> Option<&[u8]> {
        let message = self.start + PREFIX..self.start + PREFIX + self.next_len()?;
        if message.end > self.end {
            return None;
        }
        self.start = message.end;
        Some(&self.bytes[message])
    }

    /// The buffer for the next data. It is never empty after [`Frames::next`] found no message.
    pub(super) fn room(&mut self) -> &mut [u8] {
        if self.start == self.end {
            (self.start, self.end) = (0, 0);
        }
        let wanted = PREFIX + self.next_len().unwrap_or(0);
        if self.start + wanted > self.bytes.len() || self.end == self.bytes.len() {
            self.bytes.copy_within(self.start..self.end, 0);
            (self.start, self.end) = (0, self.end - self.start);
        }
        if wanted > self.bytes.len() {
            self.bytes.reserve_exact(wanted - self.bytes.len());
            self.bytes.resize(wanted, 0);
        }
        &mut self.bytes[self.end..]
    }

    /// Records that the first `count` bytes of the buffer were filled.
    pub(super) fn filled(&mut self, count: usize) {
        self.end = (self.end + count).min(self.bytes.len());
    }

    fn next_len(&self) -> Option<usize> {
        let prefix = self.bytes[self.start..self.end].first_chunk::<PREFIX>()?;
        Some(usize::from(u16::from_be_bytes(*prefix)))
    }
}

/// Appends `message` with its length. It must have at most 65,535 bytes, as every DNS message has.
pub(super) fn push(stream: &mut Vec<u8>, message: &[u8]) {
    debug_assert!(message.len() <= usize::from(u16::MAX));
    stream.extend_from_slice(&(message.len() as u16).to_be_bytes());
    stream.extend_from_slice(message);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn messages_come_out_as_they_went_in_however_the_stream_is_cut(
            messages in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..9000), 0..6),
            cuts in prop::collection::vec(1usize..3000, 1..20),
        ) {
            let mut stream = Vec::new();
            messages.iter().for_each(|message| push(&mut stream, message));
            let (mut frames, mut out, mut cuts) = (Frames::new(), Vec::new(), cuts.iter().cycle());
            while !stream.is_empty() {
                let room = frames.room();
                prop_assert!(!room.is_empty());
                let count = room.len().min(stream.len()).min(*cuts.next().unwrap());
                room[..count].copy_from_slice(&stream[..count]);
                stream.drain(..count);
                frames.filled(count);
                while let Some(message) = frames.next() {
                    out.push(message.to_vec());
                }
            }
            prop_assert_eq!(out, messages);
        }
    }
}
