from harness import same
from messages import GET, POST

EVENTS = "/v3/example.com/events"


def send(mock, to="Bob <b@example.com>", subject="Receipt 17", **more):
    mock.post("/v3/example.com/messages", form={"from": "shop@example.com", "to": to, "subject": subject, "text": "t"} | more)


def test_all_filters_must_hold(mock):
    send(mock)
    same(mock.get(EVENTS, query={"recipient": "b@example.com"})["items.*.recipient"], ["b@example.com"])
    for other in ({"subject": "zz"}, {"event": "failed"}):
        same(mock.get(EVENTS, query={"recipient": "b@example.com"} | other)["items"], [])
    same(mock.get("/v3/other.example.com/events")["items"], [])


def test_each_recipient_has_an_event(mock):
    send(mock, ["a@example.com", "b@example.com"], cc="c@example.com", **{"v:order": "17"})
    same(mock.get(EVENTS)["items.*.recipient"], ["a@example.com", "b@example.com", "c@example.com"])
    (event,) = mock.get(EVENTS, query={"recipient": "c@example.com", "event": "delivered OR failed"})["items"]
    same((event["event"], event["user-variables"]), ("delivered", {"order": "17"}))


def test_a_range_runs_in_either_direction(mock):
    for subject in "abc":
        send(mock, subject=subject)
        mock.advance("1h")
    middle = int(mock.get(EVENTS)["items.1.timestamp"])
    for query, subjects in [
        ({}, "cba"),
        ({"begin": middle - 60, "ascending": "yes"}, "bc"),
        ({"begin": middle + 60, "ascending": "no"}, "ba"),
        ({"begin": 1, "end": middle + 60}, "ab"),
        ({"begin": middle + 60, "end": 1}, "ba"),
    ]:
        same(mock.get(EVENTS, query=query)["items.*.message.headers.subject"], list(subjects), str(query))


def test_what_is_not_understood_is_marked(mock):
    send(mock)
    for query in ({"size": ">1"}, {"subject": '"Receipt'}, {"begin": "yesterday"}):
        mock.marked(GET(EVENTS, query=query))
    mock.marked(POST("/v1/analytics/logs", {"duration": "1d"}))
    mock.expect({"email": 1})
