from harness import same
from messages import DELETE, POST

HOST = "https://my-docs-abc1234.svc.aped-4627-b74a.pinecone.io"


def upsert(*ids, host=HOST, namespace="", values=(1, 0), **metadata):
    vectors = [{"id": id, "values": values, "metadata": metadata} for id in ids]
    return POST(f"{host}/vectors/upsert", {"vectors": vectors, "namespace": namespace})


def test_only_a_new_id_is_a_new_vector(mock):
    mock.lose(upsert("a", "b"))
    same(mock.call(upsert("a", "b", namespace="__default__"))["upsertedCount"], 2)
    mock.expect({"record": 2}, duplicates=0)
    mock.call(upsert("a", "c", file="f"))
    mock.call(upsert("a", namespace="other"))
    mock.call(upsert("a", host=HOST.replace("my-", "your-")))
    mock.call(upsert(), 400)
    mock.call(upsert("d", ""), 400)
    mock.expect({"record": 5, "record_update": 1})
    same(mock.post(f"{HOST}/describe_index_stats", {})["namespaces"], {"": {"vectorCount": 3}, "other": {"vectorCount": 1}})
    same(mock.unmodelled(), [])


def test_the_host_of_an_index_leads_back_to_the_mock(mock):
    mock.seed("indexes/my-docs", {})
    direct = mock.get("/indexes/my-docs")["host"]
    assert direct.startswith(mock.server.url), direct
    for host in (direct, "https://" + mock.get("https://api.pinecone.io/indexes")["indexes.0.host"], HOST):
        mock.call(upsert("a", host=host))
    mock.expect({"record": 1})
    same(mock.unmodelled(), [])
    mock.marked(DELETE("/indexes/my-docs"))


def test_a_deletion_stays_in_its_namespace(mock):
    mock.call(upsert("a", file="f"))
    mock.call(upsert("b", "c", file="g"))
    mock.call(upsert("a", namespace="other", file="f"))
    mock.post(f"{HOST}/vectors/delete", {"ids": []}, status=400)
    for selector, left in [({"filter": {"file": "f"}}, 3), ({"deleteAll": True}, 1)]:
        mock.post(f"{HOST}/vectors/delete", selector)
        same(mock.get(f"{HOST}/describe_index_stats")["totalVectorCount"], left)
    same(mock.unmodelled(), [])


def test_deleting_from_an_unknown_namespace_is_not_found(mock):
    delete = f"{HOST}/vectors/delete"
    mock.call(upsert("a", namespace="other"))
    mock.call(upsert("a", namespace="docs", host=HOST.replace("my-", "your-")))
    for selector in ({"deleteAll": True}, {"ids": ["a"]}, {"filter": {"file": "f"}}):
        for namespace in ({}, {"namespace": "docs"}):
            response = mock.post(delete, selector | namespace, status=404)
            same(response.json, {"code": 5, "message": "Namespace not found", "details": []})
    for status in (200, 404):
        mock.post(delete, {"deleteAll": True, "namespace": "other"}, status=status)
    mock.call(upsert("a"))
    for _ in range(2):
        mock.post(delete, {"ids": ["a"]}, status=200)
    mock.expect({"record": 3, "record_delete": 2})


def test_a_query_puts_an_equal_vector_first(mock):
    mock.call(upsert("a", "b"))
    mock.call(upsert("c", values=[0, 1]))
    found = mock.post(f"{HOST}/query", {"vector": [0, 1], "topK": 2})
    same((found["matches.*.id"], found["matches.*.score"], mock.unmodelled()), (["c", "a"], [1, 0.1], []))


def test_any_other_filter_is_marked_and_matches_nothing(mock):
    mock.call(upsert("a", file="f"))
    for filter in [{"file": {"$ne": "g"}}, {"file": {"$eq": "f", "$in": ["f"]}}, {"$or": [{"file": "f"}]}, "file"]:
        same(mock.marked(POST(f"{HOST}/query", {"vector": [1, 0], "topK": 1, "filter": filter}))["matches"], [])
        mock.marked(POST(f"{HOST}/vectors/delete", {"filter": filter}))
    mock.expect({"record": 1})
