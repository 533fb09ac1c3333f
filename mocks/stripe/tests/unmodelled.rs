//! What the journal marks as not modelled.

use super::{CHARGE, TestProvider};
use crate::ledger::UNKNOWN_ROUTE;

#[test]
fn an_unknown_route_is_marked_and_leaves_its_key_free() {
    let shop = TestProvider::open();
    for said in [shop.get("/v1/quotes"), shop.keyed("k", "/v1/topups", "amount=5")] {
        assert_eq!((said.status, said.header("original-request")), (404, None));
        assert_eq!(said.unmodelled, [UNKNOWN_ROUTE]);
    }
    assert_eq!(shop.keyed("k", "/v1/charges", CHARGE).kinds(), ["charge"]);
}

#[test]
fn a_filter_of_stripe_that_is_ignored_or_rejected_is_marked() {
    let shop = TestProvider::open();
    for (path, status, what) in [
        ("invoices?customer_account=acct_1", 200, "`customer_account`"),
        ("setup_intents?attach_to_self=true", 200, "`attach_to_self`"),
        ("payment_methods?customer_account=acct_1", 200, "`customer_account`"),
        ("products?type=good", 400, "`type`"),
        ("subscriptions?plan=p", 400, "`plan`"),
        ("subscriptions?automatic_tax[enabled]=true", 400, "`automatic_tax`"),
        ("invoices/search?query=receipt_number:%221%22", 400, "`receipt_number`"),
        ("charges/py_1", 404, "a transfer"),
    ] {
        let said = shop.get(&format!("/v1/{path}"));
        assert_eq!((said.status, said.unmodelled.len()), (status, 1), "{path}");
        assert!(said.unmodelled[0].ends_with(what), "{path}: {:?}", said.unmodelled);
    }
}

#[test]
fn what_stripe_would_answer_alike_is_not_marked() {
    let shop = TestProvider::open();
    for path in [
        "transfers?transfer_group=g&limit=1&expand[]=data.destination",
        "charges?invented=1",
        "charges?customer_account=acct_1",
        "charges/ch_x",
    ] {
        assert!(shop.get(&format!("/v1/{path}")).unmodelled.is_empty(), "{path}");
    }
}
