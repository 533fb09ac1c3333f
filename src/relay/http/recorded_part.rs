//! The beginning of a streamed body, which the journal keeps.

use bytes::Bytes;

use crate::ledger::secrets;

/// The maximum number of body bytes in the journal.
const MAX_RECORDED_BODY: usize = 64 << 10;

/// The first bytes of a body, and enough of what follows to recognise a secret at their end.
#[derive(Debug, Default)]
pub(super) struct RecordedPart(Vec<u8>);

impl RecordedPart {
    pub(super) fn push(&mut self, data: &[u8]) {
        let space = MAX_RECORDED_BODY + secrets::LOOKAHEAD - self.0.len();
        self.0.extend_from_slice(&data[..space.min(data.len())]);
    }

    pub(super) fn without_secrets(&self) -> Bytes {
        secrets::clean_first_bytes(&self.0, MAX_RECORDED_BODY)
            .into_owned()
            .into()
    }
}
