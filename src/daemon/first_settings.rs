//! Settings that `grapevine init` has asked for. They belong to the cluster, which does not exist before its first node runs.

use std::time::Duration;

use grapevine_configuration::encryption::without_secrets;
use grapevine_control::client::{ClientError, ControlClient};
use grapevine_control::config::{Config, FIRST_SETTINGS, FIRST_USER};
use grapevine_features::settings::{CHANGE_SETTING, ChangeSetting, SETTINGS_LOG};
use grapevine_features::users::{ADD_USER, SetUser};
use grapevine_io::private_file;
use tokio::time::{sleep, timeout};

/// How soon the node is asked again while it starts.
const AGAIN: Duration = Duration::from_millis(200);

/// How long the start may take because of them.
const START_TIME: Duration = Duration::from_secs(30);

/// Whether the node has yet to store them.
pub(super) fn are_pending(config: &Config) -> bool {
    config.data.with_file_name(FIRST_SETTINGS).exists()
}

/// Sets them for the cluster and calls `ready`: an invitation that is made then knows them. Without any, it is called at once.
pub(super) async fn apply(config: Config, ready: impl FnOnce()) {
    let mut set = std::pin::pin!(set(config));
    let is_set = timeout(START_TIME, &mut set).await.is_ok();
    ready();
    if !is_set {
        set.await;
    }
}

/// Sets them as a user would, and removes the file.
async fn set(config: Config) {
    let path = config.data.with_file_name(FIRST_SETTINGS);
    if !path.exists() {
        return;
    }
    // The file can add an administrator, and the directory above the data may be /tmp.
    if let Err(untrusted) = private_file::check_content(&path) {
        return tracing::warn!("the settings from `grapevine init` are ignored: {untrusted}");
    }
    let Ok(text) = std::fs::read_to_string(&path) else { return };
    let client = ControlClient::new(&config.control);
    for (key, value) in text.lines().filter_map(|line| line.split_once(" = ")) {
        loop {
            let sent = match value.split_once(' ').filter(|_| key == FIRST_USER) {
                Some((name, hash)) => {
                    let user = SetUser { name: name.to_owned(), hash: Some(hash.to_owned()), ..SetUser::default() };
                    client.send(ADD_USER.with(&user)).await
                }
                None => set_unless_changed(&client, key, value).await,
            };
            match sent {
                Ok(()) => break,
                Err(ClientError::Refused { message, status }) if status < SERVER_ERROR => {
                    let value = without_secrets(value);
                    tracing::error!(key, value, "the setting from `grapevine init` is not used: {message}");
                    break;
                }
                // The node does not accept commands yet.
                Err(_) => sleep(AGAIN).await,
            }
        }
    }
    if let Err(error) = std::fs::remove_file(&path) {
        tracing::error!("{} must be removed: {error}", path.display());
    }
}

/// Sets one value. After a slow or interrupted start, a user may have been faster: that change then takes precedence, or
/// is combined with this one.
async fn set_unless_changed(client: &ControlClient, key: &str, value: &str) -> Result<(), ClientError> {
    let (mut change, value) = (ChangeSetting::of(key), vec![value.to_owned()]);
    if !client.send(SETTINGS_LOG).await?.iter().any(|change| change.key == key) {
        change.value = Some(value);
    } else if ADDITIVE.contains(&key) {
        change.add = value;
    } else {
        tracing::warn!(key, "the setting from `grapevine init` is skipped, because a user has already set it");
        return Ok(());
    }
    client.send(CHANGE_SETTING.with(&change)).await.map(drop)
}

/// The lists whose elements from `init` are still wanted if a user has added others.
const ADDITIVE: [&str; 2] = ["dns.service", "resolver.allow"];

/// The first status that says that the node itself has a problem.
const SERVER_ERROR: u16 = 500;
