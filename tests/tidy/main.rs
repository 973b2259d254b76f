//! Checks the rules of this repository that neither rustc nor clippy knows: which module may name which, what the core must
//! not use, that no files need each other in a large circle, that stored types have golden values, and the language.
//!
//! The table of modules is the one in docs/internals/modules.md. Test code may name any module.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs;
use std::path::Path;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use circles::FileNames;

mod circles;

/// The crate that gets time, randomness and bytes from its callers.
const CORE: &str = "src/core/";
/// The crates of the program, the root one last.
const CRATES: [&str; 3] = [CORE, "src/shell/", "src/"];

/// The page with the table of modules.
const MODULES_PAGE: &str = "docs/internals/modules.md";

/// Names that the core must not use, and the reasons.
const IMPURE: &[(&[&str], &str)] = &[
    (&["tokio"], "it has no runtime: return an effect and let the shell act on it"),
    (&["UdpSocket", "TcpStream", "TcpListener", "UnixStream", "UnixListener"], "it has no sockets: return an effect"),
    (&["std::fs", "std::env"], "it has no files and no environment: take the bytes or the value as an argument"),
    (&["std::thread"], "it has no threads: the shell decides what runs where"),
    (&["Instant", "SystemTime"], "it has no clock: take `Now` as an argument"),
    (&["rand::rng", "rand::random", "OsRng", "SysRng"], "it has no global randomness: take a seeded generator"),
];

/// Sources of time, randomness and threads that the simulator cannot replace, and what to use instead.
const UNSIMULATED: &[(&[&str], &str)] = &[
    (&["SystemTime::now"], "`host::system_time`"),
    (&["std::time::Instant"], "`tokio::time::Instant`"),
    (&["rand::rng", "rand::random", "OsRng", "SysRng"], "`host::random`"),
    (&["task::spawn_blocking"], "`host::spawn_blocking`"),
];
/// The code that may use them: the module `host` itself, and the timers that quinn requires.
const USES_HOST: [&str; 2] = ["src/shell/host/", "src/shell/serve/quic.rs"];

/// The modules that all may name, except those that they need themselves.
const SHARED: [&str; 4] = ["clock", "host", "net", "text"];

/// Modules whose types are stored, or sent to other nodes, in the encoding of `codec`.
const ENCODED: &[&str] = &[
    "zone",
    "access",
    "blocking",
    "devices",
    "dnssec",
    "encryption",
    "inquiry",
    "net",
    "report",
    "resolution",
    "secondary",
    "settings",
    "users",
    "membership",
    "replica",
    "node",
    "store",
    "working_copy",
    "files",
    "service_address",
    "querylog",
];

/// Types of these modules that exist only as JSON. `tests/releases` lists their fields.
const ONLY_JSON: &[&str] = &[
    "AddressEnd",
    "HeldOn",
    "RuleEffect",
    "Schedule",
    "ChangedRule",
    "ResolverReport",
    "UpstreamReport",
    "UpstreamProblem",
    "CachedAnswer",
    "FlushReport",
    "WaitFor",
    "Spread",
    "NodeStatus",
    "MemberStatus",
    "MemberEvent",
    "MemberEventKind",
    "ZoneStatus",
    "ListedName",
    "UserScope",
    "RecordsScope",
    "ServiceAddress",
    "AddressHolder",
    "AbsentNode",
    "NodeSession",
];

/// The attributes of code for tests.
const TEST_ONLY: &[&str] = &["[cfg(test)]", "[cfg(any(test,feature=\"testing\"))]"];

/// A longer file contains more than one idea. Its tests are not counted.
const MAX_LINES: usize = 700;

/// Text that must not appear in the repository. It is split here so that this file passes.
const FOREIGN: &[(&str, &str)] = &[("/wo", "rk/"), ("/ro", "ot/"), ("/ho", "me/"), ("co-authored", "-by")];

