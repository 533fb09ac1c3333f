import base64
import hashlib
import string
from xml.etree import ElementTree

from harness import same
from messages import GET, POST

URL = "https://sqs.us-east-1.amazonaws.com/123456789012/"


def action(name, queue=None, **fields):
    fields |= {"QueueUrl": URL + queue} if queue else {}
    return POST("/", fields, headers={"x-amz-target": f"AmazonSQS.{name}", "content-type": "application/x-amz-json-1.0"})


def entry(key, body="a", group="g"):
    return {"MessageBody": body, "MessageGroupId": group} | ({"MessageDeduplicationId": key} if key else {})


def fifo(key, queue="q.fifo", **more):
    return action("SendMessage", queue, **entry(key, **more))


def batch(*keys):
    return action("SendMessageBatch", "q.fifo", Entries=[{"Id": f"e{n}"} | entry(key, f"b{n}") for n, key in enumerate(keys)])


def texts(response, path):
    return [element.text for element in ElementTree.fromstring(response.text).iterfind(".//{*}" + path.replace("/", "/{*}"))]


def md5(text):
    return hashlib.md5(text.encode()).hexdigest()


def test_a_send_by_get_is_a_message_and_gets_xml(mock):
    send = GET("/123456789012/q", query={"Version": "2012-11-05", "Action": "SendMessage", "MessageBody": "<ä & b>"})
    mock.lose(send)
    response = mock.call(send)
    same(texts(response, "SendMessageResult/MD5OfMessageBody"), [md5("<ä & b>")])
    same(len(texts(response, "SendMessageResult/MessageId")), 1)
    mock.expect({"message": 2}, read=0, duplicates=1)
    same(mock.unmodelled(), [])


def test_a_standard_queue_takes_every_repeat(mock):
    first, second = (mock.call(action("SendMessage", "q", MessageBody="a")) for _ in range(2))
    same(sorted(first.json), ["MD5OfMessageBody", "MessageId"])
    assert first["MessageId"] != second["MessageId"]
    mock.call(action("SendMessage", "other", MessageBody="a"))
    mock.expect({"message": 3}, duplicates=1)


def test_a_batch_counts_each_entry_in_both_protocols(mock):
    entries = [{"Id": f"e{n}", "MessageBody": f"b{n}"} for n in range(1, 12)]
    digests = [md5(one["MessageBody"]) for one in entries[:10]]
    response = mock.call(action("SendMessageBatch", "q", Entries=entries[:10]))
    same((response["Successful.*.MD5OfMessageBody"], response["Successful.9.Id"], response["Failed"]), (digests, "e10", []))
    form = {f"SendMessageBatchRequestEntry.{n}.{name}": one[name] for n, one in enumerate(entries[:10], 1) for name in one}
    response = mock.post("/", form=form | {"Action": "SendMessageBatch", "QueueUrl": URL + "other"})
    same(texts(response, "SendMessageBatchResultEntry/MD5OfMessageBody"), digests)
    response = mock.call(action("SendMessageBatch", "q", Entries=entries), 400)
    same(response["__type"], "com.amazonaws.sqs#TooManyEntriesInBatchRequest")
    mock.expect({"message": 20})


def test_attributes_have_their_digest(mock):
    def sized(data):
        return len(data).to_bytes(4, "big") + data

    text, binary = "ä" * 100, bytes([0, 200, 255])
    encoded = (
        sized(b"a.b") + sized(b"Binary") + b"\2" + sized(binary) + sized(b"z") + sized(b"String") + b"\1" + sized(text.encode())
    )
    attributes = {
        "z": {"DataType": "String", "StringValue": text},
        "a.b": {"DataType": "Binary", "BinaryValue": base64.b64encode(binary).decode()},
    }
    response = mock.call(action("SendMessage", "q", MessageBody="a", MessageAttributes=attributes))
    same(response["MD5OfMessageAttributes"], hashlib.md5(encoded).hexdigest())
    query = {"Action": "SendMessage", "MessageBody": "a"}
    for n, (name, value) in enumerate(attributes.items(), 1):
        query |= {f"MessageAttribute.{n}.Name": name} | {f"MessageAttribute.{n}.Value.{field}": value[field] for field in value}
    same(texts(mock.get("/1/q", query=query), "MD5OfMessageAttributes"), [response["MD5OfMessageAttributes"]])
    known = {"timestamp": {"DataType": "Number", "StringValue": "1493147359900"}}
    response = mock.call(action("SendMessage", "q", MessageBody="a", MessageAttributes=known))
    same(response["MD5OfMessageAttributes"], "235c5c510d26fb653d073faed50ae77c")


def test_a_fifo_queue_drops_a_repeated_id_for_five_minutes(mock):
    first = mock.call(fifo("k"))
    mock.advance("4m")
    repeat = mock.call(fifo("k", body="other"))
    same(repeat.json, first.json | {"MD5OfMessageBody": md5("other")})
    mock.expect({"message": 1}, duplicates=0)
    mock.advance("61s")
    assert int(mock.call(fifo("k"))["SequenceNumber"]) > int(first["SequenceNumber"])
    mock.expect({"message": 2}, duplicates=1)


