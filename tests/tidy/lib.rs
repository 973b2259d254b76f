//! Checks the rules of this repository that neither Cargo, rustc nor clippy knows: pure code does no I/O, modules and files do not
//! import each other in a cycle, no name is exported from another place, and stored types have golden values.
//!
//! The rules do not apply to test code.

#![cfg(test)]

use std::collections::BTreeSet;
use std::path::Path;
use std::{fmt, fs};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use circles::FileNames;

mod circles;

/// The code that gets time, randomness and bytes from its callers.
const PURE: &[&str] = &[
    "src/dns/",
    "src/replication/",
    "src/configuration/",
    "src/answering/",
    "src/membership/",
    "src/node/",
    "src/failover/bgp/",
    "src/failover/election/",
    "src/control/job_schedule",
    "src/features/alias/logic/",
    "src/features/bind_syntax/",
    "src/features/blocking/formats/",
    "src/features/checks/logic/",
    "src/import/named_conf/",
];

/// Names that pure code must not use, and the reasons.
const IMPURE: &[(&[&str], &str)] = &[
    (&["tokio"], "it has no runtime: return an effect and let the caller act on it"),
    (&["UdpSocket", "TcpStream", "TcpListener", "UnixStream", "UnixListener"], "it has no sockets: return an effect"),
    (&["std::fs", "std::env"], "it has no files and no environment: take the bytes or the value as an argument"),
    (&["std::thread"], "it has no threads: the caller decides what runs where"),
    (&["Instant", "SystemTime", "Time48::now"], "it has no clock: take `Now` as an argument"),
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
const USES_HOST: [&str; 2] = ["src/io/host/", "src/io/serve/quic.rs"];

/// Modules whose types are stored, or sent to other nodes, in the encoding of `codec`. So are those of the crate `replication`.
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
    "swim",
    "node",
    "store",
    "working_copy",
    "files",
    "service_address",
    "querylog",
    "policy",
    "election",
];

/// Types of these modules that exist only as JSON. `tests/releases` lists their fields.
const ONLY_JSON: &[&str] = &[
    "AddressEnd",
    "MissedChange",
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
    assert!(sources.iter().any(|source| source.path == "src/main.rs"), "the sources were not found");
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
    read_tree(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."), "", &mut sources);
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
    let golden = golden_names(sources);
    let parsed: Vec<(&Source, Vec<Item>)> = sources
        .iter()
        .filter(|source| source.path.starts_with("src/") && source.path.ends_with(".rs"))
        .map(|source| (source, items(source.text.parse().expect("rustc accepts it"))))
        .collect();
    let test_files: Vec<String> = parsed.iter().flat_map(|(source, items)| test_modules(&source.path, items)).collect();
    let is_test = |path: &str| {
        path.split('/').nth(2) == Some("tests") || test_files.iter().any(|module| path.starts_with(module.as_str()))
    };
    let mut complaints = Vec::new();
    let mut complain = |file: &str, line: usize, advice: String| {
        complaints.push(Complaint { file: file.to_owned(), line, advice });
    };
    for source in sources {
        text(source, &mut |line, advice| complain(&source.path, line, advice));
    }
    for (source, items) in parsed.iter().filter(|(source, _)| !is_test(&source.path)) {
        let mut complain = |line, advice| complain(&source.path, line, advice);
        let module = source.path.trim_suffix(".rs").split('/').nth(2).unwrap_or_default();
        let is_encoded = source.path.starts_with("src/replication/")
            || ENCODED.contains(&module) && !source.path.starts_with("src/features/");
        let length = source.text.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default().lines().count();
        if length > MAX_LINES {
            complain(MAX_LINES, format!("{length} lines; split it by idea, {MAX_LINES} is the limit"));
        }
        for item in items.iter().filter(|item| !item.is_test) {
            if let Some(name) = &item.defines {
                let is_golden = golden.contains(name.as_str()) || ONLY_JSON.contains(&name.as_str());
                // The rows of tables are stored as JSON, and have golden values of their own.
                let is_row = source.text.contains("impl Kind for ");
                if item.is_encoded && is_encoded && !is_golden && !is_row {
                    let advice = "has no golden value; add one as in src/dns/codec/golden.rs, or list it in ONLY_JSON";
                    complain(item.line, format!("`{name}` {advice}"));
                }
            }
            for (line, path) in &item.paths {
                if item.offers == Some(true)
                    && ["crate::", "super::", "grapevine_"].iter().any(|it| path.starts_with(it))
                {
                    complain(*line, format!("this export hides where `{path}` comes from; import it from there"));
                }
                if let Some(advice) = forbidden(&source.path, path) {
                    complain(*line, advice);
                }
            }
        }
    }
    let files = parsed.iter().filter(|(source, _)| !is_test(&source.path)).map(|(source, items)| {
        let used = items.iter().filter(|item| !item.is_test);
        let names = used.flat_map(|item| item.paths.iter().map(|(_, path)| (&**path, item.offers))).collect();
        FileNames { path: &source.path, names }
    });
    let files = Vec::from_iter(files);
    for circle in circles::module_circles(&files) {
        let (first, others) = (circle[0], circle[1..].join(", "));
        let advice =
            format!("imports {others}, and they import it: pass a value in, or move the shared part below them");
        complaints.push(Complaint { file: first.to_owned(), line: 1, advice });
    }
    for circle in circles::large_circles(&files) {
        let (first, others) = (circle[0], circle[1..].join(", "));
        let advice = format!("needs {others}, and they need it: move what several of them need to a file of its own");
        complaints.push(Complaint { file: first.to_owned(), line: 1, advice });
    }
    complaints
}

/// The rules for every text.
fn text(source: &Source, complain: &mut impl FnMut(usize, String)) {
    let is_code = source.path.ends_with(".rs");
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
    }
    if is_code && !source.text.starts_with("//!") {
        complain(1, "begin with `//!`: what the file is, and what it must not do".to_owned());
    }
}

