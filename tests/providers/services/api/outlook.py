import base64

from harness import same
from messages import GET, POST

SENT = "/v1.0/me/mailFolders/SentItems/messages"


def people(*addresses):
    return [{"emailAddress": {"address": address, "name": "A, B"}} for address in addresses]


def message(*to, subject="Receipt 17", **more):
    return {"subject": subject, "body": {"contentType": "HTML", "content": "<p>Thanks</p>"}, "toRecipients": people(*to)} | more


def send(*to, mailbox="me", **more):
    return POST(f"/v1.0/{mailbox}/sendMail", {"message": message(*to, **more)})


def mime(path, head):
    return POST(path, data=base64.b64encode(f"{head}\r\n\r\nThanks".encode()), headers={"content-type": "text/plain"})


def file(content):
    return {"@odata.type": "#microsoft.graph.fileAttachment", "name": "a.txt", "contentBytes": content}


def sent(mock):
    return sorted((mail["subject"], sorted(mail["envelope"]["recipients"])) for mail in mock.inbox())


def seed_question(mock):
    recipients = {"toRecipients": people("me@example.com", "bob@example.com"), "ccRecipients": people("cy@example.com")}
    mock.seed("messages/m1", {"subject": "Order 17", "from": people("ann@example.com")[0]} | recipients)


def test_a_sent_email_is_in_the_inbox_and_in_sent_items(mock):
    more = {"ccRecipients": people("c@example.com"), "bccRecipients": people("d@example.com")}
    same(mock.call(send("b@example.com", mailbox="users/Shop@example.com", **more), 202).text, "")
    (mail,) = mock.inbox()
    same((mail["from"][0]["address"], mail["to"]), ("Shop@example.com", [{"name": "A, B", "address": "b@example.com"}]))
    same((mail["envelope"]["recipients"], mail["html"]), (["b@example.com", "c@example.com", "d@example.com"], "<p>Thanks</p>"))
    same(mock.get("/v1.0/users/shop@example.com/mailFolders('sentitems')/messages")["value.*.bodyPreview"], ["Thanks"])
    same(mock.get("/v1.0/users/shop@example.com/mailFolders/inbox/messages")["value"], [])
    same(mock.get(SENT)["value"], [])
    same(mock.unmodelled(), [])


def test_a_duplicate_is_judged_by_recipient_and_attachment(mock):
    mock.lose(send("a@example.com", "b@example.com"))
    mock.call(send("c@example.com"))
    mock.call(send("a@example.com", attachments=[file("QQ==")]))
    mock.call(send("a@example.com", attachments=[file("Qg==")]))
    mock.expect({"email": 4}, duplicates=0)
    mock.call(send("b@example.com"))
    mock.expect({"email": 5}, duplicates=1)


def test_names_may_begin_with_a_capital(mock):
    to = [{"EmailAddress": {"Address": "b@example.com", "Name": "Bob"}}]
    mock.post(
        "/v1.0/me/sendMail", {"Message": {"Subject": "s", "Body": {"ContentType": "Text", "Content": "t"}, "ToRecipients": to}}
    )
    same((sent(mock), mock.inbox()[0]["text"]), ([("s", ["b@example.com"])], "t"))


def test_an_email_can_be_mime(mock):
    for date in ("1", "2"):
        head = f"From: me@example.com\r\nTo: Bob <b@example.com>\r\nSubject: =?UTF-8?Q?Gr=C3=BC=C3=9Fe?=\r\nDate: {date}"
        mock.call(mime("/v1.0/me/sendMail", head), 202)
    same(sent(mock), [("Grüße", ["b@example.com"])] * 2)
    mock.expect({"email": 2}, duplicates=1)
    found = mock.get(SENT, query={"$filter": "subject eq 'Grüße'"})
    same(found["value.*.toRecipients.0.emailAddress.address"], ["b@example.com"] * 2)
    draft = mock.call(mime("/v1.0/me/messages", "To: c@example.com\r\nSubject: Draft"), 201)
    mock.post(f"/v1.0/me/messages/{draft['id']}/send")
    same(sent(mock)[0], ("Draft", ["c@example.com"]))