def test_an_id_holds_across_batches_and_protocols_but_not_queues(mock):
    first = mock.call(fifo("k"))["MessageId"]
    ids = mock.call(batch("l", "k", "l"))["Successful.*.MessageId"]
    same(ids, [ids[0], first, ids[0]])
    same(texts(mock.get("/1/q.fifo", query={"Action": "SendMessage"} | entry("l")), "MessageId"), ids[:1])
    mock.expect({"message": 2}, duplicates=0)
    mock.call(fifo("k", "other.fifo"))
    mock.expect({"message": 3})


def test_equal_messages_under_distinct_ids_are_both_delivered(mock):
    mock.call(fifo("k"))
    mock.call(fifo("l"))
    mock.expect({"message": 2})


def test_deduplication_by_content_needs_a_queue_that_has_it(mock):
    same(mock.call(fifo(None), 400)["__type"], "com.amazonaws.sqs#InvalidParameterValue")
    on = {"ContentBasedDeduplication": "true"}
    mock.seed("queues/seeded.fifo", {"ContentBasedDeduplication": True})
    mock.call(action("CreateQueue", QueueName="made.fifo", Attributes=on))
    mock.call(action("SetQueueAttributes", "set.fifo", Attributes=on))
    form = {"Attribute.1.Name": "ContentBasedDeduplication", "Attribute.1.Value": "true"}
    mock.post("/", form=form | {"Action": "CreateQueue", "QueueName": "form.fifo"})
    for queue in ("seeded.fifo", "made.fifo", "set.fifo", "form.fifo"):
        for send in (
            fifo(None, queue),
            fifo(None, queue),
            fifo(hashlib.sha256(b"a").hexdigest(), queue),
            fifo(None, queue, body="b"),
        ):
            mock.call(send)
    mock.expect({"message": 8, "queue": 2, "queue_update": 1}, duplicates=0)


def test_ids_can_be_separate_for_each_group(mock):
    mock.seed("queues/groups.fifo", {"DeduplicationScope": "messageGroup"})
    for queue in ("groups.fifo", "q.fifo"):
        for group in "ghh":
            mock.call(fifo("k", queue, group=group))
    mock.expect({"message": 3})


def test_a_bad_send_is_rejected_in_its_protocol(mock):
    mock.call(fifo("k" * 129), 400)
    mock.call(fifo("k", group=""), 400)
    same(texts(mock.get("/1/q?Action=SendMessage", status=400), "Error/Code"), ["MissingParameter"])
    mock.expect({}, refused=3)


def test_an_id_has_only_letters_digits_and_punctuation(mock):
    for bad in ("order 17", "grüße", "a\tb", "a\x7f", "k" * 129):
        for queue, fields in [("q.fifo", entry(bad)), ("q.fifo", entry("k", group=bad)), ("q", entry(None, group=bad))]:
            same(mock.call(action("SendMessage", queue, **fields), 400)["__type"], "com.amazonaws.sqs#InvalidParameterValue")
            mock.call(action("SendMessageBatch", queue, Entries=[{"Id": "e"} | fields]), 400)
            response = mock.post(f"/1/{queue}", form={"Action": "SendMessage"} | fields, status=400)
            same(texts(response, "Error/Code"), ["InvalidParameterValue"])
    mock.seed("queues/content.fifo", {"ContentBasedDeduplication": True})
    mock.call(action("SendMessage", "content.fifo", MessageDeduplicationId="", **entry(None)), 400)
    mock.expect({})
    longest = (string.punctuation + string.ascii_letters).ljust(128, "7")
    mock.call(fifo(longest, group=longest))
    mock.expect({"message": 1})


def test_a_standard_queue_takes_a_group_but_no_deduplication_id(mock):
    same(mock.call(fifo("k", "q"), 400)["__type"], "com.amazonaws.sqs#InvalidParameterValue")
    mock.call(fifo(None, "q"))
    mock.expect({"message": 1})


def test_look_ups_of_queues_are_reads(mock):
    mock.seed("queues/q.fifo", {"DelaySeconds": 5})
    mock.call(fifo("k"))
    url = mock.call(action("GetQueueUrl", QueueName="q.fifo"))["QueueUrl"]
    same(texts(mock.get("/?Version=2012-11-05&Action=ListQueues"), "ListQueuesResult/QueueUrl"), [url])
    found = mock.call(action("GetQueueAttributes", QueueUrl=url, AttributeNames=["All"]))["Attributes"]
    same([found[name] for name in ("ApproximateNumberOfMessages", "FifoQueue", "DelaySeconds")], ["1", "true", "5"])
    assert "FifoQueue" in texts(mock.get("/1/q.fifo?Action=GetQueueAttributes"), "Attribute/Name")
    mock.expect({"message": 1}, read=4)
    same(mock.unmodelled(), [])


def test_receiving_is_marked(mock):
    same(mock.marked(action("ReceiveMessage", "q")).json, {})
    mock.marked(GET("/1/q?Action=ReceiveMessage"))
    mock.expect({}, read=2)
    mock.marked(action("DeleteMessage", "q", ReceiptHandle="r"))
    mock.expect({"request": 1})


def test_a_retry_with_a_fresh_deduplication_id_is_a_duplicate(mock):
    for body, key in [("a", "1"), ("a", "2"), ("b", "3")]:
        fields = {"Action": "SendMessage", "MessageBody": body, "MessageGroupId": "g"}
        mock.get("/1/get.fifo", query=fields | {"MessageDeduplicationId": key})
        mock.post("/1/post.fifo", form=fields | {"MessageDeduplicationId": key})
    mock.expect({"message": 6}, duplicates=2)
