//! The customer portal.

use serde_json::json;
use time::Duration;

use super::subscriptions::{charged, customer, price, subscribe};
use super::{TestProvider, TestResponse};

const CONFIGURATIONS: &str = "/v1/billing_portal/configurations";
const SESSIONS: &str = "/v1/billing_portal/sessions";
const CANCEL_NOW: &str = "features[subscription_cancel][enabled]=true&features[subscription_cancel][mode]=immediately";

/// A customer with a subscription for 10 dollars a month, and a price of 30.
struct Subscriber<'s> {
    shop: &'s TestProvider,
    customer: String,
    subscription: String,
    item: String,
    dearer: String,
}

impl<'s> Subscriber<'s> {
    fn new(shop: &'s TestProvider, form: &str) -> Self {
        let customer = customer(shop, "pm_card_visa", "");
        let made = subscribe(shop, &customer, &price(shop, 1000, "month"), form);
        Self {
            shop,
            customer,
            subscription: made.text("/id"),
            item: made.text("/items/data/0/id"),
            dearer: price(shop, 3000, "month"),
        }
    }

    fn session(&self, form: &str) -> TestResponse {
        self.shop.post(SESSIONS, &format!("customer={}&{form}", self.customer))
    }

    /// Returns the path of a new session's page.
    fn visit(&self, form: &str) -> String {
        self.session(form).text("/url").replace("http://localhost", "")
    }

    fn visit_configured(&self, features: &str) -> String {
        self.visit(&format!("configuration={}", self.shop.made(CONFIGURATIONS, features)))
    }

    /// Returns a configuration that offers the dearer price, and bills a change at once.
    fn upgrades(&self) -> String {
        let product = self.shop.get(&format!("/v1/prices/{}", self.dearer)).text("/product");
        let fields = [
            "[enabled]=true".to_owned(),
            "[default_allowed_updates][]=price".to_owned(),
            "[proration_behavior]=always_invoice".to_owned(),
            format!("[products][0][product]={product}"),
            format!("[products][0][prices][]={}", self.dearer),
        ];
        fields
            .map(|field| format!("features[subscription_update]{field}"))
            .join("&")
    }

    fn flow(&self, kind: &str) -> String {
        format!(
            "flow_data[type]={kind}&flow_data[{kind}][subscription]={}",
            self.subscription
        )
    }
}

/// Calls all variants of an operation of the portal so that they are accepted.
pub(super) fn accepted(shop: &TestProvider, operation: &str) -> Vec<TestResponse> {
    let who = Subscriber::new(shop, "");
    let act = |page: &str, action: &str| shop.post(&format!("{page}/{action}"), "");
    vec![match operation.trim_start_matches("billing_portal.") {
        "configurations.create" => shop.post(CONFIGURATIONS, CANCEL_NOW),
        "configurations.update" => shop.post(
            &format!("{CONFIGURATIONS}/{}", shop.made(CONFIGURATIONS, CANCEL_NOW)),
            "name=A",
        ),
        "sessions.create" => who.session(""),
        "sessions.cancel" => {
            return vec![
                act(&who.visit(""), "cancel"),
                act(&who.visit_configured(CANCEL_NOW), "cancel"),
            ];
        }
        "sessions.resume" => {
            act(&who.visit(""), "cancel");
            act(&who.visit(""), "resume")
        }
        "sessions.update" => shop.post(
            &format!("{}/update", who.visit_configured(&who.upgrades())),
            &format!("price={}", who.dearer),
        ),
        "sessions.payment_method" => act(&who.visit(""), "payment_method"),
        other => panic!("`{other}` has no recipe here"),
    }]
}

