//! Golden values: the bytes of everything that is stored, and of everything that nodes send to each other.
//!
//! They are in `tests/formats`, in one directory for each version of a format. Disks, files and other nodes have these
//! bytes, so a line there never changes. New values are added with `UPDATE_GOLDEN=1 cargo test --workspace --lib golden`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{decode_own, encode};

/// The compatibility class of a value, which determines what a change of its encoding requires.
#[derive(Clone, Copy, Debug)]
enum Format {
    /// It is in the data directory.
    Store,
    /// Nodes send it to each other, or compute it and have to agree.
    Protocol,
    /// It is in files, keys and records that no version number describes.
    Lasting,
}

/// The values of one part of the program.
#[derive(Debug)]
pub struct Golden {
    format: Format,
    path: PathBuf,
    golden: BTreeMap<String, String>,
    now: BTreeMap<String, String>,
}

impl Golden {
    /// Values that are in the data directory. Format 5 has the encodings of format 4.
    pub fn stored(part: &str) -> Golden {
        Golden::open(Format::Store, "store-4", part)
    }

    /// Values that nodes send to each other, or that they compute and have to agree on.
    pub fn sent(part: &str) -> Golden {
        Golden::open(Format::Protocol, &format!("protocol-{}", super::PROTOCOL), part)
    }

    /// Values in files, keys and records, which every later version reads.
    pub fn lasting(part: &str) -> Golden {
        Golden::open(Format::Lasting, "lasting", part)
    }

    fn open(format: Format, directory: &str, part: &str) -> Golden {
        let formats = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats");
        let path = formats.join(directory).join(format!("{part}.txt"));
        let text = fs::read_to_string(&path).unwrap_or_default();
        let lines = text.lines().filter_map(|line| line.split_once(" = "));
        let golden = lines.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Golden { format, path, golden, now: BTreeMap::new() }
    }

    /// Adds a value that the codec writes, and checks that it reads it back.
    pub fn value<T: Serialize + DeserializeOwned>(&mut self, name: &str, value: &T) {
        let bytes = encode(value);
        let read: T = decode_own(&bytes).unwrap_or_else(|error| panic!("{name} is not read back: {error}"));
        assert_eq!(encode(&read), bytes, "{name} is read back as another value");
        self.bytes(name, &bytes);
    }

    /// Adds bytes.
    pub fn bytes(&mut self, name: &str, bytes: &[u8]) {
        self.text(name, &HEXLOWER.encode(bytes));
    }

    /// Adds bytes that may differ each time, such as compressed or encrypted ones. `read` has to find the same in the
    /// golden bytes.
    pub fn readable(&mut self, name: &str, bytes: &[u8], read: impl Fn(&[u8]) -> Vec<u8>) {
        let golden = self.golden.get(name).and_then(|golden| HEXLOWER.decode(golden.as_bytes()).ok());
        let is_same = |golden: &Vec<u8>| read(golden) == read(bytes);
        self.bytes(name, &golden.filter(is_same).unwrap_or_else(|| bytes.to_vec()));
    }

    /// Adds a text of one line.
    pub fn text(&mut self, name: &str, text: &str) {
        assert!(!name.contains(" = ") && !text.contains('\n'), "{name} does not fit one line");
        let earlier = self.now.insert(name.to_owned(), text.to_owned());
        assert_eq!(earlier, None, "two values have the name {name}");
    }

    /// Compares all values with the golden ones.
    #[track_caller]
    pub fn check(mut self) {
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            self.add_new();
        }
        if let Err(difference) = self.compare() {
            panic!("{}: {difference}", self.path.display());
        }
    }

    /// Adds the new values to the file. The others stay as they are.
    fn add_new(&mut self) {
        let known = self.golden.len();
        for (name, value) in &self.now {
            self.golden.entry(name.clone()).or_insert_with(|| value.clone());
        }
        if self.golden.len() > known {
            let lines: String = self.golden.iter().map(|(name, value)| format!("{name} = {value}\n")).collect();
            fs::create_dir_all(self.path.parent().expect("it has a directory")).expect("the source tree is writable");
            fs::write(&self.path, lines).expect("the source tree is writable");
        }
    }

    fn compare(&self) -> Result<(), String> {
        let mut changed = String::new();
        for (name, golden) in &self.golden {
            let now = self.now.get(name).map_or("missing", String::as_str);
            if now != golden {
                changed += &format!("\n{name}\n  was {golden}\n  is  {now}\n");
            }
        }
        if !changed.is_empty() {
            return Err(format!("released versions have other bytes. {}\n{changed}", self.format.advice()));
        }
        let new = self.now.iter().filter(|(name, _)| !self.golden.contains_key(*name));
        let new: String = new.map(|(name, value)| format!("\n{name} = {value}")).collect();
        if new.is_empty() { Ok(()) } else { Err(format!("add the new values with UPDATE_GOLDEN=1:{new}")) }
    }
}

impl Format {
    fn advice(self) -> &'static str {
        match self {
            Format::Store => {
                "Data directories have them. Write them as before, or make a new format: raise STORE_FORMAT in \
                 src/replication/persist.rs and write a migration."
            }
            Format::Protocol => {
                "Nodes of those versions send and expect them. Send them as before, or raise PROTOCOL in \
                 src/dns/codec.rs; nodes of different protocols do not form a cluster."
            }
            Format::Lasting => {
                "Files, keys and records have them, and no version number tells them apart. Go on writing and reading \
                 them as before."
            }
        }
    }
}

/// Adds a value of each variant of an enum. It does not compile while a variant is missing.
#[macro_export]
macro_rules! variants {
    ($golden:expr, $type:ident {
        $($variant:ident $(($($tuple:tt)*))? $({$($fields:tt)*})?),* $(,)?
    }) => {{
        let is_complete = |value: &$type| match value {
            $($type::$variant { .. })|* => true,
        };
        $(
            let value = $type::$variant $(($($tuple)*))? $({$($fields)*})?;
            assert!(is_complete(&value));
            $golden.value(concat!(stringify!($type), "::", stringify!($variant)), &value);
        )*
    }};
}

#[test]
fn a_golden_value_that_changes_or_disappears_is_reported() {
    let compare = |now: &[(&str, &str)]| {
        let golden = BTreeMap::from([("a".to_owned(), "01".to_owned()), ("b".to_owned(), "02".to_owned())]);
        let mut values = Golden { golden, ..Golden::open(Format::Store, "none", "none") };
        now.iter().for_each(|(name, value)| values.text(name, value));
        values.compare()
    };
    assert_eq!(compare(&[("a", "01"), ("b", "02")]), Ok(()));
    for (now, words) in [
        (
            &[("a", "01"), ("b", "03")][..],
            "raise STORE_FORMAT in src/replication/persist.rs and write a migration.\n\nb\n  was 02",
        ),
        (&[("a", "01")], "b\n  was 02\n  is  missing"),
        (&[("a", "01"), ("b", "02"), ("c", "04")], "UPDATE_GOLDEN=1:\nc = 04"),
    ] {
        let message = compare(now).expect_err("it differs");
        assert!(message.contains(words), "{message}");
    }
}
