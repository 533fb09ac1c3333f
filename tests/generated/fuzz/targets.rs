//! The parsers to fuzz, with their example inputs.

use std::sync::LazyLock;

use ackdrop::attempt::{Envelope, Mail, Provider as _};
use ackdrop::faults::{
    KnownProvider, Protocol, ProviderCatalog, parse_header, parse_json, parse_recipient, parse_value, read_rules,
};
use ackdrop::ledger::{JournalLimits, Ledger};
use ackdrop::mocks::smtp::ParsedMail;
use ackdrop::mocks::webhook::WebhookTarget;
use ackdrop::{expect, fuzzing};

/// A parser of bytes from outside.
pub(crate) struct Target {
    pub(crate) name: &'static str,
    pub(crate) run: fn(&[u8]),
    /// Complete example inputs.
    pub(crate) corpus: &'static [&'static [u8]],
    /// Words that the parser knows.
    pub(crate) words: &'static [&'static [u8]],
}

pub(crate) const TARGETS: [Target; 9] = [
    Target {
        name: "smtp-commands",
        run: fuzzing::smtp_commands,
        corpus: &[
            b"EHLO client.test\r\nMAIL FROM:<a@b.test> SIZE=100 BODY=8BITMIME\r\nRCPT TO:<c@d.test> NOTIFY=NEVER\r\nDATA\r\n",
            b"HELO x\r\nMAIL FROM:<>\r\nRCPT TO:<@a.test,@b.test:\"j d\"@c.test>\r\nBDAT 100 LAST\r\nRSET\r\nNOOP\r\nQUIT\r\n",
            b"AUTH PLAIN AGEAYg==\r\nAUTH LOGIN\r\nSTARTTLS\r\nVRFY a\r\nHELP\r\n",
        ],
        words: &[
            b"MAIL FROM:<", b"RCPT TO:<", b"BDAT ", b" LAST", b"SIZE=", b" AUTH=<>", b" ORCPT=rfc822;", b" SMTPUTF8", b">", b"<", b"@", b":",
            b"EXPN ", b"LHLO x\r\n",
        ],
    },
    Target {
        name: "smtp-content",
        run: fuzzing::smtp_content,
        corpus: &[b"Subject: x\r\n\r\n..a\r\n.\r\nQUIT\r\n", b".\r\n", b"\x01\x02\x03", b"a\r\n.\nb\r.\r\n\r\n.\r\n"],
        words: &[b"\r\n.\r\n", b".", b"\r", b"\n", b"..", b"\r\n."],
    },
    Target {
        name: "http-head",
        run: fuzzing::http_head,
        corpus: &[
            b"POST /~alice/v1/charges HTTP/1.1\nhost: localhost:8080\nauthorization: Basic c2tfdGVzdF9+YWxpY2U6\nx-ackdrop-fault: drop-after-commit; how=reset; on=1",
            b"GET http://api.stripe.com/v1/balance HTTP/1.1\nhost: api.stripe.com\nproxy-authorization: Basic fmFsaWNlOng=\nx-ackdrop-scope: bob",
            b"PUT /hooks/a%20b/%e9?x=1 HTTP/1.1\nauthorization: Bearer sk_test_~alice\nx-ackdrop-fault: delay; delay=2s; at=after",
        ],
        words: &[
            b"/~", b"/_stats", b"/v2/", b"CONNECT ", b"* ", b"\nx-ackdrop-fault: ", b"; on=", b"; how=truncate; bytes=", b"every ", b"sk_test_~",
            b"4242424242424242", b"://a:b@c", b"Basic ", b"Bearer ",
        ],
    },
    Target {
        name: "form",
        run: fuzzing::form,
        corpus: &[
            b"amount=1099&currency=usd&source=tok_visa&metadata[order]=17&expand[]=customer",
            b"items[0][price]=price_1&items[0][quantity]=2&items[1][price_data][unit_amount]=5&metadata=",
            b"name=Gr%C3%BC%C3%9Fe+a&a[b][c][d]=1&card[number]=4242424242424242",
        ],
        words: &[b"&", b"=", b"[", b"]", b"[]", b"[0]", b"[99999999999]", b"%5B", b"%5D=", b"+", b"%zz", b"[a][b]", b"expand[]="],
    },
    Target {
        name: "rules",
        run: rules,
        corpus: &[
            br#"{"mode": "drop-after-commit", "how": "truncate", "bytes": 20, "provider": "orders", "on": "1..2"}"#,
            br#"[{"mode": "delay", "delay": "2s", "at": "after", "header": {"x-a": "b*"}, "json": {"/a/b": "1"}}, {"mode": "refuse", "status": 402}]"#,
            b"drop-after-commit; how=reset; operation=charges.create; on=1",
            b"error-after-commit; provider=smtp; recipient=*@example.com; subject=*a*b*; expires_in=10s",
            b"drop-after-commit+reset+on1@fault.test",
        ],
        words: &[
            b"\"", b"{", b"}", b"[", b"]", b",", b":", b"; ", b"=", b"*", b"\"on\": {\"probability\": 0.2, \"seed\": 7}", b"every 3", b"1e999",
            b"null", b"\"barrier\": 2", b"+status451", b"\"sql\": \"*\"", b"@fault.test", b"\"\\ud800\"",
        ],
    },
    Target {
        name: "expectations",
        run: expectations,
        corpus: &[b"webhook.delivery == 1", b"duplicates == 0\nfaults all fired", b"webhook.deliveries.append.accepted <= 18446744073709551615", b"accepted>=2"],
        words: &[b"==", b"!=", b"<=", b">", b".", b"faults all fired", b"webhook", b"accepted", b"0", b"\n", b" "],
    },
    Target {
        name: "mail",
        run: mail,
        corpus: &[
            b"From: Ann <a@b.test>\r\nTo: \"C, D\" <c@d.test>, e@f.test\r\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\nMessage-ID: <1@x>\r\n\r\nhello\r\n",
            b"Subject: a\r\n b\r\nContent-Type: multipart/mixed; boundary=\"x\"\r\n\r\n--x\r\nContent-Type: text/html; charset=windows-1251\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n<b>=E9</b> &amp; x\r\n--x\r\nContent-Type: application/pdf; name*=utf-8''a%20b.pdf\r\nContent-Disposition: attachment\r\nContent-Transfer-Encoding: base64\r\n\r\nQUJD\r\n--x--\r\n",
            b"Content-Type: message/rfc822\r\n\r\nContent-Type: multipart/alternative; boundary=y\r\n\r\n--y\r\n\r\na\r\n--y--\r\n",
        ],
        words: &[
            b"\r\n--x\r\n", b"\r\n--x--\r\n", b"\r\n\r\n", b"Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n", b"Content-Type: message/rfc822\r\n\r\n",
            b"=?utf-8?b?w6Q=?=", b"=?gb2312?q?=B8?=", b"=\r\n", b"=E9", b"(", b")", b"<", b"&#x41;", b"<!--", b"; ", b"name*0*=", b",", b"\r\n ", b"charset=utf-7",
            b"charset=iso-2022-jp",
        ],
    },
    Target {
        name: "workflow",
        run: fuzzing::workflow,
        corpus: &[
            br#"{"nodes":[{"name":"a","type":"n.webhook","parameters":{}},{"name":"b","type":"n.emailSend","parameters":{"toEmail":"={{ $json.body.to[0].x }} {{ $env.URL }}"}}],"connections":{"a":{"main":[[{"node":"b"}]]}}}"#,
            br#"{"workflow":{"nodes":[1],"workflow":{"nodes":[{"name":"a","type":"n.formTrigger","parameters":{"formFields":{"values":[{"fieldLabel":"x"}]}}},{"name":"b","type":"n.code","parameters":{"jsCode":"const {id} = $('a').item.json"}}],"connections":{"a":{"main":[null,[{"node":"b"}]]},"b":[]}}}}"#,
            br#"{"data":[{"id":1,"nodes":[{"name":"a","type":"n.mcpTrigger"},{"name":"b","type":"n.googleSheetsTool","parameters":{"documentId":{"value":"d"},"sheetName":{"value":"gid=0"},"columns":{"value":{"x":"1"}}}}],"connections":{"b":{"ai_tool":[[{"node":"a"}]]}}}]}"#,
            b"\xff\xfe[\0{\0\"\0n\0o\0d\0e\0s\0\"\0:\0[\0]\0}\0]\0",
        ],
        words: &[
            b"\xef\xbb\xbf", b"[]", b"{}", b"null", b"1", b"\"a\"", b"\"a\":", b"\"main\":1,", b"\"a\":[],", b"\"parameters\":[],", b"\"workflow\":", b"$json", b".json", b"[0]", b"['",
            b"$('b')", b".map(", b"\\u00e9", b"$env",
        ],
    },
    Target {
        name: "postgres",
        run: fuzzing::postgres,
        corpus: &[
            b"\x00\x00\x0fR\0\0\0\x08\0\0\0\0Z\0\0\0\x05I\x01\x00\x0eQ\0\0\0\x0dSELECT 1\0\x00\x00\x14C\0\0\0\x0dSELECT 1\0Z\0\0\0\x05I",
            b"\x00\x00\x0fR\0\0\0\x08\0\0\0\0Z\0\0\0\x05I\x01\x00\x28P\0\0\0\x10a\0INSERT x\0\0\0B\0\0\0\x0c\0a\0\0\0\0\0\0\0E\0\0\0\x09\0\0\0\0\0\x01\x00\x05S\0\0\0\x04\x00\x00\x2a1\0\0\0\x042\0\0\0\x04C\0\0\0\x0fINSERT 0 1\0Z\0\0\0\x05I",
        ],
        words: &[
            b"Q\0\0\0\x0aBEGIN\0", b"Z\0\0\0\x05T", b"Z\0\0\0\x05E", b"S\0\0\0\x04", b"H\0\0\0\x04", b"C\0\0\0\x0bCOMMIT\0", b"E\0\0\0\x05\0", b"d\0\0\0\x05x",
            b"c\0\0\0\x04", b"G\0\0\0\x07\0\0\0", b"$$", b"'", b"/*", b"--", b"(", b"\0", b"\x01\x00\x10", b"\x00\x00\x10", b";",
        ],
    },
];