/// Why a file must not use a path, if it is impure in pure code, or bypasses the simulator elsewhere.
fn forbidden(file: &str, path: &str) -> Option<String> {
    let has = |name: &&str| format!("::{path}::").contains(&format!("::{name}::"));
    let find = |rules: &[(&[&str], &'static str)]| rules.iter().find(|(names, _)| names.iter().any(has)).map(|it| it.1);
    if PURE.iter().any(|start| file.starts_with(start)) {
        return find(IMPURE).map(|advice| format!("pure code must not use `{path}`: {advice}"));
    }
    let instead = find(UNSIMULATED).filter(|_| !USES_HOST.iter().any(|start| file.starts_with(start)))?;
    Some(format!("a seed of the simulator cannot replay `{path}`: use {instead}"))
}

/// The words in the names of golden values, see `src/dns/codec/golden.rs`.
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

fn complaints_about(files: &[(&str, &str)]) -> Vec<String> {
    let sources: Vec<Source> =
        files.iter().map(|(path, text)| Source { path: (*path).to_owned(), text: (*text).to_owned() }).collect();
    check(&sources).iter().map(Complaint::to_string).collect()
}

#[test]
fn code_that_breaks_a_rule_is_refused() {
    let long = format!("//! x\n{}", "fn f() {}\n".repeat(MAX_LINES));
    let path = FOREIGN[0].0.to_owned() + FOREIGN[0].1;
    for (file, text, line, words) in [
        ("src/node/lib.rs", "//! x\npub use grapevine_dns::zone;\n", 2, "hides where"),
        ("src/node/a/mod.rs", "//! x\npub(crate) use crate::b::{B, C};\n", 2, "hides where"),
        ("src/features/checks/logic/a.rs", "//! x\nuse tokio::time;\n", 2, "no runtime"),
        ("src/dns/zone/a.rs", "//! x\nuse std::time::Instant;\n", 2, "take `Now`"),
        ("src/daemon/a.rs", "//! x\nuse std::time::{Duration, Instant};\n", 2, "use `tokio::time::Instant`"),
        ("src/daemon/a.rs", "//! x\nfn f() { SystemTime::now(); }\n", 2, "use `host::system_time`"),
        ("src/dns/zone/a.rs", "//! x\nuse std::{fmt, fs};\n", 2, "no files"),
        ("src/dns/master/a.rs", "//! x\nfn f() { std::fs::read(p); }\n", 2, "no files"),
        ("src/dns/zone/a.rs", "//! x\nuse rand::{Rng, rng};\n", 2, "seeded generator"),
        (
            "src/dns/zone/a.rs",
            "//! x\n#[derive(Serialize, Deserialize)]\n#[serde(transparent)]\npub struct Page(u8);\n",
            4,
            "golden",
        ),
        ("src/dns/zone/a.rs", "use std::fmt;\n", 1, "begin with `//!`"),
        ("src/dns/zone/a.rs", &long, MAX_LINES, "701 lines"),
        ("README.md", &format!("# Hello\n\nrun `{path}main/x`\n"), 3, "about a machine"),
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
        &[("src/dns/zone/mod.rs", "//! x\nmod a;\npub use a::A;\nuse crate::text::B;\n")][..],
        &[(
            "src/dns/zone/a.rs",
            "//! See [`crate::master`]; no tokio.\nconst A: &str = \"tokio \\\" crate::master\";\n",
        )],
        &[("src/dns/zone/a.rs", "//! x\nimpl X {\n    #[cfg(test)]\n    fn f() { std::fs::read(p) }\n}\n")],
        &[
            ("src/dns/zone/mod.rs", "//! x\n#[cfg(test)]\nmod tests;\n"),
            ("src/dns/zone/tests.rs", "//! x\nuse std::fs;\n"),
        ],
        &[("src/dns/zone/a.rs", &tested)],
        &[("src/dns/zone/a.rs", stored), ("tests/formats/store-4/pages.txt", "Page, empty = 00\n")],
        &[("src/daemon/a.rs", "//! x\nuse crate::zone::Name;\nuse tokio::time::Instant;\n")],
    ] {
        assert_eq!(complaints_about(files), Vec::<String>::new());
    }
}
