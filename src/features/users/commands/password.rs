//! Reads a new password: twice from a terminal, which does not show it, or a line of standard input.

use std::io::{BufRead, IsTerminal};

use grapevine_control::cli::{CommandFailure, Exit, OrExit, eprint};
use grapevine_io::host::simulation;

use crate::users::password::hash_password;

/// The hash of a user's new password. Only that leaves this process.
pub(crate) fn ask_new_hash(name: &str) -> Result<String, CommandFailure> {
    hash_password(&ask_new(name)?).map_err(|problem| CommandFailure::say(Exit::Usage, problem))
}

fn ask_new(name: &str) -> Result<String, CommandFailure> {
    if let Some(simulation) = simulation() {
        return Ok(String::from_utf8_lossy(&simulation.read_stdin()).trim_end().to_owned());
    }
    if !std::io::stdin().is_terminal() {
        let mut line = String::new();
        std::io::stdin().lock().read_line(&mut line).or_exit(Exit::Usage)?;
        return Ok(line.trim_end_matches(['\r', '\n']).to_owned());
    }
    loop {
        let ask = |question: String| rpassword::prompt_password(question).or_exit(Exit::Usage);
        let password = ask(format!("Password for {name}: "))?;
        if let Err(problem) = hash_password(&password) {
            eprint(&format!("{problem}\n"));
            continue;
        }
        if ask("Repeat it: ".to_owned())? == password {
            return Ok(password);
        }
        eprint("the passwords do not match\n");
    }
}
