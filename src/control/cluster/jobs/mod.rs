//! Background jobs. A [`Job`] declares its keys, their owners and their work, and `run_job` does the rest: it follows the
//! membership, limits concurrency, backs off after failures, and reports them in `status`.

mod job;
mod results;
mod runner;
#[cfg(test)]
mod tests;

pub use job::{Job, Owner};
pub use results::{JobResults, JobStatus};
pub(crate) use runner::run_job;
