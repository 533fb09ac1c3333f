//! Tests which parts of a text are removed as secrets, and which stay.

use std::time::Instant;

use super::*;

const JWT: &str = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxMjM0NTY3ODkwIn0.dozjgNryP4J3jVmNHl0w5N_XgL0n3I9PlFUP0THsR8U";

#[test]
fn a_cut_shows_no_part_of_a_secret() {
    for (before, secret, after) in [
        (&b"postgres://u:"[..], "hunter22", "@h/db"),
        (b"\xff\xfe card ", "4242424242424242", " paid"),
        ("für ".as_bytes(), JWT, "."),
    ] {
        let bytes = [before, secret.as_bytes(), after.as_bytes()].concat();
        let hidden = format!("{}{}", String::from_utf8_lossy(before), mark(secret.as_bytes()));
        assert_eq!(clean_start(&bytes, before.len()), String::from_utf8_lossy(before));
        for length in 1..=secret.len() {
            assert_eq!(clean_start(&bytes, before.len() + length), hidden);
            let recorded = clean_first_bytes(&bytes, before.len() + length);
            assert_eq!(recorded, [before, mark(secret.as_bytes()).as_bytes()].concat());
        }
        assert_eq!(clean_start(&bytes, usize::MAX), hidden + after);
    }
}

#[test]
fn a_character_that_a_cut_divides_is_left_out() {
    let text = "ébb€a🙂b";
    for cut in 0..text.len() + 2 {
        assert_eq!(clean_start(text.as_bytes(), cut), text[..text.floor_char_boundary(cut)]);
    }
}

#[test]
fn binary_data_is_cut_at_the_byte() {
    let bytes = b"ab\xff\xf0\x9fcd\xfe";
    for cut in 0..bytes.len() + 2 {
        assert_eq!(*clean_first_bytes(bytes, cut), bytes[..cut.min(bytes.len())]);
    }
}

/// Checks that the secret is removed from a text, and that a second pass finds nothing more.
fn assert_removed(text: &str, secret: &str) {
    let once = clean(text).into_owned();
    // A mark has random digits, which may spell a short secret.
    let mut parts = once.split("[secret:");
    let first = parts.next().unwrap_or_default();
    let behind_marks = parts.map(|part| part.split_once(']').map_or(part, |(_, behind)| behind));
    let mut outside = behind_marks.chain([first]);
    assert!(!outside.any(|part| part.contains(secret)), "{text}: {once}");
    assert!(once.contains("[secret:"), "{text}: {once}");
    assert_eq!(clean(&once), once, "{text}");
}

