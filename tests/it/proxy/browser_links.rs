//! Links for a browser lead to ackdrop itself, even if the application called Stripe's host.

use super::{STRIPE, ask, opened};
use crate::support::{Call, with_defaults};

const LINE: &str = "line_items[0][quantity]=1&line_items[0][price_data][currency]=usd&line_items[0][price_data][unit_amount]=900\
                    &line_items[0][price_data][product_data][name]=Mug";

#[tokio::test]
async fn every_page_is_at_the_http_listener_and_in_the_scope_of_the_tunnel() {
    with_defaults(async |app| {
        let tunnel = opened(app.connect().await, &ask(STRIPE).in_scope("alice")).await;
        let mut tunnel = tunnel.secure(app.suite.ca_pem(), "api.stripe.com").await;
        let challenge = "amount=900&currency=usd&confirm=true&payment_method=pm_card_authenticationRequired&return_url=https://a.test/";
        for (path, form, pointer) in [
            ("customers", "id=cus_1".to_owned(), None),
            ("checkout/sessions", format!("mode=payment&success_url=https://a.test/&{LINE}"), Some("/url")),
            ("payment_links", LINE.to_owned(), Some("/url")),
            ("billing_portal/sessions", "customer=cus_1".to_owned(), Some("/url")),
            ("payment_intents", challenge.to_owned(), Some("/next_action/redirect_to_url/url")),
        ] {
            tunnel.send(&Call::stripe(&format!("/v1/{path}"), &form).bytes()).await;
            let made = tunnel.answer().await.json();
            let Some(pointer) = pointer else { continue };
            let url = made.pointer(pointer).and_then(|url| url.as_str()).unwrap_or_default();
            let page = url.strip_prefix(&format!("http://{}", app.http()));
            let page = page.filter(|page| page.starts_with("/~alice/")).unwrap_or_else(|| panic!("{made}"));
            let shown = app.call(Call::get(page)).await;
            assert_eq!((shown.status, shown.header("content-type")), (200, Some("text/html; charset=utf-8")), "{path}");
        }
    })
    .await;
}
