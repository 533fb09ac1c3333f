from datetime import datetime, timedelta, timezone

from harness import same
from messages import GET, POST


def email(to="b@example.com", **more):
    return {"From": "shop@example.com", "To": to, "Subject": "Receipt", "TextBody": "t"} | more


def templated(to, order=1):
    return {"From": "shop@example.com", "To": to, "TemplateAlias": "receipt", "TemplateModel": {"order": order}}


def found(mock, **query):
    return mock.get("/messages/outbound", query=query | {"count": 10, "offset": 0})["TotalCount"]


def test_a_batch_with_templates_sends_each_email(mock):
    response = mock.post("/email/batchWithTemplates", {"Messages": [templated("b@example.com"), templated("c@example.com")]})
    same((response["*.To"], response["*.ErrorCode"]), (["b@example.com", "c@example.com"], [0, 0]))
    same(sorted(mail["envelope"]["recipients"] for mail in mock.inbox()), [["b@example.com"], ["c@example.com"]])
    mock.post("/email/batchWithTemplates", {"Messages": [templated("c@example.com", 2)]})
    mock.expect({"email": 3}, duplicates=0)
    mock.post("/email/batchWithTemplates", {"Messages": [templated("c@example.com")]})
    mock.expect({"email": 4}, duplicates=1)


def test_all_filters_must_hold(mock):
    mock.post("/email", email("Bob <b@example.com>", Tag="receipt", Metadata={"order": "17"}))
    same(found(mock, recipient="b@example.com", tag="receipt", metadata_order="17"), 1)
    same(found(mock, subject="zz", tag="receipt", metadata_order="17"), 0)


def test_a_search_covers_one_stream(mock):
    mock.post("/email", email(MessageStream="broadcast"))
    same((found(mock), found(mock, messagestream="broadcast")), (0, 1))


def test_a_time_without_a_zone_is_eastern(mock):
    year = datetime.now(timezone.utc).year + 1
    for month, hours in ((1, 5), (7, 4)):
        now = datetime.fromisoformat(mock.post("/email", email())["SubmittedAt"])
        later = datetime(year, month, 15, 17, tzinfo=timezone.utc)
        for _ in range(2):  # The clock advances by at most a year.
            mock.advance(f"{int((later - now).total_seconds() / 2)}s")
        mock.post("/email", email())
        start, end = (f"{later + timedelta(hours=-hours, minutes=minutes):%Y-%m-%dT%H:%M:%S}" for minutes in (-20, 20))
        same(found(mock, fromdate=start, todate=end), 1)
        same(found(mock, fromdate=f"{later:%Y-%m-%d}", todate=f"{later:%Y-%m-%d}"), 1)


def test_a_search_for_a_subject_in_a_template_is_marked(mock):
    mock.call(POST("/email/withTemplate", templated("b@example.com")))
    same(found(mock, recipient="b@example.com"), 1)
    same(mock.unmodelled(), [])
    mock.marked(GET("/messages/outbound?subject=Receipt"))
