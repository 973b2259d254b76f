//! Diagnostics for one name: the answers of all members (`ask`), and the reasons for an answer (`explain`).

pub(crate) mod ask;
mod client_name;
pub(crate) mod commands;
mod feature;
mod own_answer;
mod state;
pub(crate) mod steps;

pub use ask::AskReport;
pub use state::ExplainFeature;
pub use steps::ExplainReport;
pub(crate) use steps::PresentReason;
