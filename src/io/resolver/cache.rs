//! The resolver's cache, limited in bytes. The least used answers are evicted first.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use grapevine_answering::answer::Deferred;
use grapevine_answering::resolution::OutsideQuestion;
use grapevine_dns::zone::MAX_NAME;
use quick_cache::sync::Cache;
use quick_cache::{Equivalent, Weighter};

use super::response::Answer;

/// About the size of an answer with its question.
const USUAL_BYTES: u64 = 512;

/// The answers by their questions.
#[derive(Debug)]
pub(super) struct AnswerCache {
    answers: Cache<OutsideQuestion, Arc<Answer>, Bytes>,
    epoch: AtomicU64,
}

/// The time between two flushes. The answer of a lookup is cached only in the epoch in which the lookup began.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Epoch(u64);

#[derive(Clone, Debug)]
struct Bytes;

impl Weighter<OutsideQuestion, Arc<Answer>> for Bytes {
    fn weight(&self, key: &OutsideQuestion, answer: &Arc<Answer>) -> u64 {
        (size_of::<OutsideQuestion>() + key.name.len() + answer.size()) as u64
    }
}

/// An [`OutsideQuestion`] that borrows its name. It must have the same fields in the same order, to have the same hash.
#[derive(Hash)]
struct KeyRef<'a> {
    name: &'a [u8],
    rtype: u16,
    checking_disabled: bool,
    is_validated: bool,
}

impl Equivalent<OutsideQuestion> for KeyRef<'_> {
    fn equivalent(&self, key: &OutsideQuestion) -> bool {
        *self.name == *key.name
            && self.rtype == key.rtype
            && self.checking_disabled == key.checking_disabled
            && self.is_validated == key.is_validated
    }
}

impl AnswerCache {
    /// Keeps up to this many bytes.
    pub(super) fn new(bytes: u64) -> AnswerCache {
        AnswerCache { answers: Cache::with_weighter((bytes / USUAL_BYTES) as usize, bytes, Bytes), epoch: 0.into() }
    }

    pub(super) fn get(&self, key: &OutsideQuestion) -> Option<Arc<Answer>> {
        self.answers.get(key)
    }

    /// The answer to a client's query, which can have capital letters.
    pub(super) fn find(&self, question: &Deferred, is_validated: bool) -> Option<Arc<Answer>> {
        let mut name = [0; MAX_NAME];
        let name = name.get_mut(..question.name.len())?;
        name.copy_from_slice(&question.name);
        name.make_ascii_lowercase();
        let (rtype, checking_disabled) = (question.rtype.0, question.checking_disabled);
        self.answers.get(&KeyRef { name, rtype, checking_disabled, is_validated })
    }

    pub(super) fn epoch(&self) -> Epoch {
        Epoch(self.epoch.load(Ordering::SeqCst))
    }

    pub(super) fn insert(&self, key: &OutsideQuestion, answer: Arc<Answer>, began: Epoch) {
        if began == self.epoch() {
            self.answers.insert(key.clone(), answer);
            // A flush can have passed the key in between.
            if began != self.epoch() {
                self.answers.remove(key);
            }
        }
    }

    /// Removes some answers. Returns their number.
    pub(super) fn remove(&self, is_meant: impl Fn(&OutsideQuestion, &Answer) -> bool) -> u64 {
        let removed = AtomicU64::new(0);
        self.epoch.fetch_add(1, Ordering::SeqCst);
        self.answers.retain(|key, answer| {
            let goes = is_meant(key, answer);
            removed.fetch_add(u64::from(goes), Ordering::Relaxed);
            !goes
        });
        // A lookup that began meanwhile can have read an answer that is now removed.
        self.epoch.fetch_add(1, Ordering::SeqCst);
        removed.into_inner()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (OutsideQuestion, Arc<Answer>)> {
        self.answers.iter()
    }

    /// The number of answers, and their size in bytes.
    pub(super) fn extent(&self) -> (u64, u64) {
        (self.answers.len() as u64, self.answers.weight())
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Name, RecordType};

    use super::*;

    #[test]
    fn an_answer_is_found_whatever_the_letters_and_the_least_asked_one_goes() {
        let cache = AnswerCache::new(64 << 10);
        let name = |text: &str| text.parse::<Name>().expect("a name");
        let question = |text: &str| Deferred::local(name(text).as_wire(), RecordType::A, 0);
        let key = |text: &str| OutsideQuestion {
            name: name(text).as_wire().to_ascii_lowercase().into(),
            rtype: RecordType::A.0,
            checking_disabled: question(text).checking_disabled,
            is_validated: true,
        };
        let longest = ["a".repeat(63), "b".repeat(63), "c".repeat(63), "d".repeat(61)].join(".");
        for text in ["www.example.", ".", &longest] {
            cache.insert(&key(text), Arc::new(Answer::refused()), cache.epoch());
            assert!(cache.find(&question(&text.to_uppercase()), true).is_some(), "{text}");
            assert!(cache.find(&question(text), false).is_none());
        }
        for other in 0..10_000 {
            cache.insert(&key(&format!("n{other}.example.")), Arc::new(Answer::refused()), cache.epoch());
            assert!(cache.get(&key("www.example.")).is_some(), "after {other} others");
        }
        let (answers, bytes) = cache.extent();
        assert!(answers < 1000 && bytes <= 64 << 10, "{answers} answers, {bytes} bytes");
        assert_eq!(cache.remove(|_, _| true), answers);
        assert_eq!(cache.iter().count(), 0);
    }
}
