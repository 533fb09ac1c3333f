//! Collections in a user's provider file. `tests/providers/services` checks those that are built in.

use std::time::Duration;

use ackdrop::Suite;
use serde_json::{Value, json};

use crate::support::{App, Call, with};

/// What follows the manual's example in the file of these tests.
const MORE: &str = r#"
[templates]
jobs = '{"jobs": {{ results }}, "more": {{ page.has_more }}}'

[keys.jobs]
value = "params.token"

[collections.jobs]
within = { queue = "path.queue" }
unique = ["order,line"]
unique_for = "5m"
defaults = '{"number": {{ serial }}, "state": "new"}'

[[routes]]
request = ["GET /{queue}/jobs/call", "GET /{queue}/jobs/rpc"]
when = "params.do == 'add'"
operation = "jobs.call"
collection = "jobs"
action = "create"
effect = "job"
key = "jobs"
each = "params.job"
id = "{{ path.queue }}{{ serial }}"
reject = [{ when = "item.order == '0'", status = 422, code = "zero" }]
responses = [{ when = "params.fail", status = 503 }]

[[routes]]
request = "POST /{queue}/jobs/search"
operation = "jobs.search"
collection = "jobs"
action = "list"
lags = true
filters = { "filter.state" = "stored.state == value", where = { syntax = "sql", fields = ["order"] } }
ignored = ["sort"]
sort = "{{ params.sort or '' }}"
page = { limit = "limit", after = "after", before = "before" }
answer = { body = '{% include "jobs" %}' }

[[routes]]
request = "PATCH /{queue}/jobs"
operation = "jobs.claim"
collection = "jobs"
action = "update"
effect = "job_update"
filters = { state = "stored.state == value" }
answer = { body = "{{ written }}" }

[[routes]]
request = "DELETE /{queue}/jobs/{id}"
operation = "jobs.delete"
collection = "jobs"
action = "delete"
effect = "job_delete"
assume_exists = true

[[routes]]
request = "POST /contacts/batch"
like = "contacts.create"
each = ""

[[routes]]
request = "DELETE /{queue}/known/{id}"
like = "jobs.delete"
assume_exists = false
"#;

async fn with_crm(test: impl AsyncFnOnce(&App)) {
    let page = include_str!("../../../docs/provider-files.md");
    let (_, part) = page.split_once("\n## Collections\n").unwrap();
    let example = part.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("crm.toml");
    std::fs::write(&file, format!("{example}{MORE}")).unwrap();
    with(|b| b.provider_file(&file), test).await;
}

fn add(queue: &str, orders: &[u32], more: &str) -> Call {
    let job = |(at, order)| format!("&job[{at}][order]={order}&job[{at}][line]=1");
    let jobs: String = orders.iter().enumerate().map(job).collect();
    Call::get(
        &format!("/crm/{queue}/jobs/call?do=add{jobs}{more}")
            .replace('[', "%5B")
            .replace(']', "%5D"),
    )
}

async fn search(app: &App, query: Value) -> Vec<String> {
    let found = app.call(Call::post("/crm/a/jobs/search").json(&query)).await.json();
    let jobs = found["jobs"].as_array().unwrap_or_else(|| panic!("{found}")).iter();
    jobs.map(|job| job["order"].as_str().unwrap().to_owned()).collect()
}