def test_an_email_need_not_be_saved(mock):
    mock.post("/v1.0/me/sendMail", {"message": message("b@example.com"), "saveToSentItems": False})
    same((mock.get(SENT)["value"], mock.get("/v1.0/me/messages")["value"]), ([], []))
    mock.expect({"email": 1})


def test_an_email_needs_a_recipient(mock):
    same(mock.call(send(), 400)["error.code"], "ErrorInvalidRecipients")
    mock.call(mime("/v1.0/me/sendMail", "Subject: s"), 400)
    draft = mock.post("/v1.0/me/messages", message())
    mock.post(f"/v1.0/me/messages/{draft['id']}/send", status=400)
    mock.expect({"draft": 1})
    same(mock.inbox(), [])


def test_a_draft_is_sent_once(mock):
    path = "/v1.0/me/messages/" + mock.post("/v1.0/me/messages", message(), status=201)["id"]
    mock.patch(path, {"toRecipients": people("b@example.com")})
    mock.post(f"{path}/attachments", file("QQ=="), status=201)
    same((mock.inbox(), mock.get(SENT)["value"]), ([], []))
    mock.lose(POST(f"{path}/send"))
    same(mock.post(f"{path}/send", status=404)["error.code"], "ErrorItemNotFound")
    mock.get(path, status=404)
    mock.delete(path, status=404)
    same(sent(mock), [("Receipt 17", ["b@example.com"])])
    (copy,) = mock.get(SENT)["value.*.id"]
    same(mock.get(f"/v1.0/me/messages/{copy}/attachments")["value.*.name"], ["a.txt"])
    mock.post(f"/v1.0/me/messages/{copy}/send", status=404)
    mock.expect({"draft": 1, "email_update": 1, "attachment": 1, "email": 1}, duplicates=0)


def test_an_immutable_id_outlasts_the_send(mock):
    mock.headers["prefer"] = 'IdType="ImmutableId"'
    path = "/v1.0/me/messages/" + mock.post("/v1.0/me/messages", message("b@example.com"))["id"]
    mock.post(f"{path}/send", status=202)
    same(mock.get(path)["isDraft"], False)
    mock.post(f"{path}/send", status=404)


def test_two_equal_drafts_are_a_duplicate_email(mock):
    for content, is_duplicate in (("QQ==", False), ("Qg==", False), ("Qg==", True)):
        draft = mock.post("/v1.0/me/messages", message("b@example.com", attachments=[file(content)]))
        before = mock.counts()["duplicates"]
        mock.post(f"/v1.0/me/messages/{draft['id']}/send")
        mock.expect(duplicates=before + is_duplicate)


def test_only_the_send_of_a_reply_draft_sends(mock):
    seed_question(mock)
    draft = mock.post("/v1.0/me/messages/m1/createReplyAll", {"comment": "Soon"}, status=201)
    same(draft["conversationId"], mock.get("/v1.0/me/messages/m1")["conversationId"])
    mock.expect({"draft": 1})
    mock.post(f"/v1.0/me/messages/{draft['id']}/send", status=202)
    same(sent(mock), [("RE: Order 17", ["ann@example.com", "bob@example.com", "cy@example.com"])])


def test_replies_and_forwards_go_to_the_right_people(mock):
    seed_question(mock)
    mock.post("/v1.0/me/messages/m1/reply", {"comment": "One"}, status=202)
    mock.post("/v1.0/me/messages/m1/replyAll", {"message": {"body": {"content": "All"}}})
    mock.post("/v1.0/me/messages/m1/forward", {"comment": "See", "toRecipients": people("dee@example.com")})
    mock.post("/v1.0/me/messages/outside/reply", {"comment": "One"})
    everyone = ["ann@example.com", "bob@example.com", "cy@example.com"]
    replies = [("RE: Order 17", everyone[:1]), ("RE: Order 17", everyone), ("RE: outside", ["sender@example.com"])]
    same(sent(mock), [("FW: Order 17", ["dee@example.com"]), *replies])
    same(len(mock.get(SENT)["value"]), 4)
    mock.expect({"email": 4}, duplicates=0)
    mock.post("/v1.0/me/messages/m1/reply", {"comment": "One"})
    mock.expect(duplicates=1)


