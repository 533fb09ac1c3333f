"""Compares a cold `cargo install` of this clone with that of a commit: its processor time, and its binary's rate of charges.

    python3 tests/bench/build.py COMMIT

It needs Linux, and takes as long as two release builds and a minute.
The exit code is 1 if the build takes more than 0.7 of the commit's time, or the binary has less than 0.85 of its rate.
"""

import argparse
import contextlib
import itertools
import os
import pathlib
import re
import resource
import selectors
import socket
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
MAX_BUILD_RATIO, MIN_RATE_RATIO = 0.7, 0.85
CONNECTIONS, ROUNDS, ROUND_SECONDS = 32, 50, 0.5
ORDERS = itertools.count()


def install(source, folder):
    """Installs into an empty folder. Returns the binary, and the processor seconds of Cargo and all that it started."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    places = ["--root", folder, "--target-dir", folder / "target"]
    subprocess.run(["cargo", "install", "--locked", "--path", ".", *places], cwd=source, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return folder / "bin/ackdrop", after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


@contextlib.contextmanager
def serving(binary):
    """Yields the process id and the port of a new server."""
    command = [binary, "--http=127.0.0.1:0", "--https=off", "--smtp=off", "--smtps=off"]
    with (
        tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as home,
        subprocess.Popen(command, cwd=home, env={"HOME": home}, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as server,
    ):
        try:
            found = next(filter(None, (re.search(rb"//127\.0\.0\.1:(\d+)", line) for line in server.stdout)), None)
            if not found:
                sys.exit(f"{binary} did not start")
            yield server.pid, int(found[1])
        finally:
            server.terminate()


def processor_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def charge():
    """Returns a request with a key of its own, as in peers/load.rs."""
    order = next(ORDERS)
    form = f"amount=1099&currency=usd&source=tok_visa&metadata[order]={order}"
    return (
        f"POST /v1/charges HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer sk_test_1\r\nidempotency-key: order-{order}\r\n"
        f"content-type: application/x-www-form-urlencoded\r\ncontent-length: {len(form)}\r\n\r\n{form}"
    ).encode()


def is_whole(answer):
    head, end, body = answer.partition(b"\r\n\r\n")
    if end and not head.startswith(b"HTTP/1.1 200"):
        sys.exit(f"a charge failed: {answer}")
    return bool(end) and len(body) >= int(re.search(rb"content-length: (\d+)", head.lower())[1])


def one_round(port):
    """Each connection sends one charge after another. Returns how many were answered, and in how many seconds."""
    with selectors.DefaultSelector() as selector:
        clients = [socket.create_connection(("127.0.0.1", port)) for _ in range(CONNECTIONS)]
        count, begun = 0, time.monotonic()
        for client in clients:
            selector.register(client, selectors.EVENT_READ, bytearray())
            client.sendall(charge())
        while selector.get_map():
            for (client, _, _, answer), _ in selector.select():
                answer += client.recv(65536) or sys.exit("the server closed a connection")
                if not is_whole(answer):
                    continue
                count += 1
                answer.clear()
                if time.monotonic() - begun < ROUND_SECONDS:
                    client.sendall(charge())
                else:
                    selector.unregister(client)
                    client.close()
        return count, time.monotonic() - begun


def charges(old, new):
    """Returns each binary's median rate and processor seconds per charge. In short turns, both meet the same load."""
    with serving(old) as first, serving(new) as second:
        rounds = {first: [], second: []}
        for _, port in rounds:
            one_round(port)
        before = {pid: processor_seconds(pid) for pid, _ in rounds}
        for number in range(ROUNDS):
            for pid, port in (first, second) if number % 2 else (second, first):
                rounds[pid, port].append(one_round(port))
        rates = [statistics.median(count / seconds for count, seconds in own) for own in rounds.values()]
        costs = [(processor_seconds(pid) - before[pid]) / sum(count for count, _ in own) for (pid, _), own in rounds.items()]
    return rates, costs


def compare(old, new):
    """Prints the figures of two results of `install`, and returns whether they meet both bounds."""
    binaries, builds = zip(old, new)
    rates, costs = charges(*binaries)
    print(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    rows = {"build, CPU seconds": builds, "charges a second": rates, "CPU µs per charge": [cost * 1e6 for cost in costs]}
    for name, (before, after) in rows.items():
        print(f"{name:20}{before:8.0f} before {after:8.0f} now   ratio {after / before:.3f}")
    return builds[1] <= builds[0] * MAX_BUILD_RATIO and rates[1] >= rates[0] * MIN_RATE_RATIO


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="the commit to compare with, such as 69eaaedb")
    commit = parser.parse_args().commit
    with tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as name:
        work = pathlib.Path(name)
        archive = subprocess.check_output(["git", "archive", "--prefix=source/", commit], cwd=ROOT)
        subprocess.run(["tar", "-x", "-C", work], input=archive, check=True)
        for source in (work / "source", ROOT):
            subprocess.run(["cargo", "fetch", "--locked"], cwd=source, check=True)
        return int(not compare(install(work / "source", work / "old"), install(ROOT, work / "new")))


if __name__ == "__main__":
    sys.exit(main())
