"""Runs both tools against one ackdrop each, and holds its log and its counts against what the workers ran. Then runs the
examples of the manual and of the packages' README.

    drive.py FOLDER

FOLDER is where the tools and the packages were installed.
"""

import collections
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

import runner
from unfired import unfired

HERE = pathlib.Path(__file__).parent
ROOT = HERE.resolve().parents[2]
WORKERS, TESTS = (8, 240) if runner.IS_FULL else (4, 80)
# What a test leaves behind: attempts by operation, outcome and fate.
CHARGE = {("charges.create", "accepted", "withheld(close)"): 1, ("charges.create", "replayed", "answered"): 1}
MAIL = {("messages.send", "accepted", "withheld(close)"): 1}
# How the log tells an attempt: `~w1 stripe charges.create key=order-17 accepted withheld(close) fault=f1`.
ATTEMPT = re.compile(r"(?:~(\S+) )?(?:stripe|smtp) (\S+) .*?(accepted|replayed|refused|read|failed|incomplete) (\S+)")


def run_pytest(made, url):
    """Runs the tests, and returns how many of each kind each worker ran."""
    command = [made / "pytest" / "bin" / "python", "-m", "pytest", "-n", str(WORKERS), "-v", "-p", "no:cacheprovider", "test_receipts.py"]
    said = run(command, HERE / "pytest", url, ORDERS=str(TESTS // 2))
    ran = collections.defaultdict(collections.Counter)
    for worker, kind in re.findall(r"\[(gw\d+)\].* PASSED \S*::test_a_(retry|mail)_", said):
        ran[worker]["charge" if kind == "retry" else "mail"] += 1
    check(len(ran) == WORKERS, f"not all workers ran tests: {ran}")
    return list(ran.values())


def run_vitest(made, url):
    """The same; vitest starts a worker for each file, and all are there at the same time."""
    for file in range(WORKERS):
        shutil.copy(HERE / "vitest" / "receipts.test.ts", made / "vitest" / f"receipts-{file}.test.ts")
    said = run(["npm", "test", "--silent", "--", "--testTimeout=60000"], made / "vitest", url, ORDERS=str(TESTS // WORKERS // 2), NO_COLOR="1")
    check(re.search(rf"Tests +{TESTS} passed \({TESTS}\)", said), f"not all tests passed: {said}")
    return [collections.Counter(charge=TESTS // WORKERS // 2, mail=TESTS // WORKERS // 2)] * WORKERS


def run(command, folder, url, **env):
    env = {**os.environ, "ACKDROP_URL": url, "PYTHONDONTWRITEBYTECODE": "1", **env}
    ended = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=300, check=False)
    check(ended.returncode == 0, ended.stdout[-4000:] + ended.stderr[-2000:])
    return ended.stdout


def get(url, path):
    with urllib.request.urlopen(url + path, timeout=30) as answer:
        return json.load(answer)


def check(holds, why):
    if not holds:
        raise AssertionError(why)


def logged(log):
    """Counts the attempts of each scope in the log, which no reset forgets."""
    attempts = collections.defaultdict(collections.Counter)
    for line in log.read_text().splitlines():
        message = json.loads(line)["fields"]["message"]
        if found := ATTEMPT.match(message):
            scope, *what = found.groups()
            attempts[scope or "default"][tuple(what)] += 1
    return attempts


def expect(ran):
    """Says what a worker that ran so many charges and mails has made."""
    charges = {what: n * ran["charge"] for what, n in CHARGE.items()}
    mails = {what: n * ran["mail"] for what, n in MAIL.items()}
    return collections.Counter(charges | mails)


def sums_up(url, scopes):
    """Checks that each scope holds what its last test did, and that the total is the sum of all."""
    each = {scope: get(url, f"/_stats?scope={scope}") for scope in scopes}
    for scope, stats in each.items():
        check(stats["effects"] in ({"charge": 1}, {"message": 1, "recipient": 1}), f"{scope} holds {stats['effects']}")
    total = get(url, "/_stats")
    for part in ("total", "effects"):
        numbers = [{name: n for name, n in stats[part].items() if isinstance(n, int)} for stats in (total, *each.values())]
        whole, *parts = map(collections.Counter, numbers)
        check(+whole == sum(parts, collections.Counter()), f"{part} {whole} is not the sum of {parts}")


def tool(name, run_tests, made):
    """Runs one tool against a suite of its own; yields each check's name and what is wrong, if anything."""
    # Every ACKDROP_… is a setting of it, and it refuses those that it does not know.
    env = {key: value for key, value in os.environ.items() if not key.startswith("ACKDROP_")}
    listen = ["--http", "127.0.0.1:0", "--smtp", "127.0.0.1:0", "--https", "off", "--smtps", "off", "--log", "json"]
    log = made / f"{name}.log"
    with log.open("w") as stderr:
        suite = subprocess.Popen([made / "ackdrop", "serve", *listen], stdout=subprocess.PIPE, stderr=stderr, text=True, env=env)
    try:
        url = next(line.split()[1] for line in suite.stdout if line.split()[0] == "http")
        ran = run_tests(made, url)
        tests = [sum(kinds.values()) for kinds in ran]
        yield f"{name}: {TESTS} tests by {len(ran)} workers pass", sum(tests) != TESTS and ran
        scopes = [world["scope"] for world in get(url, "/_scopes")["scopes"] if world["received"]]
        yield f"{name}: each worker has a scope of its own", len(scopes) != len(ran) and scopes
        other = run([made / "pytest" / "bin" / "python", "-c", "from ackdrop import Ackdrop; print(Ackdrop().url)"], made, url)
        yield f"{name}: tests of another folder have others", other.strip().rpartition("~")[2] in scopes and other
        resets = [get(url, f"/_stats?scope={scope}")["generation"] for scope in scopes]
        yield f"{name}: each scope was reset by its own tests", sorted(resets) != sorted(tests) and resets
        sums_up(url, scopes)
        yield f"{name}: the total is the sum of its scopes", None
    finally:
        suite.terminate()
        suite.wait(10)
    attempts = logged(log)
    yield f"{name}: no scope but the workers' was met", set(attempts) != set(scopes) and sorted(attempts)
    made_there = sorted(sorted(counts.items()) for counts in attempts.values())
    yield f"{name}: each scope has what the tests of one worker did", made_there != sorted(sorted(expect(kinds).items()) for kinds in ran) and made_there


def versions(made):
    """Checks the commands that the packages bring."""
    wanted = subprocess.run([made / "ackdrop", "--version"], capture_output=True, text=True, check=True).stdout
    for command in (made / "pytest" / "bin" / "ackdrop", made / "vitest" / "node_modules" / ".bin" / "ackdrop"):
        told = subprocess.run([command, "--version"], capture_output=True, text=True, check=False).stdout
        yield f"the command of {command.relative_to(made).parts[0]}'s package is this ackdrop", told != wanted and told
    others = [file.name for file in (made / "packages").iterdir() if f"-{wanted.split()[1]}" not in file.name]
    yield "the packages have its version", others


def workers(name, made):
    """Runs tests without a suite, and checks that their workers start one, share it, and leave nothing behind, whoever is killed."""
    seen = made / f"{name}.seen"
    if name == "pytest":
        command, folder = [made / "pytest" / "bin" / "python", "-m", "pytest", "-n", str(WORKERS), "-p", "no:cacheprovider", "test_workers.py"], HERE / "pytest"
    else:
        folder = made / "vitest"
        files = [f"workers-{file}.mjs" for file in range(WORKERS)]
        for file in files:
            shutil.copy(HERE / "node" / "workers.mjs", folder / file)
        command = ["node", "--test", "--test-reporter=tap", f"--test-concurrency={WORKERS}", *files]
    env = {key: value for key, value in os.environ.items() if not key.startswith("ACKDROP_")} | {"SEEN": seen, "PYTHONDONTWRITEBYTECODE": "1"}

    ended = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=120, check=False)
    yield f"{name}: only the worker that was killed fails", not re.search(r"\b1 failed, 16 passed|# fail 1\n", ended.stdout) and ended.stdout[-4000:]
    urls = set(seen.read_text().split())
    suites = {url.partition("~")[0] for url in urls}
    yield f"{name}: the workers share one suite, each in its own scope", (len(suites) != 1 or len(urls) < WORKERS) and urls
    yield f"{name}: it ends after the last worker", left(made)

    seen.unlink()
    killed = subprocess.Popen(command, cwd=folder, env=env | {"PAUSE": "60"}, stdout=subprocess.DEVNULL, start_new_session=True)
    wait(lambda: seen.exists() and len(seen.read_text().split()) >= 4)
    yield f"{name}: the suite is there while they work", not running(made) and "it is not"
    os.killpg(killed.pid, signal.SIGKILL)
    killed.wait()
    yield f"{name}: it ends if all workers are killed", left(made)


def examples(page, made, seen):
    """Runs the page's Python and JavaScript blocks as printed. The first line of each is a comment with its file name.

    `seen` has the results of the blocks that other pages print too.
    """
    runners = {
        ".py": [made / "pytest" / "bin" / "python", "-m", "pytest", "-p", "no:cacheprovider"],
        ".js": [made / "vitest" / "node_modules" / ".bin" / "vitest", "run", "--testTimeout=60000"],
        ".mjs": ["node", "--test", "--test-reporter=tap"],
    }
    env = {key: value for key, value in os.environ.items() if not key.startswith("ACKDROP_")} | {"NO_COLOR": "1"}
    # Below the folder of vitest, Node finds the installed packages.
    folder = pathlib.Path(tempfile.mkdtemp(prefix="examples-", dir=made / "vitest"))
    blocks = re.findall(r"^```(?:python|js)\n(.*?)^```$", (ROOT / page).read_text(), re.M | re.S)
    files = [folder / block.partition("\n")[0].lstrip("#/ ") for block in blocks]
    check(sorted(file.suffix for file in files) == sorted(runners), f"not one named example for each runner: {files}")
    for file, block in zip(files, blocks, strict=True):
        yield f"{page}: {file.name} is strict", not re.search(r"strict(=True|: true)", block) and block
        if block not in seen:
            file.write_text(block)
            command = [*runners[file.suffix], file.name]
            seen[block] = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=120, check=False)
        ended = seen[block]
        passed = ended.returncode == 0 and re.search(r"\b1 passed|# pass 1\n", ended.stdout)
        yield f"{page}: {file.name} passes as printed", not passed and f"exit code {ended.returncode}\n{ended.stdout}{ended.stderr}"
    yield f"{page}: the examples leave no server behind", left(made)


def running(made):
    """Lists the suites that the packages started."""
    return subprocess.run(["pgrep", "-af", f"^{made}/.*/ackdrop serve"], capture_output=True, text=True, check=False).stdout


def left(made):
    wait(lambda: not running(made))
    return running(made)


def wait(holds):
    until = time.monotonic() + 60
    while not holds() and time.monotonic() < until:
        time.sleep(0.05)


def main(made):
    runs = [("packages", versions(made))]
    runs += [("pytest", tool("pytest", run_pytest, made)), ("vitest", tool("vitest", run_vitest, made))]
    runs += [(name, workers(name, made)) for name in ("pytest", "node:test")]
    runs += [("unfired rules", unfired(made))]
    seen = {}
    runs += [(page, examples(page, made, seen)) for page in ("docs/testing.md", "src/packages/README.md")]
    for name, checks in runs:
        try:
            for what, wrong in checks:
                runner.report(what, not wrong, wrong)
        except (AssertionError, OSError, subprocess.SubprocessError) as error:
            runner.report(name, False, error)
    runner.finish()


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
