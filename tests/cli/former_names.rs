//! The command names of earlier releases keep working, and the help hides them.

use crate::bench::{Bench, zone};

/// The standard output of a command line that succeeds.
fn output(bench: &Bench, line: &str) -> String {
    let run = bench.run(&line.split_whitespace().collect::<Vec<_>>());
    assert_eq!(run.code, 0, "{line}: {}", run.stderr);
    run.stdout
}

/// The entries of the `Commands:` section: each name, and the first line of its description.
fn entries(help: &str) -> Vec<(&str, &str)> {
    let section = help.lines().skip_while(|line| *line != "Commands:").take_while(|line| *line != "Options:");
    let entries = section.filter_map(|line| line.strip_prefix("  ")?.split_once(' '));
    entries.filter(|(name, _)| !["", "help"].contains(name)).map(|(name, about)| (name, about.trim())).collect()
}

/// Each former name with its current one, from the command reference.
fn former_names() -> Vec<(&'static str, &'static str)> {
    let rows = include_str!("../../docs/reference/commands.md").lines().skip_while(|line| *line != "## Former names");
    rows.filter_map(|line| line.strip_prefix("| `")?.strip_suffix("` |")?.split_once("` | `")).collect()
}

#[test]
fn each_former_name_has_the_help_of_its_current_name_and_is_hidden_from_the_help() {
    let bench = Bench::new();
    let names = former_names();
    assert!(names.contains(&("person certificate", "ca show")), "{names:?}");
    for (former, current) in &names {
        let (noun, name) = former.rsplit_once(' ').unwrap_or(("", former));
        assert_eq!(output(&bench, &format!("{former} -h")), output(&bench, &format!("{current} -h")), "{former}");
        let help = output(&bench, &format!("help {current}"));
        assert_eq!(output(&bench, &format!("help {former}")), help, "{former}");
        assert_eq!(output(&bench, &format!("{noun} help {name}")), help, "{former}");
        let listing = output(&bench, &format!("{noun} --help"));
        assert!(entries(&listing).iter().all(|(listed, _)| *listed != name), "{former}: {listing}");
    }
}

#[test]
fn a_former_name_runs_the_current_command() {
    let bench = Bench::new();
    let _daemon = bench.daemon(vec![zone("example.org.", 7, 2)]);
    for (former, current) in [("zones --json", "zone list --json"), ("config", "local-config show")] {
        assert_eq!(output(&bench, former), output(&bench, current), "{former}");
    }
}

#[test]
fn manual_pages_exist_only_for_current_names() {
    let bench = Bench::new();
    output(&bench, "man pages");
    let has_page = |name: &str| bench.path(&format!("pages/grapevine-{}.1", name.replace(' ', "-"))).exists();
    for (former, current) in former_names() {
        assert!(has_page(current) && !has_page(former), "`{former}` is now `{current}`");
    }
}

#[test]
fn the_words_after_a_former_name_are_completed() {
    let bench = Bench::new();
    for (line, expected) in
        [("keys ro", "rotate"), ("members f", "forget"), ("zone create --n", "--ns"), ("zon", "zone")]
    {
        let words: Vec<&str> = ["--", "grapevine"].into_iter().chain(line.split(' ')).collect();
        let output = bench.command(&words).env("GRAPEVINE_COMPLETE", "fish").output().expect("the program runs");
        let offered = String::from_utf8_lossy(&output.stdout);
        let names: Vec<&str> = offered.lines().filter_map(|line| line.split('\t').next()).collect();
        assert!(names.contains(&expected) && !names.contains(&"zones"), "{line}: {offered}");
    }
}

#[test]
fn a_mistyped_former_name_gets_a_tip() {
    let run = Bench::new().run(&["zone", "delet", "example.org"]);
    assert!(run.code == 2 && run.stderr.contains("'delete'"), "{}", run.stderr);
}
