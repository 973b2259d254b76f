//! Anycast: announces service addresses to routers by BGP (RFC 4271), so that several nodes answer at one address.
//!
//! A node only announces, and discards the routes that it receives. [`Announcer`] decides for each route whether it is
//! announced. [`Session`] is one side of a BGP session, and [`PathWatch`] one side of a BFD session (RFC 5880).
//!
//! Where to change what:
//! - When a route is announced: `announcer`, `presence` and `route_check`.
//! - Its attributes: `update`.

mod announcer;
mod message;
mod notification;
mod path_watch;
mod presence;
mod route_check;
mod session;
mod stagger;
mod successor;
mod update;

pub use announcer::{Announcer, AnnouncerEffect, HOLD_DOWN, RouteOffer, Situation};
pub use path_watch::{PathEvent, PathWatch};
pub use presence::{COVER_MS, PROMISE_MS, START_MS, Standing};
pub use route_check::{DARK_MS, Reached};
pub use session::{Advertisement, Session, SessionEffect, SessionEnd, SessionEvent, SessionSettings};
pub use stagger::Stagger;
pub use successor::Candidate;
pub use update::{Demotion, NextHops};
