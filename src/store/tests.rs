//! Tests of the limit of scopes, of clocks, and of resets.

use super::*;
use crate::ledger::{Class, Fate, JournalLimits, Peer};

fn store() -> Store {
    Store::new(Ledger::new(JournalLimits::default()))
}

fn scope(name: impl std::fmt::Display) -> Scope {
    Scope::parse(&name.to_string()).unwrap()
}

#[test]
fn each_id_has_a_digit() {
    // Without care, one in twelve would have none.
    for id in (0..1_000).map(|_| random_id("v2_", 14)) {
        assert!(id.len() == 17 && id[3..].contains(|c: char| c.is_ascii_digit()), "{id}");
    }
}

#[test]
fn a_reset_leaves_room_for_other_scopes_and_nothing_else_does() {
    let (store, hour) = (store(), Duration::HOUR);
    for n in 0..MAX_SCOPES {
        store.advance(Some(&scope(n)), hour).unwrap();
    }
    assert_eq!(store.advance(Some(&scope("other")), hour), Err(NoRoom::Scopes));
    store.reset(None, || {});
    let far = store.now(None) + hour / 2;
    store.advance(Some(&scope(17)), hour).unwrap();
    store.advance(Some(&scope("other")), hour).unwrap();
    assert!(store.now(Some(&scope(17))) > far && store.now(Some(&scope("other"))) > far);
    assert_eq!(store.scopes().len(), 2);
}

#[test]
fn what_a_world_begins_with_takes_no_room_after_a_reset() {
    struct Thing;
    impl Object for Thing {
        const TABLE: &'static str = "things";

        fn id(&self) -> Arc<str> {
            "thing".into()
        }
    }
    let mut initial_state = InitialState::default();
    let put = initial_state.modify(None, |tx| Ok::<_, Stale>(tx.put(Thing)));
    drop(put.unwrap());
    let store = Store::with_initial_state(Ledger::new(JournalLimits::default()), initial_state, u64::MAX);
    for n in 0..MAX_SCOPES {
        store.modify(&scope(n), |tx| drop(tx.put(Thing))).unwrap();
    }
    assert_eq!(store.modify(&scope("other"), |_| ()), Err(NoRoom::Scopes));
    store.reset(None, || {});
    store.modify(&scope("other"), |_| ()).unwrap();
    assert!(store.read(&scope("other"), |tx| tx.get::<Thing>("thing").is_some()));
}

#[test]
fn a_transaction_lists_what_it_wrote_itself() {
    struct Thing(u8, u8);
    impl Object for Thing {
        const TABLE: &'static str = "things";

        fn id(&self) -> Arc<str> {
            self.0.to_string().into()
        }
    }
    let (store, scope) = (store(), Scope::default());
    let all = |tx: &Tx<'_>| tx.list::<Thing>().map(|thing| (thing.0, thing.1)).collect::<Vec<_>>();
    let written = store.modify(&scope, |tx| {
        for n in 1..=4 {
            tx.put(Thing(n, 0));
        }
        all(tx)
    });
    assert_eq!(written.unwrap(), [(4, 0), (3, 0), (2, 0), (1, 0)]);
    let expected = [(1, 1), (6, 0), (4, 0), (3, 1)];
    let changed = store.modify(&scope, |tx| {
        tx.put(Thing(3, 1));
        tx.remove::<Thing>("2");
        tx.put(Thing(5, 0));
        tx.put(Thing(6, 0));
        tx.remove::<Thing>("5");
        // An object that is made again is new.
        tx.remove::<Thing>("1");
        tx.put(Thing(1, 1));
        let beside = |id: &str| {
            let older = tx.older::<Thing>(id)?.map(|thing| thing.0).collect::<Vec<_>>();
            Some((older, tx.newer::<Thing>(id)?.map(|thing| thing.0).collect::<Vec<_>>()))
        };
        assert_eq!(beside("6"), Some((vec![4, 3], vec![1])));
        assert_eq!((beside("2"), beside("5")), (None, None));
        all(tx)
    });
    assert_eq!(changed.unwrap(), expected);
    assert_eq!(
        store.read(&scope, |tx| all(tx)),
        expected,
        "the commit gives the same order"
    );
}

#[test]
fn a_clock_stops_at_the_end_of_time() {
    let (store, scope) = (store(), scope("alice"));
    for _ in 0..10_000 {
        store.advance(Some(&scope), Duration::days(365)).unwrap();
        store.advance(None, Duration::days(365)).unwrap();
    }
    let end = store.now(Some(&scope));
    assert_eq!((end.year(), store.now(None).year()), (9999, 9999));
    assert_eq!(store.modify(&scope, |tx| tx.now()).unwrap(), end);
    assert_eq!(store.read(&scope, |tx| tx.now()), end);
}

fn arrival() -> Arrival {
    Arrival {
        provider: "orders",
        class: Class::KeyEnforced,
        operation: "orders.create",
        line: "POST /orders".to_owned(),
        peer: Peer::NO_CLIENT,
    }
}

#[test]
fn the_default_scope_has_room_however_many_there_are() {
    let store = store();
    for n in 0..MAX_SCOPES {
        store.advance(Some(&scope(n)), Duration::HOUR).unwrap();
    }
    assert!(store.begin(&scope("other"), arrival()).is_err());
    assert!(store.begin(&Scope::default(), arrival()).is_ok());
}

