//! AdGuard Home's safe search and blocked services. They become content filters, which have the same source.

use grapevine_configuration::policy::Schedule;
use grapevine_features::blocking::FilterRequest;

use crate::resolvers::imported::Imported;
use crate::resolvers::option_tree::OptionTree;
use crate::resolvers::report::Report;

const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const ENGINES: [&str; 6] = ["bing", "duckduckgo", "ecosia", "google", "pixabay", "yandex"];
const TIME_ZONE: &str = "resolver.time-zone";
const DAY_MINUTES: u64 = 24 * 60;

/// The filters of all clients, or of one.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Filters {
    pub(super) searches: Vec<FilterRequest>,
    pub(super) services: Vec<FilterRequest>,
    /// The time zone of the services' schedule, if they have one.
    time_zone: Option<String>,
}

impl Filters {
    /// Reads the options that begin with a prefix.
    pub(super) fn read(tree: &mut OptionTree, prefix: &str, imported: &mut Imported) -> Filters {
        let path = |key: &str| format!("{prefix}{key}");
        let (report, mut filters) = (&mut imported.report, Filters::default());
        let request =
            |name: &str, schedules| FilterRequest { name: name.to_owned(), group: None, enabled: true, schedules };
        if tree.switch(&path("safe_search.enabled"), report) == Some(true) {
            filters.searches.push(request("safe-search", Vec::new()));
            if tree.switch(&path("safe_search.youtube"), report) != Some(false) {
                filters.searches.push(request("youtube-restricted", Vec::new()));
            }
            for engine in ENGINES {
                if tree.switch(&path(&format!("safe_search.{engine}")), report) == Some(false) {
                    report.note("safe search applies to all search engines here; `grapevine allow` exempts one");
                }
            }
        }
        let pauses = DAYS.map(|day| pause(tree, &path(&format!("blocked_services.schedule.{day}")), report));
        let zone = tree.text(&path("blocked_services.schedule.time_zone"), report).unwrap_or("Local".to_owned());
        let (services, schedules) = (tree.texts(&path("blocked_services.ids"), report), periods(&pauses));
        if !services.is_empty() && pauses.iter().any(Option::is_some) {
            filters.time_zone = Some(zone);
            // They are paused for the whole week.
            if schedules.is_empty() {
                return filters;
            }
        }
        filters.services = services.iter().map(|name| request(name, schedules.clone())).collect();
        filters
    }

    /// Imports them for a group, or for all clients.
    pub(super) fn add(&self, group: Option<&str>, imported: &mut Imported) {
        let requests = self.searches.iter().chain(&self.services).cloned();
        let (option, whose) = (imported.report.current, group.unwrap_or("all clients"));
        let mut note = |reason: &str| imported.report.lose_part(format!("the schedule of {whose}"), reason);
        match (self.time_zone.as_deref().filter(|_| !self.services.is_empty()), imported.settings.values.get(TIME_ZONE))
        {
            (Some("Local"), _) => note("it is in the old machine's time zone; check resolver.time-zone"),
            (Some(zone), None) => imported.set(TIME_ZONE, zone),
            (Some(zone), Some((first, _))) if zone != first => {
                note(&format!("it is in {zone}, but all schedules use {first} here"))
            }
            _ => {}
        }
        imported.filters.extend(requests.map(|it| (FilterRequest { group: group.map(str::to_owned), ..it }, option)));
    }
}

/// The minutes of a day in which services are not blocked.
fn pause(tree: &mut OptionTree, day: &str, report: &mut Report) -> Option<(u64, u64)> {
    let mut minutes =
        |key: &str| Some(humantime::parse_duration(&tree.text(&format!("{day}.{key}"), report)?).ok()?.as_secs() / 60);
    Some((minutes("start").unwrap_or(0), minutes("end")?.min(DAY_MINUTES))).filter(|(start, end)| start < end)
}

/// The rest of the week. It is empty without any pause too.
fn periods(pauses: &[Option<(u64, u64)>; 7]) -> Vec<Schedule> {
    let time = |minute: u64| format!("{:02}:{:02}", minute / 60 % 24, minute % 60);
    let mut periods = std::collections::BTreeMap::<_, Vec<&str>>::new();
    for (day, pause) in DAYS.into_iter().zip(pauses).filter(|_| pauses.iter().any(Option::is_some)) {
        let (start, end) = pause.unwrap_or((0, 0));
        for period in [(0, start), (end, DAY_MINUTES)].into_iter().filter(|(from, to)| from < to) {
            periods.entry(period).or_default().push(day);
        }
    }
    let schedule =
        |((from, to), days): (_, Vec<_>)| Schedule { from: time(from), to: time(to), days: Some(days.join(",")) };
    periods.into_iter().map(schedule).collect()
}

#[cfg(test)]
mod tests {
    use grapevine_configuration::policy::LocalMinute;

    use super::*;

    #[test]
    fn services_are_blocked_exactly_outside_their_pauses() {
        let pauses =
            [Some((960, 1080)), Some((960, 1080)), None, Some((0, 60)), Some((1200, 1440)), Some((0, 1440)), None];
        let hours = Vec::from_iter(periods(&pauses).iter().map(|it| it.read().expect("a schedule")));
        for (day, pause) in (0..).zip(pauses) {
            for minute in 0..1440 {
                let is_paused = pause.is_some_and(|(start, end)| (start..end).contains(&u64::from(minute)));
                assert_eq!(
                    hours.iter().any(|it| it.include(LocalMinute { day, minute })),
                    !is_paused,
                    "{day} {minute}"
                );
            }
        }
    }
}
