//! What a node with default settings gives to strangers on the network and to other users of its machine.

mod crawl;
mod local_users;
mod totals;
