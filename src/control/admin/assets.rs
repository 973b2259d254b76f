//! The files of the web console, which are compiled into the program and served from one directory.

use serde::Serialize;

/// The console's HTML page. It is served at `/`, with the state of the cluster in it.
const INDEX: &str = "index.html";

/// A script, a style sheet or the page.
#[derive(Clone, Copy, Debug)]
pub struct ConsoleFile {
    /// Its name in the URL.
    pub name: &'static str,
    /// Its content.
    pub text: &'static str,
    is_preloaded: bool,
    entry: Option<NavigationEntry>,
}

/// A page in the sidebar. Its script `NAME.js` exports `open`.
#[derive(Clone, Copy, Debug, Serialize)]
struct NavigationEntry {
    position: u8,
    name: &'static str,
    title: &'static str,
    /// The name of a symbol in `index.html`.
    icon: &'static str,
}

/// A file in the folder `console` beside the calling file, or in another one.
#[macro_export]
macro_rules! console_file {
    ($name:literal) => {
        $crate::console_file!("console/", $name)
    };
    ($folder:literal, $name:literal) => {
        $crate::admin::ConsoleFile::new($name, include_str!(concat!($folder, $name)))
    };
}

impl ConsoleFile {
    /// A file that is loaded on demand.
    pub fn new(name: &'static str, text: &'static str) -> ConsoleFile {
        ConsoleFile { name, text, is_preloaded: false, entry: None }
    }

    /// The dashboard needs it, so the browser loads it at once.
    pub fn preloaded(self) -> ConsoleFile {
        ConsoleFile { is_preloaded: true, ..self }
    }

    /// Lists it in the sidebar, which is sorted by position. Positions with the same tens form a section.
    pub fn page(self, position: u8, title: &'static str, icon: &'static str) -> ConsoleFile {
        let name = self.name.trim_end_matches(".js");
        ConsoleFile { entry: Some(NavigationEntry { position, name, title, icon }), ..self }
    }
}

/// The files of all features.
#[derive(Debug)]
pub struct Assets {
    files: Vec<ConsoleFile>,
    /// The console's HTML page without the state and the session.
    pub page: String,
    /// A hash of the files, by which an open console notices an upgrade.
    pub release: String,
}

impl Assets {
    /// Collects the files of all features.
    pub fn new(mut files: Vec<ConsoleFile>) -> Assets {
        let mut entries: Vec<NavigationEntry> = files.iter().filter_map(|file| file.entry).collect();
        entries.sort_by_key(|entry| entry.position);
        let preload = files.iter().filter(|file| file.is_preloaded);
        let preload = preload.map(|file| format!("<link rel=\"modulepreload\" href=\"/console/{}\">\n", file.name));
        let preload: String = preload.collect();
        let page: String = files.extract_if(.., |file| file.name == INDEX).map(|file| file.text).collect();
        let entries = serde_json::to_string(&entries).unwrap_or_default();
        let page = page.replace("<!-- modules -->\n", &preload).replace("<!-- pages -->", &entries);
        let mut hasher = blake3::Hasher::new();
        for text in files.iter().map(|file| file.text).chain([page.as_str()]) {
            hasher.update(text.as_bytes());
        }
        Assets { files, page, release: data_encoding::HEXLOWER.encode(&hasher.finalize().as_bytes()[..8]) }
    }

    /// The content of a file.
    pub fn text_of(&self, name: &str) -> Option<&'static str> {
        self.files.iter().find(|file| file.name == name).map(|file| file.text)
    }
}
