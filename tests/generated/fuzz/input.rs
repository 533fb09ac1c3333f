//! Makes inputs from a seed number: an example from the corpus, changed in a few places with words that the parser knows.

use fastrand::Rng;

use crate::targets::Target;

/// The largest input of a normal case, in bytes.
const LONGEST: usize = 8 << 10;
/// Words that have a meaning for most parsers.
const COMMON: [&[u8]; 12] = [
    b"",
    b"\r\n",
    b"\0",
    b"\xff\xff\xff\xff",
    b"\xe9",
    "é\u{2028}🙂".as_bytes(),
    b"-1",
    b"18446744073709551616",
    b"\"",
    b"\\",
    b"%",
    b"%e9%00",
];

/// Makes the inputs of one target.
pub(crate) struct Mutator {
    corpus: &'static [&'static [u8]],
    words: &'static [&'static [u8]],
}

impl Mutator {
    pub(crate) fn new(target: &Target) -> Self {
        Self {
            corpus: target.corpus,
            words: target.words,
        }
    }

    /// Makes the input of one case.
    pub(crate) fn input(&self, seed: u64) -> Vec<u8> {
        let mut rng = Rng::with_seed(seed);
        let mut input = self.seed(&mut rng).to_vec();
        for _ in 0..rng.usize(0..8) {
            self.change(&mut rng, &mut input);
            input.truncate(LONGEST);
        }
        input
    }

    /// Makes an input of about this length, by repeating a part of it.
    pub(crate) fn grown(&self, seed: u64, length: usize) -> Vec<u8> {
        let mut rng = Rng::with_seed(seed);
        let input = self.input(seed);
        let (begin, end) = part(&mut rng, &input);
        let pattern = match rng.u8(0..3) {
            0 => self.word(&mut rng),
            1 => &input[..],
            _ => &input[begin..end],
        };
        let pattern = if pattern.is_empty() { b"a" } else { pattern };
        let times = length / pattern.len() + 1;
        [&input[..begin], &pattern.repeat(times), &input[end..]].concat()
    }

    fn seed(&self, rng: &mut Rng) -> &'static [u8] {
        self.corpus[rng.usize(..self.corpus.len())]
    }

    fn word(&self, rng: &mut Rng) -> &'static [u8] {
        let own = rng.u8(0..4) > 0;
        let words = if own { self.words } else { &COMMON };
        words[rng.usize(..words.len())]
    }

    fn change(&self, rng: &mut Rng, input: &mut Vec<u8>) {
        let (begin, end) = part(rng, input);
        match rng.u8(0..8) {
            // Insert a word, or replace a part with it.
            0 | 1 => drop(input.splice(begin..begin, self.word(rng).iter().copied())),
            2 => drop(input.splice(begin..end, self.word(rng).iter().copied())),
            // Remove a part, or repeat it.
            3 => drop(input.drain(begin..end)),
            4 => {
                let again = input[begin..end].repeat(rng.usize(1..20));
                input.splice(begin..begin, again);
            }
            // Continue with the end of another example.
            5 => {
                let other = self.seed(rng);
                let (from, _) = part(rng, other);
                input.truncate(begin);
                input.extend_from_slice(&other[from..]);
            }
            6 => input.truncate(begin),
            _ => {
                if let Some(byte) = input.get_mut(begin) {
                    *byte = rng.u8(..);
                }
            }
        }
    }
}

/// Chooses a random range, more often a short one.
fn part(rng: &mut Rng, input: &[u8]) -> (usize, usize) {
    let begin = rng.usize(..=input.len());
    let longest = input.len() - begin;
    let length = if rng.bool() { longest.min(16) } else { longest };
    (begin, begin + rng.usize(..=length))
}
