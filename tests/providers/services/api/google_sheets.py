from harness import same
from messages import GET, POST

BOOK = "/v4/spreadsheets/1A"
ROWS = [["order", "paid"], [17, True]]


def seed(mock):
    mock.seed("spreadsheets/1A", {"sheets": [{"title": "Notes"}, {"title": "Orders", "sheetId": 7, "values": ROWS}]})


def test_look_ups_by_post_are_reads_with_results(mock):
    seed(mock)
    filters = [{"a1Range": "Orders!A:A"}, {"gridRange": {"sheetId": 7, "startRowIndex": 1}}]
    found = mock.post(f"{BOOK}/values:batchGetByDataFilter", {"dataFilters": filters, "valueRenderOption": "UNFORMATTED_VALUE"})
    same(found["valueRanges.*.valueRange.values"], [[["order"], [17]], [[17, True]]])
    same(found["valueRanges.1.dataFilters"], filters[1:])
    book = mock.post(f"{BOOK}:getByDataFilter", {"dataFilters": filters[1:], "includeGridData": True})
    same(book["sheets.*.properties.title"], ["Orders"])
    same(book["sheets.0.data.0.rowData.0.values.*.formattedValue"], ["17", "TRUE"])
    mock.expect({}, accepted=0)
    same(mock.unmodelled(), [])


def test_grid_data_has_the_cells(mock):
    seed(mock)
    for query in ({"includeGridData": True}, {"fields": "sheets(data(rowData))"}):
        same(mock.get(BOOK, query=query)["sheets.1.data.0.rowData.1.values.0.effectiveValue"], {"numberValue": 17})
    same(mock.get(BOOK).get("sheets.1.data"), None)


def test_writes_by_data_filter_count_rows(mock):
    seed(mock)
    data = [{"dataFilter": {"a1Range": "Orders!A2:B3"}, "values": [[17, False], [18, True]]}]
    same(mock.post(f"{BOOK}/values:batchUpdateByDataFilter", {"valueInputOption": "RAW", "data": data})["totalUpdatedRows"], 2)
    mock.post(f"{BOOK}/values:batchClearByDataFilter", {"dataFilters": [{"gridRange": {"sheetId": 7, "startRowIndex": 2}}]})
    same(mock.get(f"{BOOK}/values/Orders")["values"], [["order", "paid"], ["17", "FALSE"]])
    mock.expect({"row": 1, "row_update": 1, "row_delete": 1})


def test_what_is_not_carried_out_is_marked(mock):
    mock.post(f"{BOOK}:batchUpdate", {"requests": [{"repeatCell": {"fields": "userEnteredFormat"}}]})
    same(mock.unmodelled(), [])
    by_metadata = {"dataFilters": [{"developerMetadataLookup": {"metadataKey": "order"}}]}
    same(mock.marked(POST(f"{BOOK}/values:batchGetByDataFilter", by_metadata)).get("valueRanges"), None)
    mock.marked(POST(f"{BOOK}/developerMetadata:search", by_metadata))
    mock.marked(POST(f"{BOOK}:batchUpdate", {"requests": [{"pasteData": {"data": "17"}}]}))
    mock.marked(GET(f"{BOOK}/values/A:A?where=17"))
    mock.expect({"sheet_update": 2})


def test_a_spreadsheet_is_a_file_in_drive(mock):
    made = mock.post("/v4/spreadsheets", {"properties": {"title": "Orders"}})["spreadsheetId"]
    mock.put(f"/v4/spreadsheets/{made}/values/A1?valueInputOption=RAW", {"values": [["17"]]})
    search = {"q": "mimeType='application/vnd.google-apps.spreadsheet' and name='Orders'"}
    same(mock.get("/drive/v3/files", query=search)["files.*.id"], [made])
    copy = mock.post(f"/drive/v3/files/{made}/copy", {"name": "Backup"})["id"]
    same(mock.get(f"/v4/spreadsheets/{copy}")["properties.title"], "Backup")
    same(mock.get(f"/v4/spreadsheets/{copy}/values/A1")["values"], [["17"]])
    mock.expect({"spreadsheet": 1, "row": 1, "file": 1})


def test_a_range_finds_its_sheet_in_any_case_or_is_marked(mock):
    mock.post(f"{BOOK}/values/Orders!A:B:append?valueInputOption=RAW", {"values": [["17"]]})
    same(mock.get(f"{BOOK}/values/orders!A:A")["values"], [["17"]])
    mock.marked(GET(f"{BOOK}/values/A:A"))
