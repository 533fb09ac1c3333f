//! Emails in Chinese, Japanese and Korean charsets can be read, searched and matched by rules.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use encoding_rs::{BIG5, EUC_JP, EUC_KR, GB18030, GBK, ISO_2022_JP, SHIFT_JIS};
use percent_encoding::{NON_ALPHANUMERIC, percent_encode, utf8_percent_encode};
use serde_json::json;

use crate::support::{App, Call, with_defaults};

#[tokio::test(flavor = "multi_thread")]
async fn subject_text_and_names_are_decoded() {
    with_defaults(async |app: &App| {
        for (name, charset, word) in [
            ("ISO-2022-JP", ISO_2022_JP, "領収書"),
            ("Shift_JIS", SHIFT_JIS, "請求書"),
            ("cp932", SHIFT_JIS, "納品書"),
            ("euc-jp", EUC_JP, "見積書"),
            ("gb2312", GBK, "收据"),
            ("GB18030", GB18030, "账单"),
            ("eucgb2312_cn", GBK, "订单"),
            ("big5", BIG5, "發票"),
            ("big5_tw", BIG5, "收據"),
            ("euc-kr", EUC_KR, "영수증"),
            ("ks_c_5601-1987", EUC_KR, "청구서"),
            ("cp949", EUC_KR, "견적서"),
        ] {
            let encoded = STANDARD.encode(charset.encode(word).0);
            let file = percent_encode(&charset.encode(word).0, NON_ALPHANUMERIC).to_string();
            let email = format!(
                "From: =?{name}?B?{encoded}?= <s@x.test>\r\nSubject: =?{name}?B?{encoded}?=\r\n\
                 Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/plain; charset={name}\r\n\
                 Content-Transfer-Encoding: base64\r\n\r\n{encoded}\r\n\
                 --b\r\nContent-Disposition: attachment; filename*={name}''{file}\r\n\r\nx\r\n--b--\r\n"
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
            assert_eq!(shown["From"]["Name"], word, "{name}");
            assert_eq!(shown["Attachments"][0]["FileName"], word, "{name}");
            let escaped = utf8_percent_encode(word, NON_ALPHANUMERIC);
            assert_eq!(app.mails(&format!("?search={escaped}")).await.len(), 1, "{name}");
            let found = app
                .admin(Call::get(&format!("/api/v1/search?query=subject:{escaped}")))
                .await;
            assert_eq!(found["messages_count"], 1, "{name}");
        }
    })
    .await;
}
