//! Payment links.

use super::checkout::once;
use super::subscriptions::{charged, price};
use super::{TestProvider, TestResponse};

fn link(shop: &TestProvider, price: &str, form: &str) -> TestResponse {
    shop.post(
        "/v1/payment_links",
        &format!("line_items[0][price]={price}&line_items[0][quantity]=2&{form}"),
    )
}

fn page(link: &TestResponse) -> String {
    link.text("/url").replace("http://localhost", "")
}

/// Calls an operation of payment links so that it is accepted.
pub(super) fn accepted(shop: &TestProvider, operation: &str) -> TestResponse {
    let made = link(shop, &once(shop, 900), "");
    match operation {
        "payment_links.update" => shop.post(&format!("/v1/payment_links/{}", made.text("/id")), "active=false"),
        "payment_links.complete" => shop.post(&page(&made), ""),
        _ => made,
    }
}

#[test]
fn each_payment_through_a_link_is_a_session_with_the_links_fields() {
    let shop = TestProvider::open();
    let after = "after_completion[type]=redirect&after_completion[redirect][url]=https://a.test/{CHECKOUT_SESSION_ID}";
    let link = link(&shop, &once(&shop, 900), &format!("metadata[order]=7&{after}"));
    let url = format!("{}?client_reference_id=u1&prefilled_email=a@b.test", page(&link));
    assert!(shop.get(&url).body.contains("a@b.test"));
    let paid = shop.post(&url, "expand[]=line_items");
    assert_eq!(paid.kinds(), ["charge", "checkout_session_complete"]);
    assert_eq!(
        (paid.at("/payment_link"), paid.number("/line_items/data/0/quantity")),
        (link.at("/id"), 2)
    );
    let session = &shop.last_event("checkout.session.completed")["data"]["object"];
    assert_eq!(
        (&session["client_reference_id"], &session["metadata"]["order"]),
        (&"u1".into(), &"7".into())
    );
    assert_eq!(session["customer_details"]["email"], "a@b.test");
    let second = shop.post(&page(&link), "redirect=true");
    let listed = shop.get(&format!("/v1/checkout/sessions?payment_link={}", link.text("/id")));
    assert_eq!(
        second.header("location"),
        Some(&*format!("https://a.test/{}", listed.text("/data/0/id")))
    );
    assert_eq!(charged(&shop), [1800, 1800]);
}

#[test]
fn a_link_with_a_recurring_price_sells_subscriptions_up_to_its_limit() {
    let shop = TestProvider::open();
    let link = link(
        &shop,
        &price(&shop, 500, "month"),
        "restrictions[completed_sessions][limit]=1&inactive_message=Sold+out",
    );
    assert_eq!(
        shop.post(&page(&link), "payment_method=pm_card_chargeCustomerFail")
            .status,
        402
    );
    assert_eq!(
        shop.post(&page(&link), "expand[]=subscription")
            .text("/subscription/status"),
        "active"
    );
    assert_eq!(shop.post(&page(&link), "").refusal().3, "Sold out");
    assert_eq!(
        shop.get("/v1/payment_links?active=false").at("/data/0/id"),
        link.at("/id")
    );
    assert_eq!(charged(&shop), [1000]);
}

#[test]
fn a_session_that_stayed_open_counts_for_its_link_and_keeps_the_limit() {
    let shop = TestProvider::open();
    let once = shop.made("/v1/prices", "currency=usd&unit_amount=500&product_data[name]=Book");
    let link = link(&shop, &once, "restrictions[completed_sessions][limit]=1");
    for _ in 0..2 {
        assert_eq!(
            shop.post(&page(&link), "payment_method=pm_card_chargeDeclined").status,
            402
        );
    }
    let open = shop.get("/v1/checkout/sessions?status=open");
    let pay = |at| {
        shop.post(
            &format!(
                "/v1/test_helpers/checkout/sessions/{}/complete",
                open.text(&format!("/data/{at}/id"))
            ),
            "",
        )
        .status
    };
    assert_eq!((pay(0), pay(1), shop.post(&page(&link), "").status), (200, 400, 400));
}
