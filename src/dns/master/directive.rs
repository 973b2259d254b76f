//! `$ORIGIN`, `$INCLUDE` (RFC 1035 §5.1), `$TTL` (RFC 2308 §4), and the call of `$GENERATE`.

use super::entry::{EntryKind, SourceText};
use super::lexer::{Extent, Token};
use super::parser::{Parser, ReadState, name};
use super::rdata::TextError;
use super::ttl::{MAX_TTL, parse_ttl};

/// The deepest nesting of `$INCLUDE`, as in NSD.
pub(super) const MAX_INCLUDE_DEPTH: usize = 10;

/// The most `$INCLUDE`s that reading a zone may process, so that a few files that include each other cannot run for
/// ever.
pub(super) const MAX_INCLUDES: u32 = 10_000;

/// The most bytes that all `$INCLUDE`s of a zone may read, repeated ones included: as long as a single file may be.
pub(super) const MAX_INCLUDED: usize = 1 << 30;

impl Parser<'_> {
    pub(super) fn directive(
        &mut self,
        place: &mut ReadState,
        extent: Extent,
        tokens: &[Token<'_>],
    ) -> Result<(), TextError> {
        let (keyword, arguments) = (&tokens[0], &tokens[1..]);
        match keyword.text.to_ascii_uppercase().as_slice() {
            b"$ORIGIN" => {
                let argument = only_argument(keyword, arguments, "$ORIGIN takes one name")?;
                place.origin = name(&argument, &place.origin)?;
                self.push(place, extent, || EntryKind::Origin(place.origin.clone()));
                Ok(())
            }
            b"$TTL" => {
                let argument = only_argument(keyword, arguments, "$TTL takes one TTL")?;
                let wrong = || format!("a TTL is a number of seconds up to {MAX_TTL}, or like 1h30m");
                let ttl = parse_ttl(argument.text).ok_or_else(|| TextError::new(wrong()).or_at(argument.at))?;
                let ttl = self.legal_ttl(ttl, place, extent, argument.at);
                self.ttl.set_default(ttl);
                self.push(place, extent, || EntryKind::Ttl(ttl));
                Ok(())
            }
            b"$INCLUDE" => self.include(place, extent, keyword, arguments),
            b"$GENERATE" => self.generate(place, extent, tokens),
            _ => Err(TextError::new("unknown directive; there are $ORIGIN, $TTL, $INCLUDE and $GENERATE")),
        }
    }

    fn include(
        &mut self,
        place: &mut ReadState,
        extent: Extent,
        keyword: &Token<'_>,
        arguments: &[Token<'_>],
    ) -> Result<(), TextError> {
        let (file, origin) = match arguments {
            [file] => (file, place.origin.clone()),
            [file, origin] => (file, name(origin, &place.origin)?),
            [] => return Err(TextError::new("$INCLUDE takes a file and perhaps an origin").or_at(keyword.end())),
            [_, _, more, ..] => return Err(TextError::new("text after $INCLUDE file origin").or_at(more.at)),
        };
        let fail = |message: String| Err(TextError::new(message).or_at(file.at));
        // A backslash belongs to the file name, as in BIND and NSD.
        let Ok(named) = std::str::from_utf8(file.text) else { return fail("the file name is not UTF-8".to_owned()) };
        let path = resolve(&self.sources[place.source as usize].path, named);
        if self.open.iter().any(|&open| self.sources[open as usize].path == path) {
            return fail(format!("{path} includes itself"));
        }
        if self.open.len() > MAX_INCLUDE_DEPTH {
            return fail(format!("files include files more than {MAX_INCLUDE_DEPTH} deep"));
        }
        if self.sources.iter().map(|source| source.uses).sum::<u32>() > MAX_INCLUDES {
            return fail(format!("more than {MAX_INCLUDES} files are included"));
        }
        let included = match self.sources.iter().position(|source| source.path == path) {
            Some(known) => known,
            None => match (self.include)(&path) {
                Ok(text) => {
                    self.sources.push(SourceText { path, text: text.into(), uses: 0 });
                    self.sources.len() - 1
                }
                Err(error) => return fail(format!("cannot include {path}: {error}")),
            },
        };
        self.included += self.sources[included].text.len();
        if self.included > MAX_INCLUDED {
            return fail(format!("the included files have more than {MAX_INCLUDED} bytes, counted at each $INCLUDE"));
        }
        self.sources[included].uses += 1;
        let index = self.entries.as_ref().map_or(0, Vec::len);
        let included = included as u32;
        self.push(place, extent, || EntryKind::Include { origin: origin.clone(), included, end: 0 });
        self.read_source(included, origin, place.owner.clone());
        if let Some(entries) = &mut self.entries {
            let last = entries.len() as u32;
            if let EntryKind::Include { end, .. } = &mut entries[index].kind {
                *end = last;
            }
        }
        self.push(place, extent, || EntryKind::IncludeEnd);
        Ok(())
    }
}

fn only_argument<'a>(keyword: &Token<'_>, rest: &[Token<'a>], usage: &'static str) -> Result<Token<'a>, TextError> {
    match rest {
        [argument] => argument.unquoted().map(|()| *argument),
        _ => Err(TextError::new(usage).or_at(rest.get(1).map_or(keyword.end(), |more| more.at))),
    }
}

/// Resolves a path against the directory of the file that names it.
fn resolve(including: &str, path: &str) -> String {
    match including.rfind('/') {
        Some(slash) if !path.starts_with('/') => format!("{}{path}", &including[..=slash]),
        _ => path.to_owned(),
    }
}
