from concurrent.futures import ThreadPoolExecutor

from harness import same
from messages import GET, PATCH, POST, Request

JOBS = "/rest/v1/jobs"
RETURN = {"prefer": "return=representation"}
SINGLE = {"accept": "application/vnd.pgrst.object+json"}
MERGE = {"prefer": "resolution=merge-duplicates,return=representation"}
IGNORE = {"prefer": "resolution=ignore-duplicates, return=representation"}


def test_an_id_is_unique_in_its_table(mock):
    mock.lose(POST("https://project.supabase.co/rest/v1/jobs", {"id": 1}))
    error = mock.post(JOBS, {"id": "1"}, status=409)
    same((error["code"], error["details"]), ("23505", "Key (id)=(1) already exists."))
    same(error["message"], 'duplicate key value violates unique constraint "jobs_pkey"')
    same(mock.get(f"{JOBS}?id=eq.1")["*.id"], [1])
    same(mock.post("/rest/v1/other", {"id": 1}, status=201).text, "")
    mock.post(JOBS, {"id": 1}, headers={"content-profile": "private"})
    mock.expect({"record": 3})


def test_a_seed_names_unique_columns_and_defaults(mock):
    mock.seed("tables/jobs", {"unique": ["event", "shop,number"], "defaults": {"status": "pending"}})
    same(mock.post(JOBS, {"event": "a", "shop": 1, "number": 1}, headers=RETURN)["0.status"], "pending")
    assert "jobs_event_key" in mock.post(JOBS, {"event": "a"}, status=409)["message"]
    same(mock.post(JOBS, {"shop": 1, "number": 1}, status=409)["details"], "Key (shop, number)=(1, 1) already exists.")
    mock.post(JOBS, [{"event": None, "shop": 1, "number": 2}, {"event": None, "shop": 2, "number": 1}])
    mock.patch(f"{JOBS}?shop=eq.2", {"event": "a"}, status=409)
    mock.expect({"record": 3})


def test_one_violation_undoes_a_batch(mock):
    mock.post(JOBS, [{"id": 1}, {"id": 2}, {"id": 1}], status=409)
    same(mock.post(JOBS, [], headers=RETURN, status=201).json, [])
    mock.post(JOBS, [1], status=400)
    same(mock.get(JOBS).json, [])
    mock.expect({})


def test_generated_ids_skip_those_that_are_taken(mock):
    mock.seed("rows/first", {"table": "jobs", "row": {"id": 5}})
    same(mock.post(JOBS, [{"a": 1}, {"a": 2}], headers=RETURN)["*.id"], [6, 7])


def test_merge_duplicates_updates_the_given_columns(mock):
    path = f"{JOBS}?on_conflict=shop,number&select=id,a,b"
    made = mock.post(path, {"shop": 1, "number": 1, "a": 1}, headers=MERGE, status=201)
    for _ in range(2):
        merged = mock.post(path, {"shop": 1, "number": 1, "b": 2}, headers=MERGE, status=200)
        same(merged.json, [{"id": made["0.id"], "a": 1, "b": 2}])
    mock.post(path, [{"shop": 2, "number": 1}] * 2, headers=MERGE, status=500)
    mock.expect({"record": 1, "record_update": 1}, duplicates=0)


def test_ignored_rows_are_absent_from_the_response(mock):
    mock.post(JOBS, {"id": 1, "a": "old"})
    same(mock.post(JOBS, [{"id": 1, "a": "new"}, {"id": 2, "a": "new"}], headers=IGNORE, status=201)["*.id"], [2])
    same(mock.post(JOBS, {"id": 2}, headers=IGNORE, status=201).json, [])
    mock.post(JOBS, {"id": 2}, headers=IGNORE | SINGLE, status=406)
    same(mock.get(JOBS)["*.a"], ["old", "new"])
    mock.expect({"record": 2}, duplicates=0)


def test_on_conflict_columns_stay_unique(mock):
    mock.post(f"{JOBS}?on_conflict=event", {"event": "a"}, headers=IGNORE)
    mock.post(JOBS, {"event": "a"}, status=409)
    mock.post("/rest/v1/other", [{"event": "a"}, {"event": "a"}])


def test_an_upsert_without_an_id_needs_the_primary_key(mock):
    mock.marked(POST("/rest/v1/unknown", {"event": "a"}, headers=MERGE))
    mock.seed("tables/jobs", {"primary_key": "event"})
    for status in (201, 200):
        mock.post(JOBS, {"event": "a"}, headers=MERGE, status=status)
    same((len(mock.get(JOBS).json), len(mock.unmodelled())), (1, 1))


