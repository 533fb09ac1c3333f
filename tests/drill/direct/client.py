"""Makes one call for each argument CLIENT[@URL], and prints a line for each: `ok`, or the error.

ORDER is the order's number, TRIES the most tries of a call, and FAULT a fault rule that is sent as a header.
"""

import asyncio
import json
import os
import socket
import subprocess
import sys
from urllib.parse import urlsplit

ORDER = os.environ.get("ORDER", "17")
BODY = json.dumps({"order": ORDER}).encode()
HEADERS = {"Content-Type": "application/json"}
TIMEOUT = 20
if "FAULT" in os.environ:
    HEADERS["X-Ackdrop-Fault"] = os.environ["FAULT"]
    TIMEOUT = 0.5 if "hang" in os.environ["FAULT"] else TIMEOUT


def http_client(url):
    import http.client

    parts = urlsplit(url)
    kind = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
    connection = kind(parts.netloc, timeout=TIMEOUT)
    connection.request("POST", parts.path, BODY, HEADERS)
    assert connection.getresponse().status == 200


def urllib3(url):
    import urllib3

    assert urllib3.request("POST", url, body=BODY, headers=HEADERS, retries=False, timeout=TIMEOUT).status == 200


def httplib2(url):
    import httplib2

    assert httplib2.socks is None, "with PySocks, httplib2 uses the proxy by itself"
    assert httplib2.Http(timeout=TIMEOUT).request(url, "POST", BODY, HEADERS)[0].status == 200


def httpx_no_env(url):
    import httpx

    httpx.post(url, content=BODY, headers=HEADERS, timeout=TIMEOUT, trust_env=False).raise_for_status()


async def httpx_transport(url):
    import httpx

    async with httpx.AsyncClient(transport=httpx.AsyncHTTPTransport(), timeout=TIMEOUT) as client:
        (await client.post(url, content=BODY, headers=HEADERS)).raise_for_status()


async def aiohttp(url, resolver="ThreadedResolver"):
    import aiohttp

    connector = aiohttp.TCPConnector(resolver=getattr(aiohttp, resolver)())
    async with aiohttp.ClientSession(connector=connector, timeout=aiohttp.ClientTimeout(TIMEOUT)) as session:
        (await session.post(url, data=BODY, headers=HEADERS)).raise_for_status()


async def aiohttp_aiodns(url):
    await aiohttp(url, "AsyncResolver")


def aiohttp_uvloop(url):
    import uvloop

    uvloop.run(aiohttp_aiodns(url))


def httpx_uvloop(url):
    import uvloop

    uvloop.run(httpx_transport(url))


def gmail(_url):
    import base64

    from google.oauth2.credentials import Credentials
    from googleapiclient.discovery import build

    raw = base64.urlsafe_b64encode(f"To: b@example.com\r\nSubject: Receipt {ORDER}\r\n\r\nThanks.\r\n".encode()).decode()
    build("gmail", "v1", credentials=Credentials("token")).users().messages().send(userId="me", body={"raw": raw}).execute()


def resend(_url):
    from urllib.request import Request, urlopen

    email = {"from": "a@example.com", "to": "c@example.com", "subject": f"Shipped {ORDER}", "text": "Soon."}
    headers = {**HEADERS, "Authorization": "Bearer re_123", "Idempotency-Key": f"order-{ORDER}"}
    urlopen(Request("https://api.resend.com/emails", json.dumps(email).encode(), headers), timeout=TIMEOUT)


def hubspot(_url):
    from hubspot import HubSpot
    from hubspot.crm.contacts import SimplePublicObjectInputForCreate

    contact = SimplePublicObjectInputForCreate(properties={"email": f"b{ORDER}@example.com"})
    HubSpot(access_token="token").crm.contacts.basic_api.create(contact)


async def twilio_async(_url):
    from twilio.http.async_http_client import AsyncTwilioHttpClient
    from twilio.rest import Client

    async with AsyncTwilioHttpClient() as http:
        client = Client("AC" + "1" * 32, "token", http_client=http)
        await client.messages.create_async(to="+15550100", from_="+15550101", body=f"Order {ORDER}")


async def mcp(url):
    from mcp import ClientSession, StdioServerParameters
    from mcp.client.stdio import stdio_client

    server = StdioServerParameters(command=sys.executable, args=[__file__, "mcp_server"], env={"ORDER": ORDER})
    async with stdio_client(server) as streams, ClientSession(*streams) as session:
        await session.initialize()
        result = await session.call_tool("post", {"url": url})
    assert not result.is_error, result.content


def mcp_server(_url):
    from mcp.server import MCPServer

    server = MCPServer("shop", log_level="ERROR")
    server.add_tool(http_client, name="post")
    server.run()
    sys.exit()


def child(url):
    return [sys.executable, __file__, f"http_client@{url}"]


def subprocess_run(url):
    subprocess.run(child(url), env={"ORDER": ORDER}, stdout=subprocess.DEVNULL, check=True)


async def subprocess_asyncio(url):
    process = await asyncio.create_subprocess_exec(*child(url), env={b"ORDER": ORDER.encode()}, stdout=subprocess.DEVNULL)
    assert await process.wait() == 0


def subprocess_uvloop(url):
    import uvloop

    uvloop.run(subprocess_asyncio(url))


def posix_spawn(url):
    process = os.posix_spawn(sys.executable, child(url), {"ORDER": ORDER}, file_actions=[(os.POSIX_SPAWN_CLOSE, 1)])
    assert os.waitpid(process, 0)[1] == 0


def smtplib(url):
    import smtplib

    smtplib.SMTP(urlsplit(url).netloc, local_hostname="shop", timeout=TIMEOUT).close()


def tcp(url):
    socket.create_connection((urlsplit(url).hostname, urlsplit(url).port), TIMEOUT).close()


def getaddrinfo(url):
    socket.getaddrinfo(urlsplit(url).hostname, urlsplit(url).port)


def call(name, url):
    for _ in range(int(os.environ.get("TRIES", "1"))):
        try:
            result = globals()[name](url or "https://api.shop.example/orders")
            if asyncio.iscoroutine(result):
                asyncio.run(result)
            return "ok"
        except Exception as error:
            failure = f"{type(error).__name__}: {error}".replace("\n", " ")
    return failure


results = [call(*argument.partition("@")[::2]) for argument in sys.argv[1:]]
print(*results, sep="\n")
sys.exit(set(results) != {"ok"})
