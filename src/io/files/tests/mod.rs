//! Zone files in real directories, beside the node that the daemon runs.

mod barriers;
mod bench;
mod decisions;
mod held;
mod links;
mod long_names;
mod many;
mod saves;
mod slow;
mod start;
mod write_back;
