import json

from harness import same
from messages import GET, POST

MESSAGES = "/api/v10/channels/17/messages"
KEYED = {"content": "Order 17", "nonce": "17", "enforce_nonce": True}


def test_an_enforced_nonce_returns_the_first_message(mock):
    first = mock.post(MESSAGES, KEYED)
    same(first["nonce"], "17")
    same(mock.post(MESSAGES, KEYED | {"content": "Other words"}).json, first.json)
    same(mock.post(MESSAGES, form={"payload_json": json.dumps(KEYED)})["id"], first["id"])
    mock.expect({"message": 1}, replayed=2, duplicates=0)
    mock.advance("1h")
    mock.post(MESSAGES, KEYED)
    mock.expect({"message": 2})


def test_a_number_is_a_nonce_too(mock):
    mock.lose(POST(MESSAGES, KEYED | {"nonce": 17}))
    mock.post(MESSAGES, KEYED | {"nonce": 17})
    mock.expect({"message": 1}, replayed=1)


def test_other_nonces_prevent_nothing(mock):
    for _ in range(2):
        mock.post(MESSAGES, KEYED | {"enforce_nonce": False})
        mock.post("/api/webhooks/1/token", KEYED)
    mock.expect({"message": 4}, replayed=0, duplicates=2)


def test_a_webhook_posts_with_and_without_a_version(mock):
    for path in ("/api/webhooks/1/token", "/api/v10/webhooks/1/token"):
        sent = mock.post(f"{path}?wait=true", {"content": "hi"})
        same(mock.patch(f"{path}/messages/{sent['id']}", {"content": "Paid"})["content"], "Paid")
        mock.delete(f"{path}/messages/{sent['id']}", status=204)
        mock.post(f"{path}/slack", {"text": "hi"})
    mock.expect({"message": 4, "message_update": 2, "message_delete": 2})
    same(mock.unmodelled(), [])
    mock.marked(GET(MESSAGES))


def test_a_list_has_the_channels_messages_newest_first(mock):
    ids = [mock.post(MESSAGES, {"content": f"Order {n}", "embeds": [{"title": "Paid"}]})["id"] for n in range(4)]
    mock.post("/api/v10/channels/18/messages", {"content": "Elsewhere"})
    listed = mock.get(MESSAGES)
    same((listed["*.id"], listed["0.embeds"]), (ids[::-1], [{"title": "Paid"}]))
    same(listed["0.author.id"], mock.get("/api/v10/users/@me")["id"])
    same(mock.get(f"{MESSAGES}?after={ids[0]}&limit=2")["*.id"], [ids[2], ids[1]])
    mock.marked(GET(f"{MESSAGES}?around={ids[0]}"))


def test_a_message_from_an_event_takes_a_reaction_once(mock):
    for emoji in ("a", "b", "a"):
        mock.put(f"{MESSAGES}/5/reactions/{emoji}/@me", status=204)
    mock.delete(f"{MESSAGES}/5/reactions/a/@me", status=204)
    same(mock.get(f"{MESSAGES}/5")["reactions.*.emoji.name"], ["b"])
    mock.expect({"reaction_update": 3}, duplicates=0)


def test_a_direct_message_is_one_write(mock):
    channel = mock.post("/api/v10/users/@me/channels", {"recipient_id": "9"})["id"]
    mock.post(f"/api/v10/channels/{channel}/typing", status=204)
    mock.post(f"/api/v10/channels/{channel}/messages", {"content": "hi"})
    mock.expect({"message": 1}, accepted=1)
    same(mock.unmodelled(), [])


def test_an_interaction_takes_one_reply(mock):
    reply = POST("/api/v10/interactions/5/token/callback", {"type": 4, "data": {"content": "hi"}})
    mock.call(reply, 204)
    same(mock.call(reply, 400)["code"], 40060)
    same(mock.patch("/api/v10/webhooks/1/token/messages/@original", {"content": "Paid"})["content"], "Paid")
    mock.expect({"message": 1, "message_update": 1})
