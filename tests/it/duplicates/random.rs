//! One email or webhook in random encodings, splits and orders: every re-encoding is a duplicate, and no change of content is.
//!
//! The seeds are fixed, and a failure names its own.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use encoding_rs::{EUC_JP, Encoding, GB18030, ISO_2022_JP, SHIFT_JIS, UTF_8};
use fastrand::Rng;
use wiremock::ResponseTemplate;

use super::multipart;
use crate::relay::support::{spec, upstream};
use crate::support::{App, Call, gzip, with, with_defaults};

const SEEDS: u64 = 60;
/// The number of times that each content is sent.
const SENDS: usize = 8;
/// Characters that encodings treat specially. All charsets of [`Email::encode`] have them.
const CHARACTERS: &str = "ab1 =&+%\"'_?.;/領収書";

fn pick<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.usize(..choices.len())].clone()
}

fn text(rng: &mut Rng) -> String {
    let characters: Vec<char> = CHARACTERS.chars().collect();
    let inner: String = (0..rng.usize(..40)).map(|_| pick(rng, &characters)).collect();
    format!("x{inner}x")
}

fn word(rng: &mut Rng) -> String {
    (0..12).map(|_| rng.alphanumeric()).collect()
}

fn bytes(rng: &mut Rng) -> Vec<u8> {
    (0..rng.usize(1..200)).map(|_| rng.u8(..)).collect()
}

/// Escapes all bytes but letters and digits with a sign and two hexadecimal digits, and some of those too.
fn escaped(rng: &mut Rng, sign: char, bytes: &[u8]) -> Vec<String> {
    let escape = |byte: &u8| match byte.is_ascii_alphanumeric() && rng.u8(..8) > 0 {
        true => char::from(*byte).to_string(),
        false => format!("{sign}{byte:02X}"),
    };
    bytes.iter().map(escape).collect()
}

#[derive(Clone, Debug)]
struct Email {
    subject: String,
    lines: Vec<String>,
    /// The images that the HTML shows, in its order.
    images: [Vec<u8>; 2],
    files: Vec<(String, Vec<u8>)>,
}

impl Email {
    fn random(rng: &mut Rng) -> Self {
        Self {
            subject: text(rng),
            lines: (0..rng.usize(1..4)).map(|_| text(rng)).collect(),
            images: [[bytes(rng), vec![1]].concat(), [bytes(rng), vec![2]].concat()],
            files: (0..rng.usize(1..3)).map(|_| (text(rng), bytes(rng))).collect(),
        }
    }

    /// Lists emails that differ from this one in one thing.
    fn changes(&self, rng: &mut Rng) -> Vec<Self> {
        let mut changes = vec![self.clone(); 7];
        changes[0].subject.push('1');
        changes[1].lines[0].insert(1, pick(rng, &['1', ' ', '書', '=']));
        changes[2].images.swap(0, 1);
        changes[3].images[0][0] ^= 1 << rng.u8(..8);
        changes[4].files[0].0.push('1');
        changes[5].files[0].1.push(pick(rng, b"\n\r \0"));
        changes[6].files.pop();
        changes
    }

    fn encode(&self, rng: &mut Rng) -> Vec<u8> {
        let charsets = [UTF_8, SHIFT_JIS, ISO_2022_JP, EUC_JP, GB18030];
        let ids = [(); 2].map(|()| format!("{}@shop.test", word(rng)));
        let references = ids
            .clone()
            .map(|id| if rng.bool() { id.replace('@', "%40") } else { id });
        let html = format!("<img src=\"cid:{}\"><img src=cid:{}>", references[0], references[1]);
        let text = self.lines.join(pick(rng, &["\n", "\r\n"])) + pick(rng, &["", "\r\n"]);
        let texts = [("plain", text), ("html", html)].map(|(kind, text)| {
            let charset = pick(rng, &charsets);
            let header = format!("Content-Type: text/{kind}; charset={}", charset.name());
            transfer_encoded(rng, &header, &charset.encode(&text).0)
        });
        let boundary = word(rng);
        let alternative = format!("Content-Type: multipart/alternative; boundary={boundary}");
        let mut parts = Vec::new();
        for (id, image) in ids.iter().zip(&self.images) {
            parts.push(transfer_encoded(
                rng,
                &format!("Content-Type: image/png\r\nContent-ID: <{id}>"),
                image,
            ));
        }
        for (name, content) in &self.files {
            let name = match rng.bool() {
                true => format!("*=utf-8''{}", escaped(rng, '%', name.as_bytes()).concat()),
                false => format!("=\"=?utf-8?B?{}?=\"", STANDARD.encode(name)),
            };
            let header = format!("Content-Type: application/pdf\r\nContent-Disposition: attachment; filename{name}");
            parts.push(transfer_encoded(rng, &header, content));
        }
        rng.shuffle(&mut parts);
        parts.insert(0, (alternative, multipart(&boundary, &texts)));
        let (boundary, charset) = (word(rng), pick(rng, &charsets));
        let mut header = [
            format!("Subject: {}", encoded_words(rng, charset, &self.subject)),
            format!(
                "From: {}",
                pick(
                    rng,
                    &["Shop <s@x.test>", "\"Shop\" <s@X.test>", "=?utf-8?q?Shop?= <s@x.test>"]
                )
            ),
            format!("Message-ID: <{}@x>", word(rng)),
            format!("Date: Mon, 1 Jun 2026 10:00:{} +0000", rng.u8(10..60)),
            format!("Content-Type: multipart/mixed;\r\n\tboundary=\"{boundary}\""),
        ];
        rng.shuffle(&mut header);
        [
            (header.join("\r\n") + "\r\n\r\n").into_bytes(),
            multipart(&boundary, &parts),
        ]
        .concat()
    }
}

