import json

from harness import same
from messages import GET, POST

BLOCKS = [{"type": "section", "text": {"type": "mrkdwn", "text": "Invoice 17"}}]
METADATA = {"event_type": "paid", "event_payload": {"order": "17"}}
OUTSIDE = "1700000000.000100"
HOOK = "https://hooks.slack.com/services/T1/B1/secret"


def call(mock, method, **fields):
    return mock.post(f"/api/{method}", {"channel": "C1"} | fields)


def error(mock, method, **fields):
    return mock.post(f"/api/{method}", {"channel": "C1"} | fields, status=200).get("error")


def post(mock, text="hi", **fields):
    return call(mock, "chat.postMessage", text=text, **fields)["ts"]


def history(mock, **query):
    return mock.get("/api/conversations.history", query={"channel": "C1"} | query)


def test_a_write_by_get_counts(mock):
    for _ in range(2):
        mock.get("/api/chat.postMessage?channel=C1&text=hi")
    mock.marked(GET("/api/reminders.add?text=hi&time=1"))
    mock.expect({"message": 2, "request": 1}, duplicates=1, read=0)


def test_look_ups_by_post_are_reads(mock):
    link = call(mock, "chat.getPermalink", message_ts=OUTSIDE)["permalink"]
    same(link, "https://example.slack.com/archives/C1/p1700000000000100")
    same(call(mock, "conversations.info")["channel.id"], "C1")
    same(call(mock, "conversations.members")["members"], [])
    same(call(mock, "users.getPresence", user="U1")["presence"], "active")
    same(call(mock, "users.info", user="U1")["user.id"], "U1")
    assert call(mock, "users.profile.get")["profile.real_name"]
    found = [call(mock, "users.lookupByEmail", email=email)["user.id"] for email in ("a@x.example", "A@x.example", "b@x.example")]
    assert found[0] == found[1] != found[2], found
    same(mock.unmodelled(), [])
    for method in (
        "dnd.teamInfo",
        "users.conversations",
        "users.identity",
        "team.accessLogs",
        "canvases.sections.lookup",
        "pins.list",
    ):
        mock.marked(POST(f"/api/{method}"))
    mock.expect({}, accepted=0)


def test_a_later_message_has_a_greater_ts(mock):
    sent = [post(mock, f"Order {n}") for n in range(12)]
    same(sorted(set(sent), key=float), sent)
    same(history(mock)["messages.*.ts"], sent[::-1])
    first = history(mock, limit=1)
    same((first["messages.*.ts"], first["has_more"]), (sent[-1:], True))
    same(history(mock, oldest=sent[9])["messages.*.ts"], [sent[11], sent[10]])
    same(history(mock, oldest=sent[3], latest=sent[3], inclusive=1)["messages.*.ts"], [sent[3]])
    same(history(mock, channel="C2")["messages"], [])
    same(error(mock, "conversations.history", oldest="yesterday"), "invalid_ts_oldest")
    same(mock.unmodelled(), [])


def test_the_history_has_blocks_and_on_request_metadata(mock):
    call(mock, "chat.postMessage", blocks=BLOCKS, metadata=METADATA)
    mock.post("/api/chat.postMessage", form={"channel": "C1", "blocks": json.dumps(BLOCKS), "metadata": METADATA})
    same(history(mock, include_all_metadata=True)["messages.*.metadata"], [METADATA] * 2)
    plain = history(mock, include_all_metadata=0)
    same((plain["messages.*.blocks"], plain["messages.*.metadata"]), ([BLOCKS] * 2, [None] * 2))
    same(mock.get("/api/search.messages?query=invoice 17")["messages.total"], 2)