#[test]
fn a_generation_never_comes_again_though_its_world_was_forgotten() {
    let (store, alice) = (store(), scope("alice"));
    drop(store.begin(&alice, arrival()).unwrap());
    for _ in 0..3 {
        store.reset(Some(&alice), || {});
    }
    let before = store.snapshot(&alice).generation;
    for n in 0..MAX_SCOPES {
        store.advance(Some(&scope(n)), Duration::HOUR).unwrap();
    }
    assert!(!store.scopes().contains(&alice), "it made room");
    store.reset(Some(&scope(1)), || {});
    assert!(store.begin(&alice, arrival()).unwrap().generation() >= before);
}

/// An object that reports the thread on which it is dropped.
struct Told(Arc<str>, std::sync::mpsc::Sender<std::thread::ThreadId>);

impl Object for Told {
    const TABLE: &'static str = "told";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.0)
    }
}

impl Drop for Told {
    fn drop(&mut self) {
        _ = self.1.send(std::thread::current().id());
    }
}

#[test]
fn a_large_world_is_freed_by_a_thread_on_which_nobody_waits() {
    const MANY: usize = 20_000;
    for scope in [None, Some(Scope::default())] {
        let (store, (tell, told)) = (store(), std::sync::mpsc::channel());
        let put = |tx: &mut Tx<'_>| {
            for n in 0..MANY {
                tx.put(Told(n.to_string().into(), tell.clone()));
            }
        };
        store.modify(&Scope::default(), put).unwrap();
        store.reset(scope.as_ref(), || {});
        let here = std::thread::current().id();
        assert!(told.iter().take(MANY).all(|thread| thread != here), "{scope:?}");
    }
}

#[test]
fn what_a_reset_forgot_is_seen_by_nobody_before_it_is_freed() {
    let store = Store::new(Ledger::new(JournalLimits {
        entries: 3,
        ..JournalLimits::default()
    }));
    let (ledger, [alice, bob]) = (store.ledger(), ["alice", "bob"].map(scope));
    let begin = |scope: &Scope| store.begin(scope, arrival()).unwrap();
    let old = [begin(&alice), begin(&alice)];
    let kept = begin(&bob);
    let forgotten = ledger.forget(Some("alice"));
    let shown = || {
        let mut ids = Vec::new();
        ledger.each(|entry| ids.push(entry.id));
        assert_eq!(ledger.changed_since(0, 10, |_| true).0.len(), ids.len());
        ids
    };
    assert_eq!((shown(), ledger.entry(old[0].id()).is_none()), (vec![kept.id()], true));
    let more = [begin(&bob), begin(&alice)];
    let all = vec![kept.id(), more[0].id(), more[1].id()];
    assert_eq!((shown(), ledger.trimmed().0), (all.clone(), 0), "they take no room");
    ledger.free(forgotten);
    assert_eq!(shown(), all);
    drop(begin(&bob));
    assert_eq!((shown().len(), ledger.trimmed().0), (3, 1));
}

#[test]
fn every_attempt_has_one_line_in_the_log_though_its_entry_was_trimmed_in_flight() {
    let lines = Lines::default();
    let writer = lines.clone();
    let log = tracing_subscriber::fmt().with_writer(move || writer.clone()).finish();
    // While only one subscriber exists, tracing asks the thread that first reaches a line whether it is wanted, and remembers that for all.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    tracing::subscriber::with_default(log, || {
        let store = Store::new(Ledger::new(JournalLimits {
            entries: 2,
            ..JournalLimits::default()
        }));
        let begin = |n: usize| {
            let mut arrival = arrival();
            arrival.operation = format!("number-{n}.").leak();
            store.begin(&Scope::default(), arrival).unwrap()
        };
        let mut handles: Vec<AttemptHandle> = (0..5).map(begin).collect();
        handles[0].finish(Fate::Answered);
    });
    let lines = String::from_utf8(lock(&lines.0).clone()).unwrap();
    for n in 0..5 {
        assert_eq!(lines.matches(&format!("number-{n}. incomplete")).count(), 1, "{lines}");
    }
}

/// The lines of the log.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        lock(&self.0).extend(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[test]
fn attempts_at_the_same_moment_do_not_get_past_a_full_memory() {
    let memory = Memory::new(10);
    memory.resize(0, 11);
    let nothing_leaves = |_| {
        std::thread::yield_now();
        Eviction::default()
    };
    assert!(!memory.make_room(0, nothing_leaves));
    std::thread::scope(|threads| {
        for _ in 0..4 {
            threads.spawn(|| assert!((0..200).all(|_| !memory.make_room(0, nothing_leaves))));
        }
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn those_who_wait_for_a_slow_transaction_hold_up_no_other_scope() {
    let store = Store::new(Ledger::new(crate::ledger::JournalLimits::default()));
    let (locked, is_locked) = tokio::sync::oneshot::channel();
    let (end, is_ended) = std::sync::mpsc::channel();
    let slow = std::thread::spawn({
        let store = store.clone();
        let transaction = move |_: &mut super::Tx<'_>| {
            locked.send(()).unwrap();
            is_ended.recv_timeout(std::time::Duration::from_secs(60))
        };
        move || store.modify(&Scope::default(), transaction)
    });
    is_locked.await.unwrap();
    let calls: [fn(&Store); 4] = [
        |store| store.read(&Scope::default(), |_| {}),
        |store| drop(store.total()),
        |store| store.reset(Some(&Scope::default()), || {}),
        |store| {
            let other = Scope::parse("other").unwrap();
            store.modify(&other, |_| {}).unwrap();
            store.reset(Some(&other), || {});
        },
    ];
    let [.., other] = calls.map(|call| {
        let store = store.clone();
        tokio::spawn(async move { call(&store) })
    });
    other.await.unwrap();
    let _ = end.send(());
    assert_eq!(slow.join().unwrap(), Ok(Ok(())), "the other scope was served first");
}
