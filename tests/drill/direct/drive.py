"""Runs the clients with and without ackdrop, and prints a line for each case. `run` starts it inside the namespace."""

import itertools
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import network
import runner
from runner import IS_FULL

os.umask(0o022)
HERE = Path(__file__).resolve().parent
WORK = Path(os.environ["WORK"])
BIN = os.path.realpath(os.environ["SUITE_BIN"])
SERVER = "http://127.0.0.1:8090"
URL = "https://api.shop.example/orders"
PYTHON = [sys.executable, str(WORK / "client.py")]
NODE = [os.path.realpath(shutil.which("node")), str(WORK / "client.mjs")]
GO = [os.environ["GO_CLIENT"], URL]
ENV = {"PATH": os.environ["PATH"], "NODE_EXTRA_CA_CERTS": str(WORK / "real.pem")}

# A user namespace has no second user. There, the closest thing is a process without capabilities.
HAS_USERS = Path("/proc/self/uid_map").read_text().split()[2] != "1"
NOBODY = ["setpriv", *(["--reuid=65534", "--regid=65534", "--clear-groups"] if HAS_USERS else ["--bounding-set=-all"])]
USERS = [("nobody", NOBODY), ("root", ())]

PYTHON_CLIENTS = """http_client urllib3 httplib2 httpx_no_env httpx_transport httpx_uvloop aiohttp aiohttp_aiodns aiohttp_uvloop
    gmail hubspot twilio_async mcp subprocess_run subprocess_asyncio subprocess_uvloop posix_spawn""".split()  # noqa: SIM905
NODE_CLIENTS = """fetch_parallel fetch_dispatcher undici5_request undici5_fetch undici6_request undici6_fetch undici7_request
    undici7_fetch undici_allow_h2 http_get https https_keep_alive https_own_ca https_own_connection https_over_socket
    https_proxy_agent mcp spawn fork exec spawn_sync exec_sync exec_file_sync""".split()  # noqa: SIM905
LANGUAGES = [("Python", PYTHON, PYTHON_CLIENTS), ("Node", NODE, NODE_CLIENTS)]
# The usual run has every client as nobody, and these as root and without ackdrop.
SAMPLES = [("Python", PYTHON, ["urllib3", "aiohttp", "gmail"]), ("Node", NODE, ["fetch_parallel", "http_get", "spawn"])]
SAMPLES = LANGUAGES if IS_FULL else SAMPLES

numbers = itertools.count()


def case(what, is_right, *detail):
    runner.report(what, is_right, detail)


def run(command, **variables):
    """Runs a command with a home folder of its own, so that no two calls of ackdrop share their files."""
    home = Path(tempfile.mkdtemp(dir=WORK))
    home.chmod(0o777)
    env = {**ENV, "HOME": str(home), "TMPDIR": str(home), **variables}
    return subprocess.run(command, env=env, cwd=home, capture_output=True, text=True, timeout=120)


def in_parallel(function, rows):
    """Calls the function with the arguments in each row."""
    with ThreadPoolExecutor(3) as pool:
        return list(pool.map(lambda row: function(*row), rows))


def under_env(command, flags=("--block-direct",), user=(), **variables):
    """Returns the lines that a command prints under `ackdrop env`, and the number of requests in its scope."""
    scope = f"test{next(numbers)}"
    done = run([*user, BIN, "env", "--url", SERVER, "--scope", scope, *flags, "--", *command], **variables)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{SERVER}/_stats?scope={scope}") as response:
        received = sum(provider["received"] for provider in json.load(response)["providers"].values())
    return done.stdout.splitlines() or [done.stderr], received


def drill(command, *flags, user=(), scenario="1:no-answer", form=("--json",), **variables):
    """Returns the exit code and the report of a short drill."""
    options = ["--only", scenario, "--quiet", "200ms", *form, *flags]
    done = run([*user, BIN, "drill", *options, "--", "env", "ORDER={run}", *command], **variables)
    return done.returncode, json.loads(done.stdout) if form and done.stdout else done.stdout + done.stderr


