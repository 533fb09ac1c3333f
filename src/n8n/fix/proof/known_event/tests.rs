//! The edits and the rules, on writes that are written down here.

use serde_json::{Value, json};

use super::edits::{Edit, list, values};
use super::rules::{Seen, failed_repeat, repeated, skipped};
use super::writes::{Trace, Write};
use crate::ledger::summary::Category;

const RUN: &str = "310000001";
const FRESH: &str = "310000002";

fn write(provider: &str, category: Category, text: &str) -> Write {
    Write {
        name: provider.to_owned(),
        provider: provider.to_owned(),
        category: Some(category),
        text: text.to_owned(),
        adds_up: true,
    }
}

fn charge(text: &str) -> Write {
    write("stripe", Category::Money, text)
}

fn seen(writes: &[Write]) -> Seen {
    Seen {
        writes: writes.to_vec(),
        ..Seen::default()
    }
}

fn failing(mut seen: Seen) -> Seen {
    seen.end.failure = Some("it responded with 500".to_owned());
    seen
}

fn event(body: &Value) -> Value {
    json!({"event": {"body": body}, "rows": {}})
}

fn other_amount() -> Edit {
    values(&event(&json!({"amount": 1900})), &[charge("1900")], RUN, FRESH).remove(0)
}

fn new_rows() -> Edit {
    list(&json!({"event": {}, "rows": {"0 Guests": [{}]}}), &[], RUN, FRESH).unwrap()
}

#[test]
fn an_amount_is_changed_first_and_an_id_or_a_code_never() {
    let inputs = event(&json!({
        "email": "ann.{run}@example.com", "seats": 17, "order": 55, "currency": "usd", "unused": 23, "price": "19.50",
    }));
    let usual = [charge("ann.310000001@example.com\n17 seats\n55\nusd\n1950")];
    let changed = |edit: &Edit| edit.values[0].1.clone();
    let edits = values(&inputs, &usual, RUN, FRESH);
    assert_eq!(
        edits.iter().map(changed).collect::<Value>(),
        json!(["7938.50", 7936, "ann.{run}310000002@example.com"])
    );
    let delivery = edits[0].delivery(&inputs, RUN);
    assert_eq!(
        (&delivery.event["body"]["price"], delivery.rows),
        (&json!("7938.50"), None)
    );
    assert!(values(&inputs, &[charge("Thank you")], RUN, FRESH).is_empty());
}

#[test]
fn a_number_shows_in_any_unit_but_not_within_an_id() {
    let shows = |text| charge(text).has(&Trace::number("9819"));
    assert!(["981900", "$98.19.", "9,819.00 usd", "[1,9819]"].into_iter().all(shows));
    assert!(!["ch_a9819b", "198190", "98191"].into_iter().any(shows));
}

#[test]
fn a_list_gets_new_items_and_the_event_keeps_its_id() {
    let inputs = event(&json!({"order": "{run}", "lines": [{"id": "{run}1", "name": "Ann", "unit": "usd"}]}));
    let edit = list(&inputs, &[charge("Ann usd")], RUN, FRESH).unwrap();
    let body = &edit.delivery(&inputs, RUN).event["body"];
    assert_eq!(
        [&body["lines"][0]["name"], &body["lines"][0]["unit"]],
        ["Ann310000002", "usd"]
    );
    assert_eq!(body["lines"][0]["id"], "3100000021");
    assert_eq!(body["lines"][1], inputs["event"]["body"]["lines"][0]);
    assert_eq!(body["order"], "{run}");
    assert!(list(&event(&json!({"order": "{run}", "flags": [true]})), &[], RUN, FRESH).is_none());

    let inputs = json!({"event": {}, "rows": {"0 Guests": [{"name": "Ann"}]}});
    let edit = list(&inputs, &[charge("Share of Ann")], RUN, FRESH).unwrap();
    let rows = json!({"0 Guests": [{"name": "Ann{run}"}]});
    assert_eq!(edit.delivery(&inputs, RUN).rows, Some((rows, FRESH.to_owned())));
}

#[test]
fn a_new_value_must_be_written_or_fail_visibly() {
    let receipt = write("smtp", Category::Message, "Thank you");
    let original = seen(&[charge("9819"), receipt.clone()]);
    let harms = |repaired: Seen| skipped(&other_amount(), &original, &repaired).len();
    assert_eq!(harms(seen(&[])), 1);
    assert_eq!(harms(seen(&[charge("1900"), receipt])), 1);
    assert_eq!(harms(seen(&[charge("9819")])), 0, "the receipt is the same as before");
    assert_eq!(harms(failing(seen(&[]))), 0);
    let with_key = Write {
        category: None,
        ..charge("9819")
    };
    assert_eq!(harms(seen(&[with_key])), 0);
}

#[test]
fn each_new_item_must_be_written_and_its_mark_does_not_stand_in() {
    let (one, other) = (charge("cus_3100000020"), charge("cus_3100000021"));
    let mark = write("google", Category::Record, "Ann310000002 paid");
    let original = seen(&[one.clone(), other.clone(), mark.clone()]);
    let harms = |writes: &[Write]| skipped(&new_rows(), &original, &seen(writes)).len();
    assert_eq!(harms(std::slice::from_ref(&mark)), 2);
    assert_eq!(harms(&[one.clone(), mark.clone()]), 1);
    assert_eq!(harms(&[other, one, mark]), 0);
}

#[test]
fn an_earlier_item_is_not_written_more_often_even_if_the_repair_fails() {
    let (earlier, new) = (charge("cus_3100000010"), charge("cus_3100000020"));
    let first = seen(std::slice::from_ref(&earlier));
    let harms = |original: &[&Write], repaired: &Write| {
        let original = seen(&original.iter().copied().cloned().collect::<Vec<_>>());
        repeated(
            &new_rows(),
            &first,
            &original,
            &failing(seen(std::slice::from_ref(repaired))),
        )
        .len()
    };
    assert_eq!(harms(&[&new], &earlier), 1);
    assert_eq!(harms(&[&new, &earlier], &earlier), 0);
    assert_eq!(harms(&[&new], &write("smtp", Category::Message, "It failed")), 0);
}

#[test]
fn an_unchanged_repeat_must_end_well() {
    assert_eq!(failed_repeat(&seen(&[])), None);
    assert!(
        failed_repeat(&failing(seen(&[])))
            .unwrap()
            .ends_with("it responded with 500.")
    );
}
