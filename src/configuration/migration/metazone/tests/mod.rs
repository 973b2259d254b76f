//! The old forms: their bytes, and changes by old nodes that arrive after the switch.

mod old_release;

use grapevine_dns::codec::golden::Golden;

use super::forms::{Form, stored_text};
use super::{authors, plain};
use crate::access::TsigKey;
use crate::settings::{Setting, list};
use crate::tables::kind::to_fields;
use crate::tables::tests::{Replica, key, networks, token, user};
use crate::tables::*;
use crate::users::{Token, User};

const LIST: &str = "dns.allow-transfer";

/// The texts that an old node reads for a kind.
fn texts<K: Kind>(replica: &Replica) -> Vec<String> {
    let of_kind =
        replica.records.keys().filter(|it| Form::at(it.owner.as_wire()).is_some_and(|it| it.table == K::TABLE));
    of_kind.filter_map(|record| plain(record, &replica.tables.sealer)).collect()
}

/// A node that has switched, and an old one that has been away since before that.
fn upgraded(rows: &[RowChange]) -> [Replica; 2] {
    let mut old = Replica::old();
    rows.iter().for_each(|row| drop(old.change(row)));
    old.set(LIST, networks([1, 2, 3]));
    [old.fork("ns1").switched(), old.fork("ns2")]
}

#[test]
fn a_late_removal_by_an_old_node_wins_over_changes_after_the_switch() {
    let [mut new, mut old] =
        upgraded(&[RowChange::put(&user("eve", "admin", "h0")), RowChange::put(&token("ci", "x"))]);
    new.change(&RowChange::put(&user("eve", "admin", "h1")));
    new.set(LIST, networks([3, 2, 1, 4]));
    old.change(&RowChange::remove::<User>("eve"));
    old.change(&RowChange::remove::<Token>("ci"));
    old.set(LIST, networks([1, 3, 5]));
    new.merge(&old);
    assert!(new.logins("eve").is_empty() && new.tables.find::<Token>(&Token::hash_of("x")).is_none());
    let mut listed = new.tables.get::<Setting>(LIST).expect("the list").elements.clone();
    listed.sort();
    assert_eq!(Some(list(&listed)), networks([1, 3, 4, 5]));
}

#[test]
fn a_late_change_by_an_old_node_merges_field_by_field_and_revives_nobody() {
    let [mut new, mut old] = upgraded(&["eve", "bob"].map(|name| RowChange::put(&user(name, "admin", "h0"))));
    new.change(&RowChange::put(&user("eve", "read", "h0")));
    new.change(&RowChange::remove::<User>("bob"));
    for name in ["eve", "bob"] {
        old.change(&RowChange::put(&user(name, "admin", "h1")));
    }
    new.merge(&old);
    assert_eq!((new.logins("eve"), new.logins("bob")), (vec!["h1 read".to_owned()], Vec::new()));
}

#[test]
fn an_account_that_an_old_node_adds_again_gets_neither_the_password_nor_the_scope_of_the_former_one() {
    let [mut new, mut old] = upgraded(&[RowChange::put(&user("eve", "read", "h0"))]);
    new.change(&RowChange::put(&user("eve", "admin", "h1")));
    old.change(&RowChange::remove::<User>("eve"));
    old.change(&RowChange::insert(&user("eve", "read", "h2")));
    new.merge(&old);
    assert_eq!(new.logins("eve"), ["h2 read"]);
    assert!(new.tables.has_trouble::<User>("eve", Trouble::Conflict));
}

#[test]
fn a_change_from_before_the_switch_is_undone_after_it() {
    let [_, mut node] = upgraded(&[RowChange::put(&key("k.", 1))]);
    let (removal, addition) =
        (node.change(&RowChange::remove::<TsigKey>("k.")), node.change(&RowChange::put(&token("ci", "x"))));
    let mut node = node.switched();
    [removal, addition].iter().for_each(|delta| drop(node.undo(delta).expect("an undo")));
    assert!(node.tables.get::<TsigKey>("k.").is_some() && node.tables.get::<Token>("ci").is_none());
}

