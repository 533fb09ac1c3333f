import base64
from email.message import EmailMessage

import httplib2
import requests
from google.oauth2.credentials import Credentials
from googleapiclient.discovery import build
from googleapiclient.errors import HttpError
from googleapiclient.http import MediaInMemoryUpload

FOLDER = "application/vnd.google-apps.folder"


class SendOnce:
    """httplib2 sends a request again when its connection drops, which no search before it can prevent. This one does not."""

    def request(self, uri, method="GET", body=None, headers=None, **_):
        body = body.read() if hasattr(body, "read") else body
        headers = {name: str(value) for name, value in (headers or {}).items()} | {"authorization": "Bearer token"}
        response = requests.request(method, uri, data=body, headers=headers, timeout=60)
        return httplib2.Response({**response.headers, "status": response.status_code}), response.content


def api(name, version, resends=True):
    return build(name, version, **({"credentials": Credentials("token")} if resends else {"http": SendOnce()}))


def unless(status, request):
    """Returns the response, or None if the request fails with this status."""
    try:
        return request.execute()
    except HttpError as error:
        if error.status_code != status:
            raise
        return None


def sheets_append(run):
    values = api("sheets", "v4").spreadsheets().values()
    values.append(spreadsheetId="1A", range="Orders", valueInputOption="RAW", body={"values": [[run, "new"]]}).execute()


def sheets_search_then_create(run):
    values = api("sheets", "v4", resends=False).spreadsheets().values()
    found = values.batchGetByDataFilter(spreadsheetId="1A", body={"dataFilters": [{"a1Range": "Orders!A:A"}]}).execute()
    if [run] not in found["valueRanges"][0]["valueRange"].get("values", []):
        values.append(spreadsheetId="1A", range="Orders", valueInputOption="RAW", body={"values": [[run, "new"]]}).execute()


def sheets_update(run):
    values = api("sheets", "v4").spreadsheets().values()
    values.update(spreadsheetId=f"s{run}", range="A2:B2", valueInputOption="RAW", body={"values": [[run, "paid"]]}).execute()


def receipt(run):
    email = EmailMessage()
    email["To"], email["Subject"] = "ann@example.com", f"Receipt {run}"
    email.set_content("Thank you.")
    return {"raw": base64.urlsafe_b64encode(email.as_bytes()).decode()}


def gmail_send(run):
    api("gmail", "v1").users().messages().send(userId="me", body=receipt(run)).execute()


def gmail_upload(run):
    content = MediaInMemoryUpload(base64.urlsafe_b64decode(receipt(run)["raw"]), "message/rfc822")
    api("gmail", "v1").users().messages().send(userId="me", body={"threadId": "17"}, media_body=content).execute()


def was_sent(users, run):
    return "messages" in users.messages().list(userId="me", q=f"from:me in:sent subject:(Receipt {run}) newer_than:1d").execute()


def gmail_search_then_create(run, resends=False):
    users = api("gmail", "v1", resends).users()
    if not was_sent(users, run):
        users.messages().send(userId="me", body=receipt(run)).execute()


def gmail_search_then_resend(run):
    gmail_search_then_create(run, resends=True)


def gmail_draft(run):
    users = api("gmail", "v1", resends=False).users()
    if was_sent(users, run):
        return
    drafts = users.drafts().list(userId="me", q=f"subject:{run}").execute().get("drafts")
    draft = drafts[0] if drafts else users.drafts().create(userId="me", body={"message": receipt(run)}).execute()
    unless(404, users.drafts().send(userId="me", body={"id": draft["id"]}))


def gmail_new_draft(run):
    """The second try of the job makes another draft, and sends that too."""
    drafts = api("gmail", "v1", resends=False).users().drafts()
    draft = drafts.create(userId="me", body={"message": receipt(run)}).execute()
    drafts.send(userId="me", body={"id": draft["id"]}).execute()


def drive_upload(run):
    content = MediaInMemoryUpload(run.encode(), "text/plain")
    api("drive", "v3").files().create(body={"name": f"Invoice {run}"}, media_body=content).execute()


def drive_search_then_create(run):
    drive = api("drive", "v3", resends=False)
    q = f"name = 'Order {run}' and mimeType = '{FOLDER}' and 'root' in parents and trashed = false"
    found = drive.files().list(q=q, spaces="drive", fields="files(id)").execute()["files"]
    folder = found[0] if found else drive.files().create(body={"name": f"Order {run}", "mimeType": FOLDER}).execute()
    drive.permissions().create(fileId=folder["id"], body={"type": "anyone", "role": "reader"}).execute()


def drive_generated_id(run):
    files = api("drive", "v3", resends=False).files()
    body = {"id": files.generateIds(count=1).execute()["ids"][0], "name": f"Invoice {run}"}
    for _ in range(2):
        try:
            unless(409, files.create(body=body, media_body=MediaInMemoryUpload(run.encode(), "text/plain", resumable=True)))
            break
        except requests.ConnectionError:
            continue
    assert files.get_media(fileId=body["id"]).execute() == run.encode()


def delivery(run):
    start, end = ({"dateTime": f"2030-07-01T{hour}:00:00", "timeZone": "Europe/Berlin"} for hour in (10, 11))
    return {"summary": f"Delivery {run}", "start": start, "end": end, "extendedProperties": {"private": {"order": run}}}


def calendar_insert(run):
    api("calendar", "v3").events().insert(calendarId="primary", body=delivery(run)).execute()


def calendar_search_then_create(run):
    events = api("calendar", "v3", resends=False).events()
    when = {"timeMin": "2030-07-01T08:00:00Z", "timeMax": "2030-07-01T09:00:00Z", "singleEvents": True, "orderBy": "startTime"}
    if not events.list(calendarId="primary", privateExtendedProperty=f"order={run}", **when).execute()["items"]:
        events.insert(calendarId="primary", body=delivery(run)).execute()


def calendar_get_then_insert(run):
    events = api("calendar", "v3").events()
    if not unless(404, events.get(calendarId="primary", eventId=f"order{run}")):
        unless(409, events.insert(calendarId="primary", body=delivery(run) | {"id": f"order{run}"}))


def calendar_import(run):
    api("calendar", "v3").events().import_(calendarId="primary", body=delivery(run) | {"iCalUID": f"order-{run}"}).execute()
