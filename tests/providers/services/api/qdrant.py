from harness import same
from messages import POST, PUT

DOCS = "/collections/docs"
POINTS = f"{DOCS}/points"
FILE_A = {"key": "file", "match": {"value": "a"}}


def upsert(*ids, path=POINTS, vector=(1, 0), **payload):
    return PUT(f"{path}?wait=true", {"points": [{"id": id, "vector": vector, "payload": payload} for id in ids]})


def count(mock, path=POINTS):
    return mock.post(f"{path}/count", {})["result.count"]


def test_only_a_new_id_is_a_new_point(mock):
    mock.lose(upsert(0, 1, path=f"http://qdrant:6333{POINTS}"))
    same(mock.call(upsert(0, 1, path=f"https://c.us-east4-0.gcp.cloud.qdrant.io:6333{POINTS}"))["result.status"], "completed")
    mock.expect({"record": 2}, duplicates=0)
    mock.put(POINTS, {"batch": {"ids": [1, 2], "vectors": [[1, 0], [0, 1]], "payloads": [{"a": 1}, None]}})
    mock.call(upsert(1, path="/collections/other/points"))
    mock.call(upsert())
    mock.call(upsert(3, None), 400)
    mock.put(POINTS, {"points": [{"vector": [1, 0]}]}, status=400)
    mock.put(POINTS, {}, status=400)
    mock.expect({"record": 4, "record_update": 1})
    same(mock.unmodelled(), [])


def test_a_collection_is_created_once_and_deleted_with_its_points(mock):
    same(mock.get(f"{DOCS}/exists")["result.exists"], False)
    mock.get(DOCS, status=404)
    for status in (200, 409):
        mock.put(DOCS, {"vectors": {"size": 2, "distance": "Dot"}}, status=status)
    mock.call(upsert(1, 2))
    mock.call(upsert(1, path="/collections/Docs/points"))
    same(mock.get("/collections")["result.collections.*.name"], ["docs", "Docs"])
    found = mock.get(DOCS)
    same((found["result.points_count"], found["result.config.params.vectors.size"]), (2, 2))
    same([mock.delete(DOCS)["result"] for _ in range(2)], [True, False])
    mock.put(DOCS, {})
    same((count(mock), count(mock, "/collections/Docs/points")), (0, 1))
    mock.expect({"collection": 2, "record": 3, "record_delete": 3})
    same(mock.unmodelled(), [])


def test_a_filter_deletes_only_its_points(mock):
    mock.seed("records/docs", {})
    mock.seed("records/seeded", {"collection": "docs", "id": 9, "payload": {"file": "a"}})
    mock.call(upsert(1, file="a"))
    mock.call(upsert(2, file="b"))
    mock.post(f"{POINTS}/delete", {}, status=400)
    for selector, left in [({"points": []}, 3), ({"filter": {"must": [FILE_A]}}, 1), ({"filter": {}}, 0), ({"filter": {}}, 0)]:
        mock.post(f"{POINTS}/delete", selector)
        same(count(mock), left)
    same((mock.get(f"{DOCS}/exists")["result.exists"], mock.unmodelled()), (True, []))


def test_changing_an_unknown_point_is_not_found_by_a_client_that_waits(mock):
    mock.call(upsert(1, file="a"))
    mock.call(upsert(5, path="/collections/other/points"))
    for method, path, body in [
        (POST, "payload", {"points": [5], "payload": {"b": 1}}),
        (PUT, "payload", {"points": [5], "payload": {"b": 1}}),
        (POST, "payload/delete", {"points": [5], "keys": ["file"]}),
        (POST, "payload/clear", {"points": [5]}),
        (PUT, "vectors", {"points": [{"id": 5, "vector": [0, 1]}]}),
    ]:
        same(mock.call(method(f"{POINTS}/{path}?wait=true", body), 404)["status.error"], "Not found: No point with id 5 found")
        same(mock.call(method(f"{POINTS}/{path}", body))["result.status"], "acknowledged")
    mock.post(f"{POINTS}/payload?wait=true", {"points": [1, 5], "payload": {"file": "a"}}, status=404)
    mock.post(f"{POINTS}/payload?wait=true", {"filter": {"must_not": [FILE_A]}, "payload": {"b": 1}}, status=200)
    mock.post(f"{POINTS}/delete?wait=true", {"points": [5]}, status=200)
    mock.expect({"record": 2})
    same(mock.unmodelled(), [])


def test_payloads_and_vectors_are_changed_once(mock):
    mock.call(upsert(1, 2, file="a"))
    for method, path, body, payload, vector in [
        (PUT, "payload", {"points": [1], "payload": {"b": 1, "c": 2}}, {"b": 1, "c": 2}, [1, 0]),
        (POST, "payload/delete", {"points": [1], "keys": ["b"]}, {"c": 2}, [1, 0]),
        (PUT, "vectors", {"points": [{"id": 1, "vector": [0, 1]}]}, {"c": 2}, [0, 1]),
        (POST, "payload/clear", {"points": [1]}, {}, [0, 1]),
    ]:
        for _ in range(2):
            mock.call(method(f"{POINTS}/{path}?wait=true", body), 200)
        same(mock.get(f"{POINTS}/1")["result"], {"id": 1, "payload": payload, "vector": vector})
    same(mock.post(f"{POINTS}/scroll", {"filter": {"must": [FILE_A]}})["result.points.*.id"], [2])
    mock.expect({"record": 2, "record_update": 4}, duplicates=0)
    same(mock.unmodelled(), [])
    mock.marked(POST(f"{POINTS}/payload/delete", {"points": [1], "keys": ["a.b"]}))


def test_a_search_puts_an_equal_vector_first(mock):
    mock.call(upsert(1, content="one"))
    mock.call(upsert(2, vector=[0, 1], content="two", other=1))
    found = mock.post(f"{POINTS}/query", {"query": [0, 1], "with_payload": ["content", "metadata"]})
    same((found["result.points.*.score"], found["result.points.0.payload"]), ([1, 0.1], {"content": "two"}))
    same(mock.post(f"{POINTS}/search", {"vector": [1, 0], "score_threshold": 0.9})["result.*.id"], [1])
    same(mock.post(f"{POINTS}/search", {"vector": [0, 1], "limit": 1})["result.*.id"], [2])
    mock.expect({"record": 2}, read=3)
    same(mock.unmodelled(), [])


def test_any_other_filter_is_marked_and_matches_nothing(mock):
    mock.call(upsert(1, file="a"))
    for filter in [
        {"must_not": [{"key": "n", "range": {"gt": 1}}]},
        {"must": [FILE_A, {"key": "file", "match": {"any": ["a"]}}]},
        {"must_not": [{"key": "by[].name", "match": {"value": "a"}}]},
        {"must_not": [{"key": "file", "match": None}]},
        {"must_not": [{"key": "file", "match": 1}]},
        {"must": [{"should": [FILE_A]}]},
        {"must": 1},
        {"file": "a"},
        "file",
    ]:
        same(mock.marked(POST(f"{POINTS}/query", {"filter": filter}))["result.points"], [])
        mock.marked(POST(f"{POINTS}/delete", {"filter": filter} if filter != "file" else {"filter": filter, "points": [1]}))
    mock.expect({"record": 1})
    mock.marked(PUT(POINTS, upsert(1).json | {"update_mode": "insert_only"}))
