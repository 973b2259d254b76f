//! RRset comments. NetBox's plugin, for example, only manages records that carry its comment.
//!
//! A comment stays when its RRset is edited by other means than this API. Once the RRset is gone, the comment is not shown,
//! and is removed with the next change of comments in its zone.
//!
//! The same annotations keep the spelling of TXT data, as JSON strings. Terraform and octoDNS compare it with what they sent.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_control::api::ApiError;
use grapevine_dns::zone::{Name, Rdata, RecordType, ZoneSet};
use grapevine_io::host::unix_time;
use grapevine_replication::{Annotation, rrset_annotations};

use super::content::{content_text, read_content};
use super::forms::{PowerComment, PowerRecord, refusal};

/// The maximum number of comments per zone. All nodes have them in memory.
const MAX_COMMENTS: usize = 10_000;
/// The maximum size of a comment, in bytes.
const MAX_CONTENT: usize = 1000;
/// The maximum size of a kept spelling, in bytes. An RSA key of 4096 bits for DKIM needs 800.
const MAX_SPELLING: usize = 2000;
/// The maximum size of an account name, in bytes.
pub(super) const MAX_ACCOUNT: usize = 255;

/// The comments of a zone. Each is kept as its stored string, so that one with fields of a later release can be
/// removed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Comments(BTreeMap<(Name, RecordType), BTreeSet<String>>);

impl Comments {
    pub(super) fn read(zones: &ZoneSet, origin: &Name) -> Comments {
        let mut comments = Comments::default();
        for Annotation { rrset, text } in rrset_annotations(zones, origin) {
            if let Some(rrset) = rrset {
                comments.0.entry(rrset).or_default().insert(text);
            }
        }
        comments
    }

    /// The comments of an RRset.
    pub(super) fn of(&self, owner: &Name, rtype: RecordType) -> Vec<PowerComment> {
        self.texts(owner, rtype).filter_map(|text| serde_json::from_str(text).ok()).collect()
    }

    /// All comments, each with the owner and the type of its RRset.
    pub(super) fn all(&self) -> impl Iterator<Item = (&Name, RecordType, PowerComment)> {
        self.0.keys().flat_map(|(owner, rtype)| self.of(owner, *rtype).into_iter().map(move |it| (owner, *rtype, it)))
    }

    fn texts(&self, owner: &Name, rtype: RecordType) -> impl Iterator<Item = &String> {
        self.0.get(&(owner.clone(), rtype)).into_iter().flatten()
    }

    /// The rdata of an RRset as clients have sent it, if that is not the usual spelling.
    pub(super) fn spellings(&self, owner: &Name, rtype: RecordType) -> BTreeMap<Rdata, String> {
        self.texts(owner, rtype).filter_map(|text| spelling(rtype, text)).collect()
    }

    /// Keeps the spelling of records that are added to an RRset, or that replace it.
    pub(super) fn spell(&mut self, owner: &Name, rtype: RecordType, records: &[PowerRecord], replaces: bool) {
        use RecordType as T;
        if !matches!(rtype, T::TXT | T::SPF | T::CAA | T::NAPTR | T::HINFO | T::URI) {
            return;
        }
        let sent = BTreeMap::from_iter(
            records.iter().filter_map(|it| Some((read_content(rtype, &it.content).ok()?, &it.content))),
        );
        let mut texts = self.0.remove(&(owner.clone(), rtype)).unwrap_or_default();
        texts.retain(|text| spelling(rtype, text).is_none_or(|(rdata, _)| !replaces && !sent.contains_key(&rdata)));
        let unusual = sent.iter().filter(|(rdata, it)| {
            it.contains('"') && it.len() <= MAX_SPELLING && ***it != content_text(rtype, rdata.as_wire())
        });
        texts.extend(unusual.map(|(_, content)| serde_json::Value::from(content.as_str()).to_string()));
        self.0.extend((!texts.is_empty()).then(|| ((owner.clone(), rtype), texts)));
    }

