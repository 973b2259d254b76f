//! Local files that were blocklists before this node first ran a release that requires an administrator's approval.
//!
//! Earlier releases did not record who configured a file. So that an upgrade does not stop these lists, the node
//! records them once, before it receives any edit. A new node records none. The record is in a file, which survives a
//! lost store, and in the store, whose backups include it. Once the node is in contact with its cluster, it also
//! approves the files in the metazone.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_io::private_file;
use grapevine_io::store::Store;

const FILE: &str = "list-files.json";

/// The result of [`inherited_files`], as a part of the node.
pub struct InheritedFiles(pub BTreeSet<String>);

/// The inherited `file://` sources that still are lists. `stored` are the zones in the store.
pub fn inherited_files(data: &Path, store: &mut Store, node: &str, stored: &ClusterSnapshot) -> BTreeSet<String> {
    let (path, here, in_store) = (data.join(FILE), format!("file://{node}/"), store.list_files());
    let in_file = fs::read(&path);
    let note = match &in_file {
        Ok(note) => Some(&note[..]),
        Err(error) if error.kind() == ErrorKind::NotFound => in_store.as_deref(),
        Err(_) => in_store.as_deref().or(Some(b"")),
    };
    let lists = stored.state().blocking().lists.iter().map(|list| list.source.clone());
    let lists: BTreeSet<String> = lists.filter(|source| source.starts_with(&here)).collect();
    let sources = match note.map(serde_json::from_slice::<BTreeSet<String>>) {
        // After the loss of its store, the node gets the lists from its peers.
        Some(Ok(noted)) if stored.get(&stored.state().policy_zone().name).is_none() => noted,
        Some(Ok(noted)) => &noted & &lists,
        Some(Err(error)) => {
            tracing::warn!(file = %path.display(), %error, "lists of local files may need `grapevine blocklist add` again");
            BTreeSet::new()
        }
        None => {
            for source in &lists {
                tracing::warn!(
                    source,
                    "an earlier release let editors name this local file as a blocklist; remove the list if no administrator \
                     added it"
                );
            }
            lists
        }
    };
    let note = serde_json::to_vec(&sources).expect("strings are JSON");
    if !in_file.is_ok_and(|known| known == note)
        && let Err(error) = private_file::replace(&path, &note)
    {
        tracing::warn!(file = %path.display(), %error, "the file is not written; the next start tries again");
    }
    if in_store.as_ref() != Some(&note)
        && let Err(error) = store.set_list_files(&note)
    {
        tracing::warn!(%error, "the note about the files of blocklists is not stored; the next start tries again");
    }
    sources
}
