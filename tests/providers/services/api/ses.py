import base64
from xml.etree import ElementTree

from harness import same
from messages import GET, POST

TO = "Destination.ToAddresses.member"
TEXT = {"Source": "shop@example.com", "Message.Subject.Data": "Receipt 17", "Message.Body.Text.Data": "a & b"}
WAYS = [lambda fields: POST("/", query=fields), lambda fields: GET("/", query=fields), lambda fields: POST("/", form=fields)]


def email(*to):
    return {"Action": "SendEmail"} | TEXT | {f"{TO}.{n}": address for n, address in enumerate(to, 1)}


def bulk(*entries):
    fields = {"Action": "SendBulkTemplatedEmail", "Source": "shop@example.com", "Template": "receipt"}
    for n, (to, data) in enumerate(entries, 1):
        fields |= {f"Destinations.member.{n}.{TO}.1": to, f"Destinations.member.{n}.ReplacementTemplateData": data}
    return fields


def texts(response, name):
    return [element.text for element in ElementTree.fromstring(response.text).iterfind(f".//{{*}}{name}")]


def recipients(mock):
    return sorted(sorted(mail["envelope"]["recipients"]) for mail in mock.inbox())


def test_fields_count_in_the_query_and_the_body_by_post_and_get(mock):
    for n, way in enumerate(WAYS):
        response = mock.call(way(email(f"to{n}@example.com") | {"Destination.BccAddresses.member.1": f"bcc{n}@example.com"}))
        mail = mock.admin("GET", f"/_mail/{texts(response, 'MessageId')[0]}")
        same((mail["subject"], mail["text"]), ("Receipt 17", "a & b"))
        same(mail["envelope"]["recipients"], [f"to{n}@example.com", f"bcc{n}@example.com"])
    mock.expect({"email": 3}, read=0, duplicates=0)
    same(mock.unmodelled(), [])


def test_a_duplicate_is_judged_by_recipient(mock):
    for n, way in enumerate(WAYS):
        mock.lose(way(email(f"a{n}@example.com", f"b{n}@example.com")))
        mock.call(way(email(f"c{n}@example.com")))
        mock.expect(duplicates=n)
        mock.call(way(email(f"b{n}@example.com")))
        mock.expect(duplicates=n + 1)


def test_a_templated_email_differs_by_its_data(mock):
    fields = {"Action": "SendTemplatedEmail", "Source": "shop@example.com", "Template": "receipt", f"{TO}.1": "a@example.com"}
    for order in (1, 2, 2):
        response = mock.post("/", query=fields | {"TemplateData": {"order": order}})
    assert response.text.startswith("<SendTemplatedEmailResponse"), response
    mock.expect({"email": 3}, duplicates=1)


def test_a_bulk_send_counts_each_email_in_order(mock):
    for way_number, way in enumerate(WAYS):
        to = [f"{way_number}.{n}@example.com" for n in range(11)]
        ids = texts(mock.call(way(bulk(*((address, "{}") for address in to)))), "MessageId")
        same([mock.admin("GET", f"/_mail/{id}")["envelope"]["recipients"] for id in ids], [[address] for address in to])
    mock.expect({"email": 33}, duplicates=0)


def test_a_retry_of_part_of_a_bulk_send_is_a_duplicate(mock):
    for n, way in enumerate(WAYS):
        first, second = (f"a{n}@example.com", '{"order":1}'), (f"b{n}@example.com", '{"order":2}')
        mock.call(way(bulk(first, second)))
        mock.call(way(bulk((first[0], second[1]))))
        mock.expect(duplicates=n)
        mock.call(way(bulk(second)))
        mock.expect(duplicates=n + 1)


def test_a_raw_email_goes_to_its_destinations(mock):
    raw = base64.b64encode(b"From: shop@example.com\r\nTo: head@example.com\r\nSubject: Raw\r\n\r\nt").decode()
    for n, way in enumerate(WAYS):
        mock.call(way({"Action": "SendRawEmail", "RawMessage.Data": raw, "Destinations.member.1": f"{n}@example.com"}))
    mock.post("/", query={"Action": "SendRawEmail", "RawMessage.Data": raw})
    same(recipients(mock), [["0@example.com"], ["1@example.com"], ["2@example.com"], ["head@example.com"]])
    mock.expect({"email": 4}, duplicates=0)


def test_an_email_without_recipients_is_rejected(mock):
    same(texts(mock.post("/", query=email(), status=400), "Code"), ["ValidationError"])
    mock.post("/v2/email/outbound-bulk-emails", {"FromEmailAddress": "shop@example.com"}, status=400)
    mock.expect({}, refused=2)


def test_other_actions_are_reads_or_marked(mock):
    same(texts(mock.post("/", form={"Action": "GetAccountSendingEnabled"}), "Enabled"), ["true"])
    same(mock.unmodelled(), [])
    mock.marked(POST("/", query={"Action": "ListTemplates"}))
    mock.expect({}, read=2)
    mock.marked(POST("/", query={"Action": "CreateTemplate", "Template.TemplateName": "t"}))
    mock.expect({"request": 1})
    same(mock.inbox(), [])
