//! The hours in which a rule counts, as options of a command.

use grapevine_configuration::policy::{Hours, Schedule};
use grapevine_control::cli::{CommandFailure, Exit};

/// The schedule of a rule.
#[derive(clap::Args, Debug, Default)]
pub(super) struct HoursArgs {
    /// Start of the daily schedule, such as 20:00; see the setting resolver.time-zone
    #[arg(long, value_name = "TIME", requires = "to")]
    from: Option<String>,
    /// End of the daily schedule, such as 07:00; may be on the next day
    #[arg(long, value_name = "TIME", requires = "from")]
    to: Option<String>,
    /// Days on which the schedule starts: weekdays, weekends, or days such as mon,wed or sun-thu
    #[arg(long, value_name = "DAYS", requires = "from")]
    days: Option<String>,
}

impl HoursArgs {
    pub(super) fn request(&self) -> Result<Option<Schedule>, CommandFailure> {
        let (Some(from), Some(to)) = (self.from.clone(), self.to.clone()) else { return Ok(None) };
        Hours::read(&from, &to, self.days.as_deref()).map_err(|problem| CommandFailure::say(Exit::Usage, problem))?;
        Ok(Some(Schedule { from, to, days: self.days.clone() }))
    }
}
