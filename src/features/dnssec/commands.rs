//! `grapevine dnssec`: signs zones. Every node makes the same signatures.

use std::path::PathBuf;

use super::handlers::{ROLL_KEY, RollKey, SIGN, SIGNED_ZONES, SignZone, UNSIGN, UnsignZone};
use super::key_files::KeyFiles;
use super::report::SignedZone;
use crate::cli::{CommandFailure, ConfirmArgs, ControlArgs, Exit, JsonArgs, now_ms, print, print_json, span, wrap};
use crate::zone::Name;

/// The shortest time between changes of a key, in days. A change takes some days.
const MIN_DAYS: u16 = 14;

/// Signs zones with DNSSEC; every node makes the same signatures, and renews them by itself
#[derive(clap::Subcommand, Debug)]
pub(crate) enum DnssecCommand {
    /// Signs a zone, and prints the DS record for its parent zone
    Sign(SignArgs),
    /// Shows which zones are signed, what happens next, and what a person has to do
    Status(SignedArgs),
    /// Gives a signed zone a new key, now or every few months; the old one stays until no cache needs it
    Roll(RollArgs),
    /// Ends the signing of a zone
    ///
    /// Clients that validate refuse answers without signatures while the parent zone has a DS record, and until caches have
    /// forgotten it. So long the command refuses, and says until when to wait. With --yes, the signatures leave by themselves at
    /// the right time.
    Unsign(UnsignArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct SignArgs {
    #[command(flatten)]
    zone: ZoneArgs,
    /// A private key that signs the zone now, as BIND, PowerDNS or Knot stores it, or the directory with all of them; give
    /// all, so that clients that validate notice nothing
    #[arg(long = "key", value_name = "FILE")]
    keys: Vec<PathBuf>,
    /// More keys, as a shell makes them of `--key K*`
    #[arg(value_name = "KEYS", requires = "keys")]
    more_keys: Vec<PathBuf>,
    /// The algorithm of a new key: ecdsa, which all validators know, or ed25519, which is faster
    #[arg(long, value_name = "ALGORITHM", conflicts_with = "keys")]
    algorithm: Option<String>,
    /// Makes two keys: one that the parent zone names, and one for the records, which can change without the parent
    #[arg(long, conflicts_with = "keys")]
    zone_key: bool,
    /// How missing names are proved: with nsec, anybody can list the names of the zone, and with nsec3 only their hashes
    #[arg(long, value_name = "NSEC|NSEC3")]
    denial: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(crate) struct RollArgs {
    #[command(flatten)]
    zone: ZoneArgs,
    /// Removes the old key now, without a look at the parent zone
    #[arg(long)]
    finish: bool,
    /// The algorithm of the new key: ecdsa or ed25519
    #[arg(long, value_name = "ALGORITHM", conflicts_with = "finish")]
    algorithm: Option<String>,
    /// Changes the key for the records, and not the one that the parent zone names
    #[arg(long, conflicts_with = "finish")]
    zone_key: bool,
    /// Changes the key by itself from now on, such as every 90d; 0d ends that
    #[arg(long, value_name = "TIME", value_parser = read_days, conflicts_with_all = ["finish", "algorithm", "zone_key"])]
    every: Option<u16>,
}

/// A whole number of days.
fn read_days(text: &str) -> Result<u16, String> {
    let time = humantime::parse_duration(text).map_err(|_| "a time is like 90d".to_owned())?;
    let days = u16::try_from(time.as_secs() / 86_400).map_err(|_| "it is too long".to_owned())?;
    let is_usual = days >= MIN_DAYS || time.is_zero();
    if is_usual { Ok(days) } else { Err(format!("keys change every {MIN_DAYS}d at most")) }
}

#[derive(clap::Args, Debug)]
pub(super) struct ZoneArgs {
    /// The zone
    #[arg(value_name = "ORIGIN")]
    zone: Name,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct SignedArgs {
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct UnsignArgs {
    /// The zone
    #[arg(value_name = "ORIGIN")]
    zone: Name,
    /// Removes the signatures now, whatever the parent zone has; if that does harm, --yes is needed too
    #[arg(long)]
    now: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    confirm: ConfirmArgs,
}

pub(crate) fn run(command: &DnssecCommand) -> Result<Exit, CommandFailure> {
    match command {
        DnssecCommand::Sign(SignArgs { zone, keys, more_keys, algorithm, zone_key, denial }) => {
            let files = KeyFiles::read(&zone.zone, keys.iter().chain(more_keys))?;
            let request = SignZone {
                keys: files.texts,
                key_names: files.names,
                algorithm: algorithm.clone(),
                zone_key: *zone_key,
                denial: denial.as_ref().map(|denial| denial.to_ascii_lowercase()),
            };
            show(&zone.control.ask(SIGN.with(&Some(request)).of(&zone.zone))?, &zone.json)?;
        }
        DnssecCommand::Roll(RollArgs { zone, finish, algorithm, zone_key, every }) => {
            let request =
                RollKey { finish: *finish, algorithm: algorithm.clone(), zone_key: *zone_key, every_days: *every };
            show(&zone.control.ask(ROLL_KEY.with(&Some(request)).of(&zone.zone))?, &zone.json)?;
        }
        DnssecCommand::Status(args) => {
            let signed = args.control.ask(SIGNED_ZONES)?;
            if args.json.json {
                print_json(&signed)?;
            } else if signed.is_empty() {
                print("the cluster signs no zone; `grapevine dnssec sign ORIGIN` begins\n")?;
            } else {
                let now_s = now_ms() / 1000;
                print(&signed.iter().map(|zone| describe(zone, now_s)).collect::<Vec<_>>().join("\n"))?;
            }
        }
        DnssecCommand::Unsign(UnsignArgs { zone, now, control, confirm }) => {
            let request = UnsignZone { now: *now, only_if_safe: !confirm.is_given() };
            match control.ask(UNSIGN.with(&Some(request)).of(zone))? {
                Some(ended) if ended.keys.is_empty() => {
                    print(&format!(
                        "{zone} is not signed any more\n{}",
                        wrap(&format!("warning: {}", ended.next), "")
                    ))?;
                }
                Some(ending) => print(&describe(&ending, now_ms() / 1000))?,
                None => print(&format!("{zone} is not signed any more\n"))?,
            }
        }
    }
    Ok(Exit::Ok)
}

fn show(signed: &SignedZone, json: &JsonArgs) -> Result<(), CommandFailure> {
    if json.json { print_json(signed) } else { print(&describe(signed, now_ms() / 1000)) }
}

fn describe(signed: &SignedZone, now_s: u64) -> String {
    let within = |time_s: u32| span(u64::from(time_s).saturating_sub(now_s));
    let SignedZone { zone, next, .. } = signed;
    let (renewed, expires) = (within(signed.renewed_s), within(signed.expires_s));
    let ds: String = signed.ds.iter().map(|ds| format!("    {zone} IN DS {ds}\n")).collect();
    let schedule = signed.roll_days.map_or(String::new(), |days| format!(" Its key changes every {days} days."));
    let head = format!(
        "{zone} is signed.{schedule} The next signatures are renewed in {renewed}, and the first would expire in {expires}."
    );
    let notes: String = signed.notes.iter().map(|note| wrap(note, "  ")).collect();
    format!("{}{}{ds}{notes}", wrap(&head, ""), wrap(next, "  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_has_whole_days() {
        assert_eq!((read_days("90d"), read_days("3months"), read_days("0d")), (Ok(90), Ok(91), Ok(0)));
        assert!(read_days("90").is_err() && read_days("1d").is_err() && read_days("1000y").is_err());
    }

    #[test]
    fn the_status_says_what_happens_next() {
        let signed = SignedZone {
            zone: "corp.example.".parse().expect("a name"),
            ds: vec!["1 13 2 AB".to_owned()],
            parent: None,
            keys: Vec::new(),
            denial: "nsec".to_owned(),
            roll_days: Some(90),
            next: "Give it these:".to_owned(),
            next_s: None,
            notes: vec!["K1 is left out".to_owned()],
            expires_s: 1_209_600,
            renewed_s: 604_800,
        };
        let expected = "corp.example. is signed. Its key changes every 90 days. The next signatures are\nrenewed in 7d, and \
                        the first would expire in 14d.\n  Give it these:\n    corp.example. IN DS 1 13 2 AB\n  K1 is left out\n";
        assert_eq!(describe(&signed, 0), expected);
    }
}
