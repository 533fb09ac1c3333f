use std::sync::Arc;

use super::{Record, Request, Run};
use crate::ledger::summary::{Action, Change, Summary};

fn request(id: u64, action: Action, object: &str) -> Arc<Request> {
    let change = Change {
        id: object.to_owned(),
        action,
        ..Change::default()
    };
    let fields = [("name".to_owned(), object.to_owned())].into_iter().collect();
    let summary = Summary {
        changes: vec![change],
        fields,
        ..Summary::default()
    };
    Arc::new(Request {
        id,
        summary,
        ..Request::default()
    })
}

#[test]
fn an_object_shows_its_run_unless_each_run_creates_it() {
    let mut record = Record::default();
    for (id, is_baseline) in [(1, true), (2, false), (3, false)] {
        let run = Run {
            id: format!("31000000{id}"),
            ..Run::default()
        };
        let run = record.begin(&run, is_baseline);
        record.add(request(id * 10, Action::Created, "the-same-collection"));
        record.add(request(id * 10 + 1, Action::Created, &format!("a-new-customer-{id}")));
        record.set_active(run, false);
    }
    record.add(request(40, Action::Changed, "a-new-customer-2"));
    let ids = |run| record.requests(run).map(|request| request.id).collect::<Vec<_>>();
    assert_eq!([ids(0), ids(1), ids(2)], [vec![10, 11], vec![20, 21, 40], vec![30, 31]]);
}