    /// Replaces the comments of an RRset, which must have records.
    pub(super) fn set(
        &mut self,
        owner: &Name,
        rtype: RecordType,
        new: &[PowerComment],
        has_records: bool,
    ) -> Result<(), ApiError> {
        let refuse = |why: String| Err(refusal(format!("Comment of RRset {owner} IN {rtype}: {why}")));
        if !has_records && !new.is_empty() {
            return refuse("the RRset has no records".to_owned());
        }
        let old = self.of(owner, rtype);
        let mut texts = BTreeSet::from_iter(self.texts(owner, rtype).filter(|text| is_spelling(text)).cloned());
        for comment in new {
            if comment.content.len() > MAX_CONTENT {
                return refuse(format!("it has more than {MAX_CONTENT} bytes"));
            }
            if comment.account.len() > MAX_ACCOUNT {
                return refuse(format!("its account has more than {MAX_ACCOUNT} bytes"));
            }
            let is_same = |old: &&PowerComment| (&old.content, &old.account) == (&comment.content, &comment.account);
            let since = comment
                .modified_at
                .or_else(|| old.iter().find(is_same)?.modified_at)
                .unwrap_or(unix_time().as_secs() as u32);
            let comment = PowerComment { modified_at: Some(since), ..comment.clone() };
            texts.insert(serde_json::to_string(&comment).expect("strings and a number are JSON"));
        }
        self.0.remove(&(owner.clone(), rtype));
        if !texts.is_empty() {
            self.0.insert((owner.clone(), rtype), texts);
        }
        Ok(())
    }

    /// Refuses too many comments. Spellings beyond the same limit are dropped.
    pub(super) fn limited(mut self) -> Result<Comments, ApiError> {
        let mut room = 0..MAX_COMMENTS;
        self.0.values_mut().for_each(|texts| texts.retain(|text| !is_spelling(text) || room.next().is_some()));
        match self.0.values().flatten().filter(|text| !is_spelling(text)).count() {
            0..=MAX_COMMENTS => Ok(self),
            count => Err(refusal(format!("the zone would have {count} comments; {MAX_COMMENTS} is the limit"))),
        }
    }

    pub(super) fn remove(&mut self, owner: &Name, rtype: RecordType) {
        self.0.remove(&(owner.clone(), rtype));
    }

    /// Keeps the comments of some RRsets, and removes all others.
    pub(super) fn retain(&mut self, stays: impl Fn(&Name, RecordType) -> bool) {
        self.0.retain(|(owner, rtype), _| stays(owner, *rtype));
    }

    pub(super) fn annotations(&self) -> Vec<Annotation> {
        let annotation = |(rrset, texts): (&(Name, RecordType), &BTreeSet<String>)| -> Vec<Annotation> {
            texts.iter().map(|text| Annotation { rrset: Some(rrset.clone()), text: text.clone() }).collect()
        };
        self.0.iter().flat_map(annotation).collect()
    }
}

fn is_spelling(annotation: &str) -> bool {
    annotation.starts_with('"')
}

fn spelling(rtype: RecordType, annotation: &str) -> Option<(Rdata, String)> {
    let content: String = serde_json::from_str(annotation).ok()?;
    Some((read_content(rtype, &content).ok()?, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn comment(content: &str, modified_at: Option<u32>) -> PowerComment {
        PowerComment { content: content.to_owned(), account: "tool".to_owned(), modified_at }
    }

    #[test]
    fn a_comment_keeps_its_time_until_it_changes() {
        let (owner, mut comments) = ("www.t.example.".parse().expect("a name"), Comments::default());
        comments.set(&owner, RecordType::A, &[comment("mine", Some(7))], true).expect("it is short");
        comments.set(&owner, RecordType::A, &[comment("mine", None)], true).expect("it is short");
        assert_eq!(comments.of(&owner, RecordType::A), [comment("mine", Some(7))]);
        comments.set(&owner, RecordType::A, &[comment("ours", None)], true).expect("it is short");
        assert!(comments.of(&owner, RecordType::A)[0].modified_at > Some(7));
        comments.set(&owner, RecordType::A, &[], true).expect("it is none");
        assert_eq!(comments, Comments::default());
    }

    #[test]
    fn comments_have_limits() {
        let (owner, mut comments) = ("www.t.example.".parse().expect("a name"), Comments::default());
        let long = comment(&"x".repeat(MAX_CONTENT + 1), None);
        assert!(comments.set(&owner, RecordType::A, &[long], true).is_err());
        let many: Vec<PowerComment> = (0..=MAX_COMMENTS as u32).map(|time| comment("x", Some(time))).collect();
        comments.set(&owner, RecordType::A, &many, true).expect("they are short");
        assert!(comments.clone().limited().is_err());
        comments.set(&owner, RecordType::A, &many[1..], true).expect("they are short");
        assert!(comments.limited().is_ok());
    }

    #[test]
    fn the_golden_comment() {
        let mut golden = grapevine_dns::codec::golden::Golden::lasting("powerdns");
        let text = serde_json::to_string(&comment("mine", Some(7))).expect("it is JSON");
        golden.text("PowerComment", &text);
        golden.text("KeptSettings", &crate::powerdns::settings::example());
        golden.check();
    }
}
