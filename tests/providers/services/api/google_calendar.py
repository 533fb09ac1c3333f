from harness import same
from messages import DELETE, GET

API = "/calendar/v3"
EVENTS = f"{API}/calendars/primary/events"


def event(start="2030-01-01T09:00:00Z", end="2030-01-01T10:00:00Z", zone=None, **fields):
    kind = "dateTime" if "T" in start else "date"
    return {"start": {kind: start, "timeZone": zone}, "end": {kind: end, "timeZone": zone}} | fields


def ids(mock, **query):
    return mock.get(EVENTS, query=query)["items.*.id"]


def test_free_busy_is_a_read_with_the_busy_times(mock):
    for start, end, more in [
        ("07:00", "09:00", {}),
        ("09:00", "10:00", {}),
        ("11:00", "12:00", {"transparency": "transparent"}),
        ("13:00", "14:00", {"status": "cancelled"}),
        ("15:00", "16:00", {}),
    ]:
        mock.post(EVENTS, event(f"2030-01-01T{start}:00Z", f"2030-01-01T{end}:00Z", **more))
    items = [{"id": name} for name in ("primary", "me@example.com", "Ann@example.com")]
    body = {"timeMin": "2030-01-01T08:00:00Z", "timeMax": "2030-01-01T15:00:00Z", "timeZone": "Europe/Berlin", "items": items}
    busy = {"busy": [{"start": "2030-01-01T09:00:00+01:00", "end": "2030-01-01T11:00:00+01:00"}]}
    same(
        mock.post(f"{API}/freeBusy", body)["calendars"],
        {"primary": busy, "me@example.com": busy, "Ann@example.com": {"busy": []}},
    )
    mock.expect({"event": 5}, accepted=5)


def test_a_deleted_event_is_gone_and_keeps_its_id(mock):
    mock.post(EVENTS, event(id="order17"))
    mock.lose(DELETE(f"{EVENTS}/order17"))
    same(mock.delete(f"{EVENTS}/order17", status=410)["error.errors.0.reason"], "deleted")
    same([ids(mock), ids(mock, showDeleted=True), ids(mock, updatedMin="2000-01-01T00:00:00Z")], [[], ["order17"], ["order17"]])
    mock.post(EVENTS, event(id="order17"), 409)
    mock.put(f"{EVENTS}/order17", event())
    same(ids(mock), ["order17"])
    mock.expect({"event": 1, "event_delete": 1, "event_update": 1})


def test_an_unknown_event_is_never_assumed(mock):
    mock.get(f"{EVENTS}/order17", 404)
    for write in (mock.put, mock.patch, mock.delete):
        write(f"{EVENTS}/order17", event(), 404)
    mock.post(EVENTS, event(id="order17"))
    mock.get(f"{API}/calendars/ann@example.com/events/order17", 404)
    mock.expect({"event": 1})


def test_an_id_is_5_to_1024_letters_of_base32hex(mock):
    for wrong in ["Order-17", "Order17", "order_17", "orderw", "o123", "a" * 1025]:
        mock.post(EVENTS, event(id=wrong), 400)
    for right in ["v0009", "a" * 1024]:
        mock.post(EVENTS, event(id=right))
    mock.post(f"{API}/calendars/other/events", event(id=mock.post(EVENTS, event())["id"]))
    mock.expect({"event": 4})


def test_an_import_replaces_the_event_with_its_uid(mock):
    first = mock.post(f"{EVENTS}/import", event(iCalUID="order-17", location="Bonn"))
    second = mock.post(f"{EVENTS}/import", event(iCalUID="order-17", summary="Moved"))
    same((second["id"], second.get("location")), (first["id"], None))
    mock.post(f"{EVENTS}/import", event(), 400)
    mock.expect({"event": 1, "event_update": 1})


def test_only_one_update_of_a_version_succeeds(mock):
    version = {"if-match": mock.post(EVENTS, event(id="order17"))["etag"]}
    mock.patch(f"{EVENTS}/order17", {"summary": "Mine"}, headers=version)
    mock.patch(f"{EVENTS}/order17", {"summary": "No, mine"}, 412, headers=version)


def test_local_times_get_the_offset_of_their_zone(mock):
    for zone, local, offset in [
        ("America/New_York", "2030-03-10T01:30:00", "-05:00"),
        ("America/New_York", "2030-03-10T03:30:00", "-04:00"),
        ("Australia/Sydney", "2030-01-01T09:00:00", "+11:00"),
        ("Europe/Dublin", "2030-07-01T09:00:00", "+01:00"),
        ("Asia/Kolkata", "2030-07-01T09:00:00", "+05:30"),
    ]:
        same(mock.post(EVENTS, event(local, local, zone))["start.dateTime"], local + offset)
    same(mock.unmodelled(), [])
    mock.post(EVENTS, event("2030-01-01T09:00:00", "2030-01-01T10:00:00", "Mars/Olympus"))
    same(len(mock.unmodelled()), 1)


