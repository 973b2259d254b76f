//! Answers about names outside the node's zones, followed along their aliases.
//!
//! Each name on the way has one source: the node's zones or local names if they have it, otherwise the upstreams of its route, otherwise
//! the general ones. An answer counts up to the first alias whose target has another source, which is asked next.

use std::sync::Arc;

use smallvec::{SmallVec, smallvec};
use tokio::time::Instant;

use crate::answer::{
    AliasPolicy, Blocked, Deferred, MAX_HOPS, OwnPart, Server, follow, local_match, max_ttl_of_aliases, policy_of_alias,
};
use crate::cluster_state::ClusterSnapshot;
use crate::querylog::{AnswerSource, Modification};
use crate::resolver::{Answer, AnswerPart};
use crate::zone::{Name, RecordType};

/// The zones and policies at one moment.
pub(super) struct OwnSources<'a> {
    pub(super) zones: &'a ClusterSnapshot,
    pub(super) server: &'a Server,
}

/// The answers from the question to the source that was asked last.
pub(super) struct OutsidePath<'q> {
    question: &'q Deferred,
    parts: SmallVec<[AnswerPart; 1]>,
    /// The names that were questions after the first one, in lower case.
    asked: Vec<Box<[u8]>>,
    /// The number of aliases so far.
    aliases: usize,
    /// The policy zone that blocks the answer.
    blocked_by: Option<Name>,
    /// The local name or the rewrite that a CNAME target has.
    modification: Option<Modification>,
    /// The highest TTL that the schedules for the CNAME targets permit.
    max_ttl: u32,
}

/// The source of an answer about a name that this policy zone blocks.
pub(super) fn blocked_by(zone: &Name) -> AnswerSource {
    AnswerSource::Blocked(zone.to_string().into())
}

/// The first alias in an answer whose target is not answered there.
enum Turn<'z> {
    /// A policy zone blocks the target.
    Blocked(Blocked<'z>),
    /// The node's zones have it.
    Own(usize, OwnPart),
    /// A policy zone has an answer of its own for it.
    Replaced(usize, OwnPart),
    /// It is another question for the resolver.
    Ask(usize, Box<[u8]>),
}