def test_one_of_many_claims_gets_the_row(mock):
    mock.post(JOBS, [{"id": 1, "status": "pending"}, {"id": 2, "status": "pending"}])
    claims = [PATCH(f"{JOBS}?id=eq.1&status=eq.pending", {"status": "taken", "worker": n}, headers=RETURN) for n in range(8)]
    with ThreadPoolExecutor(8) as pool:
        responses = list(pool.map(mock.call, claims))
    same(sorted(len(response.json) for response in responses), [0] * 7 + [1])
    same(mock.get(JOBS)["*.status"], ["taken", "pending"])
    mock.expect({"record": 2, "record_update": 1}, duplicates=0)


def test_a_single_object_needs_exactly_one_row(mock):
    same(mock.post(f"{JOBS}?select=id", {"id": 1, "a": 1}, headers=RETURN | SINGLE, status=201).json, {"id": 1})
    mock.post(JOBS, {"id": 2, "a": 1})
    none = mock.get(f"{JOBS}?id=eq.3", headers=SINGLE, status=406)
    same((none["code"], none["details"]), ("PGRST116", "The result contains 0 rows"))
    mock.get(JOBS, headers=SINGLE, status=406)
    mock.patch(f"{JOBS}?a=eq.1", {"a": 2}, headers=RETURN | SINGLE, status=406)
    mock.delete(f"{JOBS}?a=eq.1", headers=RETURN | SINGLE, status=406)
    same(mock.get(JOBS)["*.a"], [1, 1])
    mock.expect({"record": 2})


def test_rows_are_selected_ordered_and_counted(mock):
    mock.seed("tables/jobs", {"defaults": {}})
    count = {"prefer": "count=exact"}
    same(mock.post(JOBS, [{"n": 2}, {"n": 10}, {"n": 1}], headers=count).headers["content-range"], "*/3")
    page = mock.get(f"{JOBS}?select=number:n,note&order=n.desc&limit=2&offset=1", headers=count, status=206)
    same((page.json, page.headers["content-range"]), ([{"number": 2, "note": None}, {"number": 1, "note": None}], "1-2/3"))
    same(mock.get(f"{JOBS}?order=created_at.desc&limit=1")["*.n"], [1])
    same(mock.get(JOBS).headers["content-range"], "0-2/*")
    same(mock.call(Request("HEAD", f"{JOBS}?n=eq.7", headers=count)).headers["content-range"], "*/0")
    same(mock.patch(f"{JOBS}?n=gt.1", {"a": 1}, headers=count, status=204).headers["content-range"], "0-1/2")
    same(mock.delete(f"{JOBS}?a=eq.1", headers=RETURN)["*.n"], [2, 10])
    same(mock.delete(f"{JOBS}?a=eq.1", headers=count, status=204).headers["content-range"], "*/0")
    mock.expect({"record": 3, "record_update": 2, "record_delete": 2})
    same(mock.unmodelled(), [])


def test_a_change_needs_a_filter_that_is_understood(mock):
    mock.post(JOBS, {"a": "x"})
    mock.delete(JOBS, status=400)
    mock.patch(f"{JOBS}?select=id", {"a": "y"}, status=400)
    mock.marked(PATCH(f"{JOBS}?a=fts.x", {"a": "y"}))
    mock.expect({"record": 1})


def test_what_is_not_modelled_is_marked(mock):
    mock.get("/rest/v1/")
    same(mock.unmodelled(), [])
    mock.marked(POST("/rest/v1/rpc/claim", {}))
    mock.marked(GET(f"{JOBS}?select=*,shops(name)"))
    mock.marked(GET(f"{JOBS}?a=wfts.x"))
    mock.marked(GET(JOBS, headers={"range": "0-0"}))


def test_now_is_the_time_and_an_empty_filter_changes_no_row(mock):
    mock.post("/rest/v1/leases", {"id": 1, "at": "now()"})
    same(mock.get("/rest/v1/leases", query={"at": "lt.2999-01-01"})["*.id"], [1])
    mock.marked(PATCH("/rest/v1/leases?id=", {"at": None}))
    mock.expect({"record": 1})


def test_a_vector_store_inserts_each_time_and_searches_by_reading(mock):
    for _ in range(2):
        mock.post("/rest/v1/documents", [{"content": "a", "embedding": [1, 0], "metadata": {}}], headers=MERGE, status=201)
    search = {"query_embedding": [1, 0], "match_count": 4, "filter": {}}
    same(mock.post("/rest/v1/rpc/match_documents", search).json, [])
    mock.expect({"record": 2}, duplicates=1, read=1)
    same(mock.unmodelled(), [])
    mock.marked(POST("/rest/v1/rpc/match_documents", search | {"filter": {"file": "a"}}))
    mock.marked(POST("/rest/v1/rpc/match_payment", {"order": 1}))
    mock.expect({"record": 2, "request": 1})