def blocked(report):
    return [f"{entry['host']}:{entry['port']}" for entry in report["direct_connections"]["blocked"]]


def requests_of(client):
    return 3 if client == "fetch_parallel" else 1


def check_routed(what, program, clients, user=()):
    result = under_env([*program, *clients], user=user)
    expected = (["ok"] * len(clients), sum(map(requests_of, clients)))
    case(f"{what} counted in the scope: {' '.join(clients)}", result == expected, result)


def check_each_routed(what, program, clients):
    in_parallel(check_routed, [(what, program, [client]) for client in clients])


def test_without_ackdrop_every_client_reaches_the_real_service():
    def check(name, program, clients):
        lines = run([*program, *clients], CHILD_CA=ENV["NODE_EXTRA_CA_CERTS"]).stdout.splitlines()
        # The namespace has no other server, so a call that succeeds was answered by the real one.
        case(f"{name}'s clients reach it", lines == ["ok"] * len(clients), list(zip(clients, lines)))

    in_parallel(check, SAMPLES)
    case("it counts their connections", real.take_count() >= 6)
    smtp = "smtp://smtp.gmail.com:587"
    for name, command in ("Go", GO), ("smtplib", [*PYTHON, f"smtplib@{smtp}"]), ("nodemailer", [*NODE, f"nodemailer@{smtp}"]):
        done = run(command)
        case(f"{name} reaches it", done.returncode == 0 and real.take_count() == 1, done)


def test_clients_are_routed():
    rows = [(f"{name}, as nobody,", *rest, NOBODY) for name, *rest in LANGUAGES]
    rows += [(f"{name}, as root,", *rest) for name, *rest in SAMPLES]
    # The first client of a process sets the dispatcher that all copies of undici share.
    rows += [("Node, as its first call,", NODE, [client]) for client in ("undici6_request", "undici6_fetch")]
    in_parallel(check_routed, rows)


def test_http_is_routed_on_any_port_and_without_dns():
    urls = ["http://api.shop.example/a", "http://api.shop.example:8000/a", "https://api.shop.example:8443/a"]
    urls += ["https://unlisted.example/a"]
    python = ["http_client", "urllib3", "httplib2", "httpx_no_env", "httpx_uvloop", "aiohttp_aiodns"]

    def check(name, program, clients):
        calls = [f"{client}@{url}" for client in clients for url in urls]
        result = under_env([*program, *calls], flags=())
        case(f"{name}, also without --block-direct", result == (["ok"] * len(calls), len(calls)), result)
        lines, _ = under_env([*program, f"{clients[0]}@http://127.0.0.2/a"], flags=())
        case(f"{name} is told when ackdrop refuses a host", "ackdrop refused 127.0.0.2:80: 403" in lines[0], lines)

    in_parallel(check, [("Python", PYTHON, python), ("Node", NODE, ["fetch", "undici6_request", "http_get"])])
    result = under_env([*NODE, "fetch@http://orders:9000/a", "https@https://orders:9000/a"])
    case("Node's https and global fetch, also to a local name", result == (["ok", "ok"], 2), result)


def test_the_proxy_may_have_a_name_or_an_ipv6_address():
    def check(proxy, name, command):
        script = f'HTTPS_PROXY="${{HTTPS_PROXY%@*}}@{proxy}" exec "$@"'
        result = under_env(["sh", "-c", script, "sh", *command])
        case(f"{name}: {proxy}", result == (["ok"], 1), result)

    commands = [("Python", [*PYTHON, "http_client"]), ("Node", [*NODE, "https"])]
    in_parallel(check, [(proxy, *command) for proxy in ("localhost:8090", "[::1]:8091") for command in commands])