#[test]
fn of_old_keys_with_one_name_the_last_stored_one_applies() {
    for secret in 2..8 {
        let (mut one, mut other) = (Replica::old(), Replica::old().fork("ns2"));
        one.change(&RowChange::put(&key("k.", 1)));
        other.change(&RowChange::put(&key("k.", secret)));
        one.merge(&other);
        assert_eq!(one.tables.get::<TsigKey>("k.").map(|key| key.to_string()), texts::<TsigKey>(&one).pop());
    }
}

#[test]
fn changes_are_undone_across_both_forms() {
    let [mut node, _] = upgraded(&[RowChange::put(&user("eve", "admin", "h0"))]);
    node.change(&RowChange::put(&user("eve", "edit", "h0")));
    let removal = node.change(&RowChange::remove::<User>("eve"));
    node.undo(&removal).expect("an undo");
    assert_eq!(node.logins("eve"), ["h0 edit"]);
    let additions = [RowChange::put(&token("ci", "x")), RowChange::put(&key("k.", 1))].map(|row| node.change(&row));
    node.edit(|draft| {
        draft.rewrite_as_old_forms();
        Ok(())
    })
    .expect("an edit");
    additions.iter().for_each(|delta| drop(node.undo(delta).expect("an undo")));
    assert_eq!((texts::<Token>(&node).len(), texts::<TsigKey>(&node).len()), (0, 0));
}

#[test]
fn concurrent_changes_in_the_old_log_are_merged_or_reported() {
    let [_, mut one] = upgraded(&[]);
    let mut other = one.fork("ns3");
    for (node, value, rotate) in [(&mut one, [1, 2, 4], "true"), (&mut other, [2, 3, 5], "false")] {
        node.set(LIST, networks(value));
        node.set("dns.rotate", Some(rotate.to_owned()));
    }
    one.merge(&other);
    assert_eq!((one.value(LIST), one.value("dns.rotate").as_deref()), (networks([2, 4, 5]), Some("false")));
    assert_eq!(one.tables.get::<Setting>("dns.rotate").map(|setting| setting.overruled.len()), Some(1));
}

#[test]
fn the_golden_texts_of_tokens_and_users() {
    let text = |table, fields| old_release::text_of(table, &fields);
    let mut golden = Golden::lasting("tokens");
    let records = ["records", "records:a.example.,b.example.", "records:a.example.:_acme-challenge.*:TXT,A"];
    for scope in ["read", "queries", "edit", "edit:a.example.,b.example.", "admin"].into_iter().chain(records) {
        let token = Token::new("ci".to_owned(), scope.parse().expect(scope), "x");
        golden.text(&format!("StoredToken, {scope}"), &text(Token::TABLE, to_fields(&token)));
    }
    golden.check();
    let mut golden = Golden::lasting("people");
    golden.text("StoredPerson", &text(User::TABLE, to_fields(&user("ann", "edit+queries", "$argon2id$x"))));
    golden.check();
}

#[test]
fn the_golden_places_of_old_forms_and_their_authors() {
    let mut golden = Golden::lasting("old-forms");
    for form in crate::registry::TABLES.schemas.iter().filter_map(|schema| Form::of(schema.table)) {
        let record = form.record("a text");
        assert_eq!(stored_text(&record).as_deref(), Some("a text"));
        golden.text(form.table, &format!("{} 0 {} {:?}", record.owner, record.rtype, record.rdata));
    }
    golden.check();
    let mut golden = Golden::lasting("entry-authors");
    golden.text("EntryAuthor", &authors::text_of(&Author::new(1_700_000_000_000, "ns1", "ann")));
    let token = Form::of(Token::TABLE).expect("an old form").record("ci read 00");
    golden.text("the place of a token's author", &authors::place(&token).expect("a name").to_string());
    golden.check();
}
