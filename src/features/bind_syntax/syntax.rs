//! The syntax of `named.conf`: statements of words and blocks, each ended by a semicolon.

use std::fmt;
use std::sync::Arc;

/// The deepest nesting of blocks. BIND's own grammar needs five levels.
const MAX_DEPTH: usize = 32;
/// The most files that one configuration includes.
const MAX_INCLUDED: usize = 10_000;
/// The deepest nesting of included files.
const MAX_INCLUDE_DEPTH: usize = 16;

/// A position in a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Place {
    /// The file.
    pub file: Arc<str>,
    /// The line, from 1.
    pub line: usize,
}

impl Place {
    fn error(self, what: &str) -> SyntaxError {
        SyntaxError { place: self, what: what.to_owned() }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// A text that is not a configuration.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{place}: {what}")]
pub struct SyntaxError {
    /// The position of the error.
    pub place: Place,
    /// The error.
    pub what: String,
}

/// A statement, such as `zone "corp.example" { type primary; file "corp.db"; };`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Statement {
    /// Its first position.
    pub place: Place,
    parts: Vec<StatementPart>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum StatementPart {
    Word(String),
    Block(Vec<Statement>),
}

impl Statement {
    /// The first word; empty if the statement begins with a block, as in a list of addresses.
    pub fn name(&self) -> &str {
        self.word(0).unwrap_or_default()
    }

    /// The word at this position, counted without blocks.
    pub fn word(&self, at: usize) -> Option<&str> {
        self.words().nth(at)
    }

    /// All words.
    pub fn words(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            StatementPart::Word(word) => Some(word.as_str()),
            StatementPart::Block(_) => None,
        })
    }

    /// The word after this one, such as the number after `port`.
    pub fn after(&self, word: &str) -> Option<&str> {
        self.words().skip_while(|other| *other != word).nth(1)
    }

    /// The statements in its first block.
    pub fn block(&self) -> &[Statement] {
        self.blocks().next().unwrap_or_default()
    }

    /// All its blocks.
    pub(super) fn blocks(&self) -> impl Iterator<Item = &[Statement]> {
        self.parts.iter().filter_map(|part| match part {
            StatementPart::Block(block) => Some(&block[..]),
            StatementPart::Word(_) => None,
        })
    }

    /// Whether the statement has a block.
    pub fn has_block(&self) -> bool {
        self.blocks().next().is_some()
    }
}

/// The last statement with one of these names. BIND has older names for some.
pub fn last<'s>(statements: &'s [Statement], names: &[&str]) -> Option<&'s Statement> {
    statements.iter().rev().find(|statement| names.iter().any(|name| name.eq_ignore_ascii_case(statement.name())))
}

/// The statement that applies to a zone. `levels` are its own statements, then those of its view and of the server.
pub fn inherited<'s>(levels: &[&'s [Statement]], name: &str) -> Option<&'s Statement> {
    levels.iter().find_map(|level| last(level, &[name]))
}

/// The word after the name of the last statement with this name.
pub fn value<'s>(statements: &'s [Statement], name: &str) -> Option<&'s str> {
    last(statements, &[name])?.word(1)
}

/// Whether a word is a spelling of `yes`.
pub fn is_yes(word: &str) -> bool {
    matches!(word, "yes" | "true" | "1")
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum ConfigToken {
    Word(String),
    Open,
    Close,
    End,
}

/// Reads the statements of a text. `file` is its name in messages.
pub fn parse(file: &str, text: &str) -> Result<Vec<Statement>, SyntaxError> {
    let mut lexer = ConfigLexer { file: file.into(), rest: text, line: 1 };
    block(&mut lexer, 0)
}

fn block(lexer: &mut ConfigLexer<'_>, depth: usize) -> Result<Vec<Statement>, SyntaxError> {
    let (mut statements, mut parts) = (Vec::new(), Vec::new());
    let opened = lexer.place();
    let mut begin = opened.clone();
    loop {
        let token = lexer.next()?;
        if parts.is_empty() {
            begin = lexer.place();
        }
        match token {
            Some(ConfigToken::Word(word)) => parts.push(StatementPart::Word(word)),
            Some(ConfigToken::Open) if depth == MAX_DEPTH => {
                return Err(lexer.place().error("the blocks are nested too deeply"));
            }
            Some(ConfigToken::Open) => parts.push(StatementPart::Block(block(lexer, depth + 1)?)),
            Some(ConfigToken::End) if parts.is_empty() => {}
            Some(ConfigToken::End) => {
                statements.push(Statement { place: begin.clone(), parts: std::mem::take(&mut parts) })
            }
            Some(ConfigToken::Close) if depth == 0 => {
                return Err(lexer.place().error("a closing brace without an opening one"));
            }
            Some(ConfigToken::Close) if parts.is_empty() => return Ok(statements),
            Some(ConfigToken::Close) => {
                return Err(lexer.place().error("a semicolon is missing before the closing brace"));
            }
            None if depth > 0 => return Err(opened.error("a brace is opened here and never closed")),
            None if parts.is_empty() => return Ok(statements),
            None => return Err(begin.error("a semicolon is missing after this statement")),
        }
    }
}

struct ConfigLexer<'t> {
    file: Arc<str>,
    rest: &'t str,
    line: usize,
}

