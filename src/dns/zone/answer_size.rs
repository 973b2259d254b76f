//! The size of the response with one RRset. An RRset that exceeds a DNS message can never be queried (RFC 1035 §4.2.2).

use super::{RecordType, Rrset};

/// The header, the question's type and class, and an OPT record without options.
const MESSAGE_OVERHEAD: usize = 12 + 4 + 11;
/// A compressed owner, the type, the class, the TTL and the length of the rdata.
const RECORD_OVERHEAD: usize = 12;
/// The longest message.
const MAX_MESSAGE: usize = u16::MAX as usize;

/// The bytes of a response.
#[derive(Clone, Copy, Debug)]
pub struct AnswerSize(usize);

impl AnswerSize {
    /// A response without records, for an owner in wire form.
    pub fn new(owner: &[u8]) -> AnswerSize {
        AnswerSize(MESSAGE_OVERHEAD + owner.len())
    }

    /// A response with these records.
    pub fn of<'r>(owner: &[u8], rdatas: impl IntoIterator<Item = &'r [u8]>) -> AnswerSize {
        rdatas.into_iter().fold(AnswerSize::new(owner), |mut size, rdata| size.add(rdata))
    }

    /// The same with the best compression of the names in their rdata.
    pub fn compressed<'r>(owner: &[u8], rtype: RecordType, rdatas: impl IntoIterator<Item = &'r [u8]>) -> AnswerSize {
        AnswerSize::of(owner, rdatas.into_iter().map(|rdata| shortest(rtype, rdata)))
    }

    /// Counts a record without compression of its rdata, and returns the new size.
    pub fn add(&mut self, rdata: &[u8]) -> AnswerSize {
        self.0 += RECORD_OVERHEAD + rdata.len();
        *self
    }

    /// Whether a message can have this size.
    pub fn fits(self) -> bool {
        self.0 <= MAX_MESSAGE
    }

    /// Why an RRset of this size is refused. The name sets of blocklists are never sent.
    pub fn refusal(self, rtype: RecordType) -> Option<String> {
        (!self.fits() && rtype != RecordType::NAME_SET).then(|| {
            format!(
                "the RRset needs {} bytes, but a DNS message has at most {MAX_MESSAGE}; remove some records",
                self.0
            )
        })
    }
}

impl Rrset<'_> {
    /// Why the RRset is too large, if it is.
    pub fn size_refusal(self, owner: &[u8]) -> Option<String> {
        AnswerSize::compressed(owner, self.rtype, self.rdatas()).refusal(self.rtype)
    }
}

/// As many bytes of an rdata as remain if its name becomes one label and a pointer.
fn shortest(rtype: RecordType, rdata: &[u8]) -> &[u8] {
    let name_at = match rtype {
        RecordType::NS | RecordType::PTR => 0,
        RecordType::MX => 2,
        _ => return rdata,
    };
    rdata.get(name_at).and_then(|label| rdata.get(..name_at + 1 + usize::from(*label) + 2)).unwrap_or(rdata)
}
