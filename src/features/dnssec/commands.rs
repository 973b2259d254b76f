//! `grapevine dnssec`: signs zones. Every node makes the same signatures.

use std::path::PathBuf;

use anyhow::{anyhow, ensure};
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, OutputArgs, ZoneArg, print, wrap};
use grapevine_dns::text::span;
use grapevine_io::host::wall_ms;

use super::handlers::{ROLL_KEY, RollKey, SIGN, SIGNED_ZONES, SignZone, UNSIGN, UnsignZone};
use super::key_files::read_keys;
use super::report::SignedZone;

/// The shortest time between changes of a key, in days. A change takes some days.
const MIN_DAYS: u16 = 14;

/// Manages DNSSEC signing; every node generates the same signatures and renews them automatically
#[derive(clap::Subcommand, Debug)]
pub(crate) enum DnssecCommand {
    /// Signs a zone, and prints the DS record for its parent zone
    Sign(SignArgs),
    /// Lists the signed zones, their next step, and any action that you must take
    List(OutputArgs),
    /// Shows a signed zone with its DS records and its next step
    Show(ZoneArgs),
    /// Starts or schedules a key rollover; the old key stays until it has expired from caches
    Roll(RollArgs),
    /// Turns DNSSEC off for a zone
    ///
    /// Validating resolvers reject unsigned answers until the DS record has been removed from the parent zone and has
    /// expired from caches. Until then the command refuses, and shows how long to wait. With --yes, the signatures are
    /// removed automatically when it is safe.
    Unsign(UnsignArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct SignArgs {
    #[command(flatten)]
    zone: ZoneArgs,
    /// Import a current private key in BIND, PowerDNS or Knot format, or a directory of keys; import all of the zone's
    /// keys, so that validation keeps working
    #[arg(long = "key", value_name = "FILE")]
    keys: Vec<PathBuf>,
    /// More key files, as the shell expands `--key K*`
    #[arg(value_name = "KEYS", requires = "keys")]
    more_keys: Vec<PathBuf>,
    /// The algorithm of a new key: ecdsa, which all validators support, or ed25519, which is faster
    #[arg(long, value_name = "ALGORITHM", conflicts_with = "keys")]
    algorithm: Option<String>,
    /// Generate a KSK and a ZSK instead of one CSK; a ZSK rollover does not involve the parent zone
    #[arg(long, conflicts_with = "keys")]
    zone_key: bool,
    /// Authenticated denial of existence: nsec allows zone walking, nsec3 reveals only hashed names
    #[arg(long, value_name = "NSEC|NSEC3")]
    denial: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(crate) struct RollArgs {
    #[command(flatten)]
    zone: ZoneArgs,
    /// Remove the old key now, without checking the parent zone
    #[arg(long)]
    finish: bool,
    /// The algorithm of the new key: ecdsa or ed25519
    #[arg(long, value_name = "ALGORITHM", conflicts_with = "finish")]
    algorithm: Option<String>,
    /// Roll the ZSK instead of the KSK
    #[arg(long, conflicts_with = "finish")]
    zone_key: bool,
    /// Roll the key automatically at this interval, such as 90d; 0d turns that off
    #[arg(long, value_name = "TIME", value_parser = read_days, conflicts_with_all = ["finish", "algorithm", "zone_key"])]
    every: Option<u16>,
}

/// A whole number of days.
fn read_days(text: &str) -> anyhow::Result<u16> {
    let time = humantime::parse_duration(text).map_err(|_| anyhow!("write an interval such as 90d"))?;
    let days = u16::try_from(time.as_secs() / 86_400).map_err(|_| anyhow!("it is too long"))?;
    ensure!(days >= MIN_DAYS || time.is_zero(), "the minimum rollover interval is {MIN_DAYS}d");
    Ok(days)
}

#[derive(clap::Args, Debug)]
pub(crate) struct ZoneArgs {
    #[command(flatten)]
    zone: ZoneArg,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct UnsignArgs {
    #[command(flatten)]
    zone: ZoneArg,
    /// Remove the signatures now, regardless of the parent's DS record; needs --yes if that breaks validation
    #[arg(long)]
    now: bool,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(command: &DnssecCommand) -> Result<Exit, CommandFailure> {
    match command {
        DnssecCommand::Sign(SignArgs { zone, keys, more_keys, algorithm, zone_key, denial }) => {
            let files = read_keys(&zone.zone.without_view(), keys.iter().chain(more_keys))?;
            let denial = denial.as_deref().map(str::to_ascii_lowercase);
            let request = SignZone { algorithm: algorithm.clone(), zone_key: *zone_key, denial, ..files };
            show(&zone.control.ask(SIGN.with(&Some(request)).of(&zone.zone))?, &zone.json)?;
        }
        DnssecCommand::Roll(RollArgs { zone, finish, algorithm, zone_key, every }) => {
            let request =
                RollKey { finish: *finish, algorithm: algorithm.clone(), zone_key: *zone_key, every_days: *every };
            show(&zone.control.ask(ROLL_KEY.with(&Some(request)).of(&zone.zone))?, &zone.json)?;
        }
        DnssecCommand::List(args) => {
            let signed = args.control.ask(SIGNED_ZONES)?;
            let now_s = wall_ms() / 1000;
            args.json.print(&signed, || match signed.is_empty() {
                true => "the cluster signs no zone; `grapevine dnssec sign ORIGIN` signs one\n".to_owned(),
                false => signed.iter().map(|zone| describe(zone, now_s)).collect::<Vec<_>>().join("\n"),
            })?;
        }
        DnssecCommand::Show(ZoneArgs { zone, control, json }) => {
            let found = control.ask(SIGNED_ZONES.call().query("origin", zone))?;
            let signed = found.iter().find(|it| it.zone.without_view() == zone.without_view());
            let unsigned = format!("the cluster does not sign {zone}; `grapevine dnssec list` shows the signed zones");
            show(signed.ok_or_else(|| CommandFailure::say(Exit::No, unsigned))?, json)?;
        }
        DnssecCommand::Unsign(UnsignArgs { zone, now, control }) => {
            let request = UnsignZone { now: *now, only_if_safe: !control.confirm.is_given() };
            match control.ask(UNSIGN.with(&Some(request)).of(zone))? {
                Some(ended) if ended.keys.is_empty() => {
                    print(&format!(
                        "{zone} is not signed any more\n{}",
                        wrap(&format!("warning: {}", ended.next), "")
                    ))?;
                }
                Some(ending) => print(&describe(&ending, wall_ms() / 1000))?,
                None => print(&format!("{zone} is not signed any more\n"))?,
            }
        }
    }
    Ok(Exit::Ok)
}

fn show(signed: &SignedZone, json: &JsonArgs) -> Result<(), CommandFailure> {
    json.print(signed, || describe(signed, wall_ms() / 1000))
}

fn describe(signed: &SignedZone, now_s: u64) -> String {
    let within = |time_s: u32| span(u64::from(time_s).saturating_sub(now_s));
    let SignedZone { zone, next, .. } = signed;
    let (renewed, expires) = (within(signed.renewed_s), within(signed.expires_s));
    let ds = signed.ds.iter().map(|ds| format!("    {} IN DS {ds}\n", zone.without_view()));
    let ds: String = ds.chain(signed.record_warnings.iter().map(|it| wrap(&format!("warning: {it}"), ""))).collect();
    let schedule = signed.roll_days.map_or(String::new(), |days| format!(" Its key is rolled every {days} days."));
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
        assert_eq!(["90d", "3months", "0d"].map(|text| read_days(text).ok()), [90, 91, 0].map(Some));
        assert!(read_days("90").is_err() && read_days("1d").is_err() && read_days("1000y").is_err());
    }

    #[test]
    fn the_status_says_what_happens_next() {
        let signed = SignedZone {
            record_warnings: Vec::new(),
            zone: "corp.example.".parse().expect("a name"),
            ds: vec!["1 13 2 AB".to_owned()],
            parent: None,
            keys: Vec::new(),
            denial: "nsec".to_owned(),
            roll_days: Some(90),
            next: "Give it these:".to_owned(),
            next_s: None,
            step: crate::dnssec::step::SigningStep::AddDs,
            is_zsk_rollover: false,
            waits_for: Vec::new(),
            notes: vec!["K1 is left out".to_owned()],
            expires_s: 1_209_600,
            renewed_s: 604_800,
        };
        let expected = "corp.example. is signed. Its key is rolled every 90 days. The next signatures\nare renewed in 7d, and \
                        the first would expire in 14d.\n  Give it these:\n    corp.example. IN DS 1 13 2 AB\n  K1 is left out\n";
        assert_eq!(describe(&signed, 0), expected);
    }
}
