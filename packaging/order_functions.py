#!/usr/bin/env python3
"""Writes packaging/function-order.ld, which makes the linker put the functions that a node commonly runs next to each other.

    packaging/order_functions.py    after `cargo build --release` and `scripts/setup bench`; takes about three minutes

The kernel maps 64 kB or more around each function that runs, so without that order most of the program is resident. The script runs
nodes under valgrind, in a network namespace. It names the functions by their crates and by prefixes of their sections, without the
hashes, which change with the compiler and the dependencies. An outdated order only costs memory.
"""
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import groupby
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
RELEASE = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve() / "release"
PROGRAM = RELEASE / "grapevine"
ORDER = ROOT / "packaging/function-order.ld"
# Each pattern slows the linker. A shorter prefix replaces two patterns if it adds fewer bytes of unused code than this.
PATTERN_COST = 1000
DEADLINE = 60
# Longer than the interval of each common timer.
IDLE_TIME = 15
ZONE = "$TTL 60\n@ SOA ns h 1 7200 900 604800 60\n@ NS ns\nns A 192.0.2.1\n"
# The tokens of a symbol in Rust's v0 mangling. A crate's hash varies in length, and so do the offsets in back references.
TOKEN = re.compile(r"(?P<variable>Cs|B)[^\W_]*_|[sLG][^\W_]{0,2}_|K[a-z][0-9a-f]+_|(?P<length>[1-9]\d*)_?|.")
# A line of nm: the crate, the symbol, its size, and the name of its section after ".text.". Assembly code has only ".text".
SYMBOL = re.compile(r"/(lib\w+)-\w+\.rlib:[^:]+:([^ |]+) *\|\w+\| +[tTW] +\|[^|]*\|(\w*) *\| *\|\.text\.?(\S*)$", re.MULTILINE)

# A crate, and the parts of a pattern for a section in it.
Function = tuple[str, tuple[str, ...]]


def run(*command: str | Path) -> str:
    """Returns the output of a command that must succeed."""
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def await_answer(port: int, name: str, address: str) -> None:
    """Waits until a node gives this address for a name, or none if it is empty."""
    deadline = time.monotonic() + DEADLINE
    command = ["dig", "@127.0.0.1", "-p", str(port), "+short", "+tries=1", "+time=1", name]
    while subprocess.run(command, check=False, capture_output=True, text=True).stdout.strip() != address:
        if time.monotonic() > deadline:
            sys.exit(f"{name} did not get the address {address} within {DEADLINE} s")
        time.sleep(0.2)


