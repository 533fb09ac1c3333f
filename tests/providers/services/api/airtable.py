from harness import same
from messages import GET, PATCH

TABLE = "/v0/app1/Orders"


def records(*fields):
    return {"records": [{"fields": one} for one in fields]}


def upsert(keys, *fields):
    return PATCH(TABLE, records(*fields) | {"performUpsert": {"fieldsToMergeOn": keys}})


def test_a_record_whose_response_was_lost_is_found(mock):
    mock.lose(upsert(["Order"], {"Order": "17"}))
    found = mock.get(TABLE, query={"filterByFormula": "{Order}='17'"})["records"]
    same([mock.get(f"{TABLE}/{found[0]['id']}").json], found)
    same(mock.get("/v0/app1/Other").json, {"records": []})
    same(mock.get("/v0/app2/Orders").json, {"records": []})
    mock.get(f"/v0/app2/Orders/{found[0]['id']}", status=404)
    same(mock.unmodelled(), [])


def test_an_upsert_names_what_it_created_and_updated(mock):
    first = mock.call(upsert(["Order"], {"Order": "1", "Name": "Ann"}))
    second = mock.call(upsert(["Order"], {"Order": "1", "Paid": True}, {"Order": "2"}))
    old, new = second["records.*.id"]
    same((first["createdRecords"], first["updatedRecords"]), ([old], []))
    same((second["createdRecords"], second["updatedRecords"]), ([new], [old]))
    same(second["records.0.fields"], {"Order": "1", "Name": "Ann", "Paid": True})
    same(mock.call(upsert(["Order"], {"Order": 2}))["updatedRecords"], [new])
    same(mock.effects()["record"], 2)


def test_an_upsert_merges_on_all_its_fields_whatever_their_names(mock):
    keys = ["No. of order", "Shop, city"]
    for city in ("Rome", "Oslo", "Rome"):
        mock.call(upsert(keys, {"No. of order": 1, "Shop, city": city}))
    mock.expect({"record": 2}, duplicates=0)


def test_an_upsert_with_several_matches_is_rejected_until_it_gives_an_id(mock):
    ids = mock.post(TABLE, records({"Order": "1"}, {"Order": "1"}))["records.*.id"]
    request = upsert(["Order"], {"Order": "2"}, {"Order": "1", "Paid": True})
    assert "Cannot update more than one record" in mock.call(request, 422)["error.message"]
    mock.expect({"record": 2})
    request.json["records"][1]["id"] = ids[1]
    same(mock.call(request)["updatedRecords"], [ids[1]])
    mock.expect({"record": 3, "record_update": 1})


def test_bad_requests_write_nothing(mock):
    eleven = [{"Order": n} for n in range(11)]
    same(mock.post(TABLE, records(*eleven), status=422)["error.type"], "INVALID_RECORDS")
    mock.call(upsert(["Order"], *eleven), 422)
    mock.call(upsert(["Order"], {"Order": 1}, {"Name": "Ann"}), 422)
    mock.call(upsert([], {"Order": 1}), 422)
    mock.patch(TABLE, {"records": [{"id": f"rec{n}", "fields": {}} for n in range(11)]}, status=422)
    mock.patch(TABLE, records({"Order": 1}), status=422)
    mock.delete(TABLE, query={"records[]": [f"rec{n}" for n in range(11)]}, status=422)
    mock.post(TABLE, {"Order": 1}, status=422)
    mock.get(TABLE, query={"maxRecords": "undefined"}, status=422)
    mock.expect({})
    same(len(mock.post(TABLE, records(*eleven[:10]))["records"]), 10)


