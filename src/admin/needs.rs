//! The permissions that requests require.

/// The permission that a client needs for a request. The zone is the first name in the path; without one, all zones are
/// meant. Each permission includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Needs {
    /// No permission is needed.
    Nobody,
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
    Admin,
}
