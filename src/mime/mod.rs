//! MIME, as emails and multipart HTTP bodies use it: headers, parts, transfer encodings and charsets.

pub(crate) mod charset;
pub mod header;
pub mod parts;
pub(crate) mod strict;
