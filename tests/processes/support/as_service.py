"""Runs a command with the restrictions of systemd units: as_service.py UNIT... -- COMMAND...

It applies the system call filter, the address families, the capabilities and the read-only /proc/sys, and changes to the user
nobody. Start it as root in a mount namespace of its own.
"""

import collections
import errno
import os
import socket
import subprocess
import sys

import seccomp


def calls(word: str) -> set[str]:
    """The system calls of a group such as @resources."""
    if not word.startswith("@"):
        return {word}
    listed = subprocess.check_output(["systemd-analyze", "syscall-filter", word], text=True).splitlines()[1:]
    return set().union(*(calls(line.strip()) for line in listed if line.strip() and "#" not in line))


end = sys.argv.index("--")
unit: dict[str, list[str]] = collections.defaultdict(list)
for path in sys.argv[1:end]:
    with open(path, encoding="utf-8") as lines:
        for key, _, value in (line.strip().partition("=") for line in lines if not line.startswith("#")):
            unit[key].append(value)

if unit["ProtectKernelTunables"] == ["yes"]:
    subprocess.check_call(["mount", "--bind", "-o", "ro", "/proc/sys", "/proc/sys"])

allowed: set[str] = set()
for value in unit["SystemCallFilter"]:
    named = set().union(*map(calls, value.lstrip("~").split()))
    allowed = allowed - named if value.startswith("~") else allowed | named
# setpriv runs inside the filter, where systemd changes the user before it.
allowed |= {"setresuid", "setresgid", "setgroups"}
rules = seccomp.SyscallFilter(seccomp.ERRNO(errno.EPERM))
for name in allowed - {"socket"}:
    if seccomp.resolve_syscall(seccomp.Arch.NATIVE, name) >= 0:
        rules.add_rule(seccomp.ALLOW, name)
for family in " ".join(unit["RestrictAddressFamilies"]).split():
    rules.add_rule(seccomp.ALLOW, "socket", seccomp.Arg(0, seccomp.EQ, getattr(socket, family)))
rules.load()

names = " ".join(unit["AmbientCapabilities"]).lower().replace("cap_", "+").split()
capabilities = [f"--{kind}=-all,{','.join(names)}" for kind in ("inh-caps", "ambient-caps", "bounding-set")]
os.execvp("setpriv", ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", *capabilities, *sys.argv[end + 1 :]])
