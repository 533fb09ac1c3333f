from harness import same
from messages import GET, POST

DATABASE, SOURCE = "01234567-89ab-4def-8123-456789abcdef", "11111111-2222-4333-8444-555555555555"


def text(content):
    return [{"text": {"content": content}}]


def page(title, parent=None, **properties):
    return {"parent": parent or {"database_id": DATABASE}, "properties": {"Name": {"title": text(title)}} | properties}


def titles(mock, path=f"/v1/databases/{DATABASE}/query", **body):
    return mock.post(path, body)["results.*.properties.Name.title.0.plain_text"]


def test_a_database_and_its_data_source_see_the_same_pages(mock):
    source = mock.get(f"/v1/databases/{DATABASE}")["data_sources.0.id"]
    same(mock.get(f"/v1/data_sources/{source}")["properties.Name.type"], "title")
    mock.lose(POST("/v1/pages", page("A")))
    made = mock.post("/v1/pages", page("B", {"type": "data_source_id", "data_source_id": source}))
    same(titles(mock), ["B", "A"])
    same(titles(mock, f"/v1/data_sources/{source}/query"), ["B", "A"])
    same(mock.get(f"/v1/pages/{made['id'].replace('-', '')}").json, made.json)
    mock.expect({"page": 2}, accepted=2)
    same(mock.unmodelled(), [])


def test_a_data_source_with_another_id_needs_a_seed(mock):
    mock.post("/v1/pages", page("A"))
    same(titles(mock, f"/v1/databases/{SOURCE}/query"), [])
    same(mock.unmodelled(), [])
    mock.marked(POST(f"/v1/data_sources/{SOURCE}/query", {}))


def test_a_seed_gives_the_data_source_and_the_columns(mock):
    columns = {"Order": {"title": {}}, "Sent": {"type": "checkbox"}, "Notes": {"id": "a%3Ab", "rich_text": {}}}
    mock.seed(f"databases/{DATABASE.replace('-', '')}", {"data_source_id": SOURCE, "title": "Orders", "properties": columns})
    same(mock.get(f"/v1/databases/{DATABASE}")["data_sources"], [{"id": SOURCE, "name": "Orders"}])
    same(mock.get(f"/v1/data_sources/{SOURCE}")["properties.Order.type"], "title")
    made = mock.post("/v1/pages", {"parent": {"database_id": DATABASE}, "properties": {"title": text("A")}})
    same(set(made["properties"]), {"Order", "Sent", "Notes"})
    same((made["properties.Order.title.0.plain_text"], made["properties.Sent.checkbox"]), ("A", False))
    same(mock.post(f"/v1/data_sources/{SOURCE}/query")["results.*.id"], [made["id"]])
    same(mock.unmodelled(), [])


def test_properties_come_back_with_types_and_plain_text(mock):
    given = {"Notes": {"rich_text": text("hi")}, "Stage": {"select": {"name": "New"}}, "Due": {"date": {"start": "2030-01-02"}}}
    properties = mock.post("/v1/pages", page("A", **given, Total={"number": 0}, Link={"url": None}))["properties"]
    types = {"Name": "title", "Notes": "rich_text", "Stage": "select", "Due": "date", "Total": "number", "Link": "url"}
    same({name: one["type"] for name, one in properties.items()}, types)
    part = properties["Notes"]["rich_text"][0]
    same((part["type"], part["plain_text"], part["text"], part["href"]), ("text", "hi", {"content": "hi", "link": None}, None))
    same(properties["Due"]["date"], {"start": "2030-01-02", "end": None, "time_zone": None})
    same((properties["Name"]["id"], properties["Total"]["number"], properties["Stage"]["select"]["name"]), ("title", 0, "New"))


def test_properties_must_be_an_object(mock):
    same(mock.post("/v1/pages", page("A") | {"properties": ["A"]}, status=400)["code"], "validation_error")
    mock.expect({})


def test_every_page_has_a_title(mock):
    same(mock.post("/v1/pages", {"parent": {"database_id": DATABASE}})["properties.Name.title"], [])
    same(mock.patch(f"/v1/pages/{SOURCE}", {"properties": {"Sent": {"checkbox": True}}})["properties.Name.title"], [])
    child = mock.post("/v1/pages", {"parent": {"page_id": SOURCE}, "properties": {"title": text("A")}})
    same((child["parent.type"], child["properties.title.title.0.plain_text"]), ("page_id", "A"))


def test_an_update_keeps_other_properties_and_counts_once(mock):
    id = mock.post("/v1/pages", page("A"))["id"]
    for _ in range(2):
        changed = mock.patch(f"/v1/pages/{id.replace('-', '')}", {"properties": {"Sent": {"checkbox": True}}})
        mock.advance("2m")
    same((changed["id"], list(changed["properties"])), (id, ["Name", "Sent"]))
    mock.expect({"page": 1, "page_update": 1}, duplicates=0)


def test_a_page_in_the_trash_is_not_found_and_cannot_be_edited(mock):
    path = "/v1/pages/" + mock.post("/v1/pages", page("A"))["id"]
    assert mock.patch(path, {"archived": True})["in_trash"]
    same((titles(mock), titles(mock, "/v1/search")), ([], []))
    mock.patch(path, {"properties": {"Sent": {"checkbox": True}}}, status=400)
    same(list(mock.patch(path, {"in_trash": False})["properties"]), ["Name"])
    same(titles(mock), ["A"])


def test_a_query_is_sorted(mock):
    for title, total in [("B", 10), ("C", 2), ("A", 9)]:
        mock.post("/v1/pages", page(title, Total={"number": total}))
        mock.advance("2m")
    same(titles(mock, sorts=[{"property": "Total", "direction": "ascending"}]), ["C", "A", "B"])
    same(titles(mock, sorts=[{"property": "Name", "direction": "descending"}]), ["C", "B", "A"])
    same(titles(mock, sorts=[{"timestamp": "created_time", "direction": "ascending"}], start_cursor=None), ["B", "C", "A"])
    same(mock.unmodelled(), [])


def test_the_blocks_of_a_new_page_are_listed_changed_and_deleted(mock):
    first = [{"paragraph": {"rich_text": text(content)}} for content in "ab"]
    path = f"/v1/blocks/{mock.post('/v1/pages', page('A') | {'children': first})['id']}/children"
    mock.patch(path, {"children": [{"object": "block", "type": "paragraph", "paragraph": {"rich_text": text("c")}}]})
    a, b, _ = mock.get(path)["results.*.id"]
    mock.delete(f"/v1/blocks/{a}")
    mock.patch(f"/v1/blocks/{b}", {"paragraph": {"rich_text": text("B")}})
    same(mock.get(path)["results.*.paragraph.rich_text.0.plain_text"], ["B", "c"])
    mock.expect({"page": 1, "block": 1, "block_update": 1, "block_delete": 1})
    same(mock.unmodelled(), [])


def test_what_the_mock_cannot_know_is_marked(mock):
    id = mock.post("/v1/pages", page("A") | {"markdown": "# Hi"})["id"]
    mock.marked(GET(f"/v1/blocks/{id}/children"))
    for condition in (
        {"property": "Key", "formula": {"string": {"equals": "A"}}},
        {"property": "Sum", "rollup": {"number": {"equals": 1}}},
        {"property": "Order", "rich_text": {"equals": "A"}},
    ):
        mock.marked(POST(f"/v1/databases/{DATABASE}/query", {"filter": condition}))
