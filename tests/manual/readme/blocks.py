"""Runs the blocks of shell of each page, in order, and compares what they print.

A block ```sh is run; the block ```text right behind it is what it prints, where `…` stands for anything within a line and a line of `…`
alone for any lines. In a block without one, every command must succeed. A comment right before a block says otherwise:

  <!-- background -->      it goes on while the rest runs; the page goes on when GET /_ready says so
  <!-- background until WORDS -->  the same, and the page goes on when it has printed a line with these words
  <!-- instead until WORDS -->     the same, in place of the latest block that goes on
  <!-- with NAME: … -->    the rest of the comment applies with --variant NAME; otherwise the block is not run
  <!-- end -->             ends what runs in the background, before the block
  <!-- file: NAME -->      the block is saved as this file
  <!-- patch: NAME -->     the block is a diff whose parts, with `@@` between them, are applied to this file
  <!-- not run: why -->    it is not run, and the test says so

Steps of a block ```yaml that are `run: …` are run as GitHub's runner would, each by `bash -e`, after its service has been started.
"""

import argparse
import os
import pathlib
import re
import signal
import subprocess
import threading

import runner

# The pages' commands run as a user's do, without the harness on their path.
os.environ.pop("PYTHONPATH")


def blocks(page):
    """Yields (directive, language, text, line) for each fenced block; a block right behind another has the directive `behind`."""
    directive, fence, text = "", None, []
    for number, line in enumerate(page.splitlines(), 1):
        if fence is not None:
            if line.strip() == "```":
                yield directive, fence, "\n".join(text), start
                directive, fence = "behind", None
            else:
                text.append(line)
        elif line.startswith("```"):
            fence, text, start = line[3:].strip(), [], number
        elif match := re.fullmatch(r"<!-- (.*) -->", line.strip()):
            directive = match[1]
        elif line.strip():
            directive = ""


def matches(wanted, got):
    """Compares line by line; the whole of what is wanted must be there, in order and nothing between."""
    pattern = []
    for line in wanted.strip().splitlines():
        if line.strip() == "…":
            pattern.append("(?:.*\n)*?")
        else:
            pattern.append(".*".join(re.escape(part) for part in line.rstrip().split("…")) + " *\n")
    return re.fullmatch("".join(pattern), got.strip() + "\n")


def shell(text, *options):
    done = subprocess.run(["bash", *options, "-c", text], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
    return done.returncode, done.stdout


def case(name, problem):
    runner.report(name, not problem, f"\n{problem}")


def ready():
    """Waits until the suite on its usual port says that it is ready."""
    return subprocess.run(["ackdrop", "ready", "--timeout", "60s"], stdout=subprocess.DEVNULL, check=False).returncode == 0


def begin(text, words):
    """Starts what goes on in the background, and tells whether it has become ready."""
    process = subprocess.Popen(["bash", "-c", text], start_new_session=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    if not words:
        return process, ready()
    said = any(words in line for line in process.stdout)
    threading.Thread(target=process.stdout.read, daemon=True).start()
    return process, said


def stop(processes):
    """Ends what runs in the background, the last one first."""
    while processes:
        process = processes.pop()
        os.killpg(process.pid, signal.SIGTERM)
        process.wait(timeout=30)


def job(text):
    """Runs a workflow's job: its service as the container it names, then its steps."""
    ports = re.findall(r"^\s+- (\d+:\d+)$", text, re.M)
    image = re.search(r"image: (\S+)", text)[1]
    publish = [option for port in ports for option in ("-p", f"127.0.0.1:{port}")]
    service = subprocess.check_output(["docker", "run", "-d", "--rm", *publish, image], text=True).strip()
    try:
        if not ready():
            return "its service does not become ready"
        for step in re.findall(r"- run: (?:\|\n((?:\s{10,}.*\n?)+)|(.*))", text):
            command = (step[0] or step[1]).replace("${{ job.services.ackdrop.id }}", service)
            status, said = shell(command, "-e")
            if status:
                return f"step `{command.strip()}` ended with {status}\n{said}"
    finally:
        subprocess.run(["docker", "rm", "-f", service], stdout=subprocess.DEVNULL, check=False)
    return None


def patch(file, diff):
    """Edits a file as a reader would, and returns the problem if there is one."""
    text = file.read_text()
    for part in diff.split("\n@@\n"):
        old, new = ("".join(line[1:] + "\n" for line in part.splitlines() if line[:1] != other) for other in "+-")
        if text.count(old) != 1:
            return f"{file} does not have these lines once:\n{old}"
        text = text.replace(old, new)
    file.write_text(text)
    return None


def run(path, variant, background):
    """Runs one page, and adds what it starts to `background`."""
    with open(path, encoding="utf-8") as page:
        found = list(blocks(page.read()))
    for index, (directive, language, text, line) in enumerate(found):
        name = f"{os.path.relpath(path)}:{line}: {text.splitlines()[0] if text else ''}"
        if match := re.fullmatch(r"with (\w+): (.*)", directive):
            if match[1] != variant:
                continue
            directive = match[2]
        if directive.startswith("not run"):
            print(f"     {name} ({directive})")
            continue
        if directive.startswith("instead"):
            stop([background.pop()])
            directive = directive.replace("instead", "background", 1)
        if directive == "end":
            stop(background)
        if directive.startswith("file: "):
            pathlib.Path(directive.removeprefix("file: ")).write_text(text + "\n")
        if directive.startswith("patch: "):
            case(name, patch(pathlib.Path(directive.removeprefix("patch: ")), text))
        if language == "yaml" and "run:" in text:
            stop(background)
            case(name, job(text))
        if language != "sh":
            continue
        if directive.startswith("background"):
            process, is_ready = begin(text, directive.removeprefix("background until ") if " until " in directive else "")
            background.append(process)
            case(name, None if is_ready else "it does not become ready")
            continue
        behind = found[index + 1] if index + 1 < len(found) else None
        has_output = behind and behind[:2] == ("behind", "text")
        status, said = shell(text) if has_output else shell(text, "-e")
        problem = None
        if has_output:
            if not matches(behind[2], said):
                problem = f"--- the page says\n{behind[2]}\n--- it printed\n{said}"
        elif status:
            problem = f"it ended with {status}\n{said}"
        case(name, problem)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--variant")
    parser.add_argument("--may-be-empty", action="store_true", help="pass although no block is run")
    parser.add_argument("paths", nargs="+")
    options = parser.parse_args()
    for path in options.paths:
        background = []
        try:
            run(path, options.variant, background)
        finally:
            stop(background)
    runner.finish(options.may_be_empty)


main()
