//! The working copy without files or a node: one event at a time, and the resulting actions.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent, ZoneSet, metazone_name};
use grapevine_membership::report::Decision;
use grapevine_replication::{FoundVersion, stub_owner};

use super::*;
use crate::node::{Applied, Command, CommandError, NoVersion};

const NOW: Duration = Duration::from_secs(1);

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn origin() -> Name {
    name("example.")
}

/// The zone at a serial, with an address for each host. The serial is in the version, too.
fn zone(serial: u32, hosts: &[&str]) -> Zone {
    let root = Rdata::new([0u8].as_slice());
    let soa =
        Soa { ttl: 60, mname: root.clone(), rname: root.clone(), serial, refresh: 1, retry: 1, expire: 1, minimum: 1 };
    let mut content = ZoneContent::new(origin(), soa);
    content.add(Record { owner: origin(), rtype: RecordType::NS, ttl: 60, rdata: root });
    for host in hosts {
        let (owner, rdata) = (name(&format!("{host}.example.")), Rdata::new([192u8, 0, 2, 1].as_slice()));
        content.add(Record { owner, rtype: RecordType::A, ttl: 60, rdata });
    }
    let mut zone = Zone::from(content);
    zone.set_version([serial as u8; 8]);
    zone
}

/// A text that equals `zone` and was made from version `marker`.
fn text(zone: &Zone, marker: Option<u32>) -> SavedText {
    let marker = marker.map(|serial| grapevine_dns::master::Marker::new(serial, [serial as u8; 8]));
    let hash = *blake3::hash(format!("{marker:?} {:?}", zone.to_content()).as_bytes()).as_bytes();
    let (arrival, file, who) = (Arrival::Written, "example.zone".to_owned(), "ann".to_owned());
    SavedText { file, who, ..SavedText::new(Text { hash, marker, zone: Box::new(zone.clone()) }, arrival) }
}

fn read(saved: SavedText) -> FileEvent {
    FileEvent::Read(Box::new(saved))
}

/// The metazone with records at these names.
fn metazone(owners: &[Name]) -> Zone {
    let mut metazone = ZoneContent::new(metazone_name(), zone(1, &[]).soa().clone());
    for owner in [&metazone_name()].into_iter().chain(owners) {
        let (owner, rdata) = (owner.clone(), Rdata::new([0u8].as_slice()));
        metazone.add(Record { owner, rtype: RecordType::NS, ttl: 0, rdata });
    }
    metazone.into()
}

/// A working copy whose file equals the served zone.
struct Scene {
    copy: WorkingCopy,
}

impl Scene {
    fn new(kind: DirectoryKind, served: &Zone) -> Scene {
        let mut scene = Scene { copy: WorkingCopy::new("ns1", kind, &[], &ZoneSet::default()) };
        scene.publish(served);
        if kind == DirectoryKind::Edited {
            scene.written(served);
        }
        scene
    }

    fn publish(&mut self, served: &Zone) -> Vec<FileEffect> {
        let zones = [Arc::new(served.clone()), Arc::new(metazone(&[]))];
        let effects = self.copy.publish(Arc::new(ZoneSet::new(zones)), NOW);
        effects.into_iter().flat_map(|(_, effects)| effects).collect()
    }

    /// The zone is deleted.
    fn publish_without_zone(&mut self) {
        self.copy.publish(Arc::new(ZoneSet::new([Arc::new(metazone(&[stub_owner(&origin())]))])), NOW);
    }

    fn written(&mut self, served: &Zone) {
        let SavedText { text, .. } = text(served, Some(served.soa().serial));
        self.tell(FileEvent::Written { hash: text.hash, zone: Arc::new(served.clone()) });
    }

    fn tell(&mut self, event: FileEvent) -> Vec<FileEffect> {
        self.copy.handle(&origin(), event, NOW)
    }

    /// The reason why the file is held.
    fn cause(&self) -> Option<&HoldReason> {
        self.copy.held(&origin()).map(|hold| &hold.cause)
    }
}