def test_replies_are_in_their_thread_only(mock):
    parent = post(mock, "Order 17")
    post(mock, "Paid", thread_ts=parent)
    post(mock, "Shipped", thread_ts=parent, reply_broadcast=True)
    post(mock, "Seen", thread_ts=OUTSIDE)
    same(call(mock, "conversations.replies", ts=parent)["messages.*.text"], ["Order 17", "Paid", "Shipped"])
    listed = history(mock)
    same((listed["messages.*.text"], listed["messages.*.reply_count"]), (["Shipped", "Order 17"], [None, 2]))
    # The parent from a webhook is not the bot's own message.
    same(call(mock, "conversations.replies", ts=OUTSIDE)["messages.*.bot_id"], [None, mock.post("/api/auth.test")["bot_id"]])
    same(mock.unmodelled(), [])


def test_a_channel_is_found_by_its_name_and_its_id(mock):
    channel = mock.post("/api/conversations.create", {"name": "orders"})["channel.id"]
    same(call(mock, "chat.postMessage", channel="#orders", text="hi")["channel"], channel)
    same(history(mock, channel=channel)["messages.*.text"], ["hi"])
    same(mock.get("/api/search.messages?query=hi in:orders")["messages.matches.*.channel"], [{"id": channel, "name": "orders"}])
    same(mock.unmodelled(), [])


def test_a_name_that_may_be_an_unknown_id_is_marked(mock):
    post(mock, channel="#orders")
    same(history(mock, channel="orders")["messages.*.text"], ["hi"])
    same(mock.unmodelled(), [])
    mock.marked(GET("/api/conversations.history?channel=C1"))
    post(mock, "Paid")
    mock.marked(GET("/api/search.messages", query={"query": "paid in:#sales"}))


def test_a_message_to_a_user_is_in_the_direct_conversation(mock):
    channel = mock.post("/api/conversations.open", {"users": "U17"})["channel.id"]
    same(call(mock, "chat.postMessage", channel="U17", text="hi")["channel"], channel)
    same(history(mock, channel=channel)["messages.*.text"], ["hi"])
    mock.expect({"message": 1})


def test_unknown_search_operators_are_marked(mock):
    post(mock, "Order: 17")
    for query in ("order from:@ann", "order after:2020-01-01", "ord*", "order OR invoice"):
        mock.marked(GET("/api/search.messages", query={"query": query}))
    same(mock.get("/api/search.messages", query={"query": '"order: 17"'})["messages.total"], 1)
    assert not mock.last().get("unmodelled")


def test_the_assistants_search_leaves_out_bots_unless_asked(mock):
    mock.post("/api/chat.postMessage", {"channel": "C1", "text": "Order 17"}, headers={"authorization": "Bearer xoxb-1"})
    for more, found in [({}, []), ({"include_bots": True}, ["Order 17"]), ({"include_bots": True, "channel_types": ["im"]}, [])]:
        same(mock.post("/api/assistant.search.context", {"query": "17"} | more)["results.messages.*.content"], found)


def test_a_repeated_reaction_or_pin_is_an_error(mock):
    for ts in (post(mock), OUTSIDE):
        eyes = {"timestamp": ts, "name": "eyes"}
        same([error(mock, "reactions.add", **eyes) for _ in range(2)], [None, "already_reacted"])
        call(mock, "reactions.add", timestamp=ts, name="tada")
        same(error(mock, "reactions.add", **eyes), "already_reacted")
        same([error(mock, "reactions.remove", **eyes) for _ in range(2)], [None, "no_reaction"])
        same(call(mock, "reactions.get", timestamp=ts)["message.reactions.*.name"], ["tada"])
        same([error(mock, "pins.add", timestamp=ts) for _ in range(2)], [None, "already_pinned"])
        same([error(mock, "pins.remove", timestamp=ts) for _ in range(2)], [None, "no_pin"])
    mock.expect({"message": 1, "reaction_update": 6, "pin_update": 4}, duplicates=0)


