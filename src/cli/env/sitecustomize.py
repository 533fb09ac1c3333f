"""Routes a Python program's HTTP connections through HTTPS_PROXY, whichever client makes them, and trusts ackdrop's CA.

`socket.connect` routes, blocks or ignores each connection. It needs the host's name, so for such a host `getaddrinfo` returns a
placeholder address and sends no query. Modules are patched as the program imports them, which keeps the start fast.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from importlib.machinery import ModuleSpec
    from typing import Any

_FOLDER = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
_TUNNEL_TIMEOUT = 30.0
# These look local, but are none of the user's services: loopback beside localhost, and the clouds' credential servers.
_ROUTED_ON_WEB_PORTS = ("127.", "169.254.", "metadata")
_LOCAL_DOMAINS = ("local", "internal", "svc", "lan", "localhost")
_LOCAL_NETWORKS = (
    *("0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.168.0.0/16"),
    *("::/127", "fc00::/7", "fe80::/10"),
)
_CHILD_VARIABLES = (
    *("HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"),
    *("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS", "DENO_CERT"),
)
# ackdrop's own part of JAVA_TOOL_OPTIONS. The user's part may hold secrets.
_JAVA_OPTIONS = r'.*(-Dhttp\.proxyHost=.*?/all\.jks")'

# The variables at the start. The program may change its own later.
_variables = dict(os.environ)
_no_proxy = f"{_variables.get('NO_PROXY', '')},{_variables.get('no_proxy', '')}".replace(",", " ").split()
_blocked_ports = {int(port) for port in _variables.get("DRILL_BLOCKED_PORTS", "").split(",") if port.strip().isdecimal()}
# Each host and port that an HTTP client was given.
_http_targets: set[tuple[str, object]] = set()
# Each address and port that a name which is not routed has resolved to.
_direct_targets: set[tuple[str, object]] = set()
_placeholder_by_host: dict[str, str] = {}
_host_by_placeholder: dict[str, str] = {}
_placeholder_numbers = iter(range(3, 1 << 24))
# Makes every patch. The pytest fixture runs this file with its own function, which undoes the patches after the test.
_set_attribute: Callable[[Any, str, Any], None] = globals().get("_set_attribute", setattr)


def _install() -> None:
    if hasattr(sys, "_ackdrop_hook"):
        return
    _set_attribute(sys, "_ackdrop_hook", _FOLDER)
    patches: dict[str, Callable[[Any], None]] = {"ssl": _patch_ssl}
    if _proxy:
        patches.update(os=_patch_os, socket=_patch_socket, subprocess=_patch_subprocess, uvloop=_patch_uvloop)
        patches.update({"http.client": _patch_http_client, "aiohttp": _patch_aiohttp})
        patches.update(httpcore=_patch_httpcore, httpcore2=_patch_httpcore, httplib2=_patch_httplib2)
    sys.meta_path.insert(0, _PatchingFinder(patches))
    for name in patches.keys() & sys.modules.keys():
        _apply(patches[name], sys.modules[name])
    if _set_attribute is setattr:
        _run_shadowed_sitecustomize()


def _run_shadowed_sitecustomize() -> None:
    """Runs the module that Python would have run without ackdrop."""
    from importlib.machinery import PathFinder

    def has_hook(entry: str) -> bool:
        return os.path.basename(entry) == "python" and os.path.exists(os.path.join(os.path.dirname(entry), "node.cjs"))

    own = os.path.dirname(os.path.abspath(__file__))
    spec = PathFinder.find_spec("sitecustomize", [entry for entry in sys.path if entry != own and not has_hook(entry)])
    if spec and spec.loader:
        from importlib.util import module_from_spec

        module = sys.modules["sitecustomize"] = module_from_spec(spec)
        spec.loader.exec_module(module)


class _PatchingFinder:
    """An import hook that patches some modules once they have run."""

    def __init__(self, patches: Mapping[str, Callable[[Any], None]]) -> None:
        self._patches = patches
        self._searching: set[str] = set()

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        # Other import hooks also ask every finder, this one included.
        if name not in self._patches or name in self._searching:
            return None
        self._searching.add(name)
        try:
            specs = (finder.find_spec(name, path, target) for finder in sys.meta_path if hasattr(finder, "find_spec"))
            spec: Any = next(filter(None, specs), None)
        finally:
            self._searching.discard(name)
        if spec and hasattr(spec.loader, "exec_module"):
            spec.loader = _PatchingLoader(spec.loader, self._patches[name])
        return spec or None


class _PatchingLoader:
    def __init__(self, loader: Any, patch: Callable[[Any], None]) -> None:
        self._loader, self._patch = loader, patch

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: Any) -> None:
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        _apply(self._patch, module)


def _apply(patch: Callable[[Any], None], module: Any) -> None:
    try:
        patch(module)
    except AttributeError:
        # It is another version, or the user's own module of that name.
        return


def _wrap(owner: Any, *names: str) -> Callable[[Callable[..., Any]], None]:
    """Returns a decorator that replaces these functions of `owner`. The replacement gets the original as its first argument."""

    def replace(name: str, wrapper: Callable[..., Any]) -> None:
        original = getattr(owner, name)

        def replacement(*args: Any, **kwargs: Any) -> Any:
            return wrapper(original, *args, **kwargs)

        replacement.__name__, replacement.__qualname__, replacement.__doc__ = name, name, original.__doc__
        replacement.__module__ = owner.__module__ if isinstance(owner, type) else owner.__name__
        vars(replacement)["__wrapped__"] = original
        _set_attribute(owner, name, replacement)

    def decorate(wrapper: Callable[..., Any]) -> None:
        for name in names:
            replace(name, wrapper)

    return decorate


def _patch_ssl(ssl: Any) -> None:
    # requests, httpx and stripe bring their own list of authorities.
    @_wrap(ssl.SSLContext, "load_verify_locations")
    def load_verify_locations(original: Any, self: Any, *args: Any, **kwargs: Any) -> None:
        original(self, *args, **kwargs)
        if os.path.exists(os.path.join(_FOLDER, "ca.pem")):
            original(self, cafile=os.path.join(_FOLDER, "ca.pem"))


def _patch_socket(socket: Any) -> None:
    import errno

    @_wrap(socket, "getaddrinfo")
    def getaddrinfo(original: Any, host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0) -> Any:
        may_connect = type in (0, socket.SOCK_STREAM) and not flags & (socket.AI_PASSIVE | socket.AI_NUMERICHOST)
        placeholder = _placeholder(host, port) if may_connect else None
        if placeholder:
            host, flags = f"::ffff:{placeholder}" if family == socket.AF_INET6 else placeholder, 0
        found = original(host, port, family, type, proto, flags)
        _keep_direct(host, port, [entry[4][0] for entry in found])
        return found

    @_wrap(socket.socket, "bind")
    def bind(original: Any, self: Any, address: Any) -> Any:
        return original(self, _without_placeholder(address))

    def intercept(sock: Any, address: Any) -> bool:
        """Returns whether the socket now leads to the address through a tunnel. Raises the error of a blocked connection."""
        is_tcp = sock.family in (socket.AF_INET, socket.AF_INET6) and sock.type == socket.SOCK_STREAM
        if not is_tcp or not isinstance(address, tuple) or len(address) < 2 or not isinstance(address[1], int):
            return False
        host, port = _normalize(address[0]), int(address[1])
        if _is_routed(host, port):
            _open_tunnel(sock, _authority(host, port))
            return True
        if port in _blocked_ports:
            _log_blocked(host, port)
            raise PermissionError(errno.EACCES, f"ackdrop blocked a direct connection to {_authority(host, port)}")
        return False

    @_wrap(socket.socket, "connect")
    def connect(original: Any, self: Any, address: Any) -> Any:
        address = _without_placeholder(address)
        return None if intercept(self, address) else original(self, address)

    @_wrap(socket.socket, "connect_ex")
    def connect_ex(original: Any, self: Any, address: Any) -> Any:
        address = _without_placeholder(address)
        try:
            if intercept(self, address):
                return 0
        except OSError as error:
            return error.errno or errno.ETIMEDOUT
        return original(self, address)


def _open_tunnel(sock: Any, authority: str) -> None:
    """Connects a socket to the proxy and sends CONNECT. It blocks even a non-blocking socket, since the proxy is near."""
    import _socket
    import errno
    import socket

    assert _proxy
    host, port, authorization = _proxy
    # The methods of the base class are not patched, and do not encrypt on an SSLSocket.
    raw = _socket.socket
    timeout = raw.gettimeout(sock)
    try:
        raw.settimeout(sock, timeout or _TUNNEL_TIMEOUT)
        try:
            raw.connect(sock, (host, port))
        except (socket.gaierror, ConnectionRefusedError):
            # The proxy may listen only in the other address family.
            with socket.create_connection((host, port), timeout or _TUNNEL_TIMEOUT) as other:
                os.dup2(other.fileno(), sock.fileno(), inheritable=False)
        raw.sendall(sock, f"CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\n{authorization}\r\n".encode())
        head = b""
        # One byte at a time, since what follows the head is the client's.
        while not head.endswith(b"\r\n\r\n") and (byte := raw.recv(sock, 1)):
            head += byte
    finally:
        raw.settimeout(sock, timeout)
    status = head[9:12].decode("latin-1") or "no response"
    if status != "200":
        raise ConnectionRefusedError(errno.ECONNREFUSED, f"ackdrop refused {authority}: {status}")


def _log_blocked(host: str, port: int) -> None:
    import contextlib
    import json

    with contextlib.suppress(KeyError, OSError), open(_variables["DRILL_BLOCKED_LOG"], "a") as log:
        log.write(json.dumps({"host": host, "port": port}) + "\n")


def _patch_http_client(client: Any) -> None:
    @_wrap(client.HTTPConnection, "__init__")
    def init(original: Any, self: Any, *args: Any, **kwargs: Any) -> None:
        original(self, *args, **kwargs)
        _http_targets.add((_normalize(self.host), self.port))


def _patch_httpcore(httpcore: Any) -> None:
    @_wrap(httpcore.Origin, "__init__")
    def init(original: Any, self: Any, *args: Any, **kwargs: Any) -> None:
        original(self, *args, **kwargs)
        _http_targets.add((_normalize(self.host), self.port))


def _patch_httplib2(httplib2: Any) -> None:
    # Without PySocks, it fails every http:// request for which a proxy is set.
    if httplib2.socks is None:
        _set_attribute(httplib2.ProxyInfo, "__bool__", lambda _self: False)


def _patch_aiohttp(aiohttp: Any) -> None:
    # Its resolver may be aiodns, which does not call getaddrinfo.
    @_wrap(aiohttp.TCPConnector, "_resolve_host")
    async def resolve_host(original: Any, self: Any, host: str, port: int, *args: Any, **kwargs: Any) -> Any:
        _http_targets.add((_normalize(host), port))
        if _placeholder(host, port):
            return await aiohttp.ThreadedResolver().resolve(host, port)
        found = await original(self, host, port, *args, **kwargs)
        _keep_direct(host, port, [entry["host"] for entry in found])
        return found


def _patch_uvloop(uvloop: Any) -> None:
    """Patches the calls that uvloop makes in C, past the modules `socket` and `subprocess`."""
    import socket

    @_wrap(uvloop.Loop, "getaddrinfo")
    async def getaddrinfo(original: Any, self: Any, host: Any, port: Any, **kwargs: Any) -> Any:
        if _placeholder(host, port):
            return socket.getaddrinfo(host, port, **kwargs)
        found = await original(self, host, port, **kwargs)
        _keep_direct(host, port, [entry[4][0] for entry in found])
        return found

    @_wrap(uvloop.Loop, "create_connection")
    async def create_connection(
        original: Any, self: Any, protocol_factory: Any, host: Any = None, port: Any = None, **kwargs: Any
    ) -> Any:
        host, port = _without_placeholder((host, port))
        if not _is_intercepted(_normalize(host), _port_number(port)):
            return await original(self, protocol_factory, host, port, **kwargs)
        if kwargs.get("ssl") and kwargs.get("server_hostname") is None:
            kwargs["server_hostname"] = host
        return await original(self, protocol_factory, **{**kwargs, "sock": socket.create_connection((host, port))})

    @_wrap(uvloop.Loop, "subprocess_exec", "subprocess_shell")
    def spawn(original: Any, *args: Any, env: Any = None, **kwargs: Any) -> Any:
        return original(*args, env=_child_environment(env), **kwargs)


def _keep_direct(name: Any, port: Any, addresses: list[Any]) -> None:
    """Notes the addresses of a name that is not routed, because the connection will show only an address."""
    host, number = _normalize(name), _port_number(port)
    if host and number in (80, 443) and not _packed(host) and not _is_intercepted(host, number):
        _direct_targets.update((_normalize(address), number) for address in addresses)


def _is_routed(host: str, port: int) -> bool:
    if (host, port) in _direct_targets:
        return False
    if not _proxy or host.split() != [host] or host == _proxy[0] or any(_is_exempt(host, port, entry) for entry in _no_proxy):
        return False
    if port in (80, 443):
        return not _is_local(host) or host.startswith(_ROUTED_ON_WEB_PORTS)
    return (host, port) in _http_targets and not _is_local(host)


def _is_intercepted(host: str, port: int) -> bool:
    return bool(host) and (port in _blocked_ports or _is_routed(host, port))


def _is_exempt(host: str, port: int, entry: str) -> bool:
    """Returns whether an entry of NO_PROXY covers the host and port."""
    if "/" in entry:
        return _is_in_network(host, entry)
    name, only = _split_port(entry)
    return only in (None, port) and (name == "*" or _is_in_domain(host, name.lstrip("*.")))


def _is_local(host: str) -> bool:
    if _packed(host):
        return any(_is_in_network(host, network) for network in _LOCAL_NETWORKS)
    return "." not in host or any(_is_in_domain(host, domain) for domain in _LOCAL_DOMAINS)


def _is_in_domain(host: str, domain: str) -> bool:
    return host == domain or host.endswith(f".{domain}")


def _is_in_network(host: str, network: str) -> bool:
    start, _, prefix = network.partition("/")
    address, base = _packed(host), _packed(start)
    if not address or len(address) != len(base) or not prefix.isdecimal():
        return False
    return (int.from_bytes(address, "big") ^ int.from_bytes(base, "big")).bit_length() <= 8 * len(base) - int(prefix)


def _packed(host: str) -> bytes:
    """Returns the bytes of an IP address, or none for a name."""
    import _socket

    try:
        return _socket.inet_pton(_socket.AF_INET6 if ":" in host else _socket.AF_INET, host.partition("%")[0])
    except (OSError, ValueError):
        return b""


def _placeholder(name: Any, port: Any) -> str | None:
    """Returns the address that stands for a host name, if connections to it are routed or blocked."""
    host = _normalize(name)
    if not _is_intercepted(host, _port_number(port)) or _packed(host):
        return None
    if host not in _placeholder_by_host:
        # Both ranges are reserved. The small one comes first because SSRF checks take it for public.
        number = next(_placeholder_numbers)
        address = f"192.88.99.{number}" if number < 255 else "240.{}.{}.{}".format(*number.to_bytes(3, "big"))
        _host_by_placeholder[address] = host
        _placeholder_by_host[host] = address
    return _placeholder_by_host[host]


def _without_placeholder(address: Any) -> Any:
    is_ip = isinstance(address, tuple) and address and isinstance(address[0], str)
    host = _host_by_placeholder.get(address[0].rpartition(":")[2]) if is_ip else None
    return (host, *address[1:]) if host else address


def _normalize(host: Any) -> str:
    if isinstance(host, bytes):
        host = host.decode("latin-1")
    if not isinstance(host, str):
        return ""
    try:
        return (host if host.isascii() else host.encode("idna").decode()).lower().strip("[]").rstrip(".")
    except UnicodeError:
        return ""


def _port_number(port: Any) -> int:
    text = _normalize(port)
    return int(port) if isinstance(port, int) or text.isdecimal() else {"http": 80, "https": 443}.get(text, 0)


def _split_port(authority: str) -> tuple[str, int | None]:
    host, colon, port = authority.rpartition(":")
    if colon and port.isdecimal() and (":" not in host or host.endswith("]")):
        return _normalize(host), int(port)
    return _normalize(authority), None


def _authority(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _parse_proxy(url: str) -> tuple[str, int, str] | None:
    """Returns the proxy's host and port, and the header that names the scope."""
    scheme, _, rest = url.rpartition("://")
    login, _, authority = rest.partition("/")[0].rpartition("@")
    host, port = _split_port(authority)
    if not host or scheme.lower() not in ("", "http"):
        return None
    if not login:
        return host, port or 80, ""
    import binascii

    credentials = os.fsencode(login if ":" in login else f"{login}:")
    if b"%" in credentials:
        from urllib.parse import unquote_to_bytes

        credentials = unquote_to_bytes(credentials)
    return host, port or 80, f"Proxy-Authorization: Basic {binascii.b2a_base64(credentials, newline=False).decode()}\r\n"