/// Words that this project does not use, and the words of the literature for them. See the glossary in ARCHITECTURE.md.
const WORDS: &[(&str, &str)] = &[
    ("life", "incarnation (of a zone) or run (of a process)"),
    ("lives", "incarnations or runs"),
    ("wish", "request"),
    ("wishes", "requests"),
    ("company", "batch size"),
    ("in vain", "timed out"),
    ("whence", "where it comes from"),
    ("manieth", "every Nth"),
    ("one in so many", "one in N"),
];
/// Paraphrases that the code in `src/` must not use, also in snake case, and the standard terms for them.
const PARAPHRASES: &[(&str, &str)] = &[
    ("/// whether it", "a named subject, as in `Whether the zone`"),
    ("/// whether its", "a named subject, as in `Whether the zone's`"),
    ("/// whether they", "a named subject, as in `Whether the zones`"),
    ("all the same", "anyway"),
    ("asker", "client or requester"),
    ("carry out", "execute or commit"),
    ("carried out", "executed or committed"),
    ("doubts", "warnings"),
    ("for people", "for display"),
    ("habits", "quirks"),
    ("hardware address", "MAC address"),
    ("somebody", "a user, a client or a process"),
    ("stranger", "unknown client"),
    ("strangers", "unknown clients"),
    ("take back", "undo or revert"),
    ("whoever", "a noun as the subject"),
];
/// The file with the list of words.
const THIS_FILE: &str = "tests/tidy/main.rs";

/// A broken rule: its place, and what to do.
#[derive(PartialEq, Eq, Debug)]
struct Complaint {
    file: String,
    line: usize,
    advice: String,
}

impl fmt::Display for Complaint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file, self.line, self.advice)
    }
}

/// A file of the repository, with its path relative to the root.
struct Source {
    path: String,
    text: String,
}

#[test]
fn the_repository_keeps_its_own_rules() {
    let sources = read_repository();
    assert!(sources.iter().any(|source| source.path == "src/lib.rs"), "the sources were not found");
    let complaints = check(&sources);
    let list: String = complaints.iter().map(|complaint| format!("\n  {complaint}")).collect();
    assert!(complaints.is_empty(), "{} rules are broken:{list}\n", complaints.len());
}

#[test]
fn every_test_that_the_security_page_names_is_there() {
    let sources = read_repository();
    let page = sources.iter().find(|source| source.path == "docs/reference/security.md").expect("the page");
    // In backquotes, names of tests are long and have several underscores.
    let named: Vec<&str> =
        page.text.split('`').skip(1).step_by(2).filter(|word| word.matches('_').count() > 2).collect();
    assert!(named.len() > 10, "{named:?}");
    for test in named {
        let is_there = sources.iter().any(|source| source.text.contains(&format!("fn {test}()")));
        assert!(is_there, "docs/reference/security.md: there is no test {test}");
    }
}

fn read_repository() -> Vec<Source> {
    let mut sources = Vec::new();
    read_tree(Path::new(env!("CARGO_MANIFEST_DIR")), "", &mut sources);
    sources
}

/// Reads every text file below `directory`, except those of git, cargo and running nodes.
fn read_tree(root: &Path, directory: &str, into: &mut Vec<Source>) {
    for entry in fs::read_dir(root.join(directory)).expect("the repository is readable") {
        let entry = entry.expect("the repository is readable");
        let name = entry.file_name().into_string().expect("file names are UTF-8");
        let path = if directory.is_empty() { name.clone() } else { format!("{directory}/{name}") };
        let kind = entry.file_type().expect("the repository is readable");
        if matches!(name.as_str(), "target" | ".git" | "data") {
            continue;
        }
        if kind.is_dir() {
            read_tree(root, &path, into);
        } else if kind.is_file()
            && let Ok(text) = fs::read_to_string(entry.path())
        {
            into.push(Source { path, text });
        }
    }
}

