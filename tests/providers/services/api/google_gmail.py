import base64
from email.message import EmailMessage

from harness import same
from messages import GET, POST

ME = "/gmail/v1/users/me"


def raw(subject="Receipt 170", to="b@example.com", html="<p>Thank you.</p>", file=None):
    email = EmailMessage()
    email["Subject"] = subject
    if to:
        email["To"] = to
    email.set_content(html, subtype="html")
    if file:
        email.add_attachment(b"%PDF", maintype="application", subtype="pdf", filename=file)
    return {"raw": base64.urlsafe_b64encode(email.as_bytes()).decode()}


def send(mock, thread=None, **parts):
    return mock.post(f"{ME}/messages/send", raw(**parts) | {"threadId": thread})["id"]


def found(mock, q, **query):
    return mock.get(f"{ME}/messages", query={"q": q} | query).get("messages.*.id") or []


def test_a_draft_is_sent_once(mock):
    draft = mock.post(f"{ME}/drafts", {"message": raw(to="a@example.com, b@example.com")})
    same((mock.inbox(), found(mock, "in:sent")), ([], []))
    request = POST(f"{ME}/drafts/send", {"id": draft["id"]})
    mock.lose(request)
    same(mock.last()["summary"]["changes"][0]["title"], "Receipt 170")
    mock.call(request, 404)
    mock.get(f"{ME}/drafts/{draft['id']}", 404)
    mock.get(f"{ME}/messages/{draft['message.id']}", 404)
    same(len(found(mock, "in:sent subject:170")), 1)
    same([mail["subject"] for mail in mock.inbox()], ["Receipt 170"])
    mock.expect({"draft": 1, "message": 1, "recipient": 2}, duplicates=0)


def test_a_sent_draft_repeats_an_equal_email(mock):
    send(mock)
    for subject, duplicates in [("Other", 0), ("Receipt 170", 1)]:
        mock.post(f"{ME}/drafts/send", {"id": mock.post(f"{ME}/drafts", {"message": raw(subject)})["id"]})
        mock.expect(duplicates=duplicates)


def test_a_draft_needs_a_recipient_only_to_be_sent(mock):
    draft = mock.post(f"{ME}/drafts", {"message": raw(to=None)})["id"]
    mock.post(f"{ME}/drafts/send", {"id": draft}, 400)
    mock.post(f"{ME}/drafts/send", {"id": draft, "message": raw("Final")})
    same([mail["subject"] for mail in mock.inbox()], ["Final"])


def test_a_search_reads_html_files_and_encoded_subjects(mock):
    mail = send(
        mock, subject="Re: Größe - 17", html="<table><tr><td>Order</td><td>99</td></tr></table>注文番号", file="bill 17.pdf"
    )
    for q in ["subject:größe", "Re: Größe - 17", "subject:(Re: Größe - 17)", '"order 99"', "番号", "has:attachment filename:pdf"]:
        same(found(mock, q), [mail], q)
    for q in ["table", "filename:png", "subject:order", "https://example.com/17"]:
        same(found(mock, q), [], q)
    same(mock.unmodelled(), [])
    part = mock.get(f"{ME}/messages/{mail}")["payload.parts.1.body.attachmentId"]
    same(base64.urlsafe_b64decode(mock.get(f"{ME}/messages/{mail}/attachments/{part}")["data"]), b"%PDF")


def test_a_search_that_is_not_understood_finds_nothing(mock):
    send(mock)
    deep = ["(" * 3000 + "Receipt" + ")" * 3000, "-" * 3000 + "Receipt"]
    for q in [
        "has:drive",
        "-list:a@example.com",
        "Receipt OR is:muted",
        "a AROUND 5 b",
        "after:soon",
        "(Receipt",
        'a "b',
        "a OR",
        *deep,
    ]:
        same(mock.marked(GET(f"{ME}/messages", query={"q": q})).json, {"resultSizeEstimate": 0}, q[:30])


def test_ages_follow_the_clock(mock):
    mail = send(mock)
    mock.advance("49h")
    same([found(mock, q) for q in ("newer_than:2d", "older_than:2d newer_than:3d")], [[], [mail]])


def test_a_label_is_searched_by_its_name(mock):
    mock.seed("messages/17", {"subject": "Order"})
    label = mock.post(f"{ME}/labels", {"name": "Shop/All done"})["id"]
    mock.post(f"{ME}/labels", {"name": "shop/all done"}, 409)
    same(found(mock, "-label:shop-all-done"), ["17"])
    mock.post(f"{ME}/messages/batchModify", {"ids": ["17"], "addLabelIds": [label]})
    same([found(mock, q) for q in ('label:"Shop/All done"', "-label:shop-all-done", "label:shop")], [["17"], [], []])
    same(mock.unmodelled(), [])


def test_a_label_from_outside_needs_a_seed_for_its_name(mock):
    mock.seed("messages/17", {})
    mock.post(f"{ME}/messages/17/modify", {"addLabelIds": ["Label_5"]})
    mock.marked(GET(f"{ME}/messages?q=label:done"))
    mock.seed("labels/Label_5", {"name": "Done"})
    same((found(mock, "label:done"), mock.last().get("unmodelled", [])), (["17"], []))


def test_the_trash_is_searched_only_on_request(mock):
    mail = send(mock)
    mock.post(f"{ME}/messages/{mail}/trash")
    same([found(mock, q) for q in ("170", "in:trash", "in:anywhere 170")], [[], [mail], [mail]])
    same(found(mock, "170", includeSpamTrash=True), [mail])
    mock.post(f"{ME}/messages/{mail}/untrash")
    same(found(mock, "170"), [mail])


def test_paging_goes_on_after_a_deleted_email(mock):
    mails = [send(mock, subject=f"Order {n}") for n in range(3)]
    token = mock.get(f"{ME}/messages?maxResults=1")["nextPageToken"]
    mock.delete(f"{ME}/messages/{mails[2]}")
    same(found(mock, "", pageToken=token), [mails[1], mails[0]])
    mock.get(f"{ME}/messages?pageToken=invented", 400)


def test_an_email_from_outside_can_be_changed_but_not_read(mock):
    mock.get(f"{ME}/messages/17", 404)
    for _ in range(2):
        mock.post(f"{ME}/messages/17/modify", {"removeLabelIds": ["UNREAD"]})
    assert "assumed to exist" in mock.last()["notes"][0]
    mock.delete(f"{ME}/messages/17")
    mock.delete(f"{ME}/messages/17", status=404)
    mock.expect({"message_update": 2, "message_delete": 1})


def test_a_reply_joins_the_thread_of_a_template(mock):
    mock.seed("messages/*", {"from": "ann@example.com", "subject": "Order"})
    same(found(mock, ""), [])
    same(mock.get(f"{ME}/messages/17")["threadId"], "17")
    reply = send(mock, thread="17")
    same(mock.get(f"{ME}/threads/17")["messages.*.id"], ["17", reply])
    mock.post(f"{ME}/threads/17/modify", {"removeLabelIds": ["UNREAD"]})
    same(mock.get(f"{ME}/threads/17")["messages.*.labelIds"], [["INBOX"], ["SENT"]])
    same(mock.get(f"{ME}/threads")["threads.*.id"], ["17"])


def test_a_seeded_draft_can_be_sent(mock):
    mock.seed("drafts/r17", {"to": "ann@example.com", "subject": "Offer"})
    mock.post(f"{ME}/drafts/send", {"id": "r17"})
    mock.expect({"message": 1, "recipient": 1})
