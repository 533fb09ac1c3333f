//! Emails in Chinese, Japanese and Korean charsets can be read, searched and matched by rules.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use encoding_rs::{BIG5, EUC_JP, EUC_KR, GB18030, GBK, ISO_2022_JP, SHIFT_JIS};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;

use crate::support::{App, Call, with};

#[tokio::test(flavor = "multi_thread")]
async fn subject_and_text_are_decoded() {
    with(
        |b| b,
        async |app: &App| {
            for (name, charset, word) in [
                ("ISO-2022-JP", ISO_2022_JP, "領収書"),
                ("Shift_JIS", SHIFT_JIS, "請求書"),
                ("cp932", SHIFT_JIS, "納品書"),
                ("euc-jp", EUC_JP, "見積書"),
                ("gb2312", GBK, "收据"),
                ("GB18030", GB18030, "账单"),
                ("big5", BIG5, "發票"),
                ("euc-kr", EUC_KR, "영수증"),
                ("ks_c_5601-1987", EUC_KR, "청구서"),
                ("cp949", EUC_KR, "견적서"),
            ] {
                let encoded = STANDARD.encode(charset.encode(word).0);
                let email = format!(
                    "Subject: =?{name}?B?{encoded}?=\r\nContent-Type: text/plain; charset={name}\r\n\
                     Content-Transfer-Encoding: base64\r\n\r\n{encoded}\r\n"
                );
                app.fault(json!({"mode": "refuse", "status": 451, "subject": word, "on": 1}))
                    .await;
                assert!(app.post("a@x.test", &email).await.starts_with("451"), "{name}");
                assert!(app.post("a@x.test", &email).await.starts_with("250"), "{name}");
                let shown = app.admin(Call::get("/api/v1/message/latest")).await;
                assert_eq!(
                    (&shown["Subject"], &shown["Text"]),
                    (&json!(word), &json!(word)),
                    "{name}"
                );
                let escaped = utf8_percent_encode(word, NON_ALPHANUMERIC);
                assert_eq!(app.mails(&format!("?search={escaped}")).await.len(), 1, "{name}");
                let found = app
                    .admin(Call::get(&format!("/api/v1/search?query=subject:{escaped}")))
                    .await;
                assert_eq!(found["messages_count"], 1, "{name}");
            }
        },
    )
    .await;
}
