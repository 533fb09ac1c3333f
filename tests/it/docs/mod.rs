//! The manual: its links, and the pages that are generated from the code. `tests/manual/docs` and `tests/manual/readme` run its examples.

mod benchmarks;
mod links;
mod reference;
mod words;
