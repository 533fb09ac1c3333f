from harness import same
from messages import GET, POST, PUT

FILES = "/drive/v3/files"
RESUMABLE = {"uploadType": "resumable"}


def part(begun, content, span):
    """The URL of an upload is its credential, and n8n sends no other."""
    return PUT(begun.headers["location"], data=content, headers={"authorization": None, "content-range": f"bytes {span}"})


def names(mock, **query):
    return mock.get(FILES, query=query)["files.*.name"]


def test_a_generated_id_makes_one_file(mock):
    ids = mock.get(f"{FILES}/generateIds?count=3")["ids"]
    same(len(set(ids)), 3)
    mock.seed("files/*", {})
    mock.get(f"{FILES}/{ids[0]}", 404)
    mock.patch(f"{FILES}/{ids[0]}", {"name": "a"}, 404)
    begin = POST(f"/upload{FILES}", {"id": ids[0]}, query=RESUMABLE, headers={"x-upload-content-type": "text/csv"})
    first, second = mock.call(begin), mock.call(begin)
    made = mock.call(part(first, "a,b", "0-2/3"))
    same((made["id"], made["mimeType"], made["size"]), (ids[0], "text/csv", "3"))
    same(mock.call(part(second, "a,b", "0-2/3"), 409)["error.errors.0.reason"], "fileIdInUse")
    mock.call(begin, 409)
    mock.expect({"file": 1})


def test_a_second_resumable_upload_is_a_duplicate(mock):
    for name, content, duplicates in [("a", "abc", 0), ("b", "abc", 0), ("a", "xyz", 0), ("a", "abc", 1)]:
        mock.call(part(mock.post(f"/upload{FILES}", {"name": name}, query=RESUMABLE), content, "0-2/3"))
        mock.expect(duplicates=duplicates)


def test_content_is_replaced_and_read_back(mock):
    file = mock.post(f"/upload{FILES}?uploadType=media", data="old", headers={"content-type": "text/plain"})["id"]
    begun = mock.patch(f"/upload{FILES}/{file}", query=RESUMABLE)
    mock.call(part(begun, "order 17", "0-7/8"))
    same(mock.get(f"{FILES}/{file}?alt=media").text, "order 17")
    same((names(mock, q="fullText contains '17'"), names(mock, q="fullText contains 'old'")), (["Untitled"], []))
    mock.expect({"file": 1, "file_update": 1})
    same(mock.unmodelled(), [])


def test_content_that_is_not_kept_is_marked(mock):
    file = mock.post(f"/upload{FILES}?uploadType=media", data="a " * 40_000)["id"]
    mock.marked(GET(f"{FILES}/{file}?alt=media"))
    mock.marked(GET(FILES, query={"q": "fullText contains 'a'"}))


def test_a_moved_file_is_found_in_its_new_folder_only(mock):
    file = mock.post(FILES, {"name": "a"})["id"]
    for _ in range(2):
        mock.patch(f"{FILES}/{file}?addParents=done&removeParents=root")
    same((names(mock, q="'done' in parents"), names(mock, q="'root' in parents")), (["a"], []))
    mock.expect({"file": 1, "file_update": 1}, accepted=3, duplicates=0)


def test_a_folder_takes_its_files_along(mock):
    folder = mock.post(FILES, {"name": "folder", "mimeType": "application/vnd.google-apps.folder"})["id"]
    file = mock.post(FILES, {"name": "a", "parents": [folder]})["id"]
    mock.patch(f"{FILES}/{folder}", {"trashed": True})
    same((names(mock), names(mock, q="trashed = false")), (["a", "folder"], []))
    mock.delete(f"{FILES}/{folder}")
    mock.get(f"{FILES}/{file}", 404)


def test_what_n8n_sends_with_a_search_is_not_marked(mock):
    mock.seed("files/1A", {"name": "a"})
    reach = {
        "includeItemsFromAllDrives": True,
        "supportsAllDrives": True,
        "spaces": "appDataFolder, drive",
        "corpora": "allDrives",
    }
    same(names(mock, q="name contains ''", fields="files(id, name)", maxResults=100, pageSize=100, **reach), ["a"])
    same(mock.unmodelled(), [])


def test_files_are_sorted(mock):
    for name in ["b12", "B2", "a"]:
        mock.post(FILES, {"name": name})
    same(names(mock, orderBy="name"), ["a", "b12", "B2"])
    same(names(mock, orderBy="name_natural desc"), ["b12", "B2", "a"])
    same(names(mock, orderBy="createdTime"), ["b12", "B2", "a"])
    mock.marked(GET(f"{FILES}?orderBy=viewedByMeTime"))


def test_a_search_that_is_not_understood_finds_nothing(mock):
    mock.post(FILES, {"name": "a"})
    deep = ["(" * 3000 + "name = 'a'" + ")" * 3000, "not " * 2000 + "name = 'a'"]
    for q in [
        "not sharedWithMe",
        "name = 'a' or visibility = 'limited'",
        "name = 'Ann's'",
        "name > 'a'",
        "name = 'a' and",
        *deep,
    ]:
        same(mock.marked(GET(FILES, query={"q": q}))["files"], [], q[:30])


def test_a_long_search_by_post_creates_no_file(mock):
    mock.seed("files/1A", {"name": "a"})
    same(mock.post(FILES, form={"q": "name = 'a'"}, headers={"x-http-method-override": "GET"})["files.*.id"], ["1A"])
    mock.expect({}, accepted=0, refused=0)


def test_a_file_from_outside_can_be_changed_but_not_read(mock):
    for path in ("1A", "1A?alt=media", "1A/export?mimeType=text/plain"):
        mock.get(f"{FILES}/{path}", 404)
    mock.post(f"{FILES}/1A/copy", {"name": "Offer", "parents": []})
    assert "assumed to exist" in mock.last()["notes"][0]
    mock.delete(f"{FILES}/1A")
    mock.delete(f"{FILES}/1A", status=404)
    mock.post(f"{FILES}/1A/copy", {}, 404)
    mock.expect({"file": 1, "file_delete": 1})


def test_a_template_stands_for_every_other_file(mock):
    mock.seed("files/*", {"name": "Any", "mimeType": "text/plain", "content": "hello"})
    same((mock.get(f"{FILES}/1A")["id"], mock.get(f"{FILES}/1B?alt=media").text, names(mock)), ("1A", "hello", []))
    mock.delete(f"{FILES}/1A")
    mock.get(f"{FILES}/1A", 404)
