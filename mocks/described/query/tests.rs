//! Each language finds what it should, misses what it nearly should, and names what it does not understand.

use minijinja::Value;
use serde_json::json;
use time::macros::datetime;

use super::{Language, Syntax, is_like};

/// Runs a query on an item. A result that is not understood is the error's text.
fn run(syntax: Syntax, name: &str, query: &serde_json::Value, item: &serde_json::Value) -> Result<bool, String> {
    let fields = ["subject", "from", "to", "sent", "isRead", "tags", "note"]
        .map(str::to_owned)
        .to_vec();
    let language = Language { syntax, fields };
    language.parse(name, &Value::from_serialize(query), datetime!(2030-01-10 12:00 UTC))?(&Value::from_serialize(item))
}

/// Checks lines of the form `yes QUERY`, `no QUERY` and `unknown QUERY`.
fn check(table: &str, run: impl Fn(&str) -> Result<bool, String>) {
    for line in table.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (expected, query) = line.split_once(' ').unwrap();
        let result = run(query);
        let word = result
            .as_ref()
            .map_or("unknown", |found| if *found { "yes" } else { "no" });
        assert_eq!(word, expected, "{query}: {result:?}");
    }
}

#[test]
fn airtable_formulas() {
    let record = json!({"id": "rec1", "createdTime": "2030-01-09T08:00:00.000Z", "fields": {
        "Order ID": "A-17", "Email": "Ann@Example.com", "Total": 17, "Paid": true, "Tags": ["a", "b"], "Name": "O'Neil", "Due": "2030-01-10",
        "Customer": ["recAAAAAAAAAAAAAA"],
    }});
    let table = r#"
        yes {Order ID} = "A-17"
        no {Order ID} = 'A-1'
        no {Order ID} = 'a-17'
        yes {order id}='A-17'
        yes LOWER(Email) = lower("ANN@example.com")
        yes AND({Total} = '17', {Total} >= 17.0, Total < 18, Total * 2 - 4 = 30, -Total < 0)
        no AND({Paid}, {Total} = 170)
        yes OR({Total} = 1, NOT({Paid} = FALSE()))
        yes AND({Paid} = TRUE(), {Paid} = 1, {Sent} = 0, {Sent} = FALSE(), {Sent} = '', {Sent} = BLANK(), NOT({Sent}))
        no {Sent} != ''
        no {Email} = BLANK()
        yes {Name} = 'O\'Neil'
        yes AND(FIND("17", {Order ID}) = 3, SEARCH("b", ARRAYJOIN(Tags)), {Tags} = "a, b")
        no SEARCH("18", {Order ID})
        yes {Order ID} & "/" & Total = CONCATENATE(LEFT("A-x", 2), MID("x17x", 2, 2), "/", RIGHT("x17", 2))
        yes IF(Paid, RECORD_ID(), "") = "rec1"
        yes AND(IS_SAME(Due, TODAY(), 'day'), IS_AFTER(CREATED_TIME(), DATEADD(NOW(), -2, 'days')), DATESTR(Due) = '2030-01-10')
        no IS_AFTER(CREATED_TIME(), DATEADD(NOW(), -1, 'days'))
        no IS_BEFORE({Sent}, NOW())
        yes DATETIME_DIFF(NOW(), CREATED_TIME(), 'hours') = 28
        yes AND(DATETIME_FORMAT(CREATED_TIME(), 'DD.MM.YYYY HH:mm') = '09.01.2030 08:00', FIND('a', 'aba', 2) = 3, Total <> 1)
        yes IS_AFTER(CREATED_TIME(), DATETIME_PARSE("2030-01-09 07:59:59", "YYYY-MM-DD HH:mm:ss"))
        unknown DATETIME_FORMAT(Due, 'MMMM')
        unknown DATETIME_PARSE("2030-09-01", "YYYY-DD-MM")
        unknown {Customer} = 'Ann'
        unknown REGEX_MATCH({Order ID}, "A")
        unknown DATEADD(Due, 1, 'months')
        unknown {fldAAAAAAAAAAAAAA} = 1
        unknown {Order ID} = "A
        unknown AND({Paid}
        unknown {Paid} {Paid}
    "#;
    check(table, |query| {
        run(Syntax::Airtable, "filterByFormula", &json!(query), &record)
    });
}

#[test]
fn postgrest_filters() {
    let row = json!({"row": {
        "id": 17, "code": "007", "name": "Ann, B.", "done": false, "tags": ["a", "b"], "data": {"order": {"id": 5}}, "at": "2030-01-01T00:00:00Z",
    }});
    let table = r#"
        yes id=eq.17
        no id=eq.170
        no code=eq.7
        yes id=gt.9
        yes name=eq.Ann, B.
        yes name=in.(x,"Ann, B.")
        no id=not.in.(1,17)
        yes name=ilike.ann*
        no name=like.ann*
        yes done=is.false
        yes done=eq.False
        no done=eq.t
        yes owner=is.null
        no owner=neq.x
        no owner=not.eq.x
        yes owner=isdistinct.x
        yes or=(id.eq.1,and(done.is.false,name.eq."Ann, B."))
        no not.or=(id.eq.1,id.in.(16,17))
        no and=(id.eq.17,owner.not.is.null)
        yes tags=cs.{a}
        no tags=cs.{a,c}
        yes data=cs.{"order":{"id":5}}
        yes data->order->>id=eq.5
        yes at=lt.now()
        unknown name=fts.ann
        unknown id=eq(any).{17}
        unknown customers.id=eq.1
        unknown id=17
    "#;
    check(table, |query| {
        let (name, value) = query.split_once('=').unwrap();
        run(Syntax::Postgrest, name, &json!(value), &row)
    });
    let with_defaults = "
        unknown state=eq.new
        unknown sent=is.false
        unknown and=(id.eq.17,state.neq.done)
        no and=(id.eq.18,state.neq.done)
        no owner=eq.x
        yes state=is.null
    ";
    let row = json!({"row": {"id": 17, "owner": null}, "may_have_defaults": true});
    check(with_defaults, |query| {
        let (name, value) = query.split_once('=').unwrap();
        run(Syntax::Postgrest, name, &json!(value), &row)
    });
}

#[test]
fn sql_and_odata_filters() {
    let email = json!({
        "subject": "Ann's receipt 17", "from": {"address": "A@example.com"}, "to": [{"address": "b@example.com"}],
        "sent": "2030-01-01T10:00:00Z", "isRead": false, "tags": ["x"],
    });
    let sql = r#"
        yes subject="Ann's receipt 17" AND (Contains(tags,"x") OR isRead = true)
        no subject="Ann's receipt 1"
        yes subject LIKE "%receipt __" and subject NOT IN ("a", "b") and note IS NULL
        no NOT subject LIKE "Ann%"
        yes sent BETWEEN TIMESTAMP "2030-01-01T00:00:00Z" AND TIMESTAMP "2030-01-02T00:00:00Z"
        no note != "x"
        yes tags = "x" AND from['address'] LIKE "A@%"
        unknown clicks > 0
        unknown subject ~ "a"
    "#;
    check(sql, |query| run(Syntax::Sql, "query", &json!(query), &email));
    let odata = r"
        yes subject eq 'ann''s receipt 17' and isRead eq false and note eq null
        no subject eq 'Ann''s receipt 1'
        yes from/address eq 'a@example.com' and to/any(r: r/address eq 'B@example.com') and tags/Any(t:t eq 'x')
        no to/any(r: r/address eq 'a@example.com')
        yes contains(subject, 'RECEIPT') and not startswith(subject, 'receipt') and note ne 'x'
        yes sent ge 2030-01-01T10:00:00Z and sent lt 2030-01-02
        no sent gt 2030-01-01T10:00:00Z
        unknown importance eq 'high'
        unknown tolower(subject) eq 'a'
    ";
    check(odata, |query| run(Syntax::Odata, "$filter", &json!(query), &email));
}

#[test]
fn notion_filters() {
    let page = json!({"created_time": "2030-01-01T10:00:00.000Z", "properties": {
        "Name": {"id": "title", "type": "title", "title": [{"text": {"content": "Order "}}, {"plain_text": "17"}]},
        "Total": {"number": 17}, "State": {"select": {"name": "Paid"}}, "Tags": {"multi_select": [{"name": "a-b"}]},
        "Due": {"date": {"start": "2030-01-05T09:00:00Z"}}, "Customer": {"relation": [{"id": "ab-cd"}]},
    }});
    let table = r#"
        yes {"property": "Name", "title": {"equals": "Order 17"}}
        no {"property": "Name", "rich_text": {"equals": "Order 1"}}
        yes {"property": "title", "type": "title", "title": {"contains": "order"}}
        yes {"and": [{"property": "Total", "number": {"greater_than": 9}}, {"property": "State", "select": {"equals": "Paid"}}]}
        no {"or": [{"property": "Total", "number": {"equals": 1}}, {"property": "Tags", "multi_select": {"contains": "ab"}}]}
        yes {"property": "Sent", "checkbox": {"equals": false}}
        yes {"property": "Owner", "status": {"does_not_equal": "x"}}
        no {"property": "Note", "rich_text": {"is_not_empty": true}}
        yes {"property": "Due", "date": {"equals": "2030-01-05"}}
        no {"property": "Due", "date": {"after": "2030-01-05"}}
        yes {"property": "Customer", "relation": {"contains": "abcd"}}
        yes {"timestamp": "created_time", "created_time": {"on_or_after": "2030-01-01"}}
        yes {"property": "Due", "date": {"past_week": {}}}
        no {"property": "Due", "date": {"next_year": {}}}
        no {"property": "Paid on", "date": {"past_year": {}}}
        no {"timestamp": "created_time", "created_time": {"past_week": {}}}
        yes {"timestamp": "created_time", "created_time": {"past_month": {}}}
        unknown {"property": "Due", "date": {"this_week": {}}}
        unknown {"property": "Sum", "formula": {"number": {"equals": 1}}}
        yes {"property": "State", "select": {"equals": ["New", "Paid"]}}
        yes {"property": "Order", "title": {"equals": "Order 17"}}
        unknown {"property": "Order", "rich_text": {"equals": "Order 17"}}
        unknown {"property": "Name"}
    "#;
    check(table, |query| {
        run(Syntax::Notion, "filter", &serde_json::from_str(query).unwrap(), &page)
    });
}

#[test]
fn hubspot_filters() {
    let contact = json!({"properties": {"email": "ann@example.com", "name": "Ann Lee", "score": "10", "createdate": "2030-01-01T00:00:00Z"}});
    let table = r#"
        yes email EQ "Ann@Example.com"
        no email EQ "nn@example.com"
        yes city NEQ "Bonn"
        yes score GT "9"
        yes score EQ 10
        yes createdate GTE "1893456000000"
        no createdate GT "1893456000000"
        yes name CONTAINS_TOKEN "lee"
        no name CONTAINS_TOKEN "le"
        yes email CONTAINS_TOKEN "*@example.com"
        yes name IN ["ann lee"]
        no name NOT_IN ["ann lee"]
        no city HAS_PROPERTY null
        yes city NOT_HAS_PROPERTY null
        unknown hs_email_domain EQ "example.com"
        unknown associations.deal EQ "1"
        unknown name SOUNDS_LIKE "an"
    "#;
    let filter = |query: &str| {
        let parts: Vec<_> = query.splitn(3, ' ').collect();
        let value: serde_json::Value = serde_json::from_str(parts[2]).unwrap();
        json!({"propertyName": parts[0], "operator": parts[1], "value": value, "values": value})
    };
    check(table, |query| {
        run(Syntax::Hubspot, "filters", &json!([filter(query)]), &contact)
    });
    let (hit, miss) = (filter("score EQ 10"), filter("score EQ 11"));
    let groups = |groups| run(Syntax::Hubspot, "filterGroups", &groups, &contact);
    assert_eq!(groups(json!([{"filters": [hit, miss]}])), Ok(false));
    assert_eq!(groups(json!([{"filters": [miss]}, {"filters": [hit]}])), Ok(true));
}

#[test]
fn deep_and_long_queries_are_not_understood() {
    let deep = |open: &str, inner: &str| json!(format!("{}{inner}{}", open.repeat(3_000), ")".repeat(3_000)));
    for (syntax, name, query) in [
        (Syntax::Airtable, "", deep("(", "1")),
        (Syntax::Airtable, "", json!(format!("1{}", "+1".repeat(3_000)))),
        (Syntax::Sql, "", deep("(", "note = 1")),
        (Syntax::Postgrest, "or", deep("(or", "(a.eq.1)")),
    ] {
        assert!(run(syntax, name, &query, &json!({})).is_err(), "{syntax:?}");
    }
}

#[test]
fn like_patterns() {
    for (text, pattern, expected) in [
        ("abab", "%ab", true),
        ("abc", "a_c%", true),
        ("abc", "ab", false),
        ("a_c", "a\\_c", true),
        ("abc", "a\\_c", false),
        ("", "%", true),
    ] {
        assert_eq!(is_like(text, pattern), expected, "{text} {pattern}");
    }
}