def test_local_services_and_other_protocols_stay_direct():
    urls = [f"http://{host}:9000/a" for host in [*network.LOCAL_HOSTS, network.LOCAL_ADDRESS]]
    python, node = ["urllib3", "httpx_no_env", "aiohttp"], ["http_get", "undici6_request", "fetch_dispatcher"]
    for name, program, clients in ("Python", PYTHON, python), ("Node", NODE, node):
        calls = [f"{client}@{url}" for client in clients for url in urls]
        result = under_env([*program, *calls])
        case(f"{name} reaches a local service", result == (["ok"] * len(calls), 0) and local.take_count() >= len(urls), result)
        result = under_env([*program, f"{clients[0]}@http://orders/a"], flags=("--block-direct", "--allow-port", "80"))
        case(f"{name} reaches a local service on an allowed port", result == (["ok"], 0) and local.take_count() == 1, result)
        result = under_env([*program, "tcp@tcp://db.shop.example:5432"])
        case(f"{name} reaches a database", result == (["ok"], 0) and real.take_count() == 1, result)
        more = ["aiohttp_aiodns", "aiohttp_uvloop"] if program is PYTHON else []
        calls = [f"{client}@http://api.shop.example/a" for client in [*clients, *more]]
        result = under_env(["env", "NO_PROXY=.shop.example", *program, *calls], flags=())
        case(f"{name} honours a name in NO_PROXY on a web port", result == (["ok"] * len(calls), 0) and real.take_count(), result)
        entries = {".shop.example": "api.shop.example:8000", "gmail.googleapis.com:8000": "gmail.googleapis.com:8000"}
        entries |= {"127.0.0.0/8": "127.0.0.2:80"}
        calls = [f"{clients[0]}@http://{target}/a" for target in [*entries.values(), "gmail.googleapis.com.example:8000"]]
        for no_proxy, count, routed in (",".join(entries), 4, 1), ("*", 3, 0):
            result = under_env(["env", f"NO_PROXY={no_proxy}", *program, *calls[:count]], flags=())
            case(f"{name} honours NO_PROXY={no_proxy}", result == (["ok"] * count, routed) and real.take_count() == 3, result)


def check_lost_responses(name, program, clients):
    def compare(how):
        # Over TLS, whether Node sees a reset or an end depends on the timing of the session tickets.
        url = URL.replace("https:", "http:") if how == "reset" and name != "Python" else URL
        calls = [f"{'http_get' if client == 'https' and url != URL else client}@{url}" for client in clients]
        fault = f"drop-after-commit; how={how}"
        return how, run([*program, *calls], FAULT=fault).stdout.splitlines(), under_env([*program, *calls], FAULT=fault)[0]

    for how, direct, routed in in_parallel(compare, [["close"], ["reset"], ["hang"]]):
        case(f"{name}: {how}", direct == routed and "ok" not in routed, direct, routed)
    real.take_count()


def test_lost_responses_look_as_they_do_without_the_hook():
    check_lost_responses("Python", PYTHON, ["http_client", "aiohttp", *["httpx_no_env"] * IS_FULL])
    check_lost_responses("Node", NODE, ["https", "fetch"])


def check_blocked(name, program, call, host, port):
    log = WORK / f"blocked{next(numbers)}"
    lines, received = under_env(["env", f"DRILL_BLOCKED_LOG={log}", "NO_PROXY=.own.example", *program, call])
    logged = [json.loads(line) for line in log.read_text().splitlines()] if log.exists() else []
    more = {"http2": True} if call.startswith("http2") else {}
    is_told = f"ackdrop blocked a direct connection to {host}:{port}" in lines[0]
    case(f"{name}: {call}", is_told and logged == [{"host": host, "port": port, **more}] and not received, lines, logged)


