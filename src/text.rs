//! Questions about names and ids that several modules ask.

/// Returns whether a text is a UUID, in either case.
pub(crate) fn is_uuid(text: &str) -> bool {
    let fits = |(at, byte): (usize, u8)| match at {
        8 | 13 | 18 | 23 => byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    text.len() == 36 && text.bytes().enumerate().all(fits)
}

/// Splits a name at its punctuation and its capitals: `orderId` and `Order ID` both give `order` and `id`.
pub(crate) fn name_words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(letter);
    }
    let words = spaced.split(|letter: char| !letter.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// A value in serde as the text that its flag takes.
pub(crate) mod as_text {
    use std::fmt::Display;
    use std::str::FromStr;

    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(value: &impl Display, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(value)
    }

    pub(crate) fn deserialize<'d, T: FromStr<Err: Display>, D: Deserializer<'d>>(from: D) -> Result<T, D::Error> {
        String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
    }
}

/// Implements serde for types through [`as_text`].
macro_rules! serde_as_text {
    ($($type:ty),*) => {$(
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                $crate::text::as_text::serialize(self, to)
            }
        }

        impl<'d> serde::Deserialize<'d> for $type {
            fn deserialize<D: serde::Deserializer<'d>>(from: D) -> Result<Self, D::Error> {
                $crate::text::as_text::deserialize(from)
            }
        }
    )*};
}
pub(crate) use serde_as_text;

#[cfg(test)]
mod tests {
    use super::{is_uuid, name_words};

    #[test]
    fn a_name_is_split_at_punctuation_and_capitals() {
        for (name, expected) in [
            ("orderId", &["order", "id"][..]),
            ("Order ID", &["order", "id"]),
            ("_größeÄnderung", &["größe", "änderung"]),
            ("message", &["message"]),
        ] {
            assert_eq!(name_words(name), expected);
        }
    }

    #[test]
    fn a_uuid_has_hex_digits_in_five_groups() {
        assert!(is_uuid("0F8FAD5B-d9cb-469f-a165-70867728950e"));
        assert!(!is_uuid("0f8fad5b-d9cb-469f-a165-70867728950g") && !is_uuid("0f8fad5bd-9cb-469f-a165-70867728950e"));
    }
}