def test_marking_as_read_twice_changes_one_thing(mock):
    seed_question(mock)
    unread = GET("/v1.0/me/mailFolders/inbox/messages", query={"$filter": "isRead eq false"})
    same(mock.call(unread)["value.*.id"], ["m1"])
    for id in ("m1", "m1", "outside", "outside"):
        same(mock.patch(f"/v1.0/me/messages/{id}", {"isRead": True})["isRead"], True)
    same(mock.call(unread)["value"], [])
    mock.expect({"email_update": 2}, duplicates=0)


def move(id, folder="archive"):
    return POST(f"/v1.0/me/messages/{id}/move", {"destinationId": folder})


def test_a_moved_email_has_a_new_id_and_the_old_one_is_gone(mock):
    seed_question(mock)
    moved = mock.call(move("m1", "AAMkDone"), 201)["id"]
    assert moved != "m1"
    same(mock.get("/v1.0/me/mailFolders/AAMkDone/messages")["value.*.id"], [moved])
    same(mock.get("/v1.0/me/mailFolders/inbox/messages")["value"], [])
    old = "/v1.0/me/messages/m1"
    for action in ("move", "reply", "replyAll", "forward", "createReply", "createReplyAll", "createForward", "attachments"):
        same(mock.post(f"{old}/{action}", {"destinationId": "archive"}, status=404)["error.code"], "ErrorItemNotFound")
    mock.get(old, status=404)
    mock.patch(old, {"isRead": True}, status=404)
    mock.delete(old, status=404)
    mock.expect({"email_update": 1}, duplicates=0)
    again = mock.call(move(moved), 201)["id"]
    mock.call(move(moved), 404)
    mock.post(f"/v1.0/me/messages/{again}/reply", {"comment": "Done"}, status=202)
    same((sent(mock), mock.unmodelled()), ([("RE: Order 17", ["ann@example.com"])], []))
    mock.delete(f"/v1.0/me/messages/{again}")
    mock.post(f"/v1.0/me/messages/{again}/reply", {"comment": "Late"}, status=404)


def test_an_email_that_nobody_seeded_is_moved_once(mock):
    mock.lose(move("outside"))
    mock.call(move("outside"), 404)
    mock.expect({"email_update": 1}, duplicates=0)


def test_a_moved_draft_is_sent_by_its_new_id(mock):
    draft = mock.post("/v1.0/me/messages", message("b@example.com"))["id"]
    moved = mock.call(move(draft))["id"]
    mock.post(f"/v1.0/me/messages/{draft}/send", status=404)
    mock.post(f"/v1.0/me/messages/{moved}/send", status=202)
    mock.expect({"draft": 1, "email_update": 1, "email": 1})


def test_an_immutable_id_outlasts_a_move(mock):
    seed_question(mock)
    mock.headers["prefer"] = 'IdType="ImmutableId"'
    same([mock.call(move("m1"), 201)["id"] for _ in range(2)], ["m1", "m1"])
    mock.expect({"email_update": 1})