/// The changes that the node is asked for, in short.
fn changes(effects: &[FileEffect]) -> Vec<String> {
    let Some(FileEffect::Ask(command)) = effects.first() else { panic!("nothing is asked for: {effects:?}") };
    let Command::FromFile { command, .. } = &**command else { panic!("{command:?}") };
    let (Command::Edit(edit) | Command::Amend(edit)) = &**command else { panic!("{command:?}") };
    let told = |change: &Change| match change {
        Change::Add(record) => format!("+{}", record.owner),
        Change::Remove(key) => format!("-{}", key.owner),
        other => format!("{other:?}"),
    };
    edit.changes.iter().map(told).collect()
}

fn applied(serial: u32) -> FileEvent {
    FileEvent::Answered(Ok(Applied {
        serial: serial.into(),
        version: [serial as u8; 8],
        changed: true,
        is_served: true,
        detail: None,
    }))
}

#[test]
fn an_old_text_says_only_what_its_author_changed() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www", "old"]));
    scene.publish(&zone(2, &["www", "old", "new"]));
    let effects = scene.tell(read(text(&zone(1, &["www", "mine"]), Some(1))));
    assert_eq!(changes(&effects), ["-old.example.", "+mine.example."]);
}

#[test]
fn the_second_save_of_a_session_reverts_what_the_first_added() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    scene.tell(read(text(&zone(1, &["www", "mine"]), Some(1))));
    scene.tell(applied(2));
    scene.publish(&zone(3, &["www", "mine", "new"]));
    scene.written(&zone(3, &["www", "mine", "new"]));
    let effects = scene.tell(read(text(&zone(1, &["www", "other"]), Some(1))));
    assert_eq!(changes(&effects), ["-mine.example.", "+other.example."]);
}

#[test]
fn a_save_that_is_undone_at_once_is_reverted() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    scene.tell(read(text(&zone(1, &["www", "mine"]), Some(1))));
    scene.tell(applied(2));
    // The last known version is the one before the first save, which equals the file.
    let effects = scene.tell(read(text(&zone(1, &["www"]), Some(1))));
    assert!(!effects.iter().any(|effect| matches!(effect, FileEffect::Accepted | FileEffect::Ask(_))), "{effects:?}");
    assert_eq!(changes(&scene.publish(&zone(2, &["www", "mine"]))), ["-mine.example."]);
}

#[test]
fn a_file_that_is_put_back_is_held_and_one_that_a_link_puts_back_is_a_revert() {
    let (old, new) = (zone(1, &["www"]), zone(2, &["www", "new"]));
    let mut scene = Scene::new(DirectoryKind::Edited, &old);
    scene.publish(&new);
    scene.written(&new);
    scene.tell(read(text(&old, Some(1))));
    assert_eq!(scene.cause(), Some(&HoldReason::Restored));
    assert!(scene.copy.to_write(&origin()).is_none(), "what a user put there stays");
    assert_eq!(changes(&scene.tell(FileEvent::Decided(Decision::Approve))), ["-new.example."]);
    scene.tell(applied(3));

    let mut scene = Scene::new(DirectoryKind::Edited, &old);
    scene.publish(&new);
    scene.written(&new);
    let switched = SavedText { arrival: Arrival::Switched, ..text(&old, Some(1)) };
    assert_eq!(changes(&scene.tell(read(switched))), ["-new.example."]);
}

#[test]
fn an_unknown_version_holds_the_file_until_a_node_knows_it() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(9, &["www", "new"]));
    let effects = scene.tell(read(text(&zone(4, &["www", "mine"]), Some(4))));
    let [FileEffect::Find(marker)] = effects[..] else { panic!("{effects:?}") };
    assert_eq!(marker.serial, 4);
    let nowhere = NoVersion::Away { zone: origin(), serial: 4, members: vec!["ns2".to_owned()] };
    scene.tell(FileEvent::Found(marker, Err(nowhere)));
    assert_eq!(scene.cause(), Some(&HoldReason::UnknownVersion));
    assert_matches!(scene.tell(FileEvent::Retry)[..], [FileEffect::Find(_)]);
    let found = FoundVersion::from(zone(4, &["www"]));
    assert_eq!(changes(&scene.tell(FileEvent::Found(marker, Ok(Arc::new(found))))), ["+mine.example."]);
}

