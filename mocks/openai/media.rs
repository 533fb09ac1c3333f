//! Images, speech and transcripts. They are billed like a completion, and always the same.

use serde_json::{Value, json};

use crate::ledger::Reply;
use crate::mocks::scripted::json_reply;
use crate::store::Tx;

/// A PNG of one pixel, in Base64.
const IMAGE: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";

pub(super) fn image(tx: &mut Tx<'_>, body: &Value) -> Reply {
    let id = bill(tx, "img-");
    // The older models give a URL unless they are asked for the bytes.
    let is_older = body["model"].as_str().is_none_or(|model| model.starts_with("dall-e")) && !body.is_null();
    let image = match is_older && body["response_format"] != "b64_json" {
        true => json!({"url": format!("https://files.example.com/{id}.png")}),
        false => json!({"b64_json": IMAGE}),
    };
    json_reply(&json!({"created": tx.now().unix_timestamp(), "data": [image]}))
}

pub(super) fn speech(tx: &mut Tx<'_>) -> Reply {
    bill(tx, "speech-");
    // An MP3 with an empty tag and no sound.
    Reply::new(200, &b"ID3\x04\0\0\0\0\0\0"[..]).fixed_header("content-type", "audio/mpeg")
}

pub(super) fn transcript(tx: &mut Tx<'_>) -> Reply {
    bill(tx, "transcript-");
    json_reply(&json!({"text": "ok"}))
}

fn bill(tx: &mut Tx<'_>, prefix: &str) -> String {
    let id = tx.new_id(prefix);
    tx.effect("completion", &id);
    id.to_string()
}
