//! The part of PowerDNS's HTTP API that tools use to manage zones: lego, octoDNS, external-dns, dnscontrol, Terraform and
//! NetBox. Names, fields and errors are those of PowerDNS Authoritative Server 4.9.
//!
//! A request becomes the same edit as one of the command line, on any node. PowerDNS's data besides records, such as
//! comments, is in zone annotations ([`grapevine_replication::Annotation`]).

mod apex;
mod change;
mod comments;
mod content;
mod deadline;
mod describe;
mod feature;
mod forms;
mod keys;
mod metadata;
mod rules;
mod search;
mod server_info;
mod settings;
mod state;
mod tsig_keys;
mod zones;

pub use state::PowerDnsFeature;
