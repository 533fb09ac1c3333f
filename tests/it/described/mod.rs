//! Providers that follow a description, and those for hosts that nobody described.

mod collections;
mod files;
mod limits;
mod mails;
mod requests;
mod stand_in;
