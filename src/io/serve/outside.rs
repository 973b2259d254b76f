//! Answers about names outside the node's zones, followed along their aliases.
//!
//! Each name on the way has one source: the node's zones or local names if they have it, otherwise the upstreams of its route, otherwise
//! the general ones. An answer counts up to the first alias whose target has another source, which is asked next.

use std::sync::Arc;

use grapevine_answering::answer::{
    Deferred, MAX_HOPS, Onward, OwnPart, Server, TargetAnswer, Trace, follow, local_match,
};
use grapevine_answering::querylog::{AnswerSource, Modification, PolicyMatch};
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::RecordType;
use smallvec::SmallVec;
use tokio::time::Instant;

use crate::resolver::{Answer, AnswerPart};

/// The zones and policies at one moment.
pub(super) struct OwnSources<'a> {
    pub(super) zones: &'a ClusterSnapshot,
    pub(super) server: &'a Server,
}

/// The answers from the question to the source that was asked last.
pub(super) struct OutsidePath<'q> {
    question: &'q Deferred,
    trace: Option<&'q Trace>,
    parts: SmallVec<AnswerPart, 1>,
    /// The names that were queries after the first one, in lower case.
    asked: Vec<Box<[u8]>>,
    /// The number of aliases so far.
    aliases: usize,
    /// The rule that blocks the answer.
    blocked_by: Option<PolicyMatch>,
    /// The local name or the rewrite that a CNAME target has.
    modification: Option<Modification>,
    /// The terms that the names so far have set.
    onward: Onward,
}

impl<'q> OutsidePath<'q> {
    pub(super) fn new(question: &'q Deferred, trace: Option<&'q Trace>) -> OutsidePath<'q> {
        OutsidePath {
            question,
            trace,
            parts: SmallVec::new(),
            asked: Vec::new(),
            aliases: 0,
            blocked_by: None,
            modification: None,
            onward: Onward { is_allowed: question.is_allowed, max_ttl: question.max_ttl },
        }
    }

    /// Adds the resolver's answer to the last query. Returns the next one, if there is one.
    pub(super) fn add(&mut self, sources: &OwnSources<'_>, answer: Arc<Answer>) -> Option<Deferred> {
        let sources = &OwnSources {
            zones: sources.zones.of_view(self.question.view.as_ref()).unwrap_or(sources.zones),
            ..*sources
        };
        let answer = self.without_overridden_cname(sources, answer);
        let (question, follows) = (self.question, self.question.follows_aliases());
        // Some upstreams follow CNAMEs for ANY too, which would lead around a local name.
        let is_local =
            |part: &OwnPart| question.rtype == RecordType::ANY && part.modification == Some(Modification::LocalName);
        // The answer counts up to the first alias whose target has another source.
        for (alias, target) in answer.targets().enumerate() {
            match follow((sources.zones, sources.server, self.trace), question, target, self.onward.is_allowed) {
                TargetAnswer::Blocked(zone, matched, reply) => {
                    let blocked = Answer::blocked(&zone, reply, question);
                    self.blocked_by = Some(matched);
                    return self.end(blocked);
                }
                TargetAnswer::Own(part) if follows || is_local(&part) => {
                    self.leave(Arc::clone(&answer), alias);
                    return self.add_own(part).and_then(|name| self.ask(name));
                }
                TargetAnswer::Own(_) => {}
                TargetAnswer::Outside(onward) => self.accept(onward),
            }
            if follows && answer.next() == Some(alias) {
                self.leave(Arc::clone(&answer), alias);
                return self.ask(target.into());
            }
        }
        let answer = self.without_false_denial(sources, answer);
        self.parts.push(AnswerPart { answer, until: None });
        None
    }

    /// Replaces the public CNAME of a name with local addresses by NODATA. Caches would follow it for addresses too.
    fn without_overridden_cname(&self, sources: &OwnSources<'_>, answer: Arc<Answer>) -> Arc<Answer> {
        if matches!(self.question.rtype, RecordType::A | RecordType::AAAA) || answer.targets().next().is_none() {
            return answer;
        }
        let name = self.asked.last().unwrap_or(&self.question.name).to_ascii_lowercase();
        let found = local_match(sources.zones, sources.zones.state(), sources.server, &name, RecordType::A);
        if found.decides(RecordType::A) {
            Arc::new(Answer::local_without_type(&name, self.question.rtype))
        } else {
            answer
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
        let (name, onward) = outside?;
        self.accept(onward);
        Some(name)
    }

    fn accept(&mut self, Onward { is_allowed, max_ttl }: Onward) {
        self.onward =
            Onward { is_allowed: self.onward.is_allowed || is_allowed, max_ttl: self.onward.max_ttl.min(max_ttl) };
    }

    /// Completes a response with the answer to a query that came at `asked`. Returns the source of the answer: the cache, if there
    /// is no such time.
    pub(super) fn complete(mut self, response: &mut Vec<u8>, asked: Option<Instant>) -> AnswerSource {
        // DNS64 makes no CNAME for an address without a PTR record (RFC 6147 §5.3.1).
        if let [first, .., last] = &self.parts[..]
            && self.question.rtype == RecordType::PTR
            && first.answer.source(None) == Modification::Dns64.source()
            && last.answer.denies_name()
        {
            self.end(Answer::no_name(self.question));
        }
        let max_ttl = self.onward.max_ttl;
        let limited =
            (max_ttl < self.question.max_ttl).then(|| Box::new(Deferred { max_ttl, ..self.question.clone() }));
        let question = limited.as_deref().unwrap_or(self.question);
        match &self.parts[..] {
            [AnswerPart { answer, until: None }] => answer.complete(response, question),
            parts => Answer::joined(parts, question).complete(response, question),
        }
        let source = || match self.parts.last().map_or(AnswerSource::Own, |part| part.answer.source(asked)) {
            explained @ AnswerSource::Explained(_) => explained,
            other => question.modification.as_ref().or(self.modification.as_ref()).map_or(other, Modification::source),
        };
        self.blocked_by.clone().map_or_else(source, AnswerSource::Blocked)
    }

    /// Adds an answer up to one of its aliases.
    fn leave(&mut self, answer: Arc<Answer>, alias: usize) {
        self.aliases += alias + 1;
        self.modification = self.modification.take().or_else(|| Modification::of(&answer.source(None)));
        self.parts.push(AnswerPart { answer, until: Some(alias) });
    }

    /// The query about the next name, unless the aliases are endless.
    fn ask(&mut self, name: Box<[u8]>) -> Option<Deferred> {
        let is_loop = name.eq_ignore_ascii_case(&self.question.name) || self.asked.contains(&name);
        if is_loop || self.aliases > MAX_HOPS {
            return self.end(Answer::endless());
        }
        self.asked.push(name.clone());
        Some(Deferred { name, ..self.question.clone() })
    }

    /// Replaces all parts by this answer.
    fn end(&mut self, answer: Answer) -> Option<Deferred> {
        self.parts = SmallVec::from([AnswerPart { answer: Arc::new(answer), until: None }]);
        None
    }
}

#[cfg(test)]
mod tests;