fn transfer_encoded(rng: &mut Rng, header: &str, content: &[u8]) -> (String, Vec<u8>) {
    let width = rng.usize(1..19);
    let (name, content) = match rng.u8(..3) {
        0 => {
            let lines = content.chunks(3 * width).map(|line| STANDARD.encode(line));
            ("base64", lines.collect::<Vec<_>>().join("\r\n").into_bytes())
        }
        1 => {
            let escaped = escaped(rng, '=', content);
            let lines = escaped.chunks(width).map(<[String]>::concat);
            ("Quoted-Printable", lines.collect::<Vec<_>>().join("=\r\n").into_bytes())
        }
        _ => ("binary", content.to_vec()),
    };
    (format!("{header}\r\nContent-Transfer-Encoding: {name}"), content)
}

/// Writes a text as encoded words, split at any byte.
fn encoded_words(rng: &mut Rng, charset: &'static Encoding, text: &str) -> String {
    // The state of ISO-2022-JP cannot go on in the next word.
    let width = if charset == ISO_2022_JP {
        usize::MAX
    } else {
        rng.usize(1..30)
    };
    let word = |bytes: &[u8]| match rng.bool() {
        true => format!("=?{}?B?{}?=", charset.name(), STANDARD.encode(bytes)),
        false => format!("=?{}?q?{}?=", charset.name(), escaped(rng, '=', bytes).concat()),
    };
    charset
        .encode(text)
        .0
        .chunks(width)
        .map(word)
        .collect::<Vec<_>>()
        .join("\r\n ")
}

#[tokio::test(flavor = "multi_thread")]
async fn an_email_repeats_in_any_encoding_and_for_any_split_of_its_recipients() {
    with_defaults(async |app: &App| {
        for seed in 0..SEEDS {
            let rng = &mut Rng::with_seed(seed);
            app.reset().await;
            let email = Email::random(rng);
            let (mut reached, mut duplicates) = (BTreeSet::new(), 0);
            for _ in 0..SENDS {
                let people: Vec<u8> = (0..rng.usize(1..4)).map(|_| rng.u8(..8)).collect();
                let address = |n: &u8| format!("p{n}@{}", pick(rng, &["x.test", "X.Test"]));
                let recipients: Vec<_> = people.iter().map(address).collect();
                app.email(&recipients, &email.encode(rng)).await;
                duplicates += u64::from(people.iter().any(|person| reached.contains(person)));
                reached.extend(people);
                assert_eq!(app.duplicates(), duplicates, "seed {seed}: {email:?}");
            }
            let recipient = format!("p{}@x.test", reached.first().unwrap());
            for changed in email.changes(rng) {
                app.email(&[&recipient], &changed.encode(rng)).await;
                assert_eq!(app.duplicates(), duplicates, "seed {seed}: {changed:?}");
            }
        }
    })
    .await;
}

#[derive(Clone, Debug)]
struct Webhook {
    is_json: bool,
    query: Vec<(String, String)>,
    fields: Vec<(String, String)>,
    /// The digits of an amount, more than a float has.
    digits: String,
    list: [u8; 2],
}

impl Webhook {
    fn random(rng: &mut Rng) -> Self {
        let mut fields = || (0..rng.usize(1..4)).map(|n| (format!("f{n}"), text(rng))).collect();
        Self {
            query: fields(),
            fields: fields(),
            is_json: rng.bool(),
            digits: format!("1{}1", rng.u128(u128::MAX / 2..)),
            list: [1, 2],
        }
    }

    /// Lists webhooks that differ from this one in one thing.
    fn changes(&self, rng: &mut Rng) -> Vec<Self> {
        let mut changes = vec![self.clone(); 6];
        changes[0].query[0].1.insert(1, pick(rng, &['1', ' ', '+', '&']));
        changes[1].fields[0].1.insert(1, pick(rng, &['1', ' ', '+', '&']));
        changes[2].fields[0].0.push('x');
        changes[3].fields.pop();
        changes[4].digits.push('1');
        changes[5].list.swap(0, 1);
        changes
    }

