"""A scenario for the inbox: /_mail, and Mailpit's API."""

from email.message import EmailMessage

from server import Server

SEARCHES = [
    *("to:bob", "from:ann", "cc:cy", "bcc:hidden", "reply-to:help", "addressed:bob", "subject:Receipt", "message-id:1@"),
    *("tag:paid", "is:read", "is:tagged", "has:attachment", "has:inline", "after:2020-01-01", "before:2999-01-01"),
    *("larger:1", "smaller:1mb", "-is:unread"),
]


def receipt():
    email = EmailMessage()
    email["From"], email["To"], email["Cc"] = "Ann <ann@example.com>", "Bob <bob@example.com>", "Cy <cy@example.com>"
    email["Reply-To"], email["Subject"], email["Message-ID"] = "Help <help@example.com>", "Receipt", "<1@example.com>"
    email["Date"], email["X-Tags"] = "Thu, 01 Jan 2026 00:00:00 +0000", "paid"
    email["List-Unsubscribe"], email["List-Unsubscribe-Post"] = "<https://shop.example/stop>", "List-Unsubscribe=One-Click"
    email.set_content("Thank you.")
    email.add_alternative('<p>Thank you. <img src="cid:logo"></p>', subtype="html")
    email.get_payload()[1].add_related(b"GIF89a", "image", "gif", cid="<logo>", filename="logo.gif", disposition="inline")
    email.add_attachment(b"%PDF", "application", "pdf", filename="receipt.pdf")
    return email


def inbox(server):
    query = "to=bob&recipient=bob&from=ann&sender=ann&subject=Receipt&header=X-Tags:paid&search=Thank&limit=5&skip=0"
    email = server.call("GET /_mail", query=query)["mails"][0]["id"]
    server.call("GET /_mail/{}", email)
    server.call("GET /_mail/{}/raw", email)
    server.call("GET /_mail/{}/attachments/{}", email, 1)


def mailpit(server):
    email = server.call("GET /api/v1/messages", query="start=0&limit=5&scope=default")["messages"][0]["ID"]
    part = server.call("GET /api/v1/message/{}", "latest")["Attachments"][0]["PartID"]
    for route in "headers", "raw", "part/{}", "part/{}/thumb":
        server.call(f"GET /api/v1/message/{{}}/{route}", email, part)
    for route in "/view/{}.html", "/view/{}.txt":
        server.call(f"GET {route}", email, query="embed=1")
    for route in "/livez", "/readyz", "/api/v1/info", "/api/v1/webui", "/api/v1/tags":
        server.call(f"GET {route}")
    for search in SEARCHES:
        found = server.call("GET /api/v1/search", query=f"query={search}&tz=UTC")["messages"]
        server.listing.holds(f"search {search}", found)
    server.call("PUT /api/v1/messages", body={"IDs": [email], "Read": False})
    server.call("PUT /api/v1/messages", body={"Search": "Receipt", "Read": True})
    server.call("PUT /api/v1/tags", body={"IDs": [email], "Tags": ["old"]})
    server.call("PUT /api/v1/tags/{}", "old", body={"Name": "new"})
    server.call("DELETE /api/v1/tags/{}", "new")
    server.call("DELETE /api/v1/search", query="query=nothing")
    server.call("DELETE /api/v1/messages", body={"IDs": [email]})


def mailpit_send(server):
    def person(name):
        return {"Email": f"{name}@example.com", "Name": name}

    people = {"From": person("from"), "To": [person("to")], "Cc": [person("cc")], "ReplyTo": [person("reply")]}
    content = {"Subject": "the-subject", "Text": "the-text", "HTML": "<p>the-html</p>", "Headers": {"X-Order": "17"}}
    file = {"Content": "R0lGODlh", "Filename": "logo.gif", "ContentType": "image/gif", "ContentID": "logo"}
    body = {**people, **content, "Bcc": ["bcc@example.com"], "Tags": ["sent"], "Attachments": [file]}
    email = server.call("GET /api/v1/message/{}", server.call("POST /api/v1/send", body=body)["ID"])
    for field in *people, "Bcc", "Subject", "Text", "HTML", "Tags", "Inline":
        server.listing.holds(f"request POST /api/v1/send fills .{field}", email[field])
    server.call("POST /api/v1/send", body={}, status=400)


def too_many_attachments(server):
    parts = "--part\r\nContent-Disposition: attachment\r\n\r\nx\r\n" * 1001
    with server.smtp() as client:
        client.sendmail("a@example.com", "b@example.com", f"Content-Type: multipart/mixed; boundary=part\r\n\r\n{parts}--part--")
    server.call("GET /_mail/{}", server.get("/_mail")["mails"][0]["id"])


def run(listing):
    server = Server(listing)
    with server.smtp() as client:
        client.login("user", "password")
        client.send_message(receipt(), to_addrs=["bob@example.com", "cy@example.com", "hidden@example.com"])
    inbox(server)
    mailpit(server)
    mailpit_send(server)
    too_many_attachments(server)
