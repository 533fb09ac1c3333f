from harness import same
from messages import GET, POST

MESSAGES = "https://graph.facebook.com/v13.0/1055/messages"
TO = {"messaging_product": "whatsapp", "to": "+1 555-0001"}
TEXT = TO | {"type": "text", "text": {"body": "Order 17"}}


def test_a_retry_is_a_second_message(mock):
    mock.lose(POST(MESSAGES, TEXT))
    sent = mock.post(MESSAGES, TEXT)
    same(sent["contacts"], [{"input": "+1 555-0001", "wa_id": "15550001"}])
    assert sent["messages.0.id"].startswith("wamid."), sent
    mock.expect({"message": 2}, duplicates=1)
    same(mock.unmodelled(), [])


def test_every_type_is_a_message(mock):
    mock.post(MESSAGES, TO | {"text": {"body": "hi"}})
    mock.post(MESSAGES, TO | {"type": "template", "template": {"name": "paid", "language": {"code": "en"}}})
    mock.post(MESSAGES, form=TO | {"type": "image", "image": {"link": "https://shop.example/a.png"}})
    mock.post(MESSAGES.replace("messages", "marketing_messages"), TO | {"type": "template", "template": {"name": "sale"}})
    mock.expect({"message": 4}, duplicates=0)


def test_an_incomplete_message_is_refused(mock):
    for body in (TEXT | {"to": ""}, TO, TO | {"text": {}}, TO | {"type": "image"}):
        same(mock.post(MESSAGES, body, status=400)["error.code"], 100)
    mock.expect({})


def test_receipts_reactions_and_uploads_send_no_message(mock):
    same(
        mock.post(MESSAGES, {"messaging_product": "whatsapp", "status": "read", "message_id": "wamid.a"}).json, {"success": True}
    )
    mock.post(MESSAGES, TO | {"type": "reaction", "reaction": {"message_id": "wamid.a", "emoji": "x"}})
    media = mock.post("/v13.0/1055/media", form={"messaging_product": "whatsapp", "file": "a"})["id"]
    found = mock.get(f"https://graph.facebook.com/v13.0/{media}?phone_number_id=1055")
    same(len(mock.get(found["url"]).text), found["file_size"])
    mock.expect({"reaction_update": 1})
    same(mock.unmodelled(), [])


def test_the_other_graph_apis_are_unknown(mock):
    for request in (
        POST("/v19.0/me/messages", {"recipient": {"id": "1"}, "message": {"text": "hi"}}),
        POST("/v19.0/17/media", {"image_url": "https://shop.example/a.png"}),
        POST("/v19.0/17/feed", {"message": "hi"}),
        GET("/v19.0/17?fields=name"),
        GET("/v19.0/me"),
    ):
        same(mock.marked(request).json, {})
    mock.expect({"request": 3}, read=2)
