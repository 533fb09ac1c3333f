from email.utils import parsedate_to_datetime

from harness import same
from messages import GET

ACCOUNT = "/2010-04-01/Accounts/AC1"


def send(mock, to="+1", sender="+2"):
    return mock.post(f"{ACCOUNT}/Messages.json", form={"To": to, "From": sender, "Body": "hi"}, status=201)


def listed(mock, query=""):
    return mock.get(f"{ACCOUNT}/Messages.json?{query}")["messages.*.sid"]


def test_all_filters_must_hold(mock):
    old = send(mock)
    mock.advance("48h")
    new, other = send(mock), send(mock, sender="+3")
    same(listed(mock), [other["sid"], new["sid"], old["sid"]])
    first, last = (parsedate_to_datetime(one["date_created"]).date() for one in (old, new))
    same(listed(mock, f"To=%2B1&From=%2B2&DateSent>={last}"), [new["sid"]])
    same(listed(mock, f"To=+1&DateSent<={first}"), [old["sid"]])
    same(mock.get("/2010-04-01/Accounts/AC2/Messages.json")["messages"], [])
    same(mock.unmodelled(), [])


def test_the_next_page_keeps_the_filters(mock):
    first, _, last = (send(mock, to)["sid"] for to in ("+1", "+9", "+1"))
    page = mock.get(f"{ACCOUNT}/Messages.json?To=%2B1&DateSent>=2001-01-01&PageSize=1")
    following = mock.get(page["next_page_uri"])
    same((page["messages.*.sid"], following["messages.*.sid"]), ([last], [first]))
    same((following["page"], following.get("next_page_uri")), (1, None))


def test_a_date_that_is_not_understood_is_marked(mock):
    send(mock)
    same(mock.marked(GET(f"{ACCOUNT}/Messages.json?DateSent=soon"))["messages"], [])


def test_what_depends_on_the_course_of_a_call_is_marked(mock):
    call = mock.post(f"{ACCOUNT}/Calls.json", form={"To": "+1", "From": "+2"})
    same(mock.get(f"{ACCOUNT}/Calls.json?To=%2B1")["calls"], [call.json])
    mock.marked(GET(f"{ACCOUNT}/Calls.json?Status=completed"))
    mock.marked(GET(f"{ACCOUNT}/Calls.json?EndTime>=2001-01-01"))