def test_patch_keeps_other_cells_and_put_clears_them(mock):
    id = mock.post(TABLE, {"fields": {"A": 1, "B": 2, "Zero": 0, "Empty": "", "No": False}})["id"]
    change = {"records": [{"id": id, "fields": {"A": 3, "B": None}}]}
    same(mock.patch(TABLE, change)["records.0.fields"], {"A": 3, "Zero": 0})
    mock.patch(TABLE, change)
    same(mock.put(TABLE, change)["records.0.fields"], {"A": 3})
    same(mock.put(f"{TABLE}/{id}", {"fields": {"C": 1}})["fields"], {"C": 1})
    mock.expect({"record": 1, "record_update": 3}, duplicates=0)


def test_a_record_from_outside_can_be_updated_but_not_once_deleted(mock):
    mock.get(f"{TABLE}/recOutside", status=404)
    same(mock.patch(f"{TABLE}/recOutside", {"fields": {"A": 1}})["fields"], {"A": 1})
    same(mock.delete(f"{TABLE}/recOutside").json, {"id": "recOutside", "deleted": True})
    mock.delete(f"{TABLE}/recOutside", status=404)
    mock.patch(TABLE, {"records": [{"id": "recOutside", "fields": {"A": 2}}]}, status=422)
    mock.expect({"record_update": 1, "record_delete": 1})


def test_several_records_are_deleted_in_each_spelling(mock):
    a, b, c, d, e = mock.post(TABLE, records(*[{"N": n} for n in range(5)]))["records.*.id"]
    same(mock.delete(TABLE, query={"records[]": [a, b]})["records.*.id"], [a, b])
    same(mock.delete(TABLE, query={"records[0]": c})["records.*.id"], [c])
    same(mock.delete(TABLE, query={"records[]": d})["records.*.id"], [d])
    same(mock.get(TABLE)["records.*.id"], [e])


def test_a_list_is_sorted_and_limited_across_pages(mock):
    mock.post(TABLE, records(*[{"N": n, "Name": "x"} for n in (2, 10, 1, 4, 3)]))
    query = {"sort[0][field]": "N", "sort[0][direction]": "desc", "maxRecords": 3, "pageSize": 2, "fields[]": "N"}
    first = mock.get(TABLE, query=query)
    second = mock.get(TABLE, query=query | {"offset": first["offset"]})
    same(first["records.*.fields"] + second["records.*.fields"], [{"N": 10}, {"N": 4}, {"N": 3}])
    same(list(second.json), ["records"])
    same(mock.get(TABLE, query={"fields[0]": "Name", "maxRecords": 1, "view": "Grid view"})["records.*.fields"], [{"Name": "x"}])
    same(mock.post(f"{TABLE}/listRecords", {"sort": [{"field": "N"}], "maxRecords": 2})["records.*.fields.N"], [1, 2])
    mock.expect({"record": 5}, read=4)
    same(mock.unmodelled(), [])


def test_what_the_mock_cannot_know_is_marked(mock):
    mock.post(TABLE, {"fields": {"Order": "1"}})
    same(mock.marked(GET(TABLE, query={"filterByFormula": "WORKDAY({Due}, 1) = 1"}))["records"], [])
    mock.marked(GET(TABLE, query={"filterByFormula": "{Order} = '1"}))
    mock.marked(GET(TABLE, query={"view": "Unsent"}))
    mock.marked(GET("/v0/app1/tbl0123456789abcd"))
    mock.marked(GET("/v0/meta/bases/app1/tables"))


def test_the_seeded_tables_give_the_bases(mock):
    mock.seed("tables/tbl1", {"base": "app1", "name": "Orders"})
    same(mock.get("/v0/meta/bases")["bases.*.id"], ["app1"])
    assert mock.get("/v0/meta/whoami")["id"].startswith("usr")
    same(mock.unmodelled(), [])


def test_an_upsert_on_an_empty_cell_is_marked(mock):
    upsert = {"performUpsert": {"fieldsToMergeOn": ["Order", "Done"]}, "records": [{"fields": {"Order": "1", "Done": False}}]}
    mock.marked(PATCH("/v0/app1/Orders", upsert))