#[test]
fn secrets_are_removed_and_all_else_stays() {
    for (text, secret) in [
        ("amount=1&card[number]=4242424242424242&x=1", "4242424242424242"),
        ("number: 4242 4242 4242 4242.", "4242 4242"),
        ("card%5Bnumber%5D=4000-0000-0000-0002", "4000-0000-0000-0002"),
        ("card[number]=4242%204242%204242%204242&exp=1", "4242%204242"),
        ("card[number]=%34242424242424242&exp=1", "4242424242"),
        ("description=card%204242424242424242", "4242424242"),
        ("card[cvc]=123&x=y", "123"),
        ("card%5Bcvc%5D=987&x=y", "987"),
        (r#"{"cvc": "123", "a": 1}"#, "123"),
        ("key sk_test_51H0abcDEF_x end", "sk_test_51H0abcDEF"),
        ("see https://user:hunter2@host.test/path", "hunter2"),
        (r#"{"url": "https:\/\/user:hunter2@host.test"}"#, "hunter2"),
        ("url=https%3A%2F%2Fuser%3Ahunter2%40host.test%2Fpath&x=y", "hunter2"),
        ("url=https%3a%2f%2fuser%3Ahunter2%40host.test", "hunter2"),
        ("/orders/ref%204242424242424242", "4242424242424242"),
        (r#"{"note": "line\n4242424242424242"}"#, "4242424242424242"),
        (r#"{"note": "line\nsk_test_51abc"}"#, "51abc"),
        (r#"{"note": "line\u00a0sk_test_51abc"}"#, "51abc"),
        ("note=a%20sk_test_51abc", "51abc"),
        ("pi_1_secret client_secret=pi_1_secret_abc", "pi_1_secret_abc"),
        ("use ghp_16C7e42F292c6912E7710c838347Ae178B4a.", "16C7e42F"),
        ("use github_pat_11ABCDEFG0123456789_abcdef", "11ABCDEFG"),
        (r#"{"text": "xoxb-17-19-pdFZKVeTuE8"}"#, "pdFZKVeTuE8"),
        ("AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&x=1", "IOSFODNN7"),
        ("/b/k?X-Amz-Credential=ASIAIOSFODNN7EXAMPLE%2F20260101&x=1", "IOSFODNN7"),
        ("/b/k?X-Amz-Signature=fe5f80f77d5fa3beca038a248ff027d0&x=1", "fe5f80f7"),
        ("/maps?key=AIzaSyA1234567890abcdefghijklmnopqr", "SyA12345"),
        ("use sk-proj-abcdefghijklmnopqrst_uvw-xyz", "abcdefghij"),
        (
            "POST /bot110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDs/sendMessage",
            "AAHdqTcv",
        ),
    ] {
        assert_removed(text, secret);
    }
    for text in [
        "amount=1099&currency=usd",
        "order 1234567890123",
        "https://host.test:8080/a@b",
        "https%3A%2F%2Fhost.test%3A8080%2Fa%40b",
        "a%2042",
        "id=ch_4242424242424242",
        "sk_test_",
        "language=sk-SK&risk-free-and-without-any-obligation",
        "AKIAK is a name, ghp_x is none",
        "Grüße, 5 < 6",
    ] {
        assert!(matches!(clean(text), Cow::Borrowed(t) if t == text), "{text}");
    }
}

#[test]
fn a_card_number_is_found_however_it_is_grouped() {
    for text in [
        "4242.4242.4242.4242",
        "4242_4242_4242_4242",
        "3782.822463.10005",
        "4242 4242 4242 4242 12/30 123",
        "4242424242424242 12/30",
        "paid with 17 4242424242424242",
        "4242/4242/4242/4242",
        r"4242\/4242\/4242\/4242",
        "card=4242%2F4242%2F4242%2F4242",
        "4242\u{a0}4242\u{a0}4242\u{a0}4242",
        "4242\u{202f}4242\u{202f}4242\u{202f}4242",
        r#"{"card": "4242\u00a04242\u00a04242\u00a04242"}"#,
        "card=4242%C2%A04242%C2%A04242%C2%A04242",
        "4242&nbsp;4242&nbsp;4242&nbsp;4242",
    ] {
        assert_removed(text, "42424242");
        assert_removed(text, "4242.4242");
        assert_removed(text, "4242_4242");
        assert_removed(text, "4242 4242");
        assert_removed(text, "4242/4242");
        assert_removed(text, "4242");
        assert_removed(text, "822463");
    }
    for text in [
        // Times in milliseconds, and times with a fraction. Both pass the Luhn check.
        "1700000000000 1700000000109",
        "1503435956.000247 1503435956.000254 1503435956.000262",
        "2026.12.17 10.30.45.123",
        "/2026/12/17/10/30/45/123456",
        "0000000000000000",
    ] {
        assert_eq!(clean(text), text);
    }
}

#[test]
fn the_whole_value_of_a_secret_field_is_removed() {
    for (text, secret) in [
        (r#"{"password": "correct horse, battery", "a": 1}"#, "horse"),
        (r#"{"password": "correct horse, battery", "a": 1}"#, "battery"),
        (r#"{"password": "say \"hunter2\" twice"}"#, "twice"),
        (r#"{"body": "{\"password\": \"correct horse\"}"}"#, "horse"),
        (r#"{"body": "{\"password\": \"say \\\"hunter2\\\" twice\"}"}"#, "twice"),
        ("{'newPassword': 'correct horse'}", "horse"),
        (r#"{"password": "cut off"#, "off"),
        ("user=a&password=correct horse,battery}&x=1", "battery"),
        ("user=a&password=correct+horse&x=1", "horse"),
        ("GET /hooks/t?token=abc123&x=1", "abc123"),
        ("GET /hooks/t?a=1&access_token=abc123", "abc123"),
        ("see https://a.test/?api_key=abc123 for more", "abc123"),
        ("return_url=https%3A%2F%2Fa.test%2F%3Ftoken%3Dabc123%26x%3D1", "abc123"),
        (r#"{"accessToken": "abc123"}"#, "abc123"),
        (r#"{"refresh_token" : "abc123"}"#, "abc123"),
        (r#"{"api-key":"abc123"}"#, "abc123"),
        ("X-Auth-Token: abc123\nHost: a", "abc123"),
        ("X-Api-Key: abc123", "abc123"),
        ("Authorization: Bearer abc123\nHost: a", "abc123"),
        ("authorization: Digest username=\"a b\", response=\"abc123\"", "abc123"),
        (r#"{"Authorization": "Basic YTpi"}"#, "YTpi"),
        ("Your password: hunter2, and more", "hunter2"),
    ] {
        assert_removed(text, secret);
    }
    for (text, kept) in [
        (r#"{"password": "correct horse, battery", "a": 1}"#, r#", "a": 1}"#),
        (r#"{"cvc": 123, "amount": 1099}"#, r#", "amount": 1099}"#),
        ("user=a&password=correct horse&amount=1099", "&amount=1099"),
        (
            "return_url=https%3A%2F%2Fa.test%2F%3Ftoken%3Dabc123%26x%3D1",
            "%26x%3D1",
        ),
        ("Authorization: Bearer abc123\nHost: a", "\nHost: a"),
        ("Authorization: Bearer abc123\nHost: a", "Authorization: Bearer ["),
        ("see https://a.test/?api_key=abc123 for more", " for more"),
    ] {
        let clean = clean(text);
        assert!(clean.contains(kept), "{clean}");
    }
}

#[test]
fn nested_values_of_a_secret_field_are_removed() {
    for text in [
        r#"{"password": ["correct", "horse"], "a": 1}"#,
        r#"{"secrets": 1, "secret": {"value": "a ] b \" horse"}, "a": 1}"#,
        r#"{"body": "{\"password\": [\"a\", \"horse ] \\\" \"], \"a\": 1}"}"#,
        "{'password': ['it]s', 'horse']}",
        r#"{"password": [["a"], "horse"#,
        "password[]=horse&a=1",
        "password[0]=horse&a=1",
        "user%5Bpassword%5D%5B%5D=horse&a=1",
        "secret[value]=horse&a=1",
        "<password>horse</password>",
        "<a:Password type=\"plain\">\n  a horse\n</a:Password>",
        "<password><![CDATA[a </b> horse]]></password>",
        "<secret><value>a</value><value>horse</value></secret>",
        r#"{"xml": "<password>horse<\/password>"}"#,
        "<password>horse",
    ] {
        assert_removed(text, "horse");
    }
    let form = "--b\r\nContent-Disposition: form-data; name=\"user[password]\"\r\nContent-Type: text/plain\r\n\r\na\r\nhorse\r\n\
                --b\r\nContent-Disposition: form-data; name=\"amount\"\r\n\r\n1099\r\n--b--\r\n";
    assert_removed(form, "horse");
    assert_removed(&form.replace("\"user[password]\"", "password"), "horse");
    for (text, kept) in [
        (
            form,
            "]\r\n--b\r\nContent-Disposition: form-data; name=\"amount\"\r\n\r\n1099\r\n",
        ),
        (r#"{"password": ["correct", "horse"], "a": 1}"#, r#"], "a": 1}"#),
        (r#"{"secret": {"value": "a ] b"}, "a": 1}"#, r#"], "a": 1}"#),
        ("<password>horse</password><a>1</a>", "]</password><a>1</a>"),
        ("<secret><value>a</value></secret><a>1</a>", "]</secret><a>1</a>"),
    ] {
        let clean = clean(text);
        assert!(clean.contains(kept), "{clean}");
    }
}

#[test]
fn the_name_of_a_secret_is_known_though_written_with_escapes() {
    for text in [
        r#"{"pass\u0077ord": "horse"}"#,
        r#"{"\u0070\u0061\u0073\u0073\u0077\u006F\u0072\u0064": "horse"}"#,
        r#"{"body": "{\"pass\\u0077ord\": \"horse\"}"}"#,
        "a=1&p%61ssword=horse",
    ] {
        assert_removed(text, "horse");
    }
}

#[test]
fn all_words_of_a_line_are_removed() {
    for text in [
        "password: correct battery horse",
        "password: correct & battery horse\nname: a",
        "a: 1\n  password = correct battery horse\nname: a",
        r#"{"note": "password: correct horse\nname: a"}"#,
        "note=password: correct horse&a=1",
    ] {
        assert_removed(text, "horse");
        assert!(!clean(text).contains("battery"), "{text}");
    }
    for (text, kept) in [
        ("password: correct horse\nname: a", "]\nname: a"),
        (r#"{"note": "password: correct horse\nname: a"}"#, r#"]\nname: a"}"#),
        (r#"{"note": "password: correct horse", "a": 1}"#, r#"]", "a": 1}"#),
        ("note=password: correct horse&a=1", "]&a=1"),
    ] {
        let clean = clean(text);
        assert!(clean.contains(kept), "{clean}");
    }
}

#[test]
fn tokens_and_private_keys_are_known_by_their_look() {
    assert_removed(&format!("it said {JWT}."), "dozjgNryP4J3jVmNHl0w5N");
    assert_removed(&format!("{{\"note\":\"a\\n{JWT}\"}}"), "eyJzdWIi");
    let key = "a\n-----BEGIN RSA PRIVATE KEY-----\nMIIEpAIB\nAAKCAQEA\n-----END RSA PRIVATE KEY-----\nb";
    assert_removed(key, "MIIEpAIB");
    assert_removed(key, "AAKCAQEA");
    assert!(clean(key).ends_with("-----END RSA PRIVATE KEY-----\nb"));
    assert_removed(
        r#"{"pem":"-----BEGIN PRIVATE KEY-----\nMIIEpAIB\n-----END PRIVATE KEY-----\n"}"#,
        "MIIEpAIB",
    );
    let public = "-----BEGIN CERTIFICATE-----\nMIIEpAIB\n-----END CERTIFICATE-----";
    assert_eq!(clean(public), public);
}

#[test]
fn what_users_look_for_stays() {
    for text in [
        r#"{"id": "ch_1", "idempotency_key": "order-17", "key": "k", "amount": 1099, "payment_intent": "pi_3MtwBwLkdIwHu7ix"}"#,
        r#"{"source": "tok_visa", "token": "tok_1N3T00LkdIwHu7ix", "payment_method": "pm_card_visa"}"#,
        r#"{"password": null, "has_password": true, "cvc_check": "pass", "client_secret": ""}"#,
        r#"{"next_page_token": "abc", "max_tokens": 100, "tokens": "5", "authorization": "auth_17"}"#,
        "card[token]=tok_visa&description=secretary:+Ann&passwords=2",
        "webhook-id: msg_17\nidempotency-key: order-17",
        "SELECT token FROM t WHERE token = $1 AND t.token = u.token",
        "eyJ.short and eyJhbGciOiJIUzI1NiJ9 alone",
        "SELECT password::text, name FROM users",
        "UPDATE users SET\n  token = $1 WHERE id = 2",
        r#"{"password": [], "secret": {}}"#,
        "<token/><token></token><token>tok_visa</token> and <b>1</b>",
        "Send `Bearer <token>` with each call to <b>this</b> address.",
        "<input name=\"password\">\n\n<p>Hello</p>",
        "12:30:45, a=b, ::1, 3 = 3",
    ] {
        assert_eq!(clean(text), text);
    }
    for (name, value) in [
        ("idempotency-key", "order-17"),
        ("x-tenant", "acme"),
        ("webhook-id", "msg_1"),
    ] {
        assert_eq!(clean_header(name, value), value);
    }
}

#[test]
fn a_header_keeps_its_scheme_and_loses_its_secret() {
    for scheme in ["Bearer", "Basic", "Digest"] {
        let clean = clean_header("Authorization", &format!("{scheme} user=\"51abc\", b=2")).into_owned();
        let kept = clean
            .strip_prefix(scheme)
            .and_then(|rest| rest.strip_prefix(" [secret:"));
        assert!(kept.is_some_and(|rest| rest.len() == 9), "{clean}");
    }
    for (name, value) in [
        ("Authorization", "51abc and more"),
        ("Cookie", "session=51abc; theme=dark"),
        ("Set-Cookie", "session=51abc; Path=/"),
        ("X-Auth-Token", "51abc"),
        ("X-Vault-Token", "51abc"),
        ("X-Api-Key", "51abc"),
        ("api-key", "51abc"),
    ] {
        let clean = clean_header(name, value);
        assert!(!clean.contains("51abc"), "{name}: {clean}");
    }
}

#[test]
fn a_mark_tells_equal_secrets_and_nothing_else() {
    assert_eq!(mark(b"a"), mark(b"a"));
    assert_ne!(mark(b"a"), mark(b"b"));
    // The unsalted hash, which anybody can compute for all thousand codes.
    let plain: String = Sha256::digest(b"123")[..4]
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    assert_ne!(mark(b"123"), format!("[secret:{plain}]"));
}

#[test]
fn what_is_no_text_is_searched_too() {
    let clean = clean_bytes(b"\xff\xfe4242424242424242\xff").into_owned();
    assert!(!String::from_utf8_lossy(&clean).contains("4242424242424242"));
    assert_eq!(clean_bytes(b"\xff\xfe").as_ref(), b"\xff\xfe");
}

#[test]
fn time_grows_with_the_length_and_no_faster() {
    let time = |text: &str| {
        let begin = Instant::now();
        std::hint::black_box(clean(text));
        begin.elapsed()
    };
    for text in [
        "eyJ-",
        "eyJ.a.",
        "-----BEGIN ",
        "-----BEGIN PRIVATE KEY",
        "://",
        "%3a%2f%2f",
        ":",
        "=",
        " = ",
        "password",
        "password=",
        "\"password\": null,",
        "password='",
        "password=\\\"\\",
        "4 2",
        "4.2_",
        "sk_test_",
        "sk-",
        "AKIA ",
        "12345678:AA",
        "[secret:",
        "authorization: Basic [secret:",
        "token=$1 ",
        "\"password\": [",
        "\"password\": [],",
        "password: a ",
        "password: \\",
        "<password>",
        "<password><a></a>x<b>",
        "<password> <password/> x",
        "<password></password>",
        "\\u0070assword: ",
        "secret[][][][",
        "; form-data; name=\"password\"\n\n",
        "form-data; name=\"password",
        "4/2",
        "4\u{a0}2",
    ] {
        let (short, long) = (text.repeat(1_000), text.repeat(8_000));
        // The text is eight times as long. Quadratic time would grow by a factor of 64.
        // Other processes may slow a run down, so one fast run is enough.
        let grows_slowly = (0..20).any(|_| time(&long) < time(&short) * 24);
        assert!(grows_slowly, "{text}");
    }
}
