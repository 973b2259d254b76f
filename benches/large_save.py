#!/usr/bin/env python3
"""Measures a save that changes every address of a large zone, beside the time to load that file: large_save.py PROGRAM [NAMES [RUNS]].

The file is saved once with its marker, as an editor does, and once without it, as a generator does.
"""
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

PORT = 25353
DEADLINE = 300
QUERY = b"\0\1\0\0\0\1\0\0\0\0\0\0\x08h0000000\x05large\x04test\0\0\1\0\1"


def await_answer(address: str) -> tuple[float, float]:
    """Returns the time until the first name has this address, and the longest time without any answer."""
    began = last = time.monotonic()
    gap = 0.0
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(0.01)
        while time.monotonic() < began + DEADLINE:
            client.sendto(QUERY, ("127.0.0.1", PORT))
            try:
                response = client.recv(512)
            except TimeoutError:
                continue
            gap, last = max(gap, time.monotonic() - last), time.monotonic()
            if b"\0\4" + socket.inet_aton(address) in response:
                return last - began, gap
            time.sleep(0.005)
    sys.exit(f"{address} was not served within {DEADLINE} s")


def measure(program: str, names: int, keeps_marker: bool, home: Path) -> tuple[float, float, float, float]:
    """Returns the time to load, the time to serve the save, their ratio, and the longest gap during the save."""
    file = home / "zones/large.test.zone"
    file.parent.mkdir()
    hosts = "".join(f"h{n:07} A 10.{n >> 16}.{n >> 8 & 255}.{n & 255}\n" for n in range(names))
    text = f"$TTL 60\n@ SOA ns.test. hm 1 7200 900 604800 60\n@ NS ns.test.\n{hosts}"
    file.write_text(text)
    # A node waits for a large file that was written a moment ago.
    time.sleep(1)
    command = [program, "serve", "--zones", "zones", "--data", "data", "--dns", f"127.0.0.1:{PORT}", "--workers", "1"]
    with subprocess.Popen(command, cwd=home, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as node:
        try:
            load, _ = await_answer("10.0.0.0")
            while node.poll() is None and not file.read_text().startswith("; grapevine:"):
                time.sleep(1)
            (home / "new").write_text((file.read_text() if keeps_marker else text).replace(" A 10.", " A 11."))
            (home / "new").rename(file)
            save, gap = await_answer("11.0.0.0")
        finally:
            node.kill()
    return load, save, save / load, gap


def main(program: str, names: str = "1000000", runs: str = "5") -> None:
    """Prints the median and the range of each figure."""
    for kind, keeps_marker in [("with marker", True), ("without marker", False)]:
        results = []
        for _ in range(int(runs)):
            with tempfile.TemporaryDirectory() as home:
                results.append(measure(str(Path(program).resolve()), int(names), keeps_marker, Path(home)))
        for title, values in zip(["load, s", "save, s", "ratio", "longest gap, s"], zip(*results)):
            print(f"{kind}, {title}: {statistics.median(values):.2f} [{min(values):.2f}–{max(values):.2f}]")


if __name__ == "__main__":
    main(*sys.argv[1:])
