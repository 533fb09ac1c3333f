from harness import same
from messages import GET, POST, PUT

CONTACTS, DEALS = "/crm/v3/objects/contacts", "/crm/v3/objects/deals"
UPSERT = "/contacts/v1/contact/createOrUpdate/email"


def equal(**properties):
    return {"filterGroups": [{"filters": [{"propertyName": k, "operator": "EQ", "value": v} for k, v in properties.items()]}]}


def inputs(*properties):
    return {"inputs": [{"properties": one} for one in properties]}


def test_an_email_is_an_id_in_any_case(mock):
    id = mock.post(CONTACTS, {"properties": {"email": "Ann@Example.com"}})["id"]
    path = f"{CONTACTS}/ANN@example.com?idProperty=email"
    same(mock.get(f"{path}&properties=email,phone").json["properties"]["phone"], None)
    same(mock.patch(path, {"properties": {"vip": True}})["properties.vip"], "true")
    same((mock.get(path)["id"], mock.get(path)["properties.email"]), (id, "ann@example.com"))
    same(mock.get("/contacts/v1/contact/email/ANN@example.com/profile")["vid"], int(id))
    mock.get(f"{CONTACTS}/ann@example.com", status=404)
    mock.get(f"{CONTACTS}/bob@example.com?idProperty=email", status=404)
    mock.patch(f"{CONTACTS}/bob@example.com?idProperty=email", {"properties": {"a": "b"}}, status=404)
    mock.patch(f"{DEALS}/17?idProperty=order", {"properties": {"a": "b"}}, status=404)
    mock.expect({"contact": 1, "contact_update": 1})
    same(mock.unmodelled(), [])


def test_a_search_applies_every_filter_and_the_query(mock):
    mock.post(CONTACTS, {"properties": {"email": "Ann@Example.com", "firstname": "Ann"}})
    for body, total in [
        (equal(email="ann@example.com"), 1),
        (equal(email="ann@example.com", firstname="Bob"), 0),
        ({"query": "bob"}, 0),
        ({"query": "", "filterGroups": [], "sorts": [], "after": 0, "properties": ["email"]}, 1),
    ]:
        same(mock.post(f"{CONTACTS}/search", body)["total"], total, body)
    same(mock.unmodelled(), [])


def test_only_contacts_have_unique_emails(mock):
    ann, bob = mock.post(f"{CONTACTS}/batch/create", inputs({"email": "a@x.com"}, {"email": "b@x.com"}))["results.*.id"]
    same(mock.patch(f"{CONTACTS}/{bob}", {"properties": {"email": "A@x.com"}}, status=409)["message"].split()[-1], ann)
    mock.post(f"{CONTACTS}/batch/create", inputs({"email": "c@x.com"}, {"email": "a@x.com"}), status=409)
    mock.post("/crm/v3/objects/0-1", {"properties": {"email": "a@x.com"}}, status=409)
    mock.post(f"{CONTACTS}/batch/create", inputs({"email": ""}, {"email": ""}))
    mock.post(f"{DEALS}/batch/create", inputs({"email": "a@x.com"}, {"email": "a@x.com"}))
    mock.expect({"contact": 4, "record": 2})


def test_the_old_upsert_leaves_one_contact_for_each_email(mock):
    city = {"properties": [{"property": "city", "value": "Rome"}]}
    mock.lose(POST(f"{UPSERT}/Ann@example.com", city))
    again = mock.post(f"{UPSERT}/ann@example.com", city)
    same(again["isNew"], False)
    mock.expect({"contact": 1}, duplicates=0)
    same(mock.get(f"/contacts/v1/contact/vid/{again['vid']}/profile")["properties.city.value"], "Rome")
    same(mock.get(f"{CONTACTS}/{again['vid']}")["properties.hs_object_id"], str(again["vid"]))
    same(mock.post(f"{UPSERT}/bob@example.com", city)["isNew"], True)
    mock.post(f"{UPSERT}/undefined", city, status=400)
    same(mock.unmodelled(), [])


