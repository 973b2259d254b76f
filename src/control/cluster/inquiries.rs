//! Answers the requests of other members. Each feature registers the responders for its requests.

use std::collections::HashMap;
use std::marker::PhantomData;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use grapevine_io::ports::IncomingInquiry;
use grapevine_node::inquiry::{Inquiry, MemberRequest, Reply};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::parts::Registry;

/// Answers one kind of request. There is no reply while the node stops; the other member notices the closed connection.
pub struct Responder {
    /// The name of the request that it answers.
    pub request: &'static str,
    answer: Box<AnswerFn>,
}

type AnswerFn = dyn Fn(&Registry, Inquiry) -> Answer + Send + Sync;
type Answer = BoxFuture<'static, Option<Reply>>;

/// Collects the responders of the feature `F`.
pub struct Responders<'a, F>(&'a mut Vec<Responder>, PhantomData<F>);

impl<'a, F: Send + Sync + 'static> Responders<'a, F> {
    /// Registers the responders of one feature in `all`.
    pub fn new(all: &'a mut Vec<Responder>) -> Responders<'a, F> {
        Responders(all, PhantomData)
    }

    /// Answers a request from memory.
    pub fn now<Q: MemberRequest>(&mut self, answer: fn(&F, Q) -> Q::Response) {
        self.later(move |feature, request| async move { Some(answer(&feature, request)) });
    }

    /// Answers a request that has to wait. `None` means that the node is stopping.
    pub fn later<Q, A>(&mut self, answer: impl Fn(Arc<F>, Q) -> A + Send + Sync + 'static)
    where
        Q: MemberRequest,
        A: Future<Output = Option<Q::Response>> + Send + 'static,
    {
        let answer = move |registry: &Registry, inquiry| match Q::from_inquiry(inquiry) {
            Some(request) => answer(registry.get(), request).map(|response| response.map(Q::into_reply)).boxed(),
            None => unsupported(),
        };
        self.0.push(Responder { request: Q::NAME, answer: Box::new(answer) });
    }
}

/// Answers the requests of other members concurrently.
pub async fn answer_members(
    responders: Vec<Responder>,
    registry: Registry,
    mut inquiries: mpsc::Receiver<IncomingInquiry>,
) {
    let responders: HashMap<&str, Responder> = responders.into_iter().map(|it| (it.request, it)).collect();
    let mut answers = JoinSet::new();
    loop {
        let (inquiry, mut reply) = tokio::select! {
            Some(asked) = inquiries.recv() => asked,
            Some(_) = answers.join_next() => continue,
            else => return std::future::pending().await,
        };
        let answer = responders.get(inquiry.name()).map_or_else(unsupported, |it| (it.answer)(&registry, inquiry));
        answers.spawn(async move {
            tokio::select! {
                // The client has stopped waiting.
                () = reply.closed() => {}
                answer = answer => if let Some(answer) = answer {
                    let _ = reply.send(answer);
                }
            }
        });
    }
}

/// The reply to a named request of a later release.
fn unsupported() -> Answer {
    std::future::ready(Some(Reply::Named(None))).boxed()
}