#[test]
fn a_cancelled_plan_ends_with_its_period_and_is_not_charged_again() {
    for (mode, at_period_end) in [("flexible", false), ("classic", true)] {
        let shop = TestProvider::open();
        let who = Subscriber::new(&shop, &format!("billing_mode[type]={mode}"));
        let page = who.visit("");
        let cancelled = shop.post(&format!("{page}/cancel"), "feedback=too_expensive");
        assert_eq!(
            cancelled.at("/cancel_at"),
            cancelled.at("/items/data/0/current_period_end")
        );
        assert_eq!(cancelled.at("/cancel_at_period_end"), at_period_end);
        assert_eq!(cancelled.text("/cancellation_details/feedback"), "too_expensive");
        assert!(
            shop.post(&format!("{page}/cancel"), "")
                .refusal()
                .3
                .contains("already set to be canceled")
        );
        assert_eq!(who.session(&who.flow("subscription_cancel")).status, 400);
        assert_eq!(shop.pass(Duration::days(70)), ["subscription_cancel"], "{mode}");
        assert_eq!(charged(&shop), [1000]);
        assert_eq!(
            shop.last_event("customer.subscription.deleted")["data"]["object"]["id"],
            *who.subscription
        );
    }
}

#[test]
fn a_resumed_plan_renews() {
    let shop = TestProvider::open();
    let page = Subscriber::new(&shop, "").visit("");
    assert_eq!(shop.post(&format!("{page}/resume"), "").status, 400);
    shop.post(&format!("{page}/cancel"), "");
    let resumed = shop.post(&format!("{page}/resume"), "");
    assert!(resumed.at("/cancel_at").is_null() && resumed.at("/canceled_at").is_null());
    shop.pass(Duration::days(32));
    assert_eq!(charged(&shop), [1000, 1000]);
}

#[test]
fn a_change_of_plan_is_billed_once_and_its_event_names_the_old_price() {
    let shop = TestProvider::open();
    let who = Subscriber::new(&shop, "");
    let update = format!("{}/update", who.visit_configured(&who.upgrades()));
    let unlisted = price(&shop, 5000, "month");
    for refused in [format!("price={unlisted}"), "quantity=2".to_owned(), String::new()] {
        assert_eq!(shop.post(&update, &refused).status, 400, "{refused}");
    }
    let form = format!("price={}", who.dearer);
    assert_eq!(shop.post(&update, &form).text("/items/data/0/price/id"), who.dearer);
    assert_eq!(shop.post(&update, &form).status, 400, "a second click changes nothing");
    assert_eq!(charged(&shop), [1000, 2000]);
    let data = &shop.last_event("customer.subscription.updated")["data"];
    assert_eq!(
        data["previous_attributes"]["items"]["data"][0]["price"]["unit_amount"],
        1000
    );
    assert_eq!(data["object"]["items"]["data"][0]["price"]["unit_amount"], 3000);
}

#[test]
fn a_new_card_pays_from_then_on_and_a_declined_change_leaves_the_plan() {
    let shop = TestProvider::open();
    let who = Subscriber::new(&shop, "");
    let own_card = shop.made(
        "/v1/payment_methods/pm_card_visa/attach",
        &format!("customer={}", who.customer),
    );
    let path = format!("/v1/subscriptions/{}", who.subscription);
    shop.made(&path, &format!("default_payment_method={own_card}"));
    let change_card = format!("{}/payment_method", who.visit(""));
    assert_eq!(
        shop.post(&change_card, "payment_method=pm_card_chargeDeclined").status,
        402
    );
    assert_eq!(
        shop.post(&change_card, "payment_method=pm_card_chargeCustomerFail")
            .status,
        200
    );
    let update = format!("{}/update", who.visit_configured(&who.upgrades()));
    assert_eq!(shop.post(&update, &format!("price={}", who.dearer)).status, 402);
    assert_eq!(shop.get(&path).number("/items/data/0/price/unit_amount"), 1000);
    assert_eq!(charged(&shop), [1000]);
}

#[test]
fn a_flow_shows_its_one_task_and_leads_where_the_application_says() {
    let shop = TestProvider::open();
    let who = Subscriber::new(&shop, "trial_period_days=7");
    let confirm = "flow_data[subscription_update_confirm]";
    let page = who.visit(&format!(
        "{}&{confirm}[items][0][id]={}&{confirm}[items][0][price]={}&flow_data[after_completion][type]=redirect\
         &flow_data[after_completion][redirect][return_url]=https://a.test/done",
        who.flow("subscription_update_confirm"),
        who.item,
        who.dearer
    ));
    let html = shop.get(&page).body;
    assert!(html.contains("$30.00") && !html.contains("/cancel"), "{html}");
    let done = shop.post(&format!("{page}/update"), "redirect=true");
    assert_eq!(
        (done.status, done.header("location")),
        (303, Some("https://a.test/done"))
    );
    assert_eq!(charged(&shop), [3000], "the change ends the trial");
}

