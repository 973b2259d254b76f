//! The one write path for clients. Handlers translate their requests into a [`Transaction`](grapevine_node::node::Transaction), and
//! `Transactions::commit` does the rest. It must not name a feature. See `docs/internals/transactions.md`.
//!
//! ```text
//! commit        the steps, in their order
//! plan          permissions and implied parts; `policy_guard` and `scoped_deployment` need the disk or the node
//! confirmation  the wait for other members; `saves` covers their zone files, and `expected` a serial that a client has seen
//! validator     the interface for the warnings of features
//! outcome       the result, with its `diagnostic`s and `messages`
//! options       the options that requests share
//! ```

mod commit;
mod confirmation;
mod diagnostic;
mod expected;
mod messages;
mod old_names;
mod options;
mod outcome;
mod plan;
mod policy_guard;
mod saves;
mod scoped_deployment;
mod secrets;
mod state;
mod validator;

pub use commit::{CommitOptions, irreversible};
pub use confirmation::{ALL_MEMBERS, Confirmation};
pub use diagnostic::{Diagnostic, WarningCode};
pub use messages::pauses_message;
pub(crate) use options::MAX_WAIT;
pub use options::{CHANGES_PATH, ChangeOptions, Requester, authored, parse_time_limit, parse_wait};
pub use outcome::{ChangedSet, Edited, EditedResponse, respond};
pub use plan::{PartsOrigin, refuse_packed};
pub use secrets::{UrlSealer, readable, readable_setting};
pub use state::Transactions;
pub use validator::{Effect, FollowUp, Validator, ZoneEffect};
