import json

from harness import same
from messages import GET, POST

BOT = "/bot1:a"
KEYBOARD = {"inline_keyboard": [[{"text": "Yes", "callback_data": "yes"}]]}


def call(mock, method, status=None, **fields):
    return mock.post(f"{BOT}/{method}", {"chat_id": 7} | fields, status)


def test_a_message_is_the_same_as_json_form_or_query(mock):
    fields = {"chat_id": "-1007", "text": "hi"}
    path = f"{BOT}/sendMessage"
    sent = [mock.call(request)["result"] for request in (POST(path, fields), POST(path, form=fields), GET(path, query=fields))]
    same([(one["chat"], one["text"]) for one in sent], [({"id": -1007, "type": "supergroup"}, "hi")] * 3)
    assert sent[0]["message_id"] < sent[1]["message_id"] < sent[2]["message_id"], sent
    same(sorted(sent[0]), ["chat", "date", "from", "message_id", "text"])
    mock.expect({"message": 3})


def test_a_media_group_is_a_message_for_each_file(mock):
    media = [{"type": "photo", "media": "a", "caption": "Front"}, {"type": "video", "media": "b"}]
    sent = call(mock, "sendMediaGroup", media=media)
    same(sent["result.*.caption"], ["Front", None])
    assert sent["result.0.photo.0.file_id"] and sent["result.1.video.file_id"]
    same((len(set(sent["result.*.message_id"])), len(set(sent["result.*.media_group_id"]))), (2, 1))
    mock.post(f"{BOT}/sendMediaGroup", form={"chat_id": 7, "media": json.dumps([*media, media[0]])})
    mock.expect({"message": 5})


def test_copies_and_forwards_are_messages(mock):
    first = call(mock, "sendMessage", text="hi")["result.message_id"]
    source = {"chat_id": 8, "from_chat_id": 7}
    copy = call(mock, "copyMessage", message_id=first, **source)["result"]
    assert list(copy) == ["message_id"] and copy["message_id"] > first, copy
    forwarded = call(mock, "forwardMessage", message_id=first, **source)
    same((forwarded["result.text"], forwarded["result.chat.id"]), ("hi", 8))
    call(mock, "forwardMessage", message_id=5, **source)
    for method in ("copyMessages", "forwardMessages"):
        same(len(set(call(mock, method, message_ids=[1, 2], **source)["result.*.message_id"])), 2)
    mock.expect({"message": 8})
    same(mock.unmodelled(), [])


def test_every_kind_of_message_counts_but_no_preview(mock):
    same(call(mock, "sendDocument", document="a", caption="Invoice")["result.caption"], "Invoice")
    for method in ("sendPoll", "sendLocation", "sendRichMessage", "sendVideoNote"):
        assert call(mock, method)["result.message_id"]
    for method in ("sendChatAction", "sendMessageDraft", "sendRichMessageDraft"):
        same(call(mock, method, action="typing")["result"], True)
    mock.expect({"message": 5}, read=3)


def test_a_repeated_edit_is_not_modified(mock):
    message = {"message_id": call(mock, "sendMessage", text="Open", reply_markup=KEYBOARD)["result.message_id"]}
    unchanged = call(mock, "editMessageText", 400, text="Open", reply_markup=json.dumps(KEYBOARD), **message)
    assert unchanged["description"].startswith("Bad Request: message is not modified"), unchanged
    for method, fields in [
        ("editMessageText", {"text": "Open"}),
        ("editMessageText", {"text": "Paid"}),
        ("editMessageReplyMarkup", {"reply_markup": KEYBOARD}),
        ("editMessageCaption", {"caption": "Paid"}),
    ]:
        edited = call(mock, method, **fields, **message)["result"]
        same({name: edited[name] for name in [*fields, *message]}, fields | message)
        call(mock, method, 400, **fields, **message)
    call(mock, "editMessageText", 400, **message)
    mock.expect({"message": 1, "message_update": 4}, duplicates=0)


def test_a_message_from_a_webhook_can_be_edited_and_deleted_once(mock):
    same(call(mock, "editMessageReplyMarkup", message_id=5)["result.message_id"], 5)
    call(mock, "editMessageReplyMarkup", 400, message_id=5)
    same(mock.post(f"{BOT}/editMessageText", {"inline_message_id": "abc", "text": "Paid"})["result"], True)
    call(mock, "deleteMessage", message_id=5)
    same(call(mock, "deleteMessage", 400, message_id=5)["description"], "Bad Request: message to delete not found")
    same(call(mock, "editMessageText", 400, message_id=5, text="x")["description"], "Bad Request: message to edit not found")
    call(mock, "deleteMessage", chat_id=8, message_id=5)
    for _ in range(2):
        call(mock, "deleteMessages", message_ids=[5, 6, 7])
    mock.expect({"message_update": 2, "message_delete": 4}, duplicates=0)


def test_a_repeated_setting_changes_nothing(mock):
    for method in ("pinChatMessage", "pinChatMessage", "unpinChatMessage", "pinChatMessage"):
        call(mock, method, message_id=5)
    for query in ("1", "1", "2"):
        mock.post(f"{BOT}/answerCallbackQuery", {"callback_query_id": query})
    mock.expect({"setting_update": 5})
    same(mock.unmodelled(), [])


def test_the_webhook_is_read_back(mock):
    mock.post(f"{BOT}/setWebhook", {"url": "https://bot.example/in"})
    same(mock.post(f"{BOT}/getWebhookInfo")["result.url"], "https://bot.example/in")
    mock.post(f"{BOT}/deleteWebhook")
    same(mock.post(f"{BOT}/getWebhookInfo")["result.url"], "")


def test_the_look_ups_of_a_bot_are_known_reads(mock):
    same(call(mock, "getChat")["result.id"], 7)
    same(call(mock, "getChatMember", user_id=3)["result.user.id"], 3)
    same(call(mock, "getChatAdministrators")["result.*.status"], ["creator"])
    assert mock.get(f"/file{BOT}/{call(mock, 'getFile', file_id='a')['result.file_path']}").text
    mock.expect({}, read=5)
    same(mock.unmodelled(), [])


def test_new_topics_and_links_count_each_time(mock):
    for _ in range(2):
        assert call(mock, "createForumTopic", name="Order 17")["result.message_thread_id"]
        assert call(mock, "createChatInviteLink")["result.invite_link"]
    mock.expect({"topic": 2, "invite_link": 2}, duplicates=2)


def test_unknown_methods_are_marked(mock):
    mock.marked(POST(f"{BOT}/getStarTransactions"))
    mock.marked(POST(f"{BOT}/refundStarPayment", {"user_id": 3}))
    mock.expect({"request": 1}, read=1)


def test_a_chat_that_is_no_number_is_returned_as_given(mock):
    for chat in ("@orders", "1-2", "-"):
        same(call(mock, "sendMessage", chat_id=chat, text="hi")["result.chat.id"], chat)
