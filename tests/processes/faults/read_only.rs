//! A data directory that becomes read-only while a node runs, as Linux does after a disk error. The node still answers,
//! refuses edits with a helpful message, and loses nothing that was acknowledged.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::{assert_matches, fs};

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::harness::{Node, ORIGIN, PROGRAM, Scene, ZONE, run, said, text, until};

fn has(node: &Node, label: &str) -> bool {
    !lookup(node.dns, &format!("{label}.{ORIGIN}."), RecordType::A).is_empty()
}

fn add(node: &Node, label: &str) -> std::process::Output {
    node.ctl(&["record", "add", ORIGIN, label, "A", "192.0.2.7"])
}

/// Edits by command are refused, saved files are held, and the present zone is served.
fn refuses_edits(node: &Node, refused: &str, saved: &str) {
    let output = add(node, refused);
    assert_eq!(output.status.code(), Some(4), "{output:?}");
    assert!(said(&output).contains("Read-only file system"), "{}", said(&output));
    node.sed(ORIGIN, &format!("$ a {saved} A 192.0.2.8"));
    until("the saved file to be held, and why", || node.told(&["status"]).contains("Read-only file system"));
    assert!(has(node, "before") && !has(node, refused) && !has(node, saved), "it is served as it was");
}

/// A file system in a file, with a journal, on a loop device of its own.
struct Ext4 {
    image: String,
    at: String,
}

impl Ext4 {
    fn make(image: String, at: &str) -> Ext4 {
        fs::File::create(&image).and_then(|file| file.set_len(64 << 20)).expect("room for an image");
        let made = run("mkfs.ext4", &["-q", &image]);
        assert!(made.status.success(), "{}", said(&made));
        let disk = Ext4 { image, at: at.to_owned() };
        disk.mount();
        disk
    }

    fn mount(&self) {
        let mounted = run("mount", &["-o", "loop", &self.image, &self.at]);
        assert!(mounted.status.success(), "{}", said(&mounted));
    }

    /// Does what the kernel does when the journal cannot be written: no write succeeds any more.
    fn abort(&self) {
        // It reports that the file system is read-only now, which is the purpose.
        run("mount", &["-o", "remount,abort", &self.at]);
    }

    /// Unmounts it, repairs it and mounts it again.
    fn mend(&self) {
        assert!(run("umount", &[&self.at]).status.success());
        // Processes of other tests can keep the aborted file system mounted in their namespaces, so a copy takes its place.
        let copy = format!("{}.copy", self.image);
        fs::copy(&self.image, &copy).and_then(|_| fs::rename(&copy, &self.image)).expect("room for a copy");
        // 1: errors were corrected.
        let code = run("e2fsck", &["-fp", &self.image]).status.code();
        assert_matches!(code, Some(0 | 1), "{code:?}");
        self.mount();
    }
}

impl Drop for Ext4 {
    fn drop(&mut self) {
        // Lazily, because a node may still use it after a failed test.
        run("umount", &["-l", &self.at]);
    }
}

#[test]
#[ignore = "needs root: mounts a file system"]
fn a_file_system_that_turns_read_only_refuses_edits_and_keeps_what_was_acknowledged() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let image = text(&scene.path("image")).to_owned();
    let disk = Ext4::make(image, text(&node.data));
    node.save(ORIGIN, ZONE);
    node.start();
    until("the zone to be served", || has(&node, "www"));
    assert!(add(&node, "before").status.success());
    until("its file to be there", || node.read_file(ORIGIN).contains("before"));
    disk.abort();
    refuses_edits(&node, "refused", "saved");
    node.kill();
    disk.mend();
    node.start();
    // The save was in the file all the time and is applied now, but not the refused edit.
    until("the saved file to be accepted", || has(&node, "saved"));
    assert!(has(&node, "before") && !has(&node, "refused"));
    assert!(add(&node, "refused").status.success() && has(&node, "refused"));
    drop(node);
}

/// Returns the error of a read-only file system for each call that would change the node's store. A mount is not
/// possible: Linux refuses to make a file system read-only while a file on it is open for writing.
struct ReadOnly(Child);

impl ReadOnly {
    fn impose(node: &Node, process: &str) -> ReadOnly {
        let calls = "pwrite64,pwritev,write,ftruncate,fallocate,fsync,fdatasync,openat,rename,renameat2";
        let mut tracer = Command::new("strace")
            .args(["-f", "-p", process, "-o", "/dev/null", "-P", text(&node.data.join("grapevine.redb"))])
            .args(["-e", &format!("trace={calls}"), "-e", &format!("inject={calls}:error=EROFS")])
            .stdin(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("strace is installed: scripts/setup test");
        let mut said = String::new();
        BufReader::new(tracer.stderr.take().expect("a pipe")).read_line(&mut said).expect("strace speaks");
        assert!(said.contains("attached"), "{said}");
        ReadOnly(tracer)
    }

    fn lift(mut self) {
        let id = self.0.id().to_string();
        assert!(run("kill", &["-s", "INT", &id]).status.success());
        self.0.wait().expect("a child can be waited for");
    }
}

#[test]
#[ignore = "needs root: changes the system calls of a running node"]
fn once_the_file_system_can_be_written_again_edits_go_on_without_a_restart() {
    let scene = Scene::new();
    let mut node = scene.serving_node("node");
    assert!(add(&node, "before").status.success());
    until("its file to be there", || node.read_file(ORIGIN).contains("before"));
    let read_only = ReadOnly::impose(&node, &node.id());
    refuses_edits(&node, "refused", "saved");
    read_only.lift();
    until("the saved file to be accepted by itself", || has(&node, "saved"));
    assert!(!has(&node, "refused"));
    assert!(add(&node, "after").status.success());
    assert!(run(PROGRAM, &["status", "--control", text(&node.data)]).status.success());
    // The same after a crash.
    node.kill();
    node.start();
    until("what it kept to be served", || has(&node, "after"));
    assert!(has(&node, "before") && has(&node, "saved") && !has(&node, "refused"));
}
