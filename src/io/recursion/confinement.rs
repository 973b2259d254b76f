//! Gives up what the process does not need, before it reads anything from the network.
//!
//! It keeps its connections to the node, can open sockets for the Internet protocols, and can use one directory.

use std::collections::BTreeMap;
use std::path::Path;

use landlock::{
    ABI, Access, AccessFs, PathBeneath, PathFd, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetError, RulesetStatus,
};
use rustix::io::Errno;
use rustix::thread::{self, CapabilitySet, CapabilitySets};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
};

/// System calls that would lead to other processes.
const FORBIDDEN: &[i64] = &[
    libc::SYS_execve,
    libc::SYS_execveat,
    libc::SYS_ptrace,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_pidfd_getfd,
    libc::SYS_kill,
    libc::SYS_mount,
    libc::SYS_bpf,
    libc::SYS_io_uring_setup,
];
/// System calls that open files.
const OPENING: &[i64] = &[libc::SYS_openat, libc::SYS_openat2, libc::SYS_open_by_handle_at];
#[cfg(target_arch = "x86_64")]
const OLD_OPENING: &[i64] = &[libc::SYS_open, libc::SYS_creat];
#[cfg(not(target_arch = "x86_64"))]
const OLD_OPENING: &[i64] = &[];

/// Whether files can still be opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Files {
    /// Those in the directory.
    OnlyInDirectory,
    /// None, because the kernel cannot limit a process to a directory.
    None,
}

/// Why the process could not be confined. It must not resolve.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConfinementError {
    /// Its capabilities cannot be dropped.
    #[error("it cannot give up its capabilities: {0}; the service's SystemCallFilter must allow capset")]
    Capabilities(Errno),
    /// Landlock has failed.
    #[error("its files cannot be limited: {0}")]
    Files(RulesetError),
    /// The seccomp filter cannot be installed.
    #[error("its system calls cannot be limited: {0}")]
    SystemCalls(Box<dyn std::error::Error>),
}

/// Confines this process to a directory and to the Internet protocols. It must not have started a thread. Returns an
/// explanation if the system does not let it.
pub(super) fn confine(directory: Option<&Path>) -> Result<Files, ConfinementError> {
    drop_capabilities()?;
    let is_limited = limit_files(directory).map_err(ConfinementError::Files)?;
    let files = if is_limited { Files::OnlyInDirectory } else { Files::None };
    filter_calls(files).map_err(ConfinementError::SystemCalls)?;
    Ok(files)
}

fn drop_capabilities() -> Result<(), ConfinementError> {
    thread::set_no_new_privs(true).map_err(ConfinementError::Capabilities)?;
    let none = CapabilitySet::empty();
    let now = thread::capabilities(None).map_err(ConfinementError::Capabilities)?;
    if now.permitted.is_empty() && now.inheritable.is_empty() {
        return Ok(());
    }
    thread::set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })
        .map_err(ConfinementError::Capabilities)
}

/// Limits access to files to a directory, or forbids it. Returns whether the kernel can do that.
fn limit_files(directory: Option<&Path>) -> Result<bool, RulesetError> {
    let access = AccessFs::from_all(ABI::V3);
    let mut rules = Ruleset::default().handle_access(access)?.create()?;
    if let Some(directory) = directory.and_then(|path| PathFd::new(path).ok()) {
        rules = rules.add_rule(PathBeneath::new(directory, access))?;
    }
    Ok(rules.restrict_self()?.ruleset != RulesetStatus::NotEnforced)
}

fn filter_calls(files: Files) -> Result<(), Box<dyn std::error::Error>> {
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = FORBIDDEN.iter().map(|&call| (call, Vec::new())).collect();
    if files == Files::None {
        rules.extend(OPENING.iter().chain(OLD_OPENING).map(|&call| (call, Vec::new())));
    }
    // Local sockets lead to the node's control socket and to services of the machine.
    let is_local = SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, libc::AF_UNIX as u64)?;
    rules.insert(libc::SYS_socket, vec![SeccompRule::new(vec![is_local])?]);
    let (allow, refuse) = (SeccompAction::Allow, SeccompAction::Errno(libc::EACCES as u32));
    let filter = SeccompFilter::new(rules, allow, refuse, std::env::consts::ARCH.try_into()?)?;
    let program: BpfProgram = filter.try_into()?;
    seccompiler::apply_filter(&program)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::UdpSocket;
    use std::os::unix::net::{UnixListener, UnixStream};
    use std::process::Command;
    use std::{fs, thread};

    use super::*;

    #[test]
    fn only_the_directory_and_the_internet_remain() {
        let scene = tempfile::tempdir().expect("a directory");
        let [own, secret, socket] = ["own", "cluster.key", "control"].map(|name| scene.path().join(name));
        fs::create_dir(&own).expect("a directory");
        fs::write(&secret, "key").expect("a file");
        let _control = UnixListener::bind(&socket).expect("a socket");
        // Only this thread is confined, and the processes that it would start.
        let confined = thread::spawn(move || {
            let files = confine(Some(&own)).expect("this kernel can do it");
            if files == Files::OnlyInDirectory {
                fs::write(own.join("root.key"), "new").expect("its own file can be written");
            }
            let kind = |error: std::io::Error| error.kind();
            assert_eq!(fs::read(&secret).map_err(kind), Err(ErrorKind::PermissionDenied));
            assert_eq!(fs::write(&secret, "other").map_err(kind), Err(ErrorKind::PermissionDenied));
            assert_eq!(UnixStream::connect(&socket).map(drop).map_err(kind), Err(ErrorKind::PermissionDenied));
            assert!(Command::new("true").status().is_err());
            UdpSocket::bind("127.0.0.1:0").expect("it can use the network");
        });
        confined.join().expect("each check holds");
    }
}
