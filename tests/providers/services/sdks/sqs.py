import hashlib
import uuid

import boto3
from botocore.config import Config


def connect(**config):
    return boto3.client("sqs", "eu-west-1", aws_access_key_id="test", aws_secret_access_key="test", config=Config(**config))


sqs = connect()


def url(name):
    return sqs.get_queue_url(QueueName=name)["QueueUrl"]


def send(run):
    sent = sqs.send_message(QueueUrl=url("orders"), MessageBody=f"order {run}")
    assert sent["MD5OfMessageBody"] == hashlib.md5(f"order {run}".encode()).hexdigest()


def send_fifo(run, key=None, client=sqs):
    message = {"MessageBody": f"order {run}", "MessageGroupId": "g", "MessageDeduplicationId": key or run}
    assert client.send_message(QueueUrl=url("orders.fifo"), **message)["SequenceNumber"]


def send_fifo_with_a_fresh_id(run):
    send_fifo(run, str(uuid.uuid4()), connect(retries={"total_max_attempts": 1}))


def send_fifo_batch_by_content(run):
    entries = [{"Id": str(n), "MessageBody": f"order {run}, line {n}", "MessageGroupId": "g"} for n in (1, 2)]
    sent = sqs.send_message_batch(QueueUrl=url("lines.fifo"), Entries=entries)
    assert [entry["Id"] for entry in sent["Successful"]] == ["1", "2"]