impl ConfigLexer<'_> {
    fn place(&self) -> Place {
        Place { file: Arc::clone(&self.file), line: self.line }
    }

    /// Moves on by this many bytes.
    fn skip(&mut self, length: usize) {
        let (passed, rest) = self.rest.split_at(length);
        self.line += passed.bytes().filter(|&byte| byte == b'\n').count();
        self.rest = rest;
    }

    /// Skips white space and comments.
    fn skip_blank(&mut self) -> Result<(), SyntaxError> {
        loop {
            let rest = self.rest;
            let length = if rest.starts_with('#') || rest.starts_with("//") {
                rest.find('\n').unwrap_or(rest.len())
            } else if let Some(comment) = rest.strip_prefix("/*") {
                comment.find("*/").ok_or_else(|| self.place().error("a comment is opened here and never closed"))? + 4
            } else {
                rest.len() - rest.trim_start().len()
            };
            if length == 0 {
                return Ok(());
            }
            self.skip(length);
        }
    }

    fn next(&mut self) -> Result<Option<ConfigToken>, SyntaxError> {
        self.skip_blank()?;
        let Some(first) = self.rest.chars().next() else { return Ok(None) };
        let token = match first {
            '{' => ConfigToken::Open,
            '}' => ConfigToken::Close,
            ';' => ConfigToken::End,
            '"' => return self.quoted().map(Some),
            _ => {
                let is_end = |c: char| c.is_whitespace() || "{};\"#".contains(c);
                let end = self.rest.find(is_end).unwrap_or(self.rest.len());
                // `file/*comment*/` ends before the comment, and `10.0.0.0/8` has none.
                let end = ["/*", "//"].iter().filter_map(|mark| self.rest[..end].find(mark)).fold(end, usize::min);
                let word = self.rest[..end].to_owned();
                self.skip(end);
                return Ok(Some(ConfigToken::Word(word)));
            }
        };
        self.skip(1);
        Ok(Some(token))
    }

    /// A string in quotation marks. A backslash keeps the next character.
    fn quoted(&mut self) -> Result<ConfigToken, SyntaxError> {
        let (mut word, mut letters) = (String::new(), self.rest.char_indices().skip(1));
        while let Some((at, c)) = letters.next() {
            match c {
                '\\' => word.extend(letters.next().map(|(_, escaped)| escaped)),
                '"' => {
                    self.skip(at + 1);
                    return Ok(ConfigToken::Word(word));
                }
                _ => word.push(c),
            }
        }
        Err(self.place().error("a quotation mark is opened here and never closed"))
    }
}

/// Reads the files that an `include` names, each with its name and text. The second argument is the directory that
/// relative names begin in, if the configuration has named one so far.
pub type Load<'l> = dyn FnMut(&str, Option<&str>) -> Result<Vec<(String, String)>, String> + 'l;

/// Replaces each `include` by the statements of its files. If these cannot be read, the statement stays, with the reason as
/// its last word.
pub fn expand(statements: Vec<Statement>, load: &mut Load<'_>) -> Result<Vec<Statement>, SyntaxError> {
    Includes { load, directory: None, count: 0 }.expand(statements, 0)
}

struct Includes<'i, 'l> {
    load: &'i mut Load<'l>,
    directory: Option<String>,
    count: usize,
}

impl Includes<'_, '_> {
    fn expand(&mut self, statements: Vec<Statement>, depth: usize) -> Result<Vec<Statement>, SyntaxError> {
        let mut expanded = Vec::new();
        for mut statement in statements {
            if statement.name() == "include"
                && let Some(name) = statement.word(1).map(str::to_owned)
            {
                self.count += 1;
                if depth == MAX_INCLUDE_DEPTH || self.count > MAX_INCLUDED {
                    return Err(statement.place.error("too many files are included: does one include itself?"));
                }
                match (self.load)(&name, self.directory.as_deref()) {
                    Ok(files) => {
                        for (file, text) in files {
                            expanded.extend(self.expand(parse(&file, &text)?, depth + 1)?);
                        }
                    }
                    Err(why) => {
                        statement.parts.push(StatementPart::Word(why));
                        expanded.push(statement);
                    }
                }
                continue;
            }
            for part in &mut statement.parts {
                if let StatementPart::Block(block) = part {
                    *block = self.expand(std::mem::take(block), depth)?;
                }
            }
            if statement.name() == "options"
                && let Some(directory) = value(statement.block(), "directory")
            {
                self.directory = Some(directory.to_owned());
            }
            expanded.push(statement);
        }
        Ok(expanded)
    }
}
