//! The errors of full recursion, with their messages.

use thiserror::Error;

/// Why there is no answer.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum EngineError {
    /// The child cannot start. The text says what to do.
    #[error("{0}")]
    Unavailable(String),
    /// The child has ended. The next query starts it again.
    #[error("the recursion process has ended; it starts again")]
    Ended,
    /// Another server answers in place of the root servers.
    #[error(
        "gets no answers of the root servers: the provider, a router or a firewall answers queries to port 53 itself; \
         resolvers with tls:// or https:// are out of its reach"
    )]
    Intercepted,
    /// No root server answers.
    #[error(
        "gets no answers from the root servers: this machine is offline, or a firewall lets queries to port 53 pass to \
         some resolvers only"
    )]
    Unanswered,
}