def test_an_update_and_a_deletion_count_once(mock):
    for ts in (post(mock, blocks=BLOCKS), OUTSIDE):
        for _ in range(2):
            updated = call(mock, "chat.update", ts=ts, text="Paid")
            assert updated["text"] == "Paid" and not updated.get("message.blocks"), updated
        same([error(mock, "chat.delete", ts=ts) for _ in range(2)], [None, "message_not_found"])
    mock.expect({"message": 1, "message_update": 2, "message_delete": 2}, duplicates=0)


def test_ephemeral_and_scheduled_messages_count_but_are_not_in_the_history(mock):
    assert call(mock, "chat.postEphemeral", user="U1", text="hi")["message_ts"]
    call(mock, "chat.scheduleMessage", post_at=4000000000, text="hi")
    same(history(mock)["messages"], [])
    mock.expect({"message": 2})


def test_an_upload_is_one_message_when_it_is_completed(mock):
    for channel in ({"channel_id": "C1"}, {"channels": "C2,C3"}, {}):
        upload = mock.get("https://slack.com/api/files.getUploadURLExternal?filename=a.txt&length=2")
        mock.post(upload["upload_url"], data="hi")
        files = json.dumps([{"id": upload["file_id"], "title": "Invoice"}])
        complete = POST("/api/files.completeUploadExternal", form={"files": files, "initial_comment": "Here"} | channel)
        same(mock.call(complete)["files.*.id"], [upload["file_id"]])
        assert not mock.send(complete).ok
        same(mock.get(f"/api/files.info?file={upload['file_id']}")["file.title"], "Invoice")
    same((history(mock)["messages.*.text"], history(mock)["messages.0.files.*.title"]), (["Here"], ["Invoice"]))
    assert mock.post("/api/files.upload", form={"content": "hi", "channels": "C1"})["file.id"]
    mock.expect({"message": 4, "file": 1})
    same(mock.unmodelled(), [])


def test_an_incoming_webhook_is_a_message(mock):
    same(mock.post(HOOK, {"text": "hi"}).text, "ok")
    mock.post(HOOK, form={"payload": {"blocks": BLOCKS}})
    mock.post(HOOK, data='{"text": "Order 1.7"}', headers={"content-type": "application/x-www-form-urlencoded"})
    same(mock.post(HOOK, {"txt": "hi"}, status=400).text, "no_text")
    mock.post("https://hooks.slack.com/commands/T1/1/secret", {"text": "hi"})
    mock.post("https://hooks.slack.com/actions/T1/1/secret", {"text": "hi", "replace_original": True})
    mock.post("https://hooks.slack.com/triggers/T1/1/secret", {"order": "17"})
    mock.expect({"message": 4, "message_update": 1, "delivery": 1})
    same(mock.unmodelled(), [])
    mock.marked(GET("/api/conversations.history?channel=C1"))


def test_changes_to_a_channel_count_once(mock):
    same([error(mock, "conversations.invite", users="U1,U2") for _ in range(2)], [None, "already_in_channel"])
    call(mock, "conversations.kick", user="U1")
    same(call(mock, "conversations.members")["members"], ["U2"])
    for _ in range(2):
        same(call(mock, "conversations.setTopic", topic="Orders")["channel.topic.value"], "Orders")
    same([error(mock, "conversations.archive") for _ in range(2)], [None, "already_archived"])
    mock.expect({"channel_update": 4}, duplicates=0)
    same(call(mock, "views.publish", user_id="U1", view={"type": "home"})["view.type"], "home")
    same(mock.unmodelled(), [])


def test_a_ts_that_was_a_number_names_the_same_message(mock):
    mock.seed(f"messages/{OUTSIDE}", {"channel": "C1", "text": "Order 17"})
    post(mock, "Seen", thread_ts=str(float(OUTSIDE)))
    call(mock, "chat.update", ts=float(OUTSIDE), text="Paid")
    same(call(mock, "conversations.replies", ts=OUTSIDE)["messages.*.text"], ["Paid", "Seen"])
