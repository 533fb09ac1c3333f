//! The forms of a drill's outcome: text, HTML, JSON, Markdown, a badge, and test cases for CI. `summary`, `remarks`, `limits` and
//! `table` have what they share.

mod badge;
mod cases;
mod data;
pub(crate) mod html;
mod json;
mod lanes;
pub(crate) mod limits;
mod markdown;
mod remarks;
pub(crate) mod set;
pub(crate) mod summary;
mod table;
pub(crate) mod text;
mod timeline;

pub(crate) use self::badge::badge;
pub(crate) use self::cases::test_cases;
pub(crate) use self::html::html;
pub(crate) use self::json::json;
pub(crate) use self::markdown::markdown;
pub(crate) use self::summary::note;
pub(crate) use self::text::text;
pub(crate) use crate::html::escaped;
