"""Runs the recorder, which is a unit test, on the labelled programs and workflows, and compresses what it writes."""

import contextlib
import gzip
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile

import catalog
import lab
import postgres
import verdicts
from ports import free_port
from runner import in_parallel
from serving import Ackdrop

HERE = pathlib.Path(__file__).resolve().parent
PROGRAMS = HERE.parent / "verdicts/programs"
SQL_PROGRAM = HERE / "insert_retried.py"
APP_PROGRAM = HERE / "guard_in_memory.py"
CHECKOUT_PROGRAM = HERE / "two_welcomes.py"
CHECKOUT_SCENARIOS = [
    "reversed",
    "together",
    "overtaken",
    "old-event-again",
    "old-event-late",
    "renewal-late",
    "return-again",
    "no-return",
    "no-webhook",
    "second-event",
    "webhook-again",
]
PROGRAMS_AT_ONCE = 3
# A workflow that has no recording yet gets these scenarios. One that has a recording keeps its own.
NEW_SCENARIOS = ["no-answer", "redelivered-later"]


def build_recorder():
    command = ["cargo", "test", "--locked", "--lib", "--no-run", "--message-format=json"]
    messages = map(json.loads, subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines())
    program = next(message["executable"] for message in messages if message.get("executable"))
    return [program, "the_replay_of_a_recording", "--nocapture"]


def save(name, value):
    text = json.dumps(value, separators=(",", ":"))
    (HERE / f"{name}.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


def record_program(recorder, program):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        output, seed = pathlib.Path(folder, "recording.json"), pathlib.Path(folder, "empty.toml")
        # With a seed, the drill starts a server of its own.
        seed.touch()
        server, env = ["--seed", str(seed)], {"CASE_DIR": folder}
        if program == SQL_PROGRAM:
            upstream, port = stack.enter_context(postgres.running()), free_port()
            postgres.sql(upstream, "CREATE TABLE invoices (order_id text, amount int)")
            relay = f"database=127.0.0.1:{port},postgres://127.0.0.1:{upstream}"
            server = ["--url", stack.enter_context(Ackdrop("--relay", relay)).url]
            env["DATABASE"] = f"host=127.0.0.1 port={port} user=postgres sslmode=disable gssencmode=disable"
        command = [sys.executable, "-B", str(program)]
        target = ["--", *command, "{run}"]
        if program == APP_PROGRAM:
            port, database = free_port(), pathlib.Path(folder, "empty.db")
            database.touch()
            target = [f"http://127.0.0.1:{port}/{{run}}", "--app", shlex.join([*command, str(port)])]
            target += ["--database", f"sqlite:{database}", "--only", "redelivered-later", "--only", "restarted"]
        if program == CHECKOUT_PROGRAM:
            port = str(free_port())
            target = [f"http://127.0.0.1:{port}/webhook", "--stripe-checkout", "--app", shlex.join([*command, port])]
            target += ["--setup", shlex.join([*command, port, "{run}"]), "--quiet=1s"]
            target += [f"--only={scenario}" for scenario in CHECKOUT_SCENARIOS]
        jobs = {str(output): [*server, *target]}
        subprocess.run(recorder, env=os.environ | env | {"RECORD_JOBS": json.dumps(jobs)}, check=True)
        save(f"programs/{program.stem}", json.loads(output.read_text()))


def workflow_arguments(file):
    recording = HERE / "workflows" / f"{file}.gz"
    scenarios = json.loads(gzip.decompress(recording.read_bytes()))["only"] if recording.exists() else NEW_SCENARIOS
    only = [f"--only={scenario}" for scenario in scenarios]
    return [file, *verdicts.TRUTH[file].get("with", []), "--n8n=2.41.1", "--credentials=credentials.json", *only]


def record_workflows(recorder, binary, installed, files):
    with lab.Lab(binary, None, None) as servers, tempfile.TemporaryDirectory() as folder:
        jobs = {f"{folder}/recorded-{file}": workflow_arguments(file) for file in files}
        env = verdicts.Verdicts(servers, installed, folder).env | {"RECORD_JOBS": json.dumps(jobs), "RECORD_CATALOG": folder}
        subprocess.run(recorder, cwd=verdicts.CASES, env=env, check=True)

        def read(name):
            return json.loads(pathlib.Path(folder, name).read_text())

        for file in files:
            save(f"workflows/{file.removesuffix('.json')}", read(f"recorded-{file}"))
        save("catalog", catalog.trimmed(read("nodes.json"), read("credentials.json")))


def main():
    binary, installed, *names = sys.argv[1:]
    paths = [*sorted(PROGRAMS.glob("*.py")), SQL_PROGRAM, APP_PROGRAM, CHECKOUT_PROGRAM]
    programs = {program.stem: program for program in paths if program.stem != "shop"}
    workflows = {file.removesuffix(".json"): file for file in verdicts.TRUTH}
    known = [*programs, *workflows]
    if unknown := set(names) - set(known):
        sys.exit(f"no such program or workflow: {', '.join(sorted(unknown))}. There are: {', '.join(known)}")
    recorder = build_recorder()
    chosen = [program for name, program in programs.items() if name in (names or known)]
    in_parallel(lambda program: record_program(recorder, program), chosen, PROGRAMS_AT_ONCE)
    if files := [file for name, file in workflows.items() if name in (names or known)]:
        record_workflows(recorder, binary, installed, files)


if __name__ == "__main__":
    main()