#[test]
fn a_version_that_was_sought_for_an_earlier_save_is_not_taken_for_that_of_the_next() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(9, &["www", "old", "new"]));
    let mut save = |serial| match scene.tell(read(text(&zone(serial, &["www", "mine"]), Some(serial))))[..] {
        [FileEffect::Find(marker)] => marker,
        ref other => panic!("{other:?}"),
    };
    let (earlier, later) = (save(7), save(4));
    let found = |serial, names: &[&str]| Ok(Arc::new(FoundVersion::from(zone(serial, names))));
    assert!(scene.tell(FileEvent::Found(earlier, found(7, &["www", "old"]))).is_empty());
    assert_eq!(changes(&scene.tell(FileEvent::Found(later, found(4, &["www"])))), ["+mine.example."]);
}

#[test]
fn a_save_that_was_stored_before_a_crash_is_not_made_again() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    let saved = text(&zone(1, &["www", "mine"]), Some(1));
    let effects = scene.tell(read(saved.clone()));
    let Some(FileEffect::Ask(command)) = effects.first() else { panic!("{effects:?}") };
    let Command::FromFile { baseline, .. } = &**command else { panic!("{command:?}") };
    // The process ends after the edit and the baseline are on disk, and a user removes the record again.
    let mut scene = Scene {
        copy: WorkingCopy::new("ns1", DirectoryKind::Edited, std::slice::from_ref(baseline), &ZoneSet::default()),
    };
    scene.publish(&zone(3, &["www"]));
    let effects = scene.tell(read(SavedText { arrival: Arrival::Found, ..saved }));
    assert_matches!(effects[..], [FileEffect::Outdated], "{effects:?}");
    assert_eq!(scene.copy.to_write(&origin()).map(|zone| zone.serial()), Some(3));
}

#[test]
fn a_save_is_merged_though_the_node_has_no_baselines_about_the_file() {
    let stored = zone(2, &["www", "theirs"]);
    let copy = WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::new([Arc::new(stored.clone())]));
    let mut scene = Scene { copy };
    scene.publish(&stored);
    let saved = SavedText { arrival: Arrival::Found, ..text(&zone(1, &["www", "mine"]), Some(1)) };
    let effects = scene.tell(read(saved));
    assert_matches!(effects[..], [FileEffect::Find(marker)] if marker.serial == 1, "{effects:?}");
}

#[test]
fn a_file_whose_baseline_is_damaged_does_not_bring_a_deleted_zone_back() {
    let baseline = grapevine_replication::FileBaseline { zone: origin(), baseline: Some(b"\xff".as_slice().into()) };
    let copy = WorkingCopy::new("ns1", DirectoryKind::Edited, &[baseline], &ZoneSet::default());
    assert_eq!(copy.unread(), [origin()]);
    let mut scene = Scene { copy };
    scene.publish_without_zone();
    let effects = scene.tell(read(SavedText { arrival: Arrival::Found, ..text(&zone(1, &["www"]), None) }));
    assert_matches!(effects[..], [FileEffect::Shown, FileEffect::MoveAside], "{effects:?}");
}

#[test]
fn a_zone_that_is_deleted_before_its_first_file_was_read_stays_deleted() {
    let saved = text(&zone(1, &["www"]), None);
    let mut scene = Scene { copy: WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::default()) };
    scene.copy.offer(&saved.text.zone, saved.text.marker);
    scene.publish_without_zone();
    let effects = scene.tell(read(SavedText { arrival: Arrival::Found, ..saved }));
    assert_matches!(effects[..], [FileEffect::Shown, FileEffect::MoveAside], "{effects:?}");
}

#[test]
fn a_file_that_is_removed_after_its_import_is_held_and_not_written_anew() {
    let mut scene = Scene { copy: WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::default()) };
    scene.copy.offer(&zone(1, &["www"]), None);
    scene.publish(&zone(1, &["www"]));
    scene.tell(FileEvent::Missing);
    assert!(scene.copy.to_write(&origin()).is_none());
    scene.copy.handle(&origin(), FileEvent::Missing, NOW + Duration::from_secs(1));
    assert_eq!(scene.cause(), Some(&HoldReason::Missing));
}