@contextmanager
def node(name: str, port: int, *options: str, settings: str = "", is_profiled: bool = True) -> Iterator[None]:
    """Runs a node until the end of the block. The profile ends before its shutdown."""
    Path(f"{name}.toml").write_text(settings)
    valgrind = ["valgrind", "-q", "--tool=callgrind", "--demangle=no", "--compress-strings=no", "--callgrind-out-file=profile"]
    command = [*(valgrind if is_profiled else []), str(PROGRAM), "serve", "--name", name, "--config", f"{name}.toml", *options]
    command += ["--zones", f"{name}-zones", "--data", name, "--dns", f"127.0.0.1:{port}", "--gossip", f"127.0.0.1:{port + 1}"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
            if is_profiled:
                time.sleep(IDLE_TIME)
                run("vgdb", f"--pid={process.pid}", "dump")
        finally:
            process.terminate()


def write_zone(name: str, origin: str, hosts: int) -> None:
    """Writes a zone file into the directory of a node."""
    Path(f"{name}-zones").mkdir(exist_ok=True)
    records = "".join(f"h{n} A 192.0.2.2\n" for n in range(hosts))
    Path(f"{name}-zones/{origin}.zone").write_text(f"$ORIGIN {origin}.\n{ZONE}{records}")


def first_start() -> None:
    """The first start of an authoritative server"""
    write_zone("one", "example.test", 1000)
    with node("one", 5300, settings="[dns]\nminimal-responses = true\n"):
        await_answer(5300, "h1.example.test", "192.0.2.2")
        await_answer(5300, "missing.example.test", "")


def forwarding() -> None:
    """A restart as a forwarding resolver with a blocklist"""
    write_zone("upstream", "example.net", 1)
    Path("list").write_text("".join(f"||h{n}.example.net^\n" for n in range(100_000)))
    with node("upstream", 5310, is_profiled=False), node("one", 5300, settings='[resolver]\nupstreams = ["127.0.0.1:5310"]\n'):
        await_answer(5300, "h0.example.net", "192.0.2.2")
        run(PROGRAM, "blocklist", "add", "ads", Path("list").resolve(), "--control", "one")
        await_answer(5300, "h0.example.net", "")


def cluster() -> None:
    """Many zones, another member, and edits on both"""
    for number in range(300):
        write_zone("one", f"zone{number}.test", 1)
    with node("one", 5300), node("two", 5320, "--join", "127.0.0.1:5301", is_profiled=False):
        await_answer(5320, "h0.zone299.test", "192.0.2.2")
        for name, other in [("one", 5320), ("two", 5300)]:
            run(PROGRAM, "record", "add", "example.test", name, "A", "192.0.2.3", "--control", name)
            await_answer(other, f"{name}.example.test", "192.0.2.3")
        run(PROGRAM, "status", "--control", "one")


WORKLOADS: list[Callable[[], None]] = [first_start, forwarding, cluster]


def pattern_of(symbol: str) -> tuple[str, ...]:
    """Splits a symbol after each identifier, and replaces hashes and back references with wildcards."""
    parts, position = [""], 0
    while token := TOKEN.match(symbol, position):
        position = token.end() + int(token["length"] or 0)
        parts[-1] += f"{token['variable']}*_" if token["variable"] else symbol[token.start() : position]
        if token["length"]:
            parts.append("")
    return tuple(filter(None, parts))


def read_functions() -> tuple[dict[str, list[Function]], dict[Function, int]]:
    """Returns the functions of each symbol in the program, and their sizes.

    Several crates can have a copy of a symbol. The compiler merges equal functions, so a symbol can be in the section of another one.
    """
    sections: defaultdict[str, dict[tuple[str, str], int]] = defaultdict(dict)
    standard_library = Path(run("rustc", "--print", "target-libdir").strip())
    libraries = [*RELEASE.glob("build/*/*/out/*.rlib"), *standard_library.glob("*.rlib")]
    for crate, symbol, size, section in SYMBOL.findall(run("nm", "-A", "--defined-only", "--format=sysv", *libraries)):
        sections[symbol][crate, section] = int(size or "0", 16)
    symbols = re.findall(r"^\w+ [tT] (\S+)$", run("nm", PROGRAM), re.MULTILINE)
    # The others are only for tests and macros.
    linked = {crate for symbol in symbols if len(sections[symbol]) == 1 for crate, _ in sections[symbol]}
    present = {key: size for symbol in symbols for key, size in sections[symbol].items() if key[0] in linked}
    function_of = {(crate, section): (crate, pattern_of(section)) for crate, section in present}
    sizes: defaultdict[Function, int] = defaultdict(int)
    for key, size in present.items():
        sizes[function_of[key]] += size
    return {symbol: [function_of[key] for key in sections[symbol] if key in present] for symbol in symbols}, sizes


def cover(names: list[tuple[tuple[str, ...], int | None]], depth: int = 0) -> tuple[int, list[str]]:
    """Returns the cheapest prefixes that match all used names, after their cost.

    The names are sorted, and share `depth` parts. Each comes with its size if it is unused.
    """
    if all(size is not None for _, size in names):
        return 0, []
    whole = PATTERN_COST + sum(size or 0 for _, size in names), ["".join(names[0][0][:depth])]
    if whole[0] == PATTERN_COST or any(len(parts) == depth for parts, _ in names):
        return whole
    groups = [cover(list(group), depth + 1) for _, group in groupby(names, lambda name: name[0][depth])]
    return min(whole, (sum(cost for cost, _ in groups), [prefix for _, prefixes in groups for prefix in prefixes]))


def place(used: set[Function], unplaced: dict[Function, int]) -> Iterator[str]:
    """Yields the lines that place the used functions, and removes what they match from `unplaced`."""
    for crate in sorted({crate for crate, _ in used}):
        assembly = (crate, ())
        if assembly in used and unplaced.pop(assembly, None) is not None:
            yield f"*/{crate}-*.rlib:*(.text)"
        own = [function for function in unplaced if function[0] == crate and function != assembly]
        names = [(function[1], None if function in used else unplaced[function]) for function in own]
        prefixes = tuple(cover(sorted(names, key=lambda name: name[0]))[1])
        if prefixes:
            yield from [f"*/{crate}-*.rlib:*(", *(f".text.{prefix}*" for prefix in prefixes), ")"]
        for function in own:
            if "".join(function[1]).startswith(prefixes):
                del unplaced[function]


def main() -> None:
    """Profiles each workload, and appends the functions that the earlier ones did not need."""
    if sys.argv[1:] != ["--isolated"]:
        if sys.argv[1:] or not PROGRAM.exists():
            sys.exit(__doc__)
        os.execvp("unshare", ["unshare", "--net", "--map-root-user", sys.executable, __file__, "--isolated"])
    run("ip", "link", "set", "lo", "up")
    functions, unplaced = read_functions()
    # The functions that are marked as cold have other section names. They are few.
    lines = ["/* Generated by packaging/order_functions.py. */", "SECTIONS { .text.hot : {", "*(.text.unlikely.*)"]
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        for workload in WORKLOADS:
            workload()
            symbols = re.findall(r"^fn=([^'\n]+)", Path("profile.1").read_text(), re.MULTILINE)
            before = sum(unplaced.values())
            used = {function for symbol in symbols for function in functions.get(symbol, [])}
            lines += [f"/* {workload.__doc__} */", *place(used, unplaced)]
            print(f"{workload.__doc__}: {(before - sum(unplaced.values())) / 1e6:.1f} MB")
    ORDER.write_text("\n".join([*lines, "} } INSERT BEFORE .text;", ""]))


if __name__ == "__main__":
    main()
