//! Master files: reading without loss, writing, and patching.
//!
//! The input has parts, separated by [`SEPARATOR`]: the zone's file, two files that it can include as `a` and `b`, and
//! a file with the new content of the zone.

use std::collections::BTreeMap;

use grapevine_dns::master::{Level, Marker, ZoneFile, render};
use grapevine_dns::zone::{Name, RecordType, Zone, ZoneContent};

/// The separator between the parts of the input.
const SEPARATOR: &[u8] = b"\n;----\n";
const MAIN: &str = "main";
/// Files with more records are not checked further. One of them would take the time of thousands of others and show
/// nothing new. For the same reason the length of numbers in a `$GENERATE` range is limited.
const MAX_RECORDS: usize = 2000;
const MAX_RANGE_DIGITS: usize = 3;
const GENERATE: &[u8] = b"$GENERATE";

/// Checks one set of files.
pub fn check(data: &[u8]) {
    let parts = split(data);
    if parts.iter().any(|text| generates_much(text)) {
        return;
    }
    let part = |index: usize| parts.get(index).copied().unwrap_or_default();
    let files: BTreeMap<String, Vec<u8>> =
        [MAIN, "a", "b"].into_iter().enumerate().map(|(index, name)| (name.to_owned(), part(index).to_vec())).collect();
    let Some(file) = read(&files) else { return };
    for (path, text) in file.sources() {
        assert_eq!(files[path], text, "{path} was read as it is");
    }
    assert!(file.patch(file.zone(), file.marker()).is_empty(), "an unedited file is not touched");
    if file.zone().record_count() > MAX_RECORDS {
        return;
    }
    let content = file.zone().to_content();
    render_and_read(&content, file.marker());
    let stated = read(&BTreeMap::from([(MAIN.to_owned(), part(3).to_vec())]));
    // A reduced zone may lack a required record, such as the address of a name server.
    let is_legal = |target: &ZoneContent| {
        read(&BTreeMap::from([(MAIN.to_owned(), render(&Zone::from_content(target), None))])).is_some()
    };
    let thinned = thinned(&content).filter(is_legal);
    let targets = stated.map(|file| file.zone().to_content()).into_iter().chain(thinned);
    for (target, marker) in targets.zip([None, Some(Marker::new(7, *b"grapevin"))].into_iter().cycle()) {
        patch_and_read(&files, &file, &target, marker);
    }
}

fn split(mut data: &[u8]) -> Vec<&[u8]> {
    let mut parts = Vec::new();
    while let Some(at) =
        data.windows(SEPARATOR.len()).position(|window| window == SEPARATOR).filter(|_| parts.len() < 3)
    {
        // The line end before the separator belongs to the part.
        parts.push(&data[..at + 1]);
        data = &data[at + SEPARATOR.len()..];
    }
    parts.push(data);
    parts
}

fn generates_much(text: &[u8]) -> bool {
    let starts = text.windows(GENERATE.len()).enumerate().filter(|(_, word)| word.eq_ignore_ascii_case(GENERATE));
    starts.map(|(at, _)| &text[at + GENERATE.len()..]).any(|rest| {
        let line = rest.split(|&byte| byte == b'\n').next().unwrap_or_default();
        line.split(|byte| !byte.is_ascii_digit()).any(|number| number.len() > MAX_RANGE_DIGITS)
    })
}

fn origin() -> Name {
    "example.".parse().expect("a name")
}

/// Reads a zone. If it is refused, checks the reasons.
fn read(files: &BTreeMap<String, Vec<u8>>) -> Option<ZoneFile> {
    let mut include = |path: &str| files.get(path).cloned().ok_or_else(|| "not there".to_owned());
    match ZoneFile::parse(MAIN, &files[MAIN], &origin(), &mut include) {
        Ok(file) => {
            assert!(file.warnings().iter().all(|found| found.level != Level::Error));
            file.warnings().iter().for_each(|found| drop(found.with_source()));
            Some(file)
        }
        Err(found) => {
            assert!(found.iter().any(|found| found.level == Level::Error), "refused without a reason");
            found.iter().for_each(|found| drop(found.with_source()));
            None
        }
    }
}

fn read_again(files: &BTreeMap<String, Vec<u8>>) -> ZoneFile {
    let mut include = |path: &str| files.get(path).cloned().ok_or_else(|| "not there".to_owned());
    ZoneFile::parse(MAIN, &files[MAIN], &origin(), &mut include).unwrap_or_else(|found| {
        let reasons: Vec<String> = found.iter().map(|found| found.with_source()).collect();
        panic!("what was written is not read:\n{}", reasons.join("\n"))
    })
}

/// A new text of a zone reads as the same zone.
fn render_and_read(content: &ZoneContent, marker: Option<Marker>) {
    let file = read_again(&BTreeMap::from([(MAIN.to_owned(), render(&Zone::from_content(content), marker))]));
    assert_eq!(file.zone().to_content(), *content, "as it was written afresh");
    assert_eq!(file.marker(), marker);
}

/// A patched file has the new content, and needs no further change.
fn patch_and_read(files: &BTreeMap<String, Vec<u8>>, file: &ZoneFile, target: &ZoneContent, marker: Option<Marker>) {
    let mut patched = files.clone();
    patched.extend(file.patch(&Zone::from_content(target), marker));
    let again = read_again(&patched);
    assert_eq!(again.zone().to_content(), *target, "as it was patched");
    assert_eq!(again.marker(), marker);
    assert!(again.patch(&Zone::from_content(target), marker).is_empty(), "once patched it is not touched");
}

/// The zone without some of its records, and with other TTLs and another serial.
fn thinned(content: &ZoneContent) -> impl Iterator<Item = ZoneContent> {
    [2, 3].into_iter().map(|every| {
        let mut target = content.clone();
        target.soa.serial = target.soa.serial.wrapping_add(1);
        let mut count = 0;
        for ((owner, rtype), rrset) in &mut target.rrsets {
            // A zone without name servers at its apex is refused.
            if *owner == content.origin && *rtype == RecordType::NS {
                continue;
            }
            rrset.rdatas.retain(|_| {
                count += 1;
                count % every != 0
            });
            rrset.ttl ^= u32::from(count % 5 == 0);
        }
        target.rrsets.retain(|_, rrset| !rrset.rdatas.is_empty());
        target
    })
}