#[test]
fn a_file_that_is_removed_and_written_anew_while_a_new_node_starts_is_deployed() {
    let mut scene = Scene { copy: WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::default()) };
    scene.copy.offer(&zone(1, &["www"]), None);
    scene.tell(FileEvent::Missing);
    scene.publish(&zone(1, &["www"]));
    scene.tell(read(SavedText { arrival: Arrival::Found, ..text(&zone(1, &["www", "new"]), None) }));
    // That holds also if the node cannot take it at the first attempt.
    scene.tell(FileEvent::Answered(Err(CommandError::Busy)));
    let effects = scene.tell(FileEvent::Retry);
    let [FileEffect::Ask(command)] = &effects[..] else { panic!("{effects:?}") };
    let Command::FromFile { command, .. } = &**command else { panic!("{command:?}") };
    assert_matches!(&**command, Command::Declare(declare) if declare.content.has_same_content(&zone(1, &["www", "new"]))
    );
}

#[test]
fn the_newest_of_several_texts_counts() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    scene.tell(read(text(&zone(1, &["www", "one"]), Some(1))));
    assert!(scene.tell(read(text(&zone(1, &["www", "two"]), Some(1)))).is_empty(), "one at a time");
    assert!(scene.tell(read(text(&zone(1, &["www", "three"]), Some(1)))).is_empty());
    scene.tell(applied(2));
    assert_eq!(changes(&scene.publish(&zone(2, &["www", "one"]))), ["-one.example.", "+three.example."]);
}

#[test]
fn a_text_that_is_replaced_by_the_one_under_way_is_not_applied() {
    for kind in [DirectoryKind::Edited, DirectoryKind::Declared] {
        let mut scene = Scene::new(kind, &zone(1, &["www"]));
        for host in ["one", "two", "one"] {
            scene.tell(read(text(&zone(1, &["www", host]), Some(1))));
        }
        scene.tell(applied(2));
        scene.publish(&zone(2, &["www", "one"]));
        assert!(!scene.copy.is_busy(&origin()), "{kind:?}");
    }
}

#[test]
fn what_the_node_cannot_take_now_is_asked_again() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    scene.tell(read(text(&zone(1, &["www", "mine"]), Some(1))));
    let effects = scene.tell(FileEvent::Answered(Err(CommandError::Busy)));
    assert_matches!(effects[..], [FileEffect::Wait(_)], "{effects:?}");
    assert!(scene.cause().is_none() && scene.copy.is_busy(&origin()));
    assert_eq!(changes(&scene.tell(FileEvent::Retry)), ["+mine.example."]);
}

#[test]
fn a_zone_whose_file_was_never_written_stays_held_until_it_is() {
    let mut scene = Scene { copy: WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::default()) };
    scene.publish(&zone(1, &["www"]));
    scene.tell(FileEvent::Unwritable(WriteObstacle::DiskFull, "no space".to_owned()));
    // The directory is read again and again.
    let effects = scene.tell(FileEvent::Missing);
    assert_eq!(scene.cause(), Some(&HoldReason::Unwritable));
    assert_matches!(effects[..], [FileEffect::Outdated], "{effects:?}");
}

#[test]
fn a_declared_file_that_was_there_before_is_drift_and_one_that_is_written_is_a_deployment() {
    let mut scene = Scene::new(DirectoryKind::Declared, &zone(5, &["www", "new"]));
    let found = SavedText { arrival: Arrival::Found, ..text(&zone(1, &["www", "old"]), None) };
    scene.tell(read(found));
    assert_eq!(scene.cause(), Some(&HoldReason::Drift));
    scene.tell(FileEvent::Unchanged);
    assert_eq!(scene.cause(), Some(&HoldReason::Drift), "looking at the file changes nothing about the zone");
    let effects = scene.tell(read(text(&zone(1, &["www", "fresh"]), None)));
    let asked = matches!(&effects[..], [FileEffect::Ask(command), ..] if matches!(**command, Command::Declare(_)));
    assert!(asked, "{effects:?}");
    assert!(scene.copy.to_write(&origin()).is_none(), "nothing is ever written there");
}

