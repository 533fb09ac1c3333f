//! The manual: its links, and the pages that are generated from the code. `tests/docs` and `tests/readme` run its examples.

mod benchmarks;
mod links;
mod reference;
mod words;
