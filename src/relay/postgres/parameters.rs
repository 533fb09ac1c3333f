//! The parameters of a prepared statement: their types in Parse and `ParameterDescription`, and their values in Bind.

use std::sync::Arc;

use super::value::SqlValue;

/// The format code of a binary value.
const BINARY: u16 = 1;

/// Reads a list of type ids, as far as it has arrived.
pub(super) fn types(mut bytes: &[u8]) -> Arc<[u32]> {
    let count = take(&mut bytes).map_or(0, u16::from_be_bytes);
    (0..count)
        .map_while(|_| take(&mut bytes).map(u32::from_be_bytes))
        .collect()
}

/// Reads the values that follow the two names of a Bind, as far as they have arrived.
pub(super) fn values(mut bytes: &[u8], types: &[u32]) -> Arc<[SqlValue]> {
    let number = |bytes: &mut &[u8]| take(bytes).map(u16::from_be_bytes);
    let format_count = number(&mut bytes).unwrap_or(0);
    let formats: Vec<u16> = (0..format_count).map_while(|_| number(&mut bytes)).collect();
    let count = usize::from(number(&mut bytes).unwrap_or(0));
    let value = |at: usize| {
        let Ok(length) = usize::try_from(i32::from_be_bytes(take(&mut bytes)?)) else {
            return Some(SqlValue::Null);
        };
        let value = bytes.split_off(..length)?;
        // A single format code is that of all values.
        Some(match formats.get(at).or(formats.first()) {
            Some(&BINARY) => SqlValue::from_binary(value, types.get(at).copied().unwrap_or(0)),
            _ => SqlValue::from_text(&String::from_utf8_lossy(value)),
        })
    };
    (0..count).map_while(value).collect()
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::{SqlValue, types, values};

    #[test]
    fn values_are_read_by_their_format_and_type_until_the_bytes_end() {
        let types = types(&[0, 2, 0, 0, 0, 0, 0, 0, 0, 21]);
        let formats = [0, 3, 0, 0, 0, 1, 0, 0];
        let bind = [
            &formats[..],
            b"\0\x03",
            b"\0\0\0\x0270",
            b"\0\0\0\x02\0\x46",
            &[0xff; 4],
        ]
        .concat();
        let seventy = SqlValue::from_text("70");
        assert_eq!(*values(&bind, &types), [seventy, seventy, SqlValue::Null]);
        assert_eq!(*values(&bind[..bind.len() - 5], &types), [seventy]);
    }
}