def test_hooks_block_and_log_what_they_cannot_route():
    # These names do not resolve, so a DNS query would end in another error.
    rows = [
        ("Python", PYTHON, "smtplib@smtp://smtp.unlisted.example:587", "smtp.unlisted.example", 587),
        ("Python", PYTHON, "tcp@tcp://127.0.0.2:587", "127.0.0.2", 587),
        ("Python", PYTHON, "tcp@tcp://localhost:25", "localhost", 25),
        ("Python", PYTHON, "http_client@https://api.own.example/a", "api.own.example", 443),
        ("Python", PYTHON, "aiohttp_uvloop@https://api.own.example/a", "api.own.example", 443),
        ("Python", PYTHON, "http_client@http://orders/a", "orders", 80),
        ("Node", NODE, "http_get@http://orders/a", "orders", 80),
        ("Node", NODE, "tcp@tcp://smtp.unlisted.example:587", "smtp.unlisted.example", 587),
        ("Node", NODE, "nodemailer@smtp://smtp.gmail.com:587", "smtp.gmail.com", 587),
        ("Node", NODE, "fetch@https://api.own.example/a", "api.own.example", 443),
        ("Node", NODE, "http2", "api.shop.example", 443),
        ("Node", NODE, "http2_allow_http1", "api.shop.example", 443),
    ]
    in_parallel(check_blocked, rows)
    log = WORK / "look-up"
    result = under_env(["env", f"DRILL_BLOCKED_LOG={log}", *PYTHON, "getaddrinfo@smtp://smtp.gmail.com:587"])
    case("a look-up alone is not logged", result == (["ok"], 0) and not log.exists(), result)


def test_the_kernel_blocks_programs_without_a_hook():
    commands = [("Go", GO), ("Python under env -i", ["env", "-i", *PYTHON, "urllib3"])]
    commands.append(("Node under env -i", ["env", "-i", *NODE, "fetch"]))

    def check(name, command, who, user):
        lines, received = under_env(command, user=user)
        case(f"{name}, as {who}", ("permission denied" in lines[0].lower() or "EACCES" in lines[0]) and not received, lines)

    in_parallel(check, [(*command, *user) for command in commands for user in USERS])


def test_allow_port_lets_a_port_through():
    smtplib = [*PYTHON, "smtplib@smtp://smtp.gmail.com:587"]
    for port, command, expected in ("587", smtplib, "ok"), ("443", GO, "200"), ("all", GO, "200"):
        result = under_env(command, flags=["--block-direct", "--allow-port", port])
        case(f"env --allow-port {port}", result == ([expected], 0) and real.take_count() == 1, result)
    lines, _ = under_env(GO, flags=["--block-direct", "--allow-port", "587"])
    case("other ports stay blocked", "permission denied" in lines[0], lines)
    code, report = drill([*NODE, "https", "tcp@tcp://smtp.gmail.com:587"], "--once", "--allow-port", "587")
    is_open = 587 not in report["direct_connections"]["blocked_ports"] and real.take_count() > 0
    case("drill --allow-port 587", code == 0 and is_open and not blocked(report), report)


def test_children_get_only_ackdrops_variables():
    own = {"NODE_OPTIONS": "--no-warnings", "PYTHONPATH": "/own", "NO_PROXY": "own.example"}
    secrets = {"API_KEY": "secret", "JAVA_TOOL_OPTIONS": "-Dpassword=secret", "NODE_OPTIONS": "--title=secret"}
    python = "import json, subprocess, sys; subprocess.run(['/usr/bin/env'], env=json.loads(sys.argv[1]))"
    node = "child_process.spawn('/usr/bin/env', {env: JSON.parse(process.argv[1]), stdio: 'inherit'})"
    seen = []
    for name, command in ("Python", [sys.executable, "-c", python]), ("Node", [NODE[0], "-e", node]):
        lines, _ = under_env([*command, json.dumps(own)], PYTHONPATH="/secret", **secrets)
        env = dict(line.split("=", 1) for line in lines)
        seen.append(set(env))
        case(f"{name} passes on no secret", not any("secret" in line for line in lines), lines)
        is_merged = all(env[name].endswith(value) and env[name] != value for name, value in own.items())
        is_complete = "trustStore=" in env["JAVA_TOOL_OPTIONS"] and {"HTTPS_PROXY", "DRILL_BLOCKED_PORTS"} <= set(env)
        case(f"{name} merges them with the child's own", is_merged and is_complete, lines)
        lines, _ = under_env([*command, '{"HTTPS_PROXY": "http://other:1"}'])
        case(f"{name} leaves a child with its own proxy alone", lines == ["HTTPS_PROXY=http://other:1"], lines)
    case("both pass on the same variables", seen[0] == seen[1], seen)