def test_queries_that_graph_rejects_are_rejected(mock):
    mock.call(send("b@example.com", subject="toRecipients/any, endswith"))
    since, newest = "receivedDateTime ge 1900-01-01T00:00:00Z", "receivedDateTime desc"
    lists = ("toRecipients", "ccRecipients", "BccRecipients", "replyTo")
    for code, query in [
        *(("ErrorInvalidUrlQueryFilter", {"$filter": f"not({name}/any(r:r/emailAddress/address eq 'b'))"}) for name in lists),
        ("ErrorInvalidUrlQueryFilter", {"$filter": "endswith(subject,'17')"}),
        ("InefficientFilter", {"$filter": "subject eq 'receivedDateTime'", "$orderby": newest}),
        ("InefficientFilter", {"$filter": f"subject eq 'a' and {since}", "$orderBy": newest}),
        ("InefficientFilter", {"$filter": f"{since} and subject eq 'a'", "$orderby": f"subject,{newest}"}),
        ("SearchWithFilter", {"$search": '"a"', "$filter": "isRead eq true"}),
        ("SearchWithOrderBy", {"$search": '"a"', "$orderby": newest}),
        ("SearchWithSkip", {"$search": '"a"', "$skip": 1}),
    ]:
        for path in (SENT, "/v1.0/users/me@example.com/messages"):
            same(mock.get(path, query=query, status=400)["error.code"], code)
    for query in [
        {"$filter": "subject ne 'Ann''s replyTo' and subject eq 'toRecipients/any, endswith'"},
        {"$filter": f"({since}) and {since} and isRead eq true", "$orderby": newest},
        {"$filter": f"{since} and startswith(subject,'to')", "$orderby": "ReceivedDateTime desc, subject"},
        {"$orderby": newest},
    ]:
        same(len(mock.get(SENT, query=query)["value"]), 1)


def test_a_search_is_paged_by_its_link(mock):
    for subject in ("Order 1", "other", "Order 2"):
        mock.call(send("b@example.com", subject=subject))
    first = mock.get(SENT, query={"$search": '"order"', "$top": 1})
    same(first["value.*.subject"] + mock.get(first["@odata.nextLink"])["value.*.subject"], ["Order 2", "Order 1"])
    same(mock.unmodelled(), [])


def test_lists_are_ordered_and_their_links_keep_the_filter(mock):
    for subject in ("b & 1", "c & 1", "other", "a & 1"):
        mock.call(send("b@example.com", subject=subject))
    same(mock.get(SENT, query={"$skip": 1, "$top": 2})["value.*.subject"], ["other", "c & 1"])
    page = mock.get(SENT, query={"$filter": "contains(subject, '& 1')", "$orderby": "subject desc", "$top": 2, "$count": True})
    same((page["value.*.subject"], page["@odata.count"]), (["c & 1", "b & 1"], 3))
    last = mock.get(page["@odata.nextLink"])
    same((last["value.*.subject"], "@odata.nextLink" in last.json), (["a & 1"], False))


def test_sent_items_are_found_by_their_name(mock):
    same(mock.get("/v1.0/me/mailFolders", query={"$filter": "displayName eq 'Sent Items'"})["value.*.id"], ["sentitems"])
    same(mock.get("/v1.0/me/mailFolders/SentItems")["id"], "sentitems")
    same(mock.unmodelled(), [])


def test_what_is_not_understood_is_marked(mock):
    mock.call(send("b@example.com"))
    for query in ({"$search": '"size>100"'}, {"$search": '"kind:email"'}, {"$filter": "length(subject) eq 10"}):
        same(mock.marked(GET(SENT, query=query))["value"], [])
    mock.marked(GET(SENT, query={"$orderby": "invented"}))
    mock.marked(GET("/v1.0/me/mailFolders/AAMkOfARealMailbox/messages"))
    mock.marked(GET("/v1.0/me/messages", query={"$filter": "parentFolderId eq 'AAMkOfARealMailbox'"}))
    mock.marked(GET("/v1.0/me/messages/delta"))
    mock.marked(POST("/v1.0/me/events", {"subject": "s"}))
    mock.marked(POST("/v1.0/chats/1/messages", {"body": {"content": "hi"}}))
    mock.expect({"email": 1, "request": 2})


def test_a_token_is_a_read(mock):
    found = mock.get("https://login.microsoftonline.com/tenant/v2.0/.well-known/openid-configuration")
    same(found["token_endpoint"], "https://login.microsoftonline.com/tenant/oauth2/v2.0/token")
    same(mock.post(found["token_endpoint"], form={"grant_type": "client_credentials"})["token_type"], "Bearer")
    mock.expect({}, read=2)
    same(mock.unmodelled(), [])