#[test]
fn a_held_deployment_is_released_when_the_zone_has_its_changes() {
    for kind in [DirectoryKind::Edited, DirectoryKind::Declared] {
        let mut scene = Scene::new(kind, &zone(1, &["www", "old"]));
        scene.tell(read(text(&zone(1, &["www", "new"]), None)));
        scene.tell(FileEvent::Answered(Err(CommandError::Shrinks { lost: 40, records: 44 })));
        // The file would still remove a declared record.
        scene.publish(&zone(2, &["www", "old", "new"]));
        assert_eq!(scene.cause(), Some(&HoldReason::Shrunk), "{kind:?}");
        let effects = scene.publish(&zone(3, &["www", "new"]));
        assert_eq!(scene.cause(), None, "{kind:?}");
        assert!(!effects.iter().any(|effect| matches!(effect, FileEffect::Ask(_))), "{effects:?}");
    }
}

#[test]
fn a_file_from_a_downtime_is_compared_with_the_same_version_after_every_restart() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    let effects = scene.tell(read(text(&zone(1, &["www", "mine"]), None)));
    let Some(FileEffect::Ask(command)) = effects.first() else { panic!("nothing is asked for: {effects:?}") };
    let Command::FromFile { baseline, .. } = &**command else { panic!("{command:?}") };
    let newest = zone(3, &["www", "mine", "theirs"]);
    for stored in [zone(2, &["www", "mine"]), newest.clone()] {
        let stored = ZoneSet::new([Arc::new(stored)]);
        scene.copy = WorkingCopy::new("ns1", DirectoryKind::Edited, std::slice::from_ref(baseline), &stored);
        scene.publish(&newest);
        let found = SavedText { arrival: Arrival::Found, ..text(&zone(1, &["www"]), None) };
        let effects = scene.tell(read(found));
        assert_matches!(effects[..], [FileEffect::Find(marker)] if marker.serial == 1, "{effects:?}");
    }
}

#[test]
fn a_refused_text_is_applied_when_the_reason_is_gone() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    let refusal = || FileEvent::Answered(Err(CommandError::Whole(origin())));
    let is_asked = |effects: &[FileEffect]| effects.iter().any(|effect| matches!(effect, FileEffect::Ask(_)));
    scene.tell(read(text(&zone(1, &["www", "mine"]), Some(1))));
    scene.tell(refusal());
    assert_eq!(scene.cause(), Some(&HoldReason::Refused));

    // Another version of the zone: the node is asked again. The file stays in the list without a change.
    assert!(is_asked(&scene.publish(&zone(2, &["www"]))));
    assert_eq!(scene.cause(), Some(&HoldReason::Refused));
    assert!(!scene.tell(refusal()).iter().any(|effect| matches!(effect, FileEffect::Shown)));

    // The reason goes while the node is being asked.
    assert!(is_asked(&scene.publish(&zone(3, &["www"]))));
    scene.publish(&zone(4, &["www"]));
    let effects = scene.tell(refusal());
    assert_eq!(changes(&effects), ["+mine.example."]);
    let effects = scene.tell(applied(5));
    assert!(effects.iter().any(|effect| matches!(effect, FileEffect::Shown)), "{effects:?}");
    assert_eq!(scene.cause(), None);
}

#[test]
fn what_a_save_without_its_marker_could_not_remove_is_told_until_it_is_gone() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www", "old"]));
    scene.tell(read(text(&zone(1, &["www"]), None)));
    scene.tell(applied(2));
    assert_eq!(scene.copy.kept(&origin()), None, "the result is not known yet");
    let effects = scene.publish(&zone(2, &["www", "old"]));
    assert!(effects.iter().any(|effect| matches!(effect, FileEffect::Shown)), "{effects:?}");
    let kept = scene.copy.kept(&origin()).expect("it is still there");
    assert!(kept.contains("old.example. A 192.0.2.1,") && scene.cause().is_none(), "{kept}");
    scene.publish(&zone(3, &["www"]));
    assert_eq!(scene.copy.kept(&origin()), None);
    // A tool that deploys again has never had the record.
    scene.publish(&zone(4, &["www", "new"]));
    scene.written(&zone(4, &["www", "new"]));
    scene.tell(read(text(&zone(1, &["www", "mine"]), None)));
    scene.tell(applied(5));
    scene.publish(&zone(5, &["www", "new", "mine"]));
    assert_eq!(scene.copy.kept(&origin()), None);
}