def test_hooks_leave_the_program_intact():
    (WORK / "own").mkdir()
    (WORK / "own/sitecustomize.py").write_text("print('own')\nMARK = 1\n")
    again = ["env", f"XDG_CACHE_HOME={WORK}/second", BIN, "env", "--url", SERVER, "--scope", "again", "--"]
    for what, prefix in ("", []), (", with two hooks", again):
        lines, _ = under_env(
            [*prefix, sys.executable, "-c", "import sitecustomize as s; print(s.MARK)"], PYTHONPATH=f"{WORK}/own"
        )
        case(f"the user's sitecustomize runs once{what}", lines == ["own", "1"], lines)
    for name, command in ("Python", [*PYTHON, "http_client"]), ("Node", [*NODE, "fetch"]):
        lines, received = under_env([*again, *command])
        case(f"{name} with two hooks uses the later scope", (lines, received) == (["ok"], 0), lines, received)
        lines, _ = under_env(["env", "HTTPS_PROXY=http://[", *command], flags=())
        case(f"{name} runs with an invalid HTTPS_PROXY", real.take_count() == 1, lines)
    script = "import sys; print(sorted({'socket', 'ssl', 'subprocess', 'http.client', 're'} & set(sys.modules)))"
    lines, _ = under_env([sys.executable, "-c", script])
    case("Python imports nothing heavy at its start", lines == run([sys.executable, "-c", script]).stdout.splitlines(), lines)
    script = """if True:
        import socket
        with socket.socket(type=socket.SOCK_DGRAM) as udp, socket.socket() as server:
            udp.connect(socket.getaddrinfo("api.shop.example", 80)[0][4])
            server.bind(socket.getaddrinfo("localhost", 25)[0][4])
            print(udp.getpeername()[0], server.getsockname()[0])
    """
    lines, _ = under_env([sys.executable, "-c", script])
    case("UDP and bind get real addresses", lines == ["127.0.0.2 127.0.0.1"], lines)


def test_drills_find_duplicates_of_routed_clients():
    code, report = drill([*PYTHON, "gmail", "resend"], TRIES="2")
    is_found = code == 1 and report["cells"][0]["counts"] == [2, 1]
    case("Gmail, then Resend with a key: Gmail sends twice", is_found and not blocked(report), report)
    code, report = drill([*NODE, "undici6_request"], TRIES="2", user=NOBODY)
    case("undici posts twice, as nobody", code == 1 and report["cells"][0]["counts"] == [2], report)


def test_drills_report_blocked_calls():
    routed = shlex.join([*NODE, "https"])
    mail = shlex.join([*NODE, "tcp@tcp://smtp.gmail.com:587"])
    items = [
        ("a hook's call", "smtp.gmail.com:587", ["sh", "-c", f"{mail}; {routed}"], [], ()),
        ("a hook's call, as nobody", "smtp.gmail.com:587", ["sh", "-c", f"{mail}; {routed}"], [], NOBODY),
        ("Go's call", "api.shop.example:443", ["sh", "-c", f"{shlex.join(GO)}; {routed}"], [], ()),
        ("Go's call, as nobody", "api.shop.example:443", ["sh", "-c", f"{shlex.join(GO)}; {routed}"], [], NOBODY),
        ("a sweeper's call", "smtp.gmail.com:587", [*NODE, "https"], ["--sweep", f"{shlex.join(GO)} 2>&-; {mail}; true"], ()),
    ]

    def check(what, target, command, flags, user):
        code, report = drill(command, "--once", *flags, user=user)
        case(f"{what} makes the drill inconclusive", code == 2 and blocked(report) == [target], code, report)

    in_parallel(check, items if IS_FULL else [items[0], *items[3:]])

    code, text = drill(["sh", "-c", f"{shlex.join([*NODE, 'http2'])}; {routed}"], form=(), TRIES="2")
    case("a duplicate still wins, and the text names the call", code == 1 and "api.shop.example:443" in text, code, text)
    silent = f"env -i {shlex.join([*NODE, 'https'])} >/dev/null; {routed}"
    code, text = drill(["sh", "-c", silent], "--once", form=())
    case("the report says that other blocked calls cannot be seen", "not every attempt" in " ".join(text.split()), code, text)


