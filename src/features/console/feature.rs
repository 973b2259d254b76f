//! Registers the web console.

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, get, on};
use grapevine_control::api::Needs::{Nobody, Reader};
use grapevine_control::console_file;
use grapevine_control::feature::Feature;

use super::state::ConsoleFeature;
use super::{find, page};

impl Feature for ConsoleFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            get("/", Nobody, page::page),
            get("/console/{file}", Nobody, page::file),
            on(find::ZONE_PAGE, Reader, find::zones).query::<find::ZonesQuery>(),
            on(find::FIND, Reader, find::find).query::<find::FindQuery>(),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("frame/", "api.js").preloaded(),
            console_file!("frame/", "console.css"),
            console_file!("frame/", "controls.js").preloaded(),
            console_file!("frame/", "dialog.js").preloaded(),
            console_file!("frame/", "dom.js").preloaded(),
            console_file!("frame/", "format.js").preloaded(),
            console_file!("frame/", "index.html"),
            console_file!("frame/", "input.js").preloaded(),
            console_file!("frame/", "keyboard.js").preloaded(),
            console_file!("frame/", "layout.js").preloaded(),
            console_file!("frame/", "login.js").preloaded(),
            console_file!("frame/", "main.js").preloaded(),
            console_file!("frame/", "outcome.js").preloaded(),
            console_file!("frame/", "pages.css"),
            console_file!("frame/", "resource.js").preloaded(),
            console_file!("frame/", "roles.js").preloaded(),
            console_file!("frame/", "router.js").preloaded(),
            console_file!("frame/", "save.js").preloaded(),
            console_file!("frame/", "search.js").preloaded(),
            console_file!("frame/", "shell.js").preloaded(),
        ]
    }
}
