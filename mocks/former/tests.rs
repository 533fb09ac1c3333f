use super::super::described::Description;
use super::super::{MockSettings, Mocks};
use super::*;
use crate::ledger::{JournalLimits, Ledger};

fn mocks(stand_in: bool, files: &[&str]) -> Mocks {
    let settings = MockSettings {
        stand_in,
        files: (files.iter().map(|text| Arc::new(Description::parse(text).unwrap()))).collect(),
        ..MockSettings::default()
    };
    Mocks::new(&Ledger::new(JournalLimits::default()), &settings)
}

/// Returns the former name of a request such as `POST slack.com /api/x`.
fn former(mocks: &Mocks, request: &str) -> Option<String> {
    let [method, host, path] = request.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{request}");
    };
    let (mock, method) = (mocks.by_host(host).unwrap(), method.parse().unwrap());
    let name = mocks.former_names.find(&RoutedRequest {
        provider: mock.info().name,
        operation: mock.route(&method, path),
        host: Some(host),
        method: &method,
        path,
    })?;
    let effect = name.effect.unwrap_or("-");
    Some(format!("{} {} {effect}", name.provider, name.operation))
}

#[test]
fn a_request_has_a_former_name_only_if_that_differs() {
    let mocks = mocks(true, &[]);
    for (request, expected) in [
        ("POST slack.com /api/chat.postMessage/", None),
        ("POST slack.com /no/route", None),
        ("POST api.stripe.com /v1/payouts", None),
        ("POST slack.com /api/chat.update", Some("slack others request")),
        ("POST slack.com /api/files.list", Some("slack others -")),
        ("GET slack.com /api/chat.postMessage", Some("slack get -")),
        ("POST hooks.slack.com /services/a", Some("hooks-slack-com post request")),
        ("POST a.supabase.co /rest/v1/token", Some("a-supabase-co post request")),
        ("PUT qdrant /collections/a", Some("qdrant put request")),
        ("POST api.x.ai /v1/images/edits", Some("openai post request")),
    ] {
        assert_eq!(former(&mocks, request).as_deref(), expected, "{request}");
    }
}

#[test]
fn a_host_has_no_former_name_without_the_catch_all() {
    assert_eq!(former(&mocks(false, &[]), "POST abc.supabase.co /rest/v1/a"), None);
}

#[test]
fn a_users_file_has_no_former_names_and_its_name_stays_its_own() {
    let files = [
        "name = 'slack'\nhosts = ['slack.com']\n[[routes]]\nrequest = 'POST /api/a'\noperation = 'a'\neffect = 'b'",
        "name = 'abc-supabase-co'\nhosts = ['db.example.com']",
    ];
    let mocks = mocks(true, &files);
    assert_eq!(former(&mocks, "POST slack.com /api/a"), None);
    let name = former(&mocks, "POST abc.supabase.co /rest/v1/a");
    assert_eq!(name.as_deref(), Some("abc-supabase-co-host post request"));
}

#[test]
fn every_released_name_can_still_be_used() {
    let providers = mocks(false, &[]).info();
    for released in RELEASED {
        let info = providers.iter().find(|info| info.name == released.name).unwrap();
        for route in released.routes {
            let operation = info.operation(route.operation);
            let is_known = route.effect.is_none_or(|effect| operation.effects.contains(&effect));
            assert!(is_known, "{} {}", released.name, route.operation);
        }
    }
}