def test_a_restarted_worker_is_confined():
    output, pid = WORK / "worker.log", WORK / "worker.pid"
    worker = ["--worker-kill", f"kill -9 $(cat {pid})", "--worker-start", f"{shlex.join(GO)} >>{output} 2>&1; true"]
    _, report = drill(["sh", "-c", f"{shlex.join([*NODE, 'https'])} & echo $! >{pid}; wait"], *worker, scenario="1:killed")
    case("--worker-start", output.exists() and "permission denied" in output.read_text(), report)


def test_full_every_client_is_routed_as_the_first_of_its_process():
    for language in LANGUAGES:
        check_each_routed(*language)


def test_full_every_client_is_drilled():
    def check(name, program, client, who, user):
        code, report = drill([*program, client], user=user, TRIES="2")
        # HubSpot rejects a second contact with the same address.
        is_right = code == 1 or client == "hubspot"
        case(f"{name}: {client}, as {who}", is_right and report["calls"] and not blocked(report), code, report)

    calls = [(name, program, client) for name, program, clients in LANGUAGES for client in clients]
    in_parallel(check, [(*call, *user) for user in USERS for call in calls])


def test_full_other_node_versions():
    versions = os.environ["NODE_VERSIONS"]
    for node in sorted(Path(versions).glob("node_modules/*/bin/node")) if versions else []:
        name, program = node.parts[-3], [str(node), NODE[1]]
        too_new = ("undici7", "https_proxy_agent") if name == "node18" else ()
        check_each_routed(name, program, [client for client in NODE_CLIENTS if not client.startswith(too_new)])
        check_blocked(name, program, "http2", "api.shop.example", 443)
        result = under_env(
            [*program, "fetch_dispatcher@http://api.shop.example:8000/a", "http_get@http://api.shop.example:8000/a"]
        )
        case(f"{name}: HTTP on another port", result == (["ok", "ok"], 2), result)
        case(f"{name} did not reach the real service", real.take_count() == 0)
        check_lost_responses(name, program, ["https", "fetch"])


def run_tests():
    for name, test in list(globals().items()):
        is_chosen = any(part in name for part in sys.argv[1:]) if sys.argv[1:] else IS_FULL or "_full_" not in name
        if name.startswith("test_") and is_chosen:
            print(f"-- {name}", flush=True)
            begun = time.monotonic()
            test()
            # A test takes the count of the connections that it expects.
            reached = real.take_count(), local.take_count()
            case(f"nothing else reached a real server ({time.monotonic() - begun:.1f} s)", reached == (0, 0), reached)


WORK.chmod(0o755)
for client in "client.py", "client.mjs":
    shutil.copy(HERE / client, WORK)
(WORK / "node_modules").symlink_to(Path(os.environ["NODE_CLIENTS"], "node_modules"))
real, local = network.set_up(WORK)
if HAS_USERS:
    network.expose(WORK, [BIN, sys.prefix, os.path.realpath(sys.executable), NODE[0], os.environ["NODE_CLIENTS"], GO[0]])
listeners = [
    "--http",
    SERVER.removeprefix("http://"),
    "--http",
    "[::1]:8091",
    "--https",
    "off",
    "--smtp",
    "off",
    "--smtps",
    "off",
]
server = subprocess.Popen([BIN, *listeners, "--stand-in", "--log", "off"], env=ENV, stdout=subprocess.PIPE, text=True)
try:
    assert any("http://" in line for line in server.stdout), "ackdrop did not start"
    run_tests()
finally:
    server.terminate()
    server.wait()
runner.finish()