def test_an_all_day_event_ends_before_its_last_date(mock):
    mock.post(EVENTS, event("2030-01-01", "2030-01-02", id="festival"))
    same([ids(mock, timeMin=time) for time in ("2030-01-01T23:00:00Z", "2030-01-02T00:00:00Z")], [["festival"], []])


def test_impossible_times_are_rejected(mock):
    mock.get(f"{EVENTS}?timeMin=2030-01-01T00:00:00", 400)
    mock.get(f"{EVENTS}?timeMin=2030-01-02T00:00:00Z&timeMax=2030-01-01T00:00:00Z", 400)
    mock.post(EVENTS, event(end="2029-01-01T00:00:00Z"), 400)
    mock.post(EVENTS, event(start="Tomorrow"), 400)


def test_a_series_has_its_instances(mock):
    for rule, days in [
        ("FREQ=DAILY;INTERVAL=2;COUNT=3;", ["03-29", "03-31", "04-02"]),
        ("FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,FR;UNTIL=20300412T070000Z", ["03-29", "04-08", "04-12"]),
        ("FREQ=MONTHLY;BYDAY=-1FR;COUNT=3", ["03-29", "04-26", "05-31"]),
        ("FREQ=YEARLY;COUNT=2", ["03-29", "03-29"]),
    ]:
        series = mock.post(
            EVENTS, event("2030-03-29T09:00:00", "2030-03-29T10:00:00", "Europe/Berlin", recurrence=[f"RRULE:{rule}"])
        )
        starts = mock.get(f"{EVENTS}/{series['id']}/instances")["items.*.start.dateTime"]
        same([start[5:16] for start in starts], [f"{day}T09:00" for day in days], rule)
    same(mock.unmodelled(), [])


def test_one_instance_is_found_and_deleted(mock):
    mock.post(EVENTS, event(id="standup", recurrence=["RRULE:FREQ=WEEKLY"]))
    week = {"timeMin": "2030-01-07T00:00:00Z", "timeMax": "2030-01-14T00:00:00Z"}
    same((ids(mock, **week), ids(mock, singleEvents=True, **week)), (["standup"], ["standup_20300108T090000Z"]))
    mock.delete(f"{EVENTS}/standup_20300108T090000Z")
    same(ids(mock, singleEvents=True, **week), [])
    mock.get(f"{EVENTS}/standup_20300109T090000Z", 404)


def test_what_is_not_understood_is_marked(mock):
    mock.post(EVENTS, event(summary="a b", recurrence=["RRULE:FREQ=HOURLY"]))
    same(mock.marked(GET(EVENTS, query={"q": "a OR b"}))["items"], [])
    mock.marked(GET(f"{EVENTS}?singleEvents=true"))


def test_a_sync_token_gives_the_later_changes(mock):
    for name in ("first", "second"):
        mock.post(EVENTS, event(id=name))
    token = mock.get(EVENTS)["nextSyncToken"]
    mock.delete(f"{EVENTS}/first")
    same(ids(mock, syncToken=token), ["first"])


def test_a_moved_event_is_in_the_other_calendar(mock):
    mock.post(EVENTS, event(id="order17"))
    mock.post(f"{EVENTS}/order17/move?destination=team")
    same((ids(mock), mock.get(f"{API}/calendars/team/events")["items.*.id"]), ([], ["order17"]))


def test_seeds_are_for_one_calendar_or_for_all(mock):
    mock.seed("events/lunch", event(summary="Lunch"))
    same(ids(mock, q="lunch"), ["lunch"])
    for _ in range(2):
        mock.seed("events/17", event(calendar="*"))
        mock.delete(f"{API}/calendars/team/events/17")
    mock.seed("events/*", event(summary="Any"))
    same((mock.get(f"{EVENTS}/other")["summary"], ids(mock)), ("Any", ["lunch"]))


def test_look_ups_around_a_write_are_modelled(mock):
    same(mock.get(f"{API}/users/me/calendarList/primary")["timeZone"], "UTC")
    same(mock.get(f"{API}/users/me/settings/timezone")["value"], "UTC")
    same(len(mock.get(f"{API}/colors")["event"]), 11)
    same(mock.unmodelled(), [])
