//! The fingerprint of a form or a query. Escapes and the order of fields make no difference, nor whether the form was sent in parts.
//!
//! Fields with the same name are a list, so their order counts.

use std::borrow::Cow;

use percent_encoding::percent_decode;

use super::json::{self, Numbers};
use super::{hash, parts};
use crate::ledger::Hash;
use crate::mime::parts::Part;
use crate::mime::{charset, strict};

/// The highest number of fields. The limit protects memory.
const MAX_FIELDS: usize = 100_000;

/// The name of a field, and the hash of its value.
type Field<'b> = (Cow<'b, [u8]>, Hash);

/// Hashes `a=1&b=2`, whose values are in the charset with this name. Returns `None` if there are too many fields.
pub(super) fn urlencoded(form: &[u8], charset_name: &str, omitted: &[&[String]]) -> Option<Hash> {
    let pairs = form.split(|byte| *byte == b'&').filter(|pair| !pair.is_empty());
    let fields = pairs.take(MAX_FIELDS + 1).map(|pair| {
        let mut halves = pair.splitn(2, |byte| *byte == b'=').map(decode);
        let name = halves.next().unwrap_or_default();
        let bytes = halves.next().unwrap_or_default();
        let text = (!charset_name.is_empty())
            .then(|| charset::to_utf8(charset_name, &bytes))
            .flatten();
        (name, value(text.as_deref().map_or(&bytes, str::as_bytes)))
    });
    let fields: Vec<Field<'_>> = fields.collect();
    (fields.len() <= MAX_FIELDS).then(|| sorted(fields, omitted))
}

/// Hashes the parts of `multipart/form-data`. A file is its name and its bytes.
pub(super) fn multipart(parts: &[Part<'_>], omitted: &[&[String]]) -> Hash {
    // Mailgun takes the name of a file in the field `inline` as its Content-ID. In a form without `cid:` URLs, it is just a name.
    let mut texts = parts.iter().filter(|part| part.name.is_none());
    let has_references = texts.any(|part| memchr::memmem::find(&strict::content(part), b"cid:").is_some());
    let is_inline = |part: &Part<'_>| has_references && part.field.as_deref() == Some("inline");
    let ids = parts.iter().filter(|part| is_inline(part));
    let ids = ids.filter_map(|part| Some((part.name.as_ref()?.as_bytes(), hash([&strict::content(part)[..]]))));
    let ids: parts::ContentIds<'_> = ids.collect();
    let fields = parts.iter().map(|part| {
        let file_name = strict::name(part, part.name.as_deref());
        let content = strict::content(part);
        let hash = match &part.name {
            None => value(&parts::resolve_references(parts::decoded_text(part, content), &ids)),
            Some(_) if is_inline(part) => hash([&b""[..], &hash([&content[..]])]),
            // A browser can give a part a media type only by making it a file.
            Some(_) if parts::is_json(&part.media_type) => hash([&file_name[..], &value(&content)]),
            Some(_) => hash([&file_name[..], &hash([&content[..]])]),
        };
        (strict::name(part, part.field.as_deref()), hash)
    });
    sorted(fields.collect(), omitted)
}

fn sorted(mut fields: Vec<Field<'_>>, omitted: &[&[String]]) -> Hash {
    fields.retain(|(name, _)| !omitted.iter().any(|path| is_at(name, path)));
    fields.sort_by(|one, other| one.0.cmp(&other.0));
    let fields = fields.iter().flat_map(|(name, value)| [&name[..], value]);
    hash([&b"form"[..]].into_iter().chain(fields))
}

/// Returns whether a field is the one at this path or a part of it. As in provider files, `a.b` is the field `b` of `a`.
fn is_at(name: &[u8], path: &[String]) -> bool {
    let mut steps = name.split(|byte| *byte == b'.');
    path.iter().all(|step| steps.next() == Some(step.as_bytes()))
}

/// Hashes the value of a field. It may be a JSON object or array, as GitHub's `payload` and Slack's `blocks` are.
fn value(text: &[u8]) -> Hash {
    // Without a string in it, it is more likely a text such as `[1.10]`.
    let json = (json::is_document(text) && text.contains(&b'"')).then(|| json::hash(text, Numbers::ByValue, &[]));
    json.flatten().unwrap_or_else(|| hash([text]))
}

/// Decodes a name or a value to bytes, so that two different ones that are not UTF-8 stay different.
fn decode(text: &[u8]) -> Cow<'_, [u8]> {
    if !text.contains(&b'+') {
        return percent_decode(text).into();
    }
    let spaced = text.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte });
    percent_decode(&spaced.collect::<Vec<_>>()).collect()
}
