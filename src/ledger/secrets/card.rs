//! Finds card numbers.

use super::{begins_word, starts_with_ignore_case};

/// The minimum number of digits in a card number.
const SHORTEST: usize = 13;
/// The maximum number of digits in a card number.
const LONGEST: usize = 19;

/// Finds a card number that begins at `at`.
pub(super) fn find(bytes: &[u8], at: usize) -> Option<(usize, usize)> {
    // `ch_4242…` is an id, and `0.4242…` is a fraction.
    let follows_id_or_fraction = at > 0 && matches!(bytes[at - 1], b'_' | b'.');
    if bytes.len() - at < SHORTEST || follows_id_or_fraction || !begins_word(bytes, at) {
        return None;
    }
    let mut digits = [0u8; LONGEST];
    // Times, versions and paths also have dots or slashes between their digits. So the lengths of the groups are checked, too.
    let mut groups = Groups::default();
    let (mut count, mut end) = (0, at);
    let mut found = None;
    while count < LONGEST {
        let (separator_length, is_strict) = separator(&bytes[end..]);
        let Some((digit, length)) = digit_at(&bytes[end + separator_length..]) else {
            break;
        };
        // The first digit of a card number names its network. This ends the search at most numbers.
        if count == 0 && !(2..=6).contains(&digit) {
            break;
        }
        groups.next(separator_length > 0, is_strict);
        digits[count] = digit;
        count += 1;
        end += separator_length + length;
        // Another number may follow directly, so a card number ends only where a group of digits ends.
        let ends = !bytes.get(end).is_some_and(u8::is_ascii_alphanumeric) && digit_at(&bytes[end..]).is_none();
        if ends && is_card(&digits[..count]) && groups.may_be_a_cards() {
            found = Some((at, end));
        }
    }
    found
}

/// Returns the length of the separator before the next digit, and whether it also separates the parts of times, versions and paths.
fn separator(bytes: &[u8]) -> (usize, bool) {
    /// Spaces that keep a line together, in UTF-8 and as escapes.
    const SPACES: [&[u8]; 8] = [
        "\u{a0}".as_bytes(),
        "\u{202f}".as_bytes(),
        "\u{2007}".as_bytes(),
        b"%20",
        b"%c2%a0",
        b"\\u00a0",
        b"&nbsp;",
        b"&#160;",
    ];
    let mut length = 0;
    for _ in 0..3 {
        length += match &bytes[length..] {
            [b'.' | b'_' | b'/', ..] if length == 0 => return (1, true),
            [b'\\', b'/', ..] if length == 0 => return (2, true),
            [b'%', b'2', b'f' | b'F', ..] if length == 0 => return (3, true),
            [b' ' | b'-' | b'+', ..] => 1,
            [b'%' | b'\\' | b'&' | 0x80..=0xff, ..] => {
                let space = SPACES.iter().find(|s| starts_with_ignore_case(&bytes[length..], s));
                match space {
                    Some(space) => space.len(),
                    None => break,
                }
            }
            _ => break,
        };
    }
    (length, false)
}

/// Reads a digit, which may be percent-encoded. Returns it with its length in bytes.
fn digit_at(bytes: &[u8]) -> Option<(u8, usize)> {
    let (digit, length) = match bytes {
        [b'%', b'3', digit, ..] => (digit, 3),
        [digit, ..] => (digit, 1),
        [] => return None,
    };
    digit.is_ascii_digit().then(|| (digit - b'0', length))
}

/// The grouping of digits.
#[derive(Default)]
struct Groups {
    lengths: [usize; 5],
    last: usize,
    strict: bool,
    many: bool,
}

impl Groups {
    /// Adds a digit, which may begin a new group.
    fn next(&mut self, begins: bool, strict: bool) {
        self.strict |= strict;
        if begins {
            self.many |= self.last + 1 == self.lengths.len();
            self.last = (self.last + 1).min(self.lengths.len() - 1);
        }
        self.lengths[self.last] += 1;
    }

    fn may_be_a_cards(&self) -> bool {
        let lengths = &self.lengths[..=self.last];
        !self.strict || !self.many && matches!(lengths, [4, 4, 4, 1..=4] | [4, 4, 4, 4, 1..=3] | [4, 6, 4 | 5])
    }
}

/// Returns whether the digits are a card number: by their count, by the first digits, which name the network, and by the Luhn check.
fn is_card(digits: &[u8]) -> bool {
    let of_a_network = match (digits.len(), digits) {
        (SHORTEST, [4, ..]) | (14 | 15, [3, ..]) => true,
        // 20… is excluded, since times begin with the year.
        (16, [2, 2..=7, ..]) => true,
        (16..=LONGEST, [3..=6, ..]) => true,
        _ => false,
    };
    of_a_network && luhn(digits)
}

fn luhn(digits: &[u8]) -> bool {
    let sum: u32 = digits
        .iter()
        .rev()
        .enumerate()
        .map(|(i, d)| match (i % 2, u32::from(*d)) {
            (0, d) => d,
            (_, d) if d > 4 => d * 2 - 9,
            (_, d) => d * 2,
        })
        .sum();
    sum.is_multiple_of(10)
}