#[test]
fn a_session_reaches_only_its_own_customer_and_what_its_configuration_allows() {
    let shop = TestProvider::open();
    let (who, other) = (Subscriber::new(&shop, ""), Subscriber::new(&shop, ""));
    let foreign = shop.post(
        &format!("{}/cancel", who.visit("")),
        &format!("subscription={}", other.subscription),
    );
    assert_eq!(
        (foreign.status, who.session(&other.flow("subscription_cancel")).status),
        (400, 400)
    );
    let page = who.visit_configured("features[invoice_history][enabled]=true");
    for action in ["cancel", "update", "payment_method"] {
        assert!(
            shop.post(&format!("{page}/{action}"), "")
                .refusal()
                .3
                .contains("is disabled"),
            "{action}"
        );
    }
    assert!(!shop.get(&page).body.contains("<form"));
    assert_eq!(
        who.session("retrun_url=https://a.test").at("/error/param"),
        "retrun_url"
    );
    let listed = shop.get(&format!("{CONFIGURATIONS}?is_default=true"));
    assert_eq!(listed.at("/data").as_array().map(Vec::len), Some(1));
}

#[test]
fn a_downgrade_that_would_need_a_schedule_is_not_modelled() {
    let shop = TestProvider::open();
    let mut who = Subscriber::new(&shop, "");
    who.dearer = price(&shop, 500, "month");
    let waits = "features[subscription_update][schedule_at_period_end][conditions][0][type]=decreasing_item_amount";
    let page = who.visit_configured(&format!("{}&{waits}", who.upgrades()));
    let refused = shop.post(&format!("{page}/update"), &format!("price={}", who.dearer));
    assert_eq!((refused.status, refused.unmodelled.len()), (400, 1));
}

#[test]
fn users_text_stays_text_on_the_page() {
    let shop = TestProvider::open();
    let who = Subscriber::new(&shop, "");
    shop.made(
        "/v1/prices",
        "currency=usd&unit_amount=1&recurring[interval]=month&product_data[name]=<script>",
    );
    let html = shop.get(&who.visit("")).body;
    assert!(html.contains("&lt;script&gt;") && !html.contains("<script>"));
    assert_eq!(
        who.session("return_url=javascript:alert(1)").at("/error/code"),
        &json!("url_invalid")
    );
}

#[test]
fn a_change_of_plan_takes_back_a_cancellation_and_needs_a_quantity() {
    for mode in ["flexible", "classic"] {
        let shop = TestProvider::open();
        let who = Subscriber::new(&shop, &format!("billing_mode[type]={mode}"));
        let page = who.visit("");
        assert_eq!(shop.post(&format!("{page}/update"), "quantity=0").status, 400);
        shop.post(&format!("{page}/cancel"), "");
        let changed = shop.post(
            &format!("{page}/update"),
            &format!("price={}", price(&shop, 10000, "year")),
        );
        assert_eq!((changed.status, changed.at("/cancel_at").is_null()), (200, true));
        shop.pass(Duration::days(40));
        assert_eq!(
            shop.get(&format!("/v1/subscriptions/{}", who.subscription))
                .text("/status"),
            "active"
        );
    }
}

#[test]
fn a_cancellation_at_the_periods_end_follows_a_new_period() {
    let shop = TestProvider::open();
    let who = Subscriber::new(&shop, "cancel_at_period_end=true");
    let form = format!(
        "items[0][id]={}&items[0][price]={}",
        who.item,
        price(&shop, 10000, "year")
    );
    let changed = shop.post(&format!("/v1/subscriptions/{}", who.subscription), &form);
    assert_eq!(changed.at("/cancel_at"), changed.at("/items/data/0/current_period_end"));
}
