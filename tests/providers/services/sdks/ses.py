import boto3

LOGIN = {"region_name": "eu-west-1", "aws_access_key_id": "test", "aws_secret_access_key": "test"}
SHOP = "shop@example.com"


def content(run):
    return {"Subject": {"Data": f"Receipt {run}"}, "Body": {"Text": {"Data": "Thank you."}}}


def send(run):
    sent = boto3.client("ses", **LOGIN).send_email(
        Source=SHOP, Destination={"ToAddresses": ["b@example.com"]}, Message=content(run)
    )
    assert sent["MessageId"]


def send_bulk(run):
    entries = [{"Destination": {"ToAddresses": [f"{name}@example.com"]}} for name in "bc"]
    sent = boto3.client("ses", **LOGIN).send_bulk_templated_email(
        Source=SHOP, Template="receipt", DefaultTemplateData=f'{{"order": "{run}"}}', Destinations=entries
    )
    assert [entry["Status"] for entry in sent["Status"]] == ["Success", "Success"]


def send_v2(run):
    sent = boto3.client("sesv2", **LOGIN).send_email(
        FromEmailAddress=SHOP, Destination={"ToAddresses": ["b@example.com"]}, Content={"Simple": content(run)}
    )
    assert sent["MessageId"]
