"""The inside of the namespace: host names, the servers that stand for real ones, and access for a user who is not root."""

import contextlib
import http.server
import select
import socket
import ssl
import struct
import subprocess
import threading
from pathlib import Path

import certifi

REAL_HOSTS = ["api.shop.example", "db.shop.example", "gmail.googleapis.com", "smtp.gmail.com"]
REAL_HOSTS += ["api.hubapi.com", "api.resend.com", "api.twilio.com"]
LOCAL_HOSTS = ["orders", "orders.internal", "orders.default.svc"]
LOCAL_ADDRESS = "10.1.2.3"


class Server:
    """Counts the connections to some ports of one address."""

    def __init__(self, address, handlers):
        self._connections = 0
        self._lock = threading.Lock()
        self._listeners = {socket.create_server((address, port)): handler for port, handler in handlers.items()}
        for listener in self._listeners:
            listener.setblocking(False)
        threading.Thread(target=self._serve, daemon=True).start()

    def take_count(self):
        """Returns the number of connections since the last call, including those that wait to be accepted."""
        self._accept()
        with self._lock:
            count, self._connections = self._connections, 0
        return count

    def _serve(self):
        while select.select(list(self._listeners), [], []):
            self._accept()

    def _accept(self):
        with self._lock:
            for listener, handler in self._listeners.items():
                with contextlib.suppress(BlockingIOError):
                    while connection := listener.accept()[0]:
                        self._connections += 1
                        threading.Thread(target=self._handle, args=(handler, connection), daemon=True).start()

    @staticmethod
    def _handle(handler, connection):
        with contextlib.suppress(OSError), connection:
            handler(connection)


class HttpHandler(http.server.BaseHTTPRequestHandler):
    """Responds with `{}`, or loses the response as ackdrop's fault header asks."""

    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        how = self.headers.get("X-Ackdrop-Fault", "").partition("how=")[2]
        self.close_connection = bool(how)
        if how == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        elif how == "close":
            self.connection.unwrap()
        elif how == "hang":
            self.rfile.read()
        else:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}")


def serve_http(connection):
    HttpHandler(connection, ("", 0), None)


def serve_smtp(connection):
    connection.sendall(b"220 ready\r\n")
    while connection.recv(1024):
        connection.sendall(b"250 ok\r\n")


def run(*command):
    subprocess.run([str(part) for part in command], check=True, capture_output=True)


def set_up(work):
    """Returns the real service and a local one. Without ackdrop, every client trusts the real one's `real.pem`."""
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "this needs a network namespace of its own"
    run("ip", "link", "set", "lo", "up")
    run("ip", "address", "add", f"{LOCAL_ADDRESS}/32", "dev", "lo")
    hosts = f"127.0.0.1 localhost\n127.0.0.2 {' '.join(REAL_HOSTS)}\n{LOCAL_ADDRESS} {' '.join(LOCAL_HOSTS)}\n"
    (work / "hosts").write_text(f"{hosts}::1 localhost\n")
    run("mount", "--bind", work / "hosts", "/etc/hosts")

    certificate, key = work / "real.pem", work / "real.key"
    names = ",".join(f"DNS:{host}" for host in REAL_HOSTS)
    new_key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key]
    run("openssl", "req", "-x509", *new_key, "-subj", "/CN=real", "-addext", f"subjectAltName={names}", "-out", certificate)
    for bundle in {certifi.where(), ssl.get_default_verify_paths().openssl_cafile, "/etc/ssl/certs/ca-certificates.crt"}:
        if Path(bundle).exists():
            run("mount", "--bind", certificate, bundle)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)

    def serve_https(connection):
        with context.wrap_socket(connection, server_side=True) as secure:
            serve_http(secure)

    web = {80: serve_http, 443: serve_https, 8000: serve_http, 8443: serve_https}
    local = Server(LOCAL_ADDRESS, {80: serve_http, 9000: serve_http})
    return Server("127.0.0.2", {**web, 587: serve_smtp, 5432: serve_smtp}), local


def expose(work, paths):
    """Lets every user of this mount namespace reach the paths, also below a private folder such as root's home."""
    for path in map(Path, paths):
        for folder in reversed(path.parents):
            if folder.stat().st_mode & 0o001:
                continue
            mirror = work / "mirrors" / str(folder).replace("/", "-")
            mirror.mkdir(parents=True)
            for entry in {Path(other).relative_to(folder).parts[0] for other in paths if folder in Path(other).parents}:
                (mirror / entry).mkdir() if (folder / entry).is_dir() else (mirror / entry).touch()
                run("mount", "--rbind", folder / entry, mirror / entry)
            run("mount", "--rbind", mirror, folder)
