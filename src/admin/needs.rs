//! The rights that requests need.

/// The permission that a client needs for a request. The zone is the first name in the path; without one, all zones are meant.
/// Each right includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Needs {
    /// It needs no right.
    Nobody,
    Reader,
    /// Whoever may change anything. The handler checks each change with `HandlerState::check_right`.
    AnyEditor,
    /// Whoever may change some records of the zone. The handler checks which, with `HandlerState::permitted`.
    RecordEditor,
    /// Whoever may edit the zone as a whole, and delete it.
    Editor,
    /// The scope `read`: blocking, settings and the resolver.
    PolicyReader,
    /// Whoever may know the devices of clients, and what they ask for.
    QueryReader,
    /// Whoever may edit the cluster's policy zone.
    PolicyEditor,
    Admin,
}
