//! Records that must not exist together in a zone, with their error messages. Zone files with such records are
//! refused, and so are edits that would create them.

use super::{Name, RecordType};

/// The error if an owner has too many records of a type: it may have one CNAME and one DNAME (RFC 1034 §3.6.2, RFC 6672
/// §2.4).
pub fn too_many(owner: &Name, rtype: RecordType, count: usize) -> Option<String> {
    let single = matches!(rtype, RecordType::CNAME | RecordType::DNAME);
    (single && count > 1).then(|| format!("{owner} has {count} {rtype} records; a name has one"))
}

/// The error if an owner has a CNAME and other types: a CNAME stands alone (RFC 1034 §3.6.2, RFC 2181 §10.1). `types`
/// are all types of the owner, with the CNAME, and with the SOA at the apex.
pub fn beside_cname(owner: &Name, types: impl IntoIterator<Item = RecordType>) -> Option<String> {
    let apart = |rtype: &RecordType| *rtype != RecordType::CNAME && !rtype.may_accompany_cname();
    let mut others: Vec<String> = types.into_iter().filter(apart).map(|rtype| rtype.to_string()).collect();
    others.sort();
    let stand = others.join(", ");
    let advice = match others.iter().any(|rtype| rtype == "SOA") {
        true => ", so at the zone apex use an ALIAS record instead",
        false => "",
    };
    (!others.is_empty())
        .then(|| format!("{owner} has a CNAME and other data ({stand}); a CNAME must be the only record{advice}"))
}

/// The error for an owner that has a DNAME and is delegated to name servers (RFC 6672 §2.3). That may be at the apex only.
pub fn delegated_dname(owner: &Name) -> String {
    format!("{owner} is redirected (DNAME) and delegated (NS); some secondaries refuse a zone with it")
}

/// The error for an owner below a DNAME, where nothing may exist (RFC 6672 §2.4).
pub fn below_dname(owner: &Name, dname: &Name) -> String {
    format!("{owner} lies below the DNAME at {dname}, so it cannot exist")
}
