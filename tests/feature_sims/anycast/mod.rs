//! Nodes that announce the same addresses to routers, each at its own site. They crash, hang, fail, lose their routers and each
//! other, and operators drain them. `oracle` has the rules that hold for each address.

mod oracle;
mod site;
mod world;

pub(crate) use world::run;