async fn last(app: &App) -> Value {
    app.admin(Call::get("/_events?order=newest&limit=1")).await["events"][0].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_upsert_changes_nothing_and_is_no_duplicate() {
    with_crm(async |app: &App| {
        let upsert =
            |name: &str| Call::post("/crm/contacts/upsert").json(&json!({"email": "a@example.com", "name": name}));
        let first = app.call(upsert("Ann")).await.json();
        assert_eq!(app.call(upsert("Ann")).await.json(), first);
        let repeat = last(app).await;
        assert_eq!(
            (&repeat["outcome"], &repeat["effects"], &repeat["notes"]),
            (&json!("accepted"), &json!([]), &json!(["changed nothing"]))
        );
        assert_eq!(app.call(upsert("Anne")).await.json()["id"], first["id"]);
        let taken = app
            .call(Call::post("/crm/contacts").json(&json!({"email": "a@example.com"})))
            .await;
        assert_eq!((taken.status, &taken.json()["error"]["id"]), (409, &first["id"]));
        let counts = app.counts("crm").await;
        assert_eq!((counts.accepted, counts.refused, counts.duplicates), (3, 1, 0));
        assert_eq!((app.effects("contact"), app.effects("contact_update")), (1, 1));
        let found = app
            .call(Call::get("/crm/contacts?email=a@example.com&since=2000-01-01"))
            .await
            .json();
        assert_eq!(
            (&found["contacts"][0]["name"], &found["next"]),
            (&json!("Anne"), &Value::Null)
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_is_written_whole_or_not_at_all() {
    with_crm(async |app: &App| {
        for (call, status) in [
            (add("a", &[1, 2], ""), 200),
            (add("a", &[3, 2], ""), 409),
            (add("a", &[4, 4], ""), 409),
            (add("a", &[5, 0], ""), 422),
            (add("a", &[6], "&fail=1"), 503),
            (add("b", &[1], ""), 200),
            (add("a", &[7], "&token=t"), 200),
            (add("a", &[7], "&token=t"), 200),
        ] {
            let response = app.call(call.clone()).await;
            assert_eq!(response.status, status, "{call:?} {response:?}");
        }
        assert_eq!(search(app, json!({})).await, ["1", "2", "7"]);
        app.suite.advance(None, Duration::from_secs(300)).unwrap();
        assert_eq!(
            app.call(add("a", &[1], "")).await.status,
            200,
            "the value is free again"
        );
        let counts = app.counts("crm").await;
        assert_eq!(
            (counts.accepted, counts.replayed, counts.refused, app.effects("job")),
            (4, 1, 4, 5)
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn of_concurrent_claims_one_wins() {
    with_crm(async |app: &App| {
        app.call(add("a", &[1], "")).await;
        let claim = |worker| {
            app.call(Call::new("PATCH", "/crm/a/jobs?state=new").json(&json!({"state": "taken", "by": worker})))
        };
        let responses = futures_util::future::join_all((0..20).map(claim)).await;
        let winners = responses.iter().filter(|response| response.json() != json!([]));
        assert_eq!(
            (
                winners.count(),
                app.effects("job_update"),
                app.counts("crm").await.accepted
            ),
            (1, 1, 21)
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_follow_the_order_and_outlive_their_cursor() {
    with_crm(async |app: &App| {
        app.call(add("a", &[9, 10, 8, 11], "")).await;
        assert_eq!(
            search(app, json!({"sort": "-order", "limit": 2, "after": "a2"})).await,
            ["9", "8"]
        );
        assert_eq!(search(app, json!({"limit": 2, "before": "a4"})).await, ["10", "8"]);
        let delete = async |path: &str| app.call(Call::new("DELETE", path)).await.status;
        assert_eq!(
            [delete("/crm/a/jobs/a2").await, delete("/crm/a/jobs/a2").await],
            [200, 404]
        );
        assert_eq!(search(app, json!({"after": "a2"})).await, ["8", "11"]);
        assert_eq!(
            [delete("/crm/b/known/a1").await, delete("/crm/a/known/x").await],
            [404, 404]
        );
        assert_eq!(delete("/crm/a/jobs/x").await, 200);
        assert_eq!(last(app).await["notes"], json!(["assumed that x exists"]));
        app.call(Call::post("/_search_lag").json(&json!({"ids": ["a1"], "lag": "1m"})))
            .await;
        assert_eq!(search(app, json!({})).await, ["8", "11"]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_mock_does_not_understand_is_in_the_journal() {
    with_crm(async |app: &App| {
        app.admin(Call::new("PUT", "/_objects/crm/jobs/j").json(&json!({"queue": "a", "order": "1"})))
            .await;
        for (query, found, unmodelled) in [
            (json!({"filter": {"state": "new"}, "where": "order = 1"}), 1, json!([])),
            (json!({"filter": {"state": "old"}, "view": ""}), 0, json!([])),
            (
                json!({"filter": {"owner": "x"}}),
                1,
                json!(["the parameter `filter.owner`"]),
            ),
            (
                json!({"where": "line = 1"}),
                0,
                json!(["the field `line` in the filter `where`"]),
            ),
            (json!({"after": "nothing"}), 0, json!(["a cursor that names no item"])),
        ] {
            assert_eq!(search(app, query.clone()).await.len(), found, "{query}");
            assert_eq!(last(app).await["unmodelled"], unmodelled, "{query}");
        }
        for call in [
            Call::get("/crm/a/jobs/rpc?do=other"),
            Call::get("/crm/other"),
            Call::post("/crm/other"),
        ] {
            app.call(call).await;
            assert_eq!(last(app).await["unmodelled"], json!(["the route"]));
        }
        let counts = app.counts("crm").await;
        assert_eq!((counts.read, counts.accepted, app.effects("request")), (7, 1, 1));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_says_when_older_items_were_dropped() {
    with_crm(async |app: &App| {
        let contacts: Vec<_> = (0..10_000).map(|email| json!({"email": email})).collect();
        app.call(Call::post("/crm/contacts/batch").json(&json!(contacts))).await;
        app.call(Call::get("/crm/contacts?email=0")).await;
        assert_eq!(last(app).await["unmodelled"], json!([]));
        app.call(Call::post("/crm/contacts").json(&json!({"email": "last"})))
            .await;
        app.call(Call::get("/crm/contacts?email=0")).await;
        assert_eq!(
            last(app).await["unmodelled"],
            json!(["older items, which were dropped to save memory"])
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_collection_is_an_error_with_line_and_reason() {
    let start = "name = 'a'\n[collections.things]\n[[routes]]\nrequest = 'POST /x'\noperation = 'x'\n";
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("wrong.toml");
    let things = |action: &str, more: &str| format!("collection = 'things'\naction = '{action}'\n{more}");
    for (rest, line, says) in [
        (
            "collection = 'thing'\naction = 'list'".to_owned(),
            6,
            "no table `collections.thing`; there are: things",
        ),
        (
            "collection = 'things'".to_owned(),
            4,
            "`collection` and `action` go together",
        ),
        (things("find", ""), 7, "expected one of `create`, `get`"),
        (things("create", ""), 4, "needs an `effect`"),
        (things("list", "effect = 'thing'"), 4, "only read"),
        (things("upsert", "effect = 'thing'"), 4, "needs `match_on`"),
        (things("upsert", "match_on = [1]"), 8, "a list of field names"),
        (
            things("get", "page = {}"),
            4,
            "`page` needs a `collection` and one of the actions list",
        ),
        (things("list", "page = { size = 'n' }"), 8, "unknown field `size`"),
        (things("list", "page = { max = 0 }"), 8, "nonzero"),
        (
            things("list", "[routes.filters]\na = 'stord.a == value'"),
            9,
            "`stord` is unknown",
        ),
        (
            things("list", "filters = { q = { syntax = 'lucene' } }"),
            8,
            "expected one of `airtable`",
        ),
        (
            things("list", "filters = { q = { syntax = 'sql' } }"),
            8,
            "need `fields`",
        ),
        (
            "load = { a = { from = 'things' } }".to_owned(),
            6,
            "either `id` or `where`",
        ),
        (
            "key = 'refunds'".to_owned(),
            4,
            "no table `keys.refunds`; there are: none",
        ),
        ("decline_field = []".to_owned(), 6, "a path and at least one value"),
        ("decline_field = ['a']".to_owned(), 6, "a path and at least one value"),
        (
            "stores_declined = true".to_owned(),
            4,
            "one of the actions create, update",
        ),
        (things("create", "stores_declined = true"), 4, "needs a `decline`"),
        ("each = 'items'".to_owned(), 6, "no place in a body"),
        (
            "like = 'y'".to_owned(),
            6,
            "`like` names the `operation` of another route",
        ),
        (
            "id = '{% include \"a\" %}'\n[templates]\nb = ''".to_owned(),
            6,
            "no template `a`; there are: b",
        ),
        (
            "id = '{% include \"a\" %}'\n[templates]\na = '{% include \"a\" %}'".to_owned(),
            6,
            "includes itself",
        ),
        (
            "when = 'body.a'\n[[routes]]\nrequest = 'POST /x'\noperation = 'y'".to_owned(),
            8,
            "share their operation",
        ),
    ] {
        std::fs::write(&file, format!("{start}{rest}")).unwrap();
        let error = Suite::builder()
            .provider_file(&file)
            .start()
            .await
            .expect_err(&rest)
            .to_string();
        assert!(
            error.contains(&format!("wrong.toml: line {line}: ")) && error.contains(says),
            "{rest}\n{error}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_manuals_seeds_are_found() {
    let page = include_str!("../../../docs/services.md");
    let seeds = toml::from_str(page.split("```toml\n").nth(1).unwrap().split("```").next().unwrap()).unwrap();
    with(
        |b| b.seed("manual", seeds),
        async |app: &App| {
            for (path, part) in [
                ("/supabase/rest/v1/jobs?status=eq.pending", "pending"),
                ("/airtable/v0/app1/Orders", "A-17"),
                ("/notion/v1/databases/d1", "Sent"),
                (
                    "/hubspot/crm/v3/objects/contacts/ann@example.com?idProperty=email",
                    "17",
                ),
                ("/slack/api/conversations.list", "C123"),
                (
                    "/sqs/1/orders.fifo?Action=SendMessage&MessageBody=a&MessageGroupId=g",
                    "MessageId",
                ),
                ("/outlook/v1.0/me/messages?$filter=isRead%20eq%20false", "Order 17"),
            ] {
                let response = app.call(Call::get(path)).await;
                assert!(
                    response.status == 200 && response.text().contains(part),
                    "{path}: {response:?}"
                );
            }
        },
    )
    .await;
}
