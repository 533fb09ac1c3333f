//! Embeddings in OpenAI's form.

use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::error::{OpenAiError, OpenAiResult};
use crate::mocks::scripted::vector::{MAX_DIMENSIONS, NUMBER_SIZE, vector};
use crate::mocks::scripted::{json_response, tokens};
use crate::store::Tx;

const USUAL_DIMENSIONS: u64 = 1_536;
/// The most texts in a request.
const MAX_TEXTS: usize = 2_048;

pub(crate) fn create(tx: &mut Tx<'_>, body: &Value) -> OpenAiResult {
    let request = EmbeddingRequest::read(body)?;
    // Written one by one: all vectors as JSON values would take four times their text.
    let mut json = String::with_capacity(request.response_size());
    json.push_str(r#"{"object":"list","data":["#);
    for (index, text) in request.texts.iter().enumerate() {
        let vector = vector(&text.to_string(), request.dimensions);
        let vector = match request.as_base64 {
            true => json!(STANDARD.encode(vector.iter().flat_map(|one| one.to_le_bytes()).collect::<Vec<u8>>())),
            false => json!(vector),
        };
        let comma = if index == 0 { "" } else { "," };
        let _ = write!(
            json,
            r#"{comma}{{"object":"embedding","index":{index},"embedding":{vector}}}"#
        );
    }
    let used = tokens(&body["input"].to_string());
    let id = tx.new_id("emb_");
    tx.effect("embedding", &id);
    let usage = json!({"prompt_tokens": used, "total_tokens": used});
    // Mistral's clients reject a response without an id, and OpenAI's has none.
    let is_mistral = body["model"].as_str().is_some_and(|model| model.contains("stral"));
    let id = if is_mistral {
        format!(r#","id":"{id}""#)
    } else {
        String::new()
    };
    let _ = write!(json, r#"],"model":{},"usage":{usage}{id}}}"#, body["model"]);
    Ok(json_response(200, json))
}

/// Estimates the memory that the response to a request takes, in bytes.
pub(crate) fn memory(body: &Value) -> u64 {
    EmbeddingRequest::read(body).map_or(0, |request| 2 * request.response_size() as u64)
}

/// A valid request.
struct EmbeddingRequest<'b> {
    texts: &'b [Value],
    dimensions: u64,
    as_base64: bool,
}

impl<'b> EmbeddingRequest<'b> {
    fn read(body: &'b Value) -> Result<Self, OpenAiError> {
        body["model"].as_str().ok_or_else(|| OpenAiError::missing("model"))?;
        let texts = match &body["input"] {
            Value::Null => return Err(OpenAiError::missing("input")),
            // One text can also be given as a list of tokens.
            Value::Array(texts) if !texts.first().is_some_and(Value::is_number) => texts.as_slice(),
            one => std::slice::from_ref(one),
        };
        if texts.is_empty() || texts.len() > MAX_TEXTS {
            let message = format!("'input' must have 1 to {MAX_TEXTS} texts, and has {}.", texts.len());
            return Err(OpenAiError::invalid(message, Some("input")));
        }
        let dimensions = body["dimensions"].as_u64().unwrap_or(USUAL_DIMENSIONS);
        if !(1..=MAX_DIMENSIONS).contains(&dimensions) {
            let message = format!("'dimensions' is {dimensions}; allowed are 1 to {MAX_DIMENSIONS}.");
            return Err(OpenAiError::invalid(message, Some("dimensions")));
        }
        let as_base64 = body["encoding_format"] == "base64";
        Ok(Self {
            texts,
            dimensions,
            as_base64,
        })
    }

    /// Returns about how many bytes the response has.
    fn response_size(&self) -> usize {
        let per_number = if self.as_base64 { 6 } else { NUMBER_SIZE };
        self.texts.len() * (100 + self.dimensions as usize * per_number)
    }
}