    fn json(&self, rng: &mut Rng) -> String {
        let string = |rng: &mut Rng, text: &str| {
            let escape = |c: char| match c == '"' || rng.u8(..4) == 0 {
                true => format!("\\u{:04x}", u32::from(c)),
                false => c.to_string(),
            };
            format!("\"{}\"", text.chars().map(escape).collect::<String>())
        };
        let (space, digits, [one, two]) = (pick(rng, &["", " ", "\r\n\t"]), &self.digits, self.list);
        let amount = pick(
            rng,
            &[
                format!("0.{digits}"),
                format!("0.{digits}00"),
                format!("{digits}E-{}", digits.len()),
            ],
        );
        let member = |(name, value): &(String, String)| format!("{}:{space}{}", string(rng, name), string(rng, value));
        let mut inner: Vec<_> = self.fields.iter().map(member).collect();
        rng.shuffle(&mut inner);
        let mut members = [
            format!("\"data\":{{{space}{}}}", inner.join(",")),
            format!("\"amount\"{space}:{amount}"),
            format!("\"list\":[{one},{space}{two}]"),
        ];
        rng.shuffle(&mut members);
        format!("{space}{{{}}}{space}", members.join(&format!(",{space}")))
    }

    /// Returns the type and the bytes of the body.
    fn body(&self, rng: &mut Rng) -> (String, Vec<u8>) {
        if self.is_json {
            let kind = pick(
                rng,
                &["application/json", "Application/JSON; charset=utf-8", "text/plain"],
            );
            return (kind.to_owned(), self.json(rng).into());
        }
        let mut fields = self.fields.clone();
        fields.push(("amount".to_owned(), self.digits.clone()));
        rng.shuffle(&mut fields);
        // The values of one field keep their order, wherever they stand.
        fields.insert(0, ("list".to_owned(), self.list[0].to_string()));
        fields.insert(
            rng.usize(1..=fields.len()),
            ("list".to_owned(), self.list[1].to_string()),
        );
        if rng.bool() {
            return (
                "application/x-www-form-urlencoded".to_owned(),
                urlencoded(rng, &fields).into(),
            );
        }
        let part = |(name, value)| (format!("Content-Disposition: form-data; name=\"{name}\""), value);
        let (boundary, parts) = (word(rng), fields.into_iter().map(part).collect::<Vec<_>>());
        (
            format!("multipart/form-data; boundary={boundary}"),
            multipart(&boundary, &parts),
        )
    }

    /// Returns a whole request, with its body in random chunks.
    fn encode(&self, rng: &mut Rng, path: &str) -> Vec<u8> {
        let mut query = self.query.clone();
        rng.shuffle(&mut query);
        let (content_type, mut body) = self.body(rng);
        let call = Call::new("PUT", &format!("{path}?{}", urlencoded(rng, &query)));
        let mut call = call
            .header("content-type", &content_type)
            .header("transfer-encoding", "chunked");
        for _ in 0..rng.usize(..3) {
            (call, body) = (call.header("content-encoding", "gzip"), gzip(&body));
        }
        let mut request = call.head();
        for chunk in body.chunks(rng.usize(1..200)).chain([&[][..]]) {
            request.extend([format!("{:x}\r\n", chunk.len()).as_bytes(), chunk, b"\r\n"].concat());
        }
        request
    }
}

fn urlencoded(rng: &mut Rng, fields: &[(String, String)]) -> String {
    let space = pick(rng, &["%20", "+"]);
    let mut escape = |text: &String| escaped(rng, '%', text.as_bytes()).concat().replace("%20", space);
    let pairs = fields
        .iter()
        .map(|(name, value)| format!("{}={}", escape(name), escape(value)));
    pairs.collect::<Vec<_>>().join("&")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_webhook_repeats_in_any_encoding_at_a_mock_a_provider_file_and_a_relay() {
    let upstream = upstream(ResponseTemplate::new(200)).await;
    with(
        |b| b.relay(spec("api", &upstream.uri(), "")),
        async |app: &App| {
            for seed in 0..SEEDS {
                let rng = &mut Rng::with_seed(seed);
                let webhook = Webhook::random(rng);
                let changes = webhook.changes(rng);
                for (path, mut conn) in [
                    ("/hooks/a", app.connect().await),
                    ("/slack/anything", app.connect().await),
                    ("/relayed", app.to("api").await),
                ] {
                    app.reset().await;
                    for (sent, one) in std::iter::repeat_n(&webhook, SENDS).chain(&changes).enumerate() {
                        conn.send(&one.encode(rng, path)).await;
                        assert_eq!(conn.answer().await.status, 200);
                        let duplicates = sent.min(SENDS - 1) as u64;
                        assert_eq!(app.duplicates(), duplicates, "seed {seed}, {path}: {one:?}");
                    }
                }
            }
        },
    )
    .await;
}
