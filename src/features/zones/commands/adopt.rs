//! `grapevine zone adopt`: turns a zone that was made elsewhere into one that is edited here.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, warn, wrap};
use grapevine_dns::zone::Name;

use crate::secondary::Adopted;
use crate::zones::adopt::{ADOPT_ZONE, AdoptZone};

/// Makes a secondary or pre-signed zone editable in this cluster
///
/// The serial continues, and the signatures are removed. Validating resolvers reject unsigned answers until the DS
/// record has been removed from the parent zone and has expired from caches. Until then the command refuses without
/// --yes, and shows how long to wait. `grapevine dnssec sign ORIGIN --key FILE` adopts a zone and keeps it signed.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneAdoptArgs {
    /// The zone
    origin: Name,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneAdoptArgs) -> Result<Exit, CommandFailure> {
    let request = AdoptZone { only_if_safe: !args.control.confirm.is_given() };
    let adopted = args.control.ask(ADOPT_ZONE.with(&Some(request)).of(&args.origin))?;
    args.json.print(&adopted, || render(&adopted))?;
    if !args.json.json {
        adopted.record_warnings.iter().for_each(warn);
    }
    Ok(Exit::Ok)
}

fn render(adopted: &Adopted) -> String {
    let Adopted { origin, serial, changed, removed, warning, members, .. } = adopted;
    if !changed {
        return format!("no change needed: {origin} is edited here already\n");
    }
    let removed: Vec<String> = removed.iter().map(|(rtype, count)| format!("{count} {rtype}")).collect();
    let members = String::from_iter(members.iter().map(|member| format!("its member {member} is adopted too\n")));
    if removed.is_empty() {
        return format!("{origin} can be edited on any node from serial {serial} on\n{members}");
    }
    let warning = warning.as_ref().map_or_default(|warning| wrap(&format!("warning: {warning}"), ""));
    let removed = removed.join(", ");
    format!("{origin} can be edited on any node from serial {serial} on; removed: {removed}\n{members}{warning}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_says_what_was_removed() {
        let removed = [("DNSKEY".to_owned(), 2), ("RRSIG".to_owned(), 9)].into();
        let adopted = Adopted {
            origin: "a.org.".parse().expect("a name"),
            serial: 8,
            changed: true,
            removed,
            warning: None,
            record_warnings: Vec::new(),
            members: Vec::new(),
        };
        let expected = "a.org. can be edited on any node from serial 8 on; removed: 2 DNSKEY, 9 RRSIG\n";
        assert_eq!(render(&adopted), expected);
        let warned = Adopted { warning: Some("the parent zone has a DS record".to_owned()), ..adopted.clone() };
        assert_eq!(render(&warned), format!("{expected}warning: the parent zone has a DS record\n"));
        assert_eq!(render(&Adopted { changed: false, ..adopted }), "no change needed: a.org. is edited here already\n");
    }
}
