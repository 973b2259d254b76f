//! The permissions that requests require, and the scopes that grant them.

use grapevine_configuration::users::{RecordsScope, TokenScope};
use grapevine_dns::zone::Name;

/// The permission that a client needs for a request. The zone is the first name in the path; without one, all zones are
/// meant. Each permission includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Needs {
    /// No permission is needed.
    Nobody,
    /// Totals that name no zone, domain, upstream or client. They need no token, unless `http.anonymous` is false.
    Monitor,
    /// The scope `read`.
    Reader,
    /// Any permission to edit. The handler checks each change with `Permissions::check_right`.
    AnyEditor,
    /// Permission to change some records of the zone. The handler checks which, with `Permissions::permitted`.
    RecordEditor,
    /// Permission to edit the zone as a whole, and delete it.
    Editor,
    /// The scope `read`: blocking, settings and the resolver.
    PolicyReader,
    /// Permission to read client devices and the query log.
    QueryReader,
    /// Permission to edit the cluster's policy zone.
    PolicyEditor,
    /// The scope `admin`.
    Admin,
}

impl Needs {
    /// Whether a client with this scope may make a request. `zone` is the one that the request is about; without one, all are
    /// meant. If the client may only change some records, the request itself checks which.
    pub(crate) fn are_within(self, scope: &TokenScope, zone: Option<&Name>) -> bool {
        let covers = |zones: &[Name]| zones.is_empty() || zone.is_some_and(|zone| zones.contains(zone));
        match (self, scope) {
            (_, TokenScope::Admin) | (Needs::Nobody | Needs::Monitor | Needs::Reader, _) => true,
            (Needs::PolicyReader, TokenScope::Read | TokenScope::Queries | TokenScope::Edit(_)) => true,
            (Needs::QueryReader, TokenScope::Queries) => true,
            (Needs::RecordEditor, TokenScope::Records(records)) => covers(records.zones()),
            (Needs::RecordEditor | Needs::Editor | Needs::PolicyEditor, TokenScope::Edit(zones)) => {
                covers(zones) || zone.is_some_and(|zone| zones.contains(&zone.without_view()))
            }
            (Needs::AnyEditor, TokenScope::Edit(_) | TokenScope::Records(_)) => true,
            _ => false,
        }
    }

    /// The least scope that permits a request.
    pub(crate) fn least_scope(self, zone: Option<&Name>) -> TokenScope {
        let zones = zone.into_iter().cloned().collect();
        match self {
            Needs::Nobody | Needs::Monitor | Needs::Reader | Needs::PolicyReader => TokenScope::Read,
            Needs::QueryReader => TokenScope::Queries,
            Needs::RecordEditor | Needs::AnyEditor => TokenScope::Records(RecordsScope::in_zones(zones)),
            Needs::Editor | Needs::PolicyEditor => TokenScope::Edit(zones),
            Needs::Admin => TokenScope::Admin,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn scope(text: &str) -> TokenScope {
        text.parse().unwrap_or_else(|error| panic!("{error}"))
    }

    #[test]
    fn a_scope_permits_the_requests_that_need_no_more() {
        let zone = name("a.example.");
        let all = [Needs::Nobody, Needs::Reader, Needs::RecordEditor, Needs::Editor, Needs::Admin];
        for (text, here, elsewhere, everywhere) in [
            ("read", 2, 2, 2),
            ("records:a.example", 3, 2, 2),
            ("records", 3, 3, 3),
            ("edit:a.example", 4, 2, 2),
            ("edit", 4, 4, 4),
            ("admin", 5, 5, 5),
        ] {
            let permitted = |zone: Option<&Name>| {
                let permits: Vec<bool> = all.iter().map(|needs| needs.are_within(&scope(text), zone)).collect();
                assert!(permits.is_sorted_by(|a, b| a >= b), "each right includes those before it: {text}");
                permits.iter().filter(|permits| **permits).count()
            };
            let counts = (permitted(Some(&zone)), permitted(Some(&name("b.a.example."))), permitted(None));
            assert_eq!(counts, (here, elsewhere, everywhere), "{text}");
        }
        let sees_queries = |text: &str| Needs::QueryReader.are_within(&scope(text), None);
        assert!(["queries", "admin"].into_iter().all(sees_queries));
        assert!(!["read", "records", "edit"].into_iter().any(sees_queries));
        for needs in all.into_iter().chain([Needs::QueryReader]) {
            assert!(needs.are_within(&needs.least_scope(Some(&zone)), Some(&zone)));
            assert!(needs.are_within(&needs.least_scope(None), None));
        }
    }
}
