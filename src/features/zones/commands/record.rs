//! `grapevine record`: changes records of a zone on any running node, without a file.

use std::path::PathBuf;

use anyhow::Context;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, OrExit, WaitArgs, ZoneArg, os_user, print_edit,
};
use grapevine_control::cluster::BLAME;
use grapevine_dns::master::{Verb, parse_ttl};
use grapevine_dns::text::decoded;
use grapevine_dns::zone::rdata::{Field, shape};
use grapevine_dns::zone::{Name, RecordType};
use grapevine_io::named_file;

use crate::zones::records::{EDIT_RECORDS, RecordVerb, RecordsRequest};

/// The most bytes of lines. The node takes fewer, and says how many.
const MAX_LINES: u64 = 64 << 20;
/// Lists, adds, sets or removes records
///
/// Each command is one atomic edit: if any record is invalid, nothing changes.
#[derive(clap::Subcommand, Debug)]
pub(crate) enum RecordCommand {
    /// Lists the records of a zone, or of one name in it
    List(RecordListArgs),
    /// Adds records to the existing ones
    Add(RecordArgs),
    /// Replaces an RRset: all records of a name and type
    Set(RecordArgs),
    /// Removes a record, an RRset, or all records of a name
    Remove(RecordArgs),
    /// Applies lines that begin with add, set or remove as one atomic edit
    Batch(RecordArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct RecordListArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// Only the records of this name, which may be relative to the zone
    name: Option<String>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct RecordArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// NAME [TTL] TYPE DATA, as one argument or several; names are relative to the zone. `remove` needs only NAME, and
    /// the lines of `batch` begin with a verb. `-` reads lines from standard input
    #[arg(value_name = "RECORD")]
    record: Vec<String>,
    /// Read the lines from a file
    #[arg(long, value_name = "FILE", conflicts_with = "record")]
    file: Option<PathBuf>,
    /// The TTL for records without one [default: that of their RRset, or of the SOA record]
    #[arg(long, value_name = "TTL", value_parser = ttl)]
    ttl: Option<u32>,
    #[command(flatten)]
    waiting: WaitArgs,
    /// An idempotency key: a retry with the same id has no effect on any node that has the edit
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Make the edit only if the zone still has this serial
    #[arg(long, value_name = "SERIAL")]
    expect: Option<u32>,
    /// Show the changes without making them
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(command: &RecordCommand) -> Result<Exit, CommandFailure> {
    let (verb, args) = match command {
        RecordCommand::List(args) => return list(args),
        RecordCommand::Add(args) => (RecordVerb::Add, args),
        RecordCommand::Set(args) => (RecordVerb::Replace, args),
        RecordCommand::Remove(args) => (RecordVerb::Delete, args),
        RecordCommand::Batch(args) => (RecordVerb::Batch, args),
    };
    let (source, lines) = args.lines(verb)?;
    let request = RecordsRequest {
        verb,
        lines,
        source: Some(source),
        ttl: args.ttl,
        request: args.request_id.clone(),
        wait: args.waiting.wait,
        timeout: args.waiting.timeout_text(),
        dry_run: args.dry_run,
        expect: args.expect,
        seen: String::new(),
        who: os_user(),
        note: args.waiting.note.clone(),
    };
    let edited = args.control.ask(EDIT_RECORDS.with(&request).of(&args.origin).longer_by(args.waiting.timeout))?;
    let is_missing = verb == RecordVerb::Delete && !edited.changed && !edited.repeated && !edited.dry_run;
    print_edit(&edited, &args.json, args.waiting.timeout, if is_missing { "; it has no such record" } else { "" })
}

fn list(args: &RecordListArgs) -> Result<Exit, CommandFailure> {
    let owner = args.name.as_deref().map(|name| in_zone(name, &args.origin)).transpose()?;
    let blame = args.control.ask(BLAME.of(&args.origin).maybe("name", owner.as_ref()))?;
    let records: Vec<&str> =
        blame.records.iter().filter(|record| record.served).map(|record| record.record.as_str()).collect();
    args.json.print(&records, || records.iter().map(|record| format!("{record}\n")).collect::<String>())?;
    match records.is_empty() {
        true => Err(CommandFailure::say(Exit::No, format_args!("{} has no records of that name", args.origin))),
        false => Ok(Exit::Ok),
    }
}

/// A name that a user wrote, relative to the zone or whole.
pub(crate) fn in_zone(text: &str, zone: &Name) -> Result<Name, CommandFailure> {
    let whole = Name::parse(text.as_bytes(), Some(&Name::root())).or_exit(Exit::Usage)?;
    let whole = if whole.has_view() { whole } else { whole.in_view(zone.view().as_ref()).or_exit(Exit::Usage)? };
    if whole.is_at_or_below(zone) && text != "@" {
        return Ok(whole);
    }
    Name::parse(text.as_bytes(), Some(zone)).or_exit(Exit::Usage)
}

impl RecordArgs {
    /// The lines, and their name in error messages.
    fn lines(&self, verb: RecordVerb) -> Result<(String, String), CommandFailure> {
        if let Some(path) = &self.file {
            let failed = |error| CommandFailure::say(Exit::No, format_args!("cannot read {}: {error}", path.display()));
            let text = named_file::read(path, MAX_LINES).and_then(|it| lines_of(&it).map_err(std::io::Error::other));
            return Ok((path.display().to_string(), text.map_err(failed)?));
        }
        match &self.record[..] {
            [only] if only == "-" => standard_input(),
            [] if verb == RecordVerb::Batch => standard_input(),
            [] => {
                let message = "state the record as NAME [TTL] TYPE DATA, or `-` to read lines from standard input";
                Err(CommandFailure::say(Exit::Usage, message))
            }
            [line] => Ok(("record".to_owned(), line.clone())),
            [first, words @ ..] if let (RecordVerb::Batch, Some(own)) = (verb, Verb::of_word(first.as_bytes())) => {
                let lines = compose(words, if own == Verb::Delete { RecordVerb::Delete } else { RecordVerb::Add })?;
                Ok(("record".to_owned(), lines.lines().map(|line| format!("{first} {line}\n")).collect()))
            }
            words => Ok(("record".to_owned(), compose(words, verb)?)),
        }
    }
}

fn standard_input() -> Result<(String, String), CommandFailure> {
    let failed = |error| CommandFailure::say(Exit::No, format_args!("cannot read standard input: {error}"));
    let text = named_file::read_stdin(MAX_LINES).map_err(failed)?;
    Ok(("-".to_owned(), lines_of(&text).map_err(|why| CommandFailure::say(Exit::No, why))?))
}

/// A text as any editor saves it. PowerShell writes UTF-16.
fn lines_of(bytes: &[u8]) -> Result<String, &'static str> {
    let (text, is_lossy) = decoded(bytes);
    if is_lossy { Err("it is not valid UTF-8; save it as UTF-8") } else { Ok(text.into_owned()) }
}

/// Makes lines from the arguments: one line, or one for each datum if the type allows several.
pub(crate) fn compose(words: &[String], verb: RecordVerb) -> Result<String, CommandFailure> {
    let is_type =
        |word: &String| word.trim().starts_with(|c: char| !c.is_ascii_digit()) && !word.eq_ignore_ascii_case("IN");
    let at = words.iter().skip(1).position(is_type).map(|index| index + 1);
    let Some((at, rtype)) = at.and_then(|at| Some((at, words[at].parse::<RecordType>().ok()?))) else {
        return refuse_empty(words, verb).map(|()| words.join(" "));
    };
    let (head, data) = words.split_at(at + 1);
    let head = head.join(" ");
    let fields = shape(rtype);
    let strings = [Field::CharString, Field::CharStrings, Field::Text];
    let has_text = fields.iter().any(|field| strings.contains(field));
    refuse_empty(if has_text { &words[..at] } else { words }, verb)?;
    let is_one_word = fields.len() == 1 && !has_text && rtype != RecordType::CHECK;
    let each_whole = !has_text && data.iter().all(|datum| datum.contains(' '));
    // Without quotes, the shell has divided a text that programs read as one, such as `v=spf1 mx -all`.
    if has_text && data.len() > 1 && data[0].starts_with("v=") && !data.concat().contains('"') {
        return Ok(format!("{head} {}", quoted(&data.join(" "))));
    }
    if verb != RecordVerb::Batch && data.len() > 1 && (is_one_word || each_whole) {
        return Ok(data.iter().map(|datum| format!("{head} {datum}\n")).collect());
    }
    let data: Vec<String> = data.iter().map(|datum| if has_text { quoted(datum) } else { datum.clone() }).collect();
    Ok(format!("{head} {}", data.join(" ")))
}

/// An empty argument would vanish from its line, and a removal would then match more records. Other commands may omit
/// a TTL that way, but not the owner.
fn refuse_empty(words: &[String], verb: RecordVerb) -> Result<(), CommandFailure> {
    let checked = if matches!(verb, RecordVerb::Delete | RecordVerb::Batch) { words.len() } else { 1 };
    if words.iter().take(checked).any(|word| word.trim().is_empty()) {
        let message = "nothing was changed: an argument of the record is empty; check the variables in the command";
        return Err(CommandFailure::say(Exit::Usage, message));
    }
    Ok(())
}

/// The shell has removed the quotes from a string. A master file needs them around blanks and other special characters.
fn quoted(word: &str) -> String {
    let special = |c: char| c.is_whitespace() || matches!(c, ';' | '(' | ')');
    // A lone quote ends a string that an earlier argument has begun.
    let has_quotes = word.replace("\\\"", "").matches('"').count() > 1;
    if word.starts_with('"') || !(word.is_empty() || has_quotes || word.contains(special)) {
        return word.to_owned();
    }
    format!("\"{}\"", word.replace('\\', "\\\\").replace('"', "\\\""))
}

fn ttl(text: &str) -> anyhow::Result<u32> {
    let ttl = parse_ttl(text.as_bytes()).filter(|ttl| *ttl <= grapevine_dns::master::MAX_TTL);
    ttl.context("a TTL is a number of seconds, or like 1h30m")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn composed(words: &[&str]) -> String {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        compose(&words, RecordVerb::Replace).unwrap_or_else(|failure| panic!("{failure}"))
    }

    #[test]
    fn lines_are_read_as_any_editor_saves_them() {
        let text = "add a A 192.0.2.1\r\nadd b TXT \u{fc}\r\n";
        let wide: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(lines_of(&wide), Ok(text.to_owned()));
        assert!(lines_of(b"add b TXT \xfc").is_err_and(|why| why.contains("UTF-8")));
    }

    #[test]
    fn arguments_make_the_intended_lines() {
        assert_eq!(composed(&["www", "300", "A", "192.0.2.7"]), "www 300 A 192.0.2.7");
        assert_eq!(composed(&["www", "A", "192.0.2.8", "192.0.2.9"]), "www A 192.0.2.8\nwww A 192.0.2.9\n");
        assert_eq!(composed(&["@", "1h", "IN", "MX", "10", "mail"]), "@ 1h IN MX 10 mail");
        assert_eq!(composed(&["@", "MX", "10 mail"]), "@ MX 10 mail");
        assert_eq!(composed(&["@", "MX", "10 a", "20 b"]), "@ MX 10 a\n@ MX 20 b\n");
        assert_eq!(composed(&["x", "TXT", "v=spf1 -all"]), "x TXT \"v=spf1 -all\"");
        assert_eq!(composed(&["x", "TXT", "say \"a\"", "b"]), "x TXT \"say \\\"a\\\"\" b");
        assert_eq!(composed(&["x", "TXT", "\"a b\""]), "x TXT \"a b\"");
        assert_eq!(composed(&["www", "CHECK", "tcp:80", "interval=1s"]), "www CHECK tcp:80 interval=1s");
        assert_eq!(composed(&["www", "A"]), "www A ");
        assert_eq!(composed(&["www", "FROB", "x"]), "www FROB x");
    }

    #[test]
    fn a_script_may_leave_the_ttl_of_a_new_record_empty() {
        assert_eq!(Vec::from_iter(composed(&["w", "", "A", "192.0.2.5"]).split_whitespace()), ["w", "A", "192.0.2.5"]);
        assert_eq!(composed(&["w", "", "TXT", "a;b c"]), "w  TXT \"a;b c\"");
    }

    #[test]
    fn quotes_inside_an_argument_are_data() {
        assert_eq!(composed(&["x", "TXT", r#"{"a":"b"}"#]), r#"x TXT "{\"a\":\"b\"}""#);
        for data in [&[r#""one" "two""#][..], &[r#""one"#, r#"two""#], &[r#"{\"a\":1}"#]] {
            assert_eq!(composed(&[&["x", "TXT"], data].concat()), format!("x TXT {}", data.join(" ")));
        }
    }
}