#[test]
fn a_file_that_replaces_a_link_is_deployed_whatever_marker_its_text_has() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    scene.copy.share(&origin(), Some(SharedFile { with: vec![name("main.")], is_link: true, exists: true }));
    // The marker names a version of the other zone.
    scene.tell(read(text(&zone(1, &["www", "mine"]), Some(7))));
    scene.copy.share(&origin(), None);
    // It is saved again while the node is being asked.
    scene.tell(read(text(&zone(1, &["www", "mine", "more"]), Some(7))));
    let mut effects = scene.tell(applied(2));
    effects.extend(scene.publish(&zone(2, &["www", "mine"])));
    assert!(effects.iter().any(|effect| matches!(effect, FileEffect::Ask(_))), "{effects:?}");
    assert!(!effects.iter().any(|effect| matches!(effect, FileEffect::Find(_))), "{effects:?}");
}

#[test]
fn a_zone_gets_no_file_in_a_shared_directory_after_an_unread_file_disappeared() {
    let mut scene = Scene { copy: WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::default()) };
    scene.publish(&zone(1, &["www"]));
    scene.copy.share(&origin(), Some(SharedFile { with: vec![name("other.")], is_link: false, exists: true }));
    scene.tell(FileEvent::Missing);
    assert!(scene.copy.to_write(&origin()).is_none());
    assert!(scene.copy.held(&origin()).is_some_and(|hold| hold.reason.contains("shares its directory")));
}

#[test]
fn a_held_file_suggests_its_rejection_only_if_that_would_succeed() {
    for (kind, is_shared) in
        [(DirectoryKind::Edited, false), (DirectoryKind::Edited, true), (DirectoryKind::Declared, false)]
    {
        let mut scene = Scene::new(kind, &zone(1, &["www"]));
        scene.copy.share(
            &origin(),
            is_shared.then(|| SharedFile { with: vec![name("other.")], is_link: false, exists: true }),
        );
        scene.copy.hold(&origin(), Hold::missing(&origin()), None);
        let is_suggested = scene.copy.held(&origin()).expect("it is held").reason.contains("zone reject");
        let effects = scene.copy.decided(&origin(), Decision::Reject);
        assert_eq!(
            is_suggested,
            matches!(effects[..], [FileEffect::Restore | FileEffect::Reply(Ok(_))]),
            "{kind:?}, {is_shared}"
        );
    }
}

#[test]
fn a_save_that_is_too_large_for_the_baseline_is_looked_up_when_its_copy_is_saved_again() {
    let mut scene = Scene::new(DirectoryKind::Edited, &zone(1, &["www"]));
    let mut saved = text(&zone(1, &["www", "new"]), Some(1));
    saved.text.marker = saved.text.marker.map(|marker| marker.written_by("ns1"));
    let file = scene.copy.file(&origin());
    file.baseline = file.baseline.after(&saved.text, Some(&zone(1, &["www"]))).after_large_save(&saved.text);
    assert_matches!(scene.tell(read(saved))[..], [FileEffect::Find(_)]);
}

#[test]
fn a_hard_linked_file_whose_version_has_left_the_history_is_an_edit_of_its_previous_text() {
    // The node has restarted since it wrote the marker.
    let mut scene = Scene { copy: WorkingCopy::new("ns1", DirectoryKind::Edited, &[], &ZoneSet::default()) };
    scene.publish(&zone(9, &["www", "old", "own"]));
    let before = text(&zone(1, &["www", "old"]), Some(1)).text;
    scene.copy.share(&origin(), Some(SharedFile { with: Vec::new(), is_link: true, exists: true }));
    scene.copy.remember(&origin(), before.hash, before.marker);
    scene.copy.remember_shared(before);
    let effects = scene.tell(read(text(&zone(1, &["www", "new"]), Some(1))));
    let [FileEffect::Find(marker)] = effects[..] else { panic!("{effects:?}") };
    let effects = scene.tell(FileEvent::Found(marker, Err(NoVersion::Pruned { zone: origin(), serial: 1 })));
    assert_eq!(changes(&effects), ["-old.example.", "+new.example."]);
}
