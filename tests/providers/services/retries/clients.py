"""Each function makes one write with an SDK's default settings.

It gets the base URL of its scope. Those that ignore it call the real host name, through the proxy.
"""

import base64

import boto3
import openai
import resend
import sendgrid
import slack_sdk
import twilio.rest
from google.oauth2.credentials import Credentials
from googleapiclient.discovery import build

FROM, TO, SUBJECT, TEXT = "a@example.com", "b@example.com", "Receipt 17", "Thank you."
SES_CONTENT = {"Subject": {"Data": SUBJECT}, "Body": {"Text": {"Data": TEXT}}}
ROW = {"spreadsheetId": "1A", "valueInputOption": "RAW", "body": {"values": [["17", FROM]]}}


def amazon(service):
    return boto3.client(service, region_name="eu-west-1", aws_access_key_id="a", aws_secret_access_key="b")


def google(name, version, url):
    options = {"api_endpoint": f"{url}/google/"}
    return build(name, version, credentials=Credentials("fake"), client_options=options, static_discovery=True)


def resend_send(_):
    resend.api_key = "re_123"
    resend.Emails.send({"from": FROM, "to": TO, "subject": SUBJECT, "text": TEXT})


def sendgrid_send(_):
    sendgrid.SendGridAPIClient("SG.123").send(sendgrid.Mail(FROM, TO, SUBJECT, plain_text_content=TEXT))


def ses_send(_):
    amazon("ses").send_email(Source=FROM, Destination={"ToAddresses": [TO]}, Message=SES_CONTENT)


def ses_send_v2(_):
    amazon("sesv2").send_email(FromEmailAddress=FROM, Destination={"ToAddresses": [TO]}, Content={"Simple": SES_CONTENT})


def twilio_send(_):
    twilio.rest.Client("AC" + 32 * "1", "secret").messages.create(to="+15558675310", from_="+15017122661", body=TEXT)


def slack_post(_):
    slack_sdk.WebClient("xoxb-123").chat_postMessage(channel="C1", text=TEXT)


def openai_chat(url):
    client = openai.OpenAI(api_key="sk-fake", base_url=f"{url}/openai/v1")
    answer = client.chat.completions.create(model="gpt-5", messages=[{"role": "user", "content": "hello"}])
    assert answer.choices[0].message.content == "ok", answer


def openai_stream(url):
    client = openai.OpenAI(api_key="sk-fake", base_url=f"{url}/openai/v1")
    with client.responses.stream(model="gpt-5", input="hello") as stream:
        assert stream.get_final_response().output_text == "ok"


def sheets_append(url):
    answer = google("sheets", "v4", url).spreadsheets().values().append(range="Sheet1", **ROW).execute()
    assert answer["updates"]["updatedRows"] == 1, answer


def sheets_update(url):
    answer = google("sheets", "v4", url).spreadsheets().values().update(range="Sheet1!A2:B2", **ROW).execute()
    assert answer["updatedRange"] == "Sheet1!A2:B2", answer


def gmail_send(url):
    email = f"From: {FROM}\r\nTo: {TO}\r\nSubject: {SUBJECT}\r\n\r\n{TEXT}".encode()
    messages = google("gmail", "v1", url).users().messages()
    answer = messages.send(userId="me", body={"raw": base64.urlsafe_b64encode(email).decode()}).execute()
    assert answer["labelIds"] == ["SENT"], answer