/// All broken rules in these files.
fn check(sources: &[Source]) -> Vec<Complaint> {
    let (table, golden) = (table_of_modules(sources), golden_names(sources));
    let parsed: Vec<(&Source, Vec<Item>)> = sources
        .iter()
        .filter(|source| source.path.starts_with("src/") && source.path.ends_with(".rs"))
        .map(|source| (source, items(source.text.parse().expect("rustc accepts it"))))
        .collect();
    let test_files: Vec<String> = parsed.iter().flat_map(|(source, items)| test_modules(&source.path, items)).collect();
    let is_test = |path: &str| test_files.iter().any(|module| path.starts_with(module.as_str()));
    let mut complaints = Vec::new();
    let mut complain = |file: &str, line: usize, advice: String| {
        complaints.push(Complaint { file: file.to_owned(), line, advice });
    };
    for source in sources {
        text(source, &mut |line, advice| complain(&source.path, line, advice));
    }
    for (source, items) in parsed.iter().filter(|(source, _)| !is_test(&source.path)) {
        let mut complain = |line, advice| complain(&source.path, line, advice);
        let inside = CRATES.iter().find_map(|of| source.path.strip_prefix(of)).unwrap_or_default();
        let module = inside.split('/').next().unwrap_or_default().trim_end_matches(".rs");
        let is_root = !inside.trim_end_matches("/mod.rs").contains('/');
        let length = source.text.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default().lines().count();
        if length > MAX_LINES {
            complain(MAX_LINES, format!("{length} lines; split it by idea, {MAX_LINES} is the limit"));
        }
        for item in items.iter().filter(|item| !item.is_test) {
            if let Some(name) = &item.defines {
                let is_golden = golden.contains(name.as_str()) || ONLY_JSON.contains(&name.as_str());
                // The rows of tables are stored as JSON, and have golden values of their own.
                let is_row = source.text.contains("impl Kind for ");
                if item.is_encoded && ENCODED.contains(&module) && !is_golden && !is_row {
                    let advice = "has no golden value; add one as in src/core/codec/golden.rs, or list it in ONLY_JSON";
                    complain(item.line, format!("`{name}` {advice}"));
                }
            }
            for (line, path) in &item.paths {
                if path.starts_with("super::super::") || is_root && path.starts_with("super::") {
                    complain(*line, "write `crate::…` here instead of `super::…`, so that the arrow shows".to_owned());
                }
                if let Some(advice) = arrow(&table, module, path) {
                    complain(*line, advice);
                }
                if let Some(advice) = forbidden(&source.path, path) {
                    complain(*line, advice);
                }
            }
        }
    }
    let files = parsed.iter().filter(|(source, _)| !is_test(&source.path)).map(|(source, items)| {
        let used = items.iter().filter(|item| !item.is_test).filter_map(|item| Some((&item.paths, item.offers?)));
        let names = used.flat_map(|(paths, offers)| paths.iter().map(move |(_, path)| (&**path, offers))).collect();
        FileNames { path: &source.path, names }
    });
    let files = Vec::from_iter(files);
    for circle in circles::feature_circles(&files) {
        let advice = format!(
            "the features {} need each other: register a validator, or move the shared part below them",
            circle.join(", ")
        );
        complaints.push(Complaint { file: format!("src/features/{}/mod.rs", circle[0]), line: 1, advice });
    }
    for circle in circles::large_circles(&files, &CRATES) {
        let (first, others) = (circle[0], circle[1..].join(", "));
        let advice = format!("needs {others}, and they need it: move what several of them need to a file of its own");
        complaints.push(Complaint { file: first.to_owned(), line: 1, advice });
    }
    complaints
}

/// The rules for every text.
fn text(source: &Source, complain: &mut impl FnMut(usize, String)) {
    let is_code = source.path.ends_with(".rs");
    let is_ours =
        is_code || [".md", ".sh"].iter().any(|end| source.path.ends_with(end)) || source.path.starts_with("scripts/");
    let paraphrases = if is_code && source.path.starts_with("src/") { PARAPHRASES } else { &[] };
    for (line, text) in source.text.lines().enumerate() {
        let lower = text.to_ascii_lowercase();
        for (start, end) in FOREIGN {
            let word = format!("{start}{end}");
            let is_path_here = |at: usize| {
                !lower[..at].ends_with(|before: char| before.is_ascii_alphanumeric() || "._-*}".contains(before))
            };
            if lower.match_indices(&word).any(|(at, _)| is_path_here(at)) {
                complain(line + 1, format!("`{word}` is about a machine or a tool; speak of the project alone"));
            }
        }
        let lower = if paraphrases.is_empty() { lower } else { lower.replace('_', " ") };
        for (word, instead) in WORDS.iter().chain(paraphrases).filter(|_| is_ours && source.path != THIS_FILE) {
            let is_letter = |letter: Option<char>| letter.is_some_and(char::is_alphabetic);
            let is_whole = |at: usize| {
                !is_letter(lower[..at].chars().next_back()) && !is_letter(lower[at + word.len()..].chars().next())
            };
            if lower.match_indices(word).any(|(at, _)| is_whole(at)) {
                complain(line + 1, format!("not `{word}`, but {instead}"));
            }
        }
    }
    if is_code && !source.text.starts_with("//!") {
        complain(1, "begin with `//!`: what the file is, and what it must not do".to_owned());
    }
}

