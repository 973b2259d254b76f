//! Machines in network namespaces, with the routing daemons BIRD, FRR and GoBGP.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::harness::{Ending, Scene, run, said, text, until};
use super::network::{ip, unique_name};

/// The namespaces and their processes, which end with this.
pub(crate) struct Lab {
    id: String,
    directory: PathBuf,
    programs: Vec<(String, Ending)>,
    spaces: Vec<String>,
}

impl Lab {
    /// The name is part of the names of its namespaces.
    pub(crate) fn new(scene: &Scene, name: &str) -> Lab {
        let (id, directory) = (format!("{}{name}", unique_name()), scene.path(""));
        Lab { id, directory, programs: Vec::new(), spaces: Vec::new() }
    }

    /// The name of a machine's namespace.
    pub(crate) fn name(&self, machine: &str) -> String {
        format!("{}{machine}", self.id)
    }

    /// Adds a machine. Returns the name of its namespace.
    pub(crate) fn machine(&mut self, machine: &str) -> String {
        let name = self.name(machine);
        ip(&["netns", "add", &name]);
        self.spaces.push(name.clone());
        self.shell(machine, "ip link set lo up; sysctl -qw net.ipv6.conf.default.accept_dad=0");
        name
    }

    /// Adds a switch. Returns the name of its namespace.
    pub(crate) fn hub(&mut self, name: &str) -> String {
        let space = self.machine(name);
        self.shell(name, "ip link add hub type bridge; ip link set hub up");
        space
    }

    /// Runs commands on a machine. They must succeed. Returns their output.
    pub(crate) fn shell(&self, machine: &str, commands: &str) -> String {
        let output = run("ip", &["netns", "exec", &self.name(machine), "sh", "-ec", commands]);
        assert!(output.status.success(), "{commands} on {machine}: {}", said(&output));
        said(&output)
    }

    /// Lets a machine drop the incoming packets that match any of these nftables expressions, and no others.
    pub(crate) fn drop_incoming(&self, machine: &str, matches: &[&str]) {
        let rules: String = matches.iter().map(|rule| format!("; add rule inet t c {rule} drop")).collect();
        let chain = "add table inet t; add chain inet t c { type filter hook input priority 0; }";
        self.shell(machine, &format!("nft 'flush ruleset; {chain}{rules}'"));
    }

    /// Starts a program on a machine.
    pub(crate) fn run(&mut self, machine: &str, log: &Path, command: &[&str]) {
        let log = fs::OpenOptions::new().create(true).append(true).open(log).expect("the log can be written");
        let child = Command::new("ip")
            .args(["netns", "exec", &self.name(machine)])
            .args(command)
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a file can be shared"))
            .stderr(log)
            .spawn()
            .expect("the program starts");
        self.programs.push((machine.to_owned(), Ending(child)));
    }

    /// Ends the programs of a machine.
    pub(crate) fn stop(&mut self, machine: &str) {
        self.programs.retain(|(name, _)| name != machine);
    }

    /// Writes the configuration of a machine. Returns its directory, the file and the log.
    fn configure(&self, machine: &str, config: &str) -> [PathBuf; 3] {
        let directory = self.directory.join(machine);
        fs::create_dir_all(&directory).expect("the directory is ours");
        fs::write(directory.join("conf"), config).expect("the directory is ours");
        [directory.clone(), directory.join("conf"), directory.join("log")]
    }

    pub(crate) fn start_bird(&mut self, machine: &str, config: &str) {
        let [directory, file, log] = self.configure(machine, config);
        self.run(machine, &log, &["bird", "-f", "-c", text(&file), "-s", text(&directory.join("ctl"))]);
    }

    pub(crate) fn start_frr(&mut self, machine: &str, config: &str) {
        let [directory, file, log] = self.configure(machine, config);
        // Its programs give up the rights of root.
        self.shell(machine, &format!("chown -R frr:frr {}", text(&directory)));
        let (zebra, bfd) = (directory.join("zserv"), directory.join("bfdd.sock"));
        for program in ["zebra", "bfdd", "bgpd"] {
            let (path, pid) = (format!("/usr/lib/frr/{program}"), directory.join(format!("{program}.pid")));
            let mut command = vec![&path[..], "-f", text(&file), "-i", text(&pid), "--vty_socket", text(&directory)];
            command.extend(["-z", text(&zebra), "-A", "127.0.0.1"]);
            if program == "bfdd" {
                command.extend(["--bfdctl", text(&bfd)]);
            }
            self.run(machine, &log, &command);
            until("the router's main process", || zebra.exists());
        }
    }

    pub(crate) fn start_gobgp(&mut self, machine: &str, config: &str) {
        let [_, file, log] = self.configure(machine, config);
        self.run(
            machine,
            &log,
            &["gobgpd", "-t", "toml", "-f", text(&file), "--pprof-disable", "--api-hosts", "127.0.0.1:50051"],
        );
    }

    /// Gives commands to the FRR of a machine.
    pub(crate) fn vtysh(&self, machine: &str, commands: &[&str]) -> String {
        let commands: String = commands.iter().map(|command| format!(" -c '{command}'")).collect();
        self.shell(machine, &format!("vtysh --vty_socket {}{commands}", text(&self.directory.join(machine))))
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        self.programs.clear();
        for space in &self.spaces {
            // A namespace that was not created cannot be deleted.
            let _ = run("ip", &["netns", "del", space]);
        }
    }
}