impl<'q> OutsidePath<'q> {
    pub(super) fn new(question: &'q Deferred) -> OutsidePath<'q> {
        OutsidePath {
            question,
            parts: SmallVec::new(),
            asked: Vec::new(),
            aliases: 0,
            blocked_by: None,
            modification: None,
            max_ttl: u32::MAX,
        }
    }

    /// Adds the resolver's answer to the last question. Returns the next one, if there is one.
    pub(super) fn add(&mut self, sources: &OwnSources<'_>, answer: Arc<Answer>) -> Option<Deferred> {
        let sources = &OwnSources {
            zones: sources.zones.of_view(self.question.view.as_ref()).unwrap_or(sources.zones),
            ..*sources
        };
        let answer = self.without_overridden_cname(sources, answer);
        if !self.question.is_allowed {
            let targets = self.asked.last().map(|name| &**name).into_iter().chain(answer.targets());
            self.max_ttl = self.max_ttl.min(max_ttl_of_aliases(sources.zones, sources.server, self.question, targets));
        }
        let Some(turn) = self.turn(sources, &answer) else {
            let answer = self.without_false_denial(sources, answer);
            self.parts.push(AnswerPart { answer, until: None });
            return None;
        };
        match turn {
            Turn::Blocked(blocked) => self.block(blocked),
            Turn::Ask(alias, name) => {
                self.leave(answer, alias);
                self.ask(name)
            }
            Turn::Own(alias, part) => {
                self.leave(answer, alias);
                let name = self.add_own(part)?;
                match self.policy(sources, &name) {
                    Some(AliasPolicy::Blocked(blocked)) => self.block(blocked),
                    Some(AliasPolicy::Replaced(part)) => self.add_own(part).and_then(|name| self.ask(name)),
                    None => self.ask(name),
                }
            }
            // Policies do not apply again to a name that a policy zone leads to.
            Turn::Replaced(alias, part) => {
                self.leave(answer, alias);
                self.add_own(part).and_then(|name| self.ask(name))
            }
        }
    }

    /// Replaces the public CNAME of a name with local addresses by NODATA. Caches would follow it for addresses too.
    fn without_overridden_cname(&self, sources: &OwnSources<'_>, answer: Arc<Answer>) -> Arc<Answer> {
        if matches!(self.question.rtype, RecordType::A | RecordType::AAAA) || answer.targets().next().is_none() {
            return answer;
        }
        let name = self.asked.last().unwrap_or(&self.question.name).to_ascii_lowercase();
        match local_match(sources.zones, sources.zones.state(), sources.server, &name, RecordType::A)
            .decides(RecordType::A)
        {
            true => Arc::new(Answer::local_without_type(&name, self.question.rtype)),
            false => answer,
        }
    }

    /// Replaces NXDOMAIN for a local name by NODATA. Clients would otherwise drop its local records too (RFC 8020).
    fn without_false_denial(&mut self, sources: &OwnSources<'_>, answer: Arc<Answer>) -> Arc<Answer> {
        if !answer.denies_name() {
            return answer;
        }
        let asked = self.asked.last().unwrap_or(&self.question.name);
        let name = answer.targets().last().unwrap_or(asked).to_ascii_lowercase();
        if !local_match(sources.zones, sources.zones.state(), sources.server, &name, self.question.rtype).exists {
            return answer;
        }
        if let Some(alias) = answer.targets().count().checked_sub(1) {
            self.leave(answer, alias);
        }
        Arc::new(Answer::local_without_type(&name, self.question.rtype))
    }

    /// Adds data of the node. Returns the name outside that it leads to.
    fn add_own(&mut self, mut part: OwnPart) -> Option<Box<[u8]>> {
        self.modification = self.modification.take().or(part.modification.take());
        let outside = part.outside.take();
        self.parts.push(AnswerPart { answer: Arc::new(Answer::own(part)), until: None });
        outside
    }

    /// Completes a response with the answer to a question that came at `asked`. Returns the source of the answer: the cache, if there
    /// is no such time.
    pub(super) fn complete(self, response: &mut Vec<u8>, asked: Option<Instant>) -> AnswerSource {
        let limited = (self.max_ttl < self.question.max_ttl)
            .then(|| Box::new(Deferred { max_ttl: self.max_ttl, ..self.question.clone() }));
        let question = limited.as_deref().unwrap_or(self.question);
        match &self.parts[..] {
            [AnswerPart { answer, until: None }] => answer.complete(response, question),
            parts => Answer::joined(parts, question).complete(response, question),
        }
        let source = || match self.parts.last().map_or(AnswerSource::Own, |part| part.answer.source(asked)) {
            explained @ AnswerSource::Explained(_) => explained,
            other => question.modification.as_ref().or(self.modification.as_ref()).map_or(other, Modification::source),
        };
        self.blocked_by.as_ref().map_or_else(source, blocked_by)
    }

    fn turn<'z>(&self, sources: &OwnSources<'z>, answer: &Answer) -> Option<Turn<'z>> {
        let follows = self.question.follows_aliases();
        answer.targets().enumerate().find_map(|(alias, target)| {
            // Some upstreams follow CNAMEs for ANY too, which would lead around a local name.
            let may_be_local = || self.question.rtype == RecordType::ANY && sources.zones.find(target).is_none();
            if (follows || may_be_local())
                && let Some(part) = follow(sources.zones, sources.server, self.question, target)
            {
                return Some(Turn::Own(alias, part));
            }
            let ask = || (follows && answer.next() == Some(alias)).then(|| Turn::Ask(alias, target.into()));
            match self.policy(sources, target) {
                Some(AliasPolicy::Blocked(blocked)) => Some(Turn::Blocked(blocked)),
                Some(AliasPolicy::Replaced(part)) => Some(Turn::Replaced(alias, part)),
                None => ask(),
            }
        })
    }

    fn policy<'z>(&self, sources: &OwnSources<'z>, target: &[u8]) -> Option<AliasPolicy<'z>> {
        let is_subject = !self.question.is_allowed;
        is_subject.then(|| policy_of_alias(sources.zones, sources.server, self.question, target)).flatten()
    }

    /// Adds an answer up to one of its aliases.
    fn leave(&mut self, answer: Arc<Answer>, alias: usize) {
        self.aliases += alias + 1;
        self.modification = self.modification.take().or_else(|| Modification::of(&answer.source(None)));
        self.parts.push(AnswerPart { answer, until: Some(alias) });
    }

    /// The question about the next name, unless the aliases are endless.
    fn ask(&mut self, name: Box<[u8]>) -> Option<Deferred> {
        let is_loop = name.eq_ignore_ascii_case(&self.question.name) || self.asked.contains(&name);
        if is_loop || self.aliases > MAX_HOPS {
            return self.end(Answer::endless());
        }
        self.asked.push(name.clone());
        Some(Deferred { name, ..self.question.clone() })
    }

    fn block(&mut self, blocked: Blocked<'_>) -> Option<Deferred> {
        self.blocked_by = Some(blocked.zone.origin().clone());
        self.end(Answer::blocked(blocked, self.question))
    }

    /// Replaces all parts by this answer.
    fn end(&mut self, answer: Answer) -> Option<Deferred> {
        self.parts = smallvec![AnswerPart { answer: Arc::new(answer), until: None }];
        None
    }
}

#[cfg(test)]
mod tests;
