from harness import same
from messages import GET, POST

CONTENT = {"subject": "R17", "content": [{"type": "text/plain", "value": "t"}]}


def send(*to, **fields):
    personalization = {"to": [{"email": address} for address in to]}
    return POST("/v3/mail/send", {"from": {"email": "shop@example.com"}, "personalizations": [personalization]} | fields)


def search(query):
    return GET("/v3/messages", query={"query": query, "limit": 10})


def test_a_search_finds_only_what_matches(mock):
    mock.call(send("b@example.com", **CONTENT))
    same(mock.call(search('subject="R17"'))["messages.*.subject"], ["R17"])
    same(mock.call(search('to_email="bob@example.com"'))["messages"], [])
    same(mock.call(search('to_email="b@example.com" AND subject="zz"'))["messages"], [])
    same(mock.unmodelled(), [])


def test_each_recipient_has_an_entry(mock):
    mock.call(send("a@example.com", "b@example.com", **CONTENT))
    same(mock.call(search('subject="R17"'))["messages.*.to_email"], ["a@example.com", "b@example.com"])
    same(mock.call(search('to_email="b@example.com"'))["messages.*.to_email"], ["b@example.com"])
    same(mock.get("/v3/messages?limit=1")["messages.*.to_email"], ["a@example.com"])


def test_the_sandbox_sends_nothing(mock):
    mock.call(send("b@example.com", **CONTENT, mail_settings={"sandbox_mode": {"enable": True}}), 200)
    same(mock.get("/v3/messages")["messages"], [])
    mock.expect({})


def test_what_is_not_understood_is_marked(mock):
    mock.call(send("b@example.com", template_id="d-1"))
    same(mock.marked(search('api_key_id="1"'))["messages"], [])
    mock.marked(search('subject="In the template"'))