/// The modules, and those that each may name.
fn table_of_modules(sources: &[Source]) -> BTreeMap<&str, Vec<&str>> {
    let page = sources.iter().find(|source| source.path == MODULES_PAGE).map_or("", |page| &page.text);
    let rows = page.lines().skip_while(|line| *line != "| module | may name |").skip(2);
    let cells = rows.map_while(|row| row.trim_matches(['|', ' ']).split_once(" | "));
    cells.flat_map(|(modules, named)| modules.split(", ").map(|module| (module, named.split(", ").collect()))).collect()
}

/// What is wrong with a path in a module.
fn arrow(table: &BTreeMap<&str, Vec<&str>>, module: &str, path: &str) -> Option<String> {
    let target = path.strip_prefix(if module == "main" { "grapevine::" } else { "crate::" })?.split("::").next()?;
    let Some(named) = table.get(module) else {
        return Some(format!("`{module}` has no row in {MODULES_PAGE}; say there what it may name"));
    };
    let is_shared = SHARED.contains(&target) && module != "zone" && module != "codec";
    let is_module = table.contains_key(target);
    let is_legal = target == module || is_shared || named.contains(&target) || named[..] == ["all below cli"];
    (is_module && (!is_legal || target == "cli" && !["main", "program", "cli", "features"].contains(&module))).then(|| {
        format!(
            "`{module}` must not name `{target}`, but only {}. Pass a value in, or move the code to where the arrow exists",
            named.join(", ")
        )
    })
}

