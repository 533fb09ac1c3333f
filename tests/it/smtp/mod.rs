//! Mail as its clients meet it.

mod bounds;
mod charsets;
mod clients;
mod commit;
mod hostile;
mod in_mail;
mod leaving;
mod login;
mod mail_list;
pub(crate) mod pipelined;
mod session;
mod session_steps;
mod steps;
