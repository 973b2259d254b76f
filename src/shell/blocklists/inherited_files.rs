//! Local files that were blocklists before this node first ran a release that requires an administrator's approval.
//!
//! Earlier releases did not record who named a file. So that an upgrade does not stop these lists, the node notes them once
//! in its data directory, before it receives any edit. A new node notes none.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use crate::cluster_state::Blocking;

const FILE: &str = "list-files.json";

/// The inherited `file://` sources that still are lists. `stored` is the configuration in the node's store.
pub fn inherited_files(data: &Path, node: &str, stored: &Blocking) -> BTreeSet<String> {
    let (path, here) = (data.join(FILE), format!("file://{node}/"));
    let sources = stored.lists.iter().map(|list| list.source.clone()).filter(|source| source.starts_with(&here));
    let mut sources: BTreeSet<String> = sources.collect();
    let noted = fs::read(&path).and_then(|text| Ok(serde_json::from_slice::<BTreeSet<String>>(&text)?));
    match &noted {
        Ok(noted) => sources.retain(|source| noted.contains(source)),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            for source in &sources {
                tracing::warn!(
                    source,
                    "an earlier release let editors name this local file as a blocklist; remove the list if no administrator \
                     added it"
                );
            }
        }
        Err(error) => {
            tracing::warn!(file = %path.display(), %error, "lists of local files may need `grapevine blocklist add` again");
            sources.clear();
        }
    }
    if !noted.is_ok_and(|noted| noted == sources)
        && let Err(error) = write(&path, &sources)
    {
        tracing::warn!(file = %path.display(), %error, "the file is not written; the next start tries again");
    }
    sources
}

fn write(path: &Path, sources: &BTreeSet<String>) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = fs::File::create(&new)?;
    serde_json::to_writer(&mut file, sources)?;
    // A file that a crash leaves empty counts as one without sources, so a new node need not wait for its disk.
    if !sources.is_empty() {
        file.sync_all()?;
    }
    fs::rename(new, path)
}
