//! The encoding of an [`EditSource`], with or without a kind. Batches are immutable, so each keeps the encoding that it was made in.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::old_forms::kind_from_note;
use crate::{ChangeKind, ClientRequest, EditOrigin, EditSource, MAX_SOURCE_TEXT};

/// The variants of [`EditOrigin`] in their order, and the one of cluster level 8.
#[derive(Serialize, Deserialize)]
pub(super) enum StoredOrigin {
    File,
    Update,
    Api,
    System,
    Transfer,
    WithKind(EditOrigin, ChangeKind),
}

impl Serialize for EditSource {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let rest = (&self.who, &self.node, &self.note, &self.request);
        match self.is_legacy {
            true => (self.origin, rest).serialize(serializer),
            false => (StoredOrigin::WithKind(self.origin, self.kind), rest).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for EditSource {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<EditSource, D::Error> {
        let (origin, (who, node, note, request)): (_, (String, String, String, Option<ClientRequest>)) =
            Deserialize::deserialize(deserializer)?;
        let (origin, stored_kind) = match origin {
            StoredOrigin::File => (EditOrigin::File, None),
            StoredOrigin::Update => (EditOrigin::Update, None),
            StoredOrigin::Api => (EditOrigin::Api, None),
            StoredOrigin::System => (EditOrigin::System, None),
            StoredOrigin::Transfer => (EditOrigin::Transfer, None),
            StoredOrigin::WithKind(origin, kind) => (origin, Some(kind)),
        };
        let kind = stored_kind.unwrap_or_else(|| kind_from_note(origin, &who, &note));
        Ok(EditSource { origin, kind, who, node, note, request, is_legacy: stored_kind.is_none() })
    }
}

impl EditSource {
    /// The same as every node will decode it, with its texts shortened to the permitted length.
    pub(super) fn bounded(&self) -> EditSource {
        let cut = |text: &String| text[..text.floor_char_boundary(MAX_SOURCE_TEXT)].to_owned();
        let [who, node, note] = [&self.who, &self.node, &self.note].map(cut);
        let kind = if self.is_legacy { kind_from_note(self.origin, &who, &note) } else { self.kind };
        EditSource { kind, who, node, note, request: self.request.clone(), ..*self }
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::codec;
    use grapevine_dns::zone::Name;

    use super::*;
    use crate::TAKEN_OVER;

    fn decoded(source: &EditSource) -> EditSource {
        codec::decode_own(&codec::encode(source)).expect("it was just encoded")
    }

    #[test]
    fn each_kind_survives_both_formats() {
        let by_user = |kind, note: &str| EditSource { kind, note: note.to_owned(), ..EditSource::new(EditOrigin::Api) };
        let plain = [EditOrigin::File, EditOrigin::Update, EditOrigin::Api, EditOrigin::System, EditOrigin::Transfer];
        let others = [
            EditSource::observation(),
            EditSource::legacy_alias(&"example.".parse::<Name>().expect("a name")),
            EditSource::adopted_aliases(),
            EditSource::dnssec("", true, ""),
            EditSource::dnssec("ada", false, ""),
            EditSource::dnssec("ada", true, TAKEN_OVER),
            by_user(ChangeKind::Undo, &ChangeKind::User.undo_note("a change")),
            by_user(ChangeKind::Undo, &ChangeKind::Undo.undo_note(&ChangeKind::User.undo_note("a change"))),
            by_user(ChangeKind::Rollback, "undo of serial 7"),
        ];
        for source in plain.map(EditSource::new).into_iter().chain(others) {
            assert_eq!(decoded(&source), source);
            let reworded = EditSource { note: "taken back: signed".to_owned(), is_legacy: false, ..source };
            assert_eq!(decoded(&reworded), reworded);
        }
    }

    #[test]
    fn the_author_of_a_legacy_edit_has_the_same_batch_as_its_peers() {
        let source =
            EditSource { note: "made again: by hand".to_owned(), ..EditSource::new(EditOrigin::Api) }.bounded();
        assert_eq!(decoded(&source), source);
    }
}