/// Why a file must not use a path, if it is impure in the core, or bypasses the simulator elsewhere.
fn forbidden(file: &str, path: &str) -> Option<String> {
    let has = |name: &&str| format!("::{path}::").contains(&format!("::{name}::"));
    let find = |rules: &[(&[&str], &'static str)]| rules.iter().find(|(names, _)| names.iter().any(has)).map(|it| it.1);
    if file.starts_with(CORE) {
        return find(IMPURE).map(|advice| format!("the core must not use `{path}`: {advice}"));
    }
    let instead = find(UNSIMULATED).filter(|_| !USES_HOST.iter().any(|start| file.starts_with(start)))?;
    Some(format!("a seed of the simulator cannot replay `{path}`: use {instead}"))
}

/// The words in the names of golden values, see `src/core/codec/golden.rs`.
fn golden_names(sources: &[Source]) -> BTreeSet<&str> {
    let files = sources.iter().filter(|source| source.path.starts_with("tests/formats/"));
    let names = files.flat_map(|file| file.text.lines()).filter_map(|line| line.split(" = ").next());
    names.flat_map(|name| name.split(|c: char| !c.is_alphanumeric())).collect()
}

/// A part of a file: an item, or a piece of one that has an attribute.
#[derive(Default)]
struct Item {
    line: usize,
    is_test: bool,
    /// The name, if it is a type.
    defines: Option<String>,
    /// Whether `serde` reads and writes it.
    is_encoded: bool,
    /// The name, if it is a module in another file.
    module: Option<String>,
    /// If it names things of other modules: whether it offers them as those of this one.
    offers: Option<bool>,
    /// All paths of at least one name, with their lines. Groups in braces are expanded.
    paths: Vec<(usize, String)>,
}

/// The items of a file.
fn items(code: TokenStream) -> Vec<Item> {
    let (mut items, mut item, mut words) = (Vec::new(), Item::default(), Vec::new());
    let mut tokens = code.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match &token {
            TokenTree::Punct(mark) if mark.as_char() == '#' => {
                while let Some(TokenTree::Punct(_)) = tokens.peek() {
                    tokens.next();
                }
                let attribute = tokens.next().map_or_default(|group| group.to_string().replace([' ', '\n'], ""));
                item.is_test |= TEST_ONLY.contains(&attribute.as_str());
                let is_derived = |name| attribute.starts_with("[derive(") && attribute.contains(name);
                item.is_encoded |= is_derived("Serialize") && is_derived("Deserialize");
                continue;
            }
            TokenTree::Ident(word) => words.push(word.to_string()),
            _ => {}
        }
        if item.line == 0 {
            item.line = token.span().start().line;
        }
        let is_end = match &token {
            TokenTree::Punct(mark) => mark.as_char() == ';',
            TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
            _ => false,
        };
        item.paths.extend(paths(&token, &mut tokens));
        if is_end || tokens.peek().is_none() {
            let after = |kinds: &[&str]| {
                let at = words.iter().position(|word| !matches!(word.as_str(), "pub" | "crate" | "super" | "in"))?;
                kinds.contains(&words[at].as_str()).then(|| words.get(at + 1).cloned())?
            };
            item.defines = after(&["struct", "enum", "trait", "type"]);
            item.offers = after(&["use"]).map(|_| words[0] == "pub");
            item.module = after(&["mod"]).filter(|_| !matches!(token, TokenTree::Group(_)));
            items.push(std::mem::take(&mut item));
            words.clear();
        }
    }
    items
}

type Tokens = std::iter::Peekable<proc_macro2::token_stream::IntoIter>;

/// The paths that begin with this token. The tokens after it are consumed as far as they belong to the path.
fn paths(token: &TokenTree, rest: &mut Tokens) -> Vec<(usize, String)> {
    match token {
        TokenTree::Group(group) => {
            let (mut found, mut inside) = (Vec::new(), group.stream().into_iter().peekable());
            while let Some(token) = inside.next() {
                let is_attribute = matches!(&token, TokenTree::Punct(mark) if mark.as_char() == '#')
                    && inside
                        .peek()
                        .is_some_and(|group| TEST_ONLY.contains(&group.to_string().replace(' ', "").as_str()));
                if is_attribute {
                    // A part for tests, to its end.
                    inside.by_ref().find(|token| match token {
                        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
                        TokenTree::Punct(mark) => mark.as_char() == ';',
                        _ => false,
                    });
                    continue;
                }
                found.extend(paths(&token, &mut inside));
            }
            found
        }
        TokenTree::Ident(first) => {
            let (line, mut path) = (first.span().start().line, first.to_string());
            while matches!(rest.peek(), Some(TokenTree::Punct(mark)) if mark.as_char() == ':') {
                rest.next();
                if !matches!(rest.peek(), Some(TokenTree::Punct(mark)) if mark.as_char() == ':') {
                    break;
                }
                rest.next();
                match rest.peek() {
                    Some(TokenTree::Ident(name)) => path = format!("{path}::{name}"),
                    Some(group @ TokenTree::Group(_)) => {
                        let below = paths(group, &mut TokenStream::new().into_iter().peekable());
                        rest.next();
                        return below.into_iter().map(|(line, name)| (line, format!("{path}::{name}"))).collect();
                    }
                    _ => break,
                }
                rest.next();
            }
            vec![(line, path)]
        }
        _ => Vec::new(),
    }
}

/// The beginnings of the paths of files that have only tests.
fn test_modules(path: &str, items: &[Item]) -> Vec<String> {
    let stem = path.trim_end_matches(".rs");
    let base = stem.strip_suffix("/mod").or(stem.strip_suffix("/lib")).unwrap_or(stem);
    let modules = items.iter().filter(|item| item.is_test).filter_map(|item| item.module.as_ref());
    modules.flat_map(|name| [format!("{base}/{name}.rs"), format!("{base}/{name}/")]).collect()
}

// ---- Tests of the rules, with code that breaks them ----

const TABLE: &str = "| module | may name |\n|---|---|\n| main | cli |\n| daemon | all below cli |\n| answer, master | zone |\n| zone, cli | nothing |\n";

fn complaints_about(files: &[(&str, &str)]) -> Vec<String> {
    let files = files.iter().chain(&[(MODULES_PAGE, TABLE)]);
    let sources: Vec<Source> =
        files.map(|(path, text)| Source { path: (*path).to_owned(), text: (*text).to_owned() }).collect();
    check(&sources).iter().map(Complaint::to_string).collect()
}

#[test]
fn code_that_breaks_a_rule_is_refused() {
    let long = format!("//! x\n{}", "fn f() {}\n".repeat(MAX_LINES));
    let path = FOREIGN[0].0.to_owned() + FOREIGN[0].1;
    for (file, text, line, words) in [
        ("src/core/zone/name.rs", "//! x\nuse crate::answer::Context;\n", 2, "must not name `answer`"),
        ("src/core/answer/a.rs", "//! x\n\nfn f() { g(crate::master::go()) }\n", 3, "but only zone"),
        ("src/core/answer/mod.rs", "//! x\nuse crate::{\n    zone::Name,\n    master::{A, B},\n};\n", 4, "`master`"),
        ("src/core/answer/a.rs", "//! x\nfn f() { assert!(crate::master::go()) }\n", 2, "`master`"),
        ("src/main.rs", "//! x\nuse grapevine::zone;\n", 2, "`main` must not name `zone`"),
        ("src/daemon.rs", "//! x\nuse crate::cli::Exit;\n", 2, "`cli`"),
        ("src/cache.rs", "//! x\nuse crate::zone::Name;\n", 2, "no row"),
        ("src/core/zone/a/b.rs", "//! x\nuse super::super::master;\n", 2, "write `crate::…`"),
        (
            "src/core/zone/name.rs",
            "//! x\n#[cfg(test)]\nmod tests {\n    use crate::master;\n}\nuse crate::daemon;\n",
            6,
            "daemon",
        ),
        ("src/core/zone/a.rs", "//! x\nuse std::time::Instant;\n", 2, "take `Now`"),
        ("src/daemon.rs", "//! x\nuse std::time::{Duration, Instant};\n", 2, "use `tokio::time::Instant`"),
        ("src/daemon.rs", "//! x\nfn f() { SystemTime::now(); }\n", 2, "use `host::system_time`"),
        ("src/core/zone/a.rs", "//! x\nuse std::{fmt, fs};\n", 2, "no files"),
        ("src/core/master/a.rs", "//! x\nfn f() { std::fs::read(p); }\n", 2, "no files"),
        ("src/core/zone/a.rs", "//! x\nuse rand::{Rng, rng};\n", 2, "seeded generator"),
        (
            "src/core/zone/a.rs",
            "//! x\n#[derive(Serialize, Deserialize)]\n#[serde(transparent)]\npub struct Page(u8);\n",
            4,
            "golden",
        ),
        ("src/core/zone/a.rs", "use std::fmt;\n", 1, "begin with `//!`"),
        ("src/core/zone/a.rs", &long, MAX_LINES, "701 lines"),
        ("README.md", &format!("# Hello\n\nrun `{path}main/x`\n"), 3, "about a machine"),
        ("docs/a.md", "# A\n\nThe second life of a zone.\n", 3, "incarnation"),
        ("src/core/zone/a.rs", "//! x\nfn first_wish() {}\n", 2, "request"),
        ("src/core/zone/a.rs", "//! x\nfn take_back() {}\n", 2, "revert"),
        ("src/core/zone/a.rs", "//! x\n/// Whether it is signed.\nfn f() {}\n", 2, "a named subject"),
    ] {
        let (complaints, start) = (complaints_about(&[(file, text)]), format!("{file}:{line}: "));
        let is_refused = complaints.iter().any(|complaint| complaint.starts_with(&start) && complaint.contains(words));
        assert!(is_refused, "no complaint at {start} with {words:?} among {complaints:#?}");
    }
}

#[test]
fn code_that_keeps_the_rules_is_accepted() {
    let tested = format!("//! x\n\n#[cfg(test)]\nmod tests {{\n{}}}\n", "fn f() {}\n".repeat(MAX_LINES));
    let stored = "//! x\n#[derive(Serialize, Deserialize)]\nstruct Page(u8);\nimpl X {\n    type Error = u8;\n}\n";
    for files in [
        &[("src/core/answer/a.rs", "//! x\nuse crate::zone::{Name, ZoneSet};\nuse crate::answer::A;\nuse super::B;\n")]
            [..],
        &[(
            "src/core/zone/a.rs",
            "//! See [`crate::master`]; no tokio.\nconst A: &str = \"tokio \\\" crate::master\";\n",
        )],
        &[("src/core/zone/a.rs", "//! x\nimpl X {\n    #[cfg(test)]\n    fn f() { crate::master::go() }\n}\n")],
        &[
            ("src/core/zone/mod.rs", "//! x\n#[cfg(test)]\nmod tests;\n"),
            ("src/core/zone/tests.rs", "//! x\nuse crate::master;\n"),
        ],
        &[("src/core/zone/a.rs", &tested)],
        &[("src/core/zone/a.rs", stored), ("tests/formats/store-4/pages.txt", "Page, empty = 00\n")],
        &[("src/daemon.rs", "//! x\nuse crate::zone::Name;\nuse tokio::time::Instant;\n")],
        &[("docs/a.md", "The lifetime of a listener; everything else is alive.\n")],
    ] {
        assert_eq!(complaints_about(files), Vec::<String>::new());
    }
}
