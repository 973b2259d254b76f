#!/usr/bin/env python3
"""Starts nodes with LAN discovery at once, and measures the time until they agree: Grapevine on the members and a zone, Serf on the members.

Usage, as root: benches/discovery.py GRAPEVINE [ROUNDS]

Each node has a network namespace on one bridge. The programs take turns, and the result is the median of the rounds.
"""

import os
import selectors
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SIZES = (3, 30)
LIMIT_S = 90
ZONE = "$TTL 60\n@ SOA ns hostmaster 1 7200 900 604800 60\n@ NS ns\nns A 192.0.2.1\n"
QUERY = b"\0\1\0\0\0\1\0\0\0\0\0\0\2ns\4corp\7example\0\0\1\0\1"


def shell(commands: str) -> None:
    subprocess.run(["sh", "-ec", commands], check=True)


def address(host: int) -> str:
    return f"198.18.0.{host + 1}"


def make_lan(count: int) -> None:
    shell("mkdir -p /run/netns; mount -t tmpfs none /run/netns; ip link add hub up type bridge; ip addr add 198.18.0.254/24 dev hub")
    for host in range(count):
        shell(
            f"ip netns add h{host}; ip link add v{host} up master hub type veth peer name e0 netns h{host};"
            f"ip -n h{host} addr add {address(host)}/24 dev e0; ip -n h{host} link set e0 up; ip -n h{host} link set lo up;"
            f"ip -n h{host} route add default via 198.18.0.254"
        )


def command(program: str, host: int, directory: Path) -> list[str]:
    if program == "serf":
        return ["serf", "agent", f"-node=host{host}", f"-bind={address(host)}", "-discover=bench", "-encrypt=" + "A" * 43 + "="]
    flags = ["--name", f"host{host}", "--zones", f"{directory}/zones{host}", "--data", f"{directory}/data{host}"]
    return [program, "serve", "--config", "/dev/null", "--key-file", f"{directory}/key", "--dns", "0.0.0.0:53", "--discover", *flags]


def measure(program: str, count: int, directory: Path) -> float:
    """The seconds from the first start until every log has reported all other members, and every node serves the zone."""
    is_serf = program == "serf"
    marker, began = b"EventMemberJoin: host" if is_serf else b"member host", time.monotonic()
    events, client = selectors.DefaultSelector(), socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    events.register(client, selectors.EVENT_READ)
    nodes = [
        subprocess.Popen(["nsenter", f"--net=/run/netns/h{host}", *command(program, host, directory)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        for host in range(count)
    ]
    for host, node in enumerate(nodes):
        events.register(node.stdout or -1, selectors.EVENT_READ, host)
    logs, asked = [b""] * count, 0.0
    without_members, without_zone = set(range(count)), set() if is_serf else {address(host) for host in range(count)}
    while (without_members or without_zone) and time.monotonic() < began + LIMIT_S:
        if time.monotonic() > asked + 0.01:
            asked = time.monotonic()
            for server in without_zone:
                client.sendto(QUERY, (server, 53))
        for key, _ in events.select(0.005):
            if key.data is None:
                response, (server, _) = client.recvfrom(512)
                without_zone -= {server} if response[7] else set()
                continue
            logs[key.data] += os.read(key.fd, 1 << 16)
            members = {part.split(b" ")[0] for part in logs[key.data].split(marker)[1:] if b"\n" in part}
            without_members -= {key.data} if len(members | {str(key.data).encode()}) == count else set()
    took = time.monotonic() - began
    for node in nodes:
        node.kill()
        node.communicate()
    return took


def main(grapevine: str, rounds: int) -> None:
    make_lan(max(SIZES))
    print("| nodes | Grapevine, s | Serf, s | ratio |\n| ---: | ---: | ---: | ---: |")
    for count in SIZES:
        times: dict[str, list[float]] = {grapevine: [], "serf": []}
        for program in [grapevine, "serf"] * rounds:
            with tempfile.TemporaryDirectory() as name:
                directory = Path(name)
                subprocess.run([grapevine, "key", "generate", directory / "key"], check=True, capture_output=True)
                (directory / f"zones{count - 1}").mkdir()
                (directory / f"zones{count - 1}/corp.example.zone").write_text(ZONE)
                times[program].append(measure(program, count, directory))
        ours, theirs = map(statistics.median, times.values())
        print(f"| {count} | {ours:.2f} | {theirs:.2f} | {ours / theirs:.2f} |")
        print(*(" ".join(f"{time:.2f}" for time in all) for all in times.values()), sep=" beside ", file=sys.stderr)


if __name__ == "__main__":
    if len(sys.argv) < 2 or not shutil.which("serf"):
        sys.exit(f"{__doc__}\nIt needs Serf (the Debian package serf).")
    if not os.environ.get("IN_NAMESPACE"):
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.argv], {**os.environ, "IN_NAMESPACE": "1"})
    main(os.path.abspath(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) > 2 else 5)
