//! The keys that validation begins with.

use domain::base::iana::{Class, Rtype};
use domain::base::name::ToName;
use domain::base::rdata::ComposeRecordData;
use domain::zonefile::inplace::{Entry, Zonefile};
use grapevine_dns::validation::TrustAnchors;
use grapevine_dns::zone::{Name as ZoneName, RecordType};

/// The keys of the root zone, as IANA publishes them.
const ROOT_ANCHORS: &str = "\
. IN DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D
. IN DS 38696 8 2 683D2D0ACB8C9B712A1948B27F741219298D0A450D612C483AF444A4C0FB2B16
";

/// Keys that are trusted: DS or DNSKEY records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anchors {
    text: String,
    trusted: TrustAnchors,
}

impl Anchors {
    /// The keys of the public root zone.
    pub fn root() -> Anchors {
        Anchors::parse(ROOT_ANCHORS).expect("they are valid")
    }

    /// Their records, as text.
    pub(super) fn as_text(&self) -> &str {
        &self.text
    }

    /// The same for the validator.
    pub(super) fn trusted(&self) -> &TrustAnchors {
        &self.trusted
    }

    /// Reads the keys in a file. It can be one that another program updates (RFC 5011), such as unbound-anchor: then
    /// only the keys in the state VALID count. `None` if there are none, or if a record is invalid. The records can have
    /// several lines, but are kept with one each, as Unbound's library needs them.
    pub fn parse(text: &str) -> Option<Anchors> {
        let is_valid = |line: &&str| !line.contains(";;state=") || line.contains("[  VALID  ]");
        let lines: Vec<&str> = text.lines().filter(is_valid).collect();
        let mut file = Zonefile::new();
        file.set_default_class(Class::IN);
        file.extend_from_slice(format!("{}\n", lines.join("\n")).as_bytes());
        let (mut keys, mut trusted) = (Vec::new(), TrustAnchors::default());
        for entry in file {
            if let Entry::Record(record) = entry.ok()?
                && matches!(record.rtype(), Rtype::DS | Rtype::DNSKEY)
            {
                let owner = ZoneName::from_wire(record.owner().to_name::<Vec<u8>>().as_slice()).ok()?;
                keys.push(format!("{owner} IN {} {}", record.rtype(), record.data()));
                let mut rdata = Vec::new();
                record.data().compose_rdata(&mut rdata).ok()?;
                trusted.add(&owner, RecordType(record.rtype().to_int()), &rdata);
            }
        }
        (!keys.is_empty()).then(|| Anchors { text: keys.join("\n"), trusted })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_keys_that_another_program_updates_only_valid_ones_count() {
        let line = |state: &str| {
            format!(". 172800 IN DNSKEY 257 3 8 AwEAAQ== ;{{id = 1 (ksk), size = 8b}} ;;{state} ;;count=0\n")
        };
        let (valid, revoked) = (line("state=2 [  VALID  ]"), line("state=4 [ REVOKED ]").replace("AwEAAQ", "AwEAAg"));
        let both = format!("; autotrust trust anchor file\n{valid}{revoked}");
        let kept = Anchors::parse(&both).expect("one key").text;
        assert_eq!(kept, ". IN DNSKEY 257 3 8 AwEAAQ==");
        for wrong in ["", "; nothing", &revoked, ". IN DS nonsense"] {
            assert_eq!(Anchors::parse(wrong), None, "{wrong}");
        }
        assert!(Anchors::parse(ROOT_ANCHORS).is_some());
    }

    #[test]
    fn a_key_can_have_several_lines() {
        let one = ". IN DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D";
        let several = "\
            $TTL 3600\n\
            .  172800  IN  DS  20326 8 2 ( ; the first key\n\
                E06D44B80B8F1D39A95C0B0D7C65D084\n\
                58E880409BBC683457104237C7F8EC8D )\n";
        assert_eq!(Anchors::parse(several), Anchors::parse(one));
        assert_eq!(Anchors::parse(several).expect("a key").text.lines().count(), 1);
    }
}