def test_batches_upsert_read_update_and_delete(mock):
    ann = mock.post(CONTACTS, {"properties": {"email": "a@x.com"}})["id"]
    both = [{"idProperty": "email", "id": email, "properties": {"city": "Rome"}} for email in ("A@x.com", "b@x.com")]
    upserted = mock.post(f"{CONTACTS}/batch/upsert", {"inputs": both})
    same((upserted["results.*.new"], upserted["results.0.id"]), ([False, True], ann))
    read = mock.post(f"{CONTACTS}/batch/read", {"idProperty": "email", "inputs": [{"id": "A@x.com"}, {"id": "c@x.com"}]}, 207)
    same((read["results.*.id"], read["errors.0.context.ids"]), ([ann], ["c@x.com"]))
    changes = [{"id": ann, "properties": {"city": "Oslo"}}, both[1] | {"properties": {"city": "Bern"}}]
    same(mock.post(f"{CONTACTS}/batch/update", {"inputs": changes})["results.*.properties.city"], ["Oslo", "Bern"])
    same(mock.post(f"{CONTACTS}/batch/read", {"inputs": [{"id": ann}]}, 200)["results.*.id"], [ann])
    for _ in range(2):
        mock.post(f"{CONTACTS}/batch/archive", {"inputs": [{"id": ann}]}, 204)
    mock.expect({"contact": 2, "contact_update": 3, "contact_delete": 1})
    same(mock.unmodelled(), [])


def test_a_search_for_deals_is_a_read_that_sees_only_deals(mock):
    deal = mock.post("/deals/v1/deal", {"properties": [{"name": "dealname", "value": "A"}], "associations": {}})["dealId"]
    mock.put(f"/deals/v1/deal/{deal}", {"properties": [{"name": "amount", "value": 5}]})
    mock.post("/crm/v3/objects/tickets", {"properties": {"dealname": "A"}})
    found = mock.post(f"{DEALS}/search?limit=250&count=100", equal(dealname="A") | {"limit": 100, "direction": "DESCENDING"})
    same((found["results.*.id"], found["results.0.properties.amount"]), ([str(deal)], "5"))
    mock.get(f"{CONTACTS}/{deal}", status=404)
    mock.expect({"record": 2, "record_update": 1}, accepted=3)
    same(mock.unmodelled(), [])


def test_a_search_is_sorted(mock):
    for amount in (9, 10, 2):
        mock.post(DEALS, {"properties": {"amount": amount}})
        mock.advance("1s")
    for sorts, amounts in [
        ([{"propertyName": "amount", "direction": "DESCENDING"}], ["10", "9", "2"]),
        (["amount"], ["2", "9", "10"]),
        ([{"propertyName": "createdate", "direction": "DESCENDING"}], ["2", "10", "9"]),
    ]:
        same(mock.post(f"{DEALS}/search", {"sorts": sorts})["results.*.properties.amount"], amounts)


def test_an_old_note_and_a_company_are_found(mock):
    mock.post("/engagements/v1/engagements", {"engagement": {"type": "NOTE"}, "metadata": {"body": "Order 17"}})
    same(mock.post("/crm/v3/objects/notes/search", {"query": "order 17"})["total"], 1)
    mock.post("/crm/v3/objects/companies", {"properties": {"domain": "example.com"}})
    for domain, total in [("Example.com", 1), ("ample.com", 0)]:
        same(len(mock.post(f"/companies/v2/domains/{domain}/companies", {"requestOptions": {}, "limit": 5})["results"]), total)
    same(mock.unmodelled(), [])


def test_a_deal_from_outside_can_be_updated_and_linked(mock):
    for _ in range(2):
        mock.patch(f"{DEALS}/17", {"properties": {"dealstage": "won"}})
        mock.call(PUT("/crm/v4/objects/deals/17/associations/contacts/1", [{"associationTypeId": 3}]))
    mock.patch(f"{CONTACTS}/18", {"properties": {"city": "Rome"}}, status=404)
    mock.expect({"record_update": 1, "association": 1}, duplicates=0)


def test_look_ups_through_associations_are_marked(mock):
    id = mock.post(DEALS, {"properties": {"dealname": "A"}})["id"]
    mock.marked(POST(f"{DEALS}/search", equal(**{"associations.contact": "1"})))
    mock.marked(GET(f"{DEALS}/{id}?associations=contacts"))


def test_a_token_request_in_the_query_is_a_read(mock):
    assert mock.post("/oauth/v1/token?grant_type=refresh_token&refresh_token=a")["access_token"]
    mock.expect({}, read=1)
