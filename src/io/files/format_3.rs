//! The state of zone files that store format 3 has in `bases` of the data directory. With it, a file that was held
//! before an upgrade is held after it, and a save made in between is merged.

use std::path::{Path, PathBuf};
use std::{fs, io};

use grapevine_dns::master::Marker;
use grapevine_dns::zone::Name;
use grapevine_node::working_copy::accepted_baseline;
use grapevine_replication::FileBaseline;

use super::cache::{self, Cache};
use crate::private_file;

/// The texts that an earlier release kept.
#[derive(Debug)]
pub struct OldTexts {
    old: PathBuf,
    new: PathBuf,
}

impl OldTexts {
    /// Finds them in a data directory, unless the node has its present cache already.
    pub fn find(data: &Path, cache: &Path) -> Option<OldTexts> {
        let old = data.join("bases");
        (old.is_dir() && !cache.exists()).then(|| OldTexts { old, new: cache.to_owned() })
    }

    /// A baseline for each file that the node knew.
    pub fn baselines(&self) -> io::Result<Vec<FileBaseline>> {
        let cache = Cache::open(self.old.clone())?;
        Ok(cache.origins().iter().map(|origin| baseline(&cache, origin)).collect())
    }

    /// Moves the texts to the cache. To be called when the baselines are stored.
    pub fn take_over(self) -> io::Result<()> {
        for directory in fs::read_dir(&self.old)? {
            let directory = directory?.path();
            if !directory.is_dir() {
                continue;
            }
            for file in fs::read_dir(directory)? {
                let file = file?;
                if !cache::SINCE_FORMAT_3.iter().any(|name| file.file_name() == *name) {
                    fs::remove_file(file.path())?;
                }
            }
        }
        self.new.parent().map_or(Ok(()), private_file::create_directory)?;
        fs::rename(&self.old, &self.new)
    }
}

/// The baseline of the text that was accepted or written last.
fn baseline(cache: &Cache, origin: &Name) -> FileBaseline {
    let (agreed, text) = (cache.agreed(origin), cache.text(origin));
    let last = text.filter(|text| agreed.as_ref().is_none_or(|agreed| agreed.hash != text.hash()));
    match (last, agreed) {
        (Some(last), _) => {
            let text = last.text().unwrap_or_default();
            let marker = text.split(|&byte| byte == b'\n').find_map(|line| Marker::parse(line.trim_ascii_end()));
            accepted_baseline(origin, last.hash(), marker)
        }
        (None, Some(agreed)) => accepted_baseline(origin, agreed.hash, agreed.marker()),
        // The file consists of several texts and did not agree with its zone.
        (None, None) => accepted_baseline(origin, [0; 32], None),
    }
}