fn rules(input: &[u8]) {
    static CATALOG: LazyLock<ProviderCatalog> = LazyLock::new(|| {
        let known = |name: &str, protocol| KnownProvider {
            name: name.to_owned(),
            protocol,
            operations: vec!["charges.create".to_owned()],
            internal_operations: Vec::new(),
            fixed_scope: None,
        };
        ProviderCatalog::new(vec![known("orders", Protocol::Http), known("smtp", Protocol::Smtp)])
    });
    let text = String::from_utf8_lossy(input);
    let _ = (parse_json(input, &CATALOG), parse_header(&text), parse_recipient(&text));
    for rule in read_rules(&text).unwrap_or_default() {
        let _ = parse_value(&rule, &CATALOG);
    }
}

fn expectations(input: &[u8]) {
    // A provider with few names. With Stripe, comparing a wrong name with all known names would dominate the measured time.
    static WEBHOOK: LazyLock<WebhookTarget> =
        LazyLock::new(|| WebhookTarget::new(Ledger::new(JournalLimits::default())));
    let text = String::from_utf8_lossy(input);
    let texts: Vec<&str> = text.lines().collect();
    let _ = expect::read(&texts, &[WEBHOOK.info()]);
}

fn mail(content: &[u8]) {
    let mail = Mail::new(Envelope::default(), content.to_vec());
    let known = mail.correlations("smtp");
    assert_eq!(
        known.last().map(|c| c.by),
        Some("content"),
        "every mail is known by its content"
    );
    let _ = ParsedMail::read(content);
}