def _patch_subprocess(subprocess: Any) -> None:
    _wrap_environment(subprocess.Popen, "__init__", position=11)


def _patch_os(module: Any) -> None:
    for name in ("execve", "posix_spawn", "posix_spawnp"):
        _wrap_environment(module, name, position=2)


def _wrap_environment(owner: Any, name: str, position: int) -> None:
    @_wrap(owner, name)
    def spawn(original: Any, *args: Any, **kwargs: Any) -> Any:
        if len(args) > position:
            return original(*args[:position], _child_environment(args[position]), *args[position + 1 :], **kwargs)
        return original(*args, **{**kwargs, "env": _child_environment(kwargs.get("env"))})


def _child_environment(given: Any) -> Any:
    """Returns a child's environment with ackdrop's variables, and none of the user's. A child with its own proxy gets nothing."""
    import re

    try:
        before = {os.fsdecode(name): os.fsdecode(value) for name, value in (os.environ if given is None else given).items()}
    except (AttributeError, TypeError):
        # The caller reports it.
        return given
    proxy = before.get("HTTPS_PROXY")
    if proxy and proxy != _variables["HTTPS_PROXY"]:
        return given
    env = dict(before)
    for name, value in _variables.items():
        if (name in _CHILD_VARIABLES or name.startswith("DRILL_")) and not (proxy and env.get(name)):
            env[name] = value

    def prepend(name: str, separator: str, parts: list[str]) -> None:
        own = env.get(name, "")
        missing = [part for part in dict.fromkeys(parts) if separator + part + separator not in separator + own + separator]
        if missing:
            env[name] = separator.join(filter(None, [*missing, own]))

    if not proxy or not (env.get("NO_PROXY") or env.get("no_proxy")):
        prepend("NO_PROXY", ",", _no_proxy)
        prepend("no_proxy", ",", _no_proxy)
    node_hook = os.path.join(_FOLDER, "node.cjs").replace("\\", "\\\\").replace('"', '\\"')
    prepend("NODE_OPTIONS", " ", [f'--require "{node_hook}"'])
    prepend("PYTHONPATH", ":", [os.path.join(_FOLDER, "python")])
    java, own = re.match(_JAVA_OPTIONS, _variables.get("JAVA_TOOL_OPTIONS", "")), env.get("JAVA_TOOL_OPTIONS", "")
    if java and java[1] not in own:
        # Of two values, Java takes the last.
        env["JAVA_TOOL_OPTIONS"] = f"{own} {java[1]}".lstrip()
    return given if env == before else env


_proxy = _parse_proxy(_variables.get("HTTPS_PROXY", ""))
_install()
