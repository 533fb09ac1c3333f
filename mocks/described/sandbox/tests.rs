use std::sync::mpsc;
use std::time::Duration;

use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value, context};
use serde_json::json;

use super::Program;
use super::budget::as_one_request_within;

/// Does work without a time limit, so that the machine's speed does not decide which limit ends it.
fn as_one_request<R>(work: impl FnOnce() -> R) -> (R, Option<String>) {
    as_one_request_within(Duration::MAX, work)
}

fn values(body: &serde_json::Value) -> Value {
    context! { body }
}

fn render(source: &str, body: &serde_json::Value) -> String {
    let program = Program::template(source).unwrap();
    let (rendered, _) = as_one_request(|| program.render(AutoEscape::Json, &values(body)));
    rendered.unwrap_or_else(|error| panic!("{source}: {error}"))
}

/// Returns the limit that a template exceeds.
fn exceeded(source: &str) -> String {
    let program = Program::template(source).unwrap_or_else(|error| panic!("{source}: {error}"));
    let data = values(&json!({"n": 4_000_000_000_u64}));
    let (result, exceeded) = as_one_request(|| program.render_for_parsing(&data).map(|text| text.len()));
    assert!(result.is_err(), "{source}: {result:?}");
    exceeded.unwrap_or_else(|| panic!("{source}: {result:?}"))
}

/// Returns a template that replaces `ns.x` by an expression, many times over.
fn repeatedly(start: &str, next: &str) -> String {
    format!(
        "{{% set ns = namespace(x={start}) %}}{{% for _ in range(100000) %}}{{% set ns.x = {next} %}}{{% endfor %}}"
    )
}

#[test]
fn the_checks_change_no_result() {
    let body = json!({"n": 3, "text": "a b\nc", "list": [3, 1, 2], "rows": [{"k": "x", "v": 1}, {"k": "x", "v": 2}]});
    let mut plain = Environment::new();
    plain.set_undefined_behavior(UndefinedBehavior::Chainable);
    for source in [
        "{{ 2 * 3 + 1 }} {{ 7 // 2 * 3 }} {{ 2 ** 3 * -2 }} {{ 1.5*body.n }} {{ 'é*' * 2 ~ 1 }} {{ 2 * [1] + body.list }} * {# * #}",
        "{% for x in body.list if x > 1 %}{{ loop.index }}{{ loop.cycle('a', 'b') }}{% else %}none{% endfor %}",
        "{% for x in body.absent %}{{ x }}{% else %}{{ body.a.b or 1 and (2 if body.n < 1) }}{% endfor %}",
        "{% for x in [[1, [2]], 3] recursive %}{% if x is sequence %}({{ loop(x) }}{{ loop(x) | length }}){% else %}{{ x }}{% endif %}{% endfor %}",
        "{% set ns = namespace(sum=0) %}{% for x in body.list %}{% set ns.sum = ns.sum + x %}{% endfor %}{{ ns.sum }} {{ ns }}",
        "{% set a, b = body.list[1:] %}{% set c %}{{ a }}!{% endset %}{% filter upper %}x{{ c }}{{ b }}{% endfilter %}",
        "{{ body.text | replace(*['a', 'bb']) }} {{ range(1, *[4]) | list }} {{ dict(a=1, **{'b': body.n}) }}",
        "{{ body.rows | map(attribute='v') | map('string') | join('-') }} {{ body.rows | map('tojson', 1) | first }}",
        "{{ (body.rows | groupby('k') | first).grouper }} {{ body.list | batch(2, 0) }} {{ body.list | zip('ab') | list }}",
        "{{ {'b': body.n, 'a': [body.n]} | items | reverse | list }} {{ [body.n] == [3] }} {{ {'a': body.n} in [{'a': 3}] }} {{ [body.n] ~ '' }}",
        "{{ '%05d of 20300101120000' | format(body.n) }} {{ body.text | indent(2) }} {{ body.text | split | last }}",
    ] {
        let expected = plain.render_named_str("plain.json", source, values(&body)).unwrap();
        assert_eq!(render(source, &body), expected, "{source}");
    }
}

#[test]
fn an_error_names_its_line() {
    for source in ["a\n{{ 2 * 3 }}\n{{ body + 1 }}", "a\n\n{{ 1 | invented }}"] {
        let result = Program::template(source)
            .unwrap()
            .render(AutoEscape::None, &values(&json!({})));
        assert_eq!(result.unwrap_err().line(), Some(3), "{source}");
    }
}

#[test]
fn no_single_operation_exhausts_memory() {
    for expression in [
        "([1] * body.n) | list",
        "body.n * [[1]]",
        "[] * 4000000000000000000",
        "'a' * body.n",
        "2 in [1] * 4000000000",
        "([1] * 4000000000) ~ ''",
        "'a' | indent(body.n)",
        "'a' | indent(width=body.n)",
        "[1] | batch(body.n, 0)",
        "[1] | slice(body.n)",
        "[1] | slice(*[body.n])",
        "[[1]] | map('batch', body.n)",
        "[1] | tojson(indent=body.n)",
        "'%4000000000d' | format(1)",
        "'%(a)-4000000000s' | format(a=1)",
        "('%(a)s' * 1000) | format(a='a' * 1000000)",
        "('a' * 1000) | replace('a', 'b' * 1000000)",
        "('a' * 1000) | replace('', 'b' * 1000000)",
        "range(1000) | join('b' * 1000000)",
        "range(1000) | map('indent', 100000, true)",
        "('a' * 10000000) | list",
        "range(*('a' * 10000000))",
        "fromjson('[' ~ '[],' * 1000000 ~ '0]')",
    ] {
        let why = exceeded(&format!("{{{{ {expression} }}}}"));
        assert!(why.ends_with("needs more than 64 MiB of memory"), "{why}");
    }
}

#[test]
fn no_sequence_of_operations_exhausts_memory() {
    let variables: String = (0..100).map(|n| format!("{{% set a{n} = 'a' * 9000000 %}}")).collect();
    for source in [
        repeatedly("'a'", "ns.x ~ ns.x"),
        repeatedly("'a'", "ns.x + ns.x"),
        repeatedly("'a'", "[ns.x, ns.x] | join"),
        repeatedly("['a' * 1000]", "ns.x + ns.x"),
        repeatedly("['a' * 1000]", "ns.x | chain(ns.x)"),
        repeatedly("1", "[ns.x, ns.x]"),
        repeatedly("1", "dict(a=ns.x, b=ns.x)"),
        repeatedly("[]", "ns.x + ['a' * 1000000]"),
        variables,
        "{% for _ in range(100000) %}TEXT{% endfor %}".replace("TEXT", &"a".repeat(10_000)),
        "{% set unused %}{% for _ in range(100000) %}{{ ('a' * 100000) | safe }}{% endfor %}{% endset %}".to_owned(),
        "{% for _ in [1] recursive %}{% set held = 'a' * 9000000 %}{{ loop([1]) }}{% endfor %}".to_owned(),
        // A short text, but large values.
        "[{{ ('[],' * 1000000) | safe }}0]".to_owned(),
    ] {
        let why = exceeded(&source);
        assert!(why.ends_with("needs more than 64 MiB of memory"), "{why}");
    }
}

#[test]
fn no_template_runs_for_ever() {
    let loops = "{% for a in range(10000) %}".repeat(3) + &"{% endfor %}".repeat(3);
    assert!(exceeded(&loops).contains("loops more than"));
    assert!(exceeded("{{ range(100000) | select('in', range(100000)) }}").contains("compares more than"));
}

#[test]
fn a_request_ends_when_its_time_is_up() {
    let expression = Program::expression("1").unwrap();
    let (result, exceeded) = as_one_request_within(Duration::ZERO, || expression.evaluate(&Value::UNDEFINED));
    assert!(result.is_err());
    assert_eq!(exceeded.unwrap(), "`1` takes more than 0 seconds");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn other_tasks_run_beside_a_slow_request() {
    let slow = tokio::spawn(async {
        let (sender, other_task) = mpsc::channel();
        tokio::spawn(async move { sender.send(()) });
        let expression = Program::expression("1").unwrap();
        super::as_one_request(
            || while other_task.try_recv().is_err() && expression.evaluate(&Value::UNDEFINED).is_ok() {},
        )
    });
    assert_eq!(slow.await.unwrap().1, None, "the other task ended it, and no limit");
}

#[test]
fn no_template_overflows_the_stack() {
    for next in ["[ns.x]", "{'a': ns.x}", "ns.x | batch(1)", "ns.x | zip"] {
        assert!(
            exceeded(&repeatedly("[1]", next)).ends_with("256 levels deep"),
            "{next}"
        );
    }
    for next in ["ns", "[ns]", "namespace(inner=ns)"] {
        assert!(exceeded(&repeatedly("1", next)).contains("a namespace"), "{next}");
    }
    assert_eq!(
        render(&(repeatedly("[1]", "ns.x[:1]") + "{{ ns.x }}"), &json!({})),
        "[1]"
    );
    let endless = Program::template("{% for _ in [1] recursive %}{{ loop([1]) }}{% endfor %}").unwrap();
    assert!(endless.render(AutoEscape::None, &Value::UNDEFINED).is_err());

    for (start, link, end) in [
        ("{{ ", "not ", "1 }}"),
        ("{{ ", "- ", "1 }}"),
        ("{{ body", " ~ body", " }}"),
        ("{{ 1", " | abs", " }}"),
        ("{{ body", ".a", " }}"),
        ("{{ ", "1 if body else ", "2 }}"),
        ("{% if 0 %}", "{% elif 0 %}", "{% endif %}"),
    ] {
        let chain = |length: usize| [start, &link.repeat(length), end].concat();
        let variables = Program::template(&chain(390)).unwrap().variables(true);
        assert!(variables.iter().all(|name| name.starts_with("body")), "{variables:?}");
        let error = Program::template(&chain(100_000)).unwrap_err();
        assert!(error.to_string().contains("more than 400 operators"), "{error}");
    }
}

#[test]
fn the_runs_of_a_request_share_its_memory_and_the_next_request_starts_afresh() {
    let expression = Program::expression("'a' * 10000000").unwrap();
    let succeeds = || expression.evaluate(&Value::UNDEFINED).is_ok();
    let (successes, exceeded) = as_one_request(|| (0..100).filter(|_| succeeds()).count());
    assert_eq!(successes, 5);
    assert_eq!(exceeded.unwrap(), "`'a' * 10000000` needs more than 64 MiB of memory");
    assert!((0..10).all(|_| succeeds()));
}

#[test]
fn large_data_gets_a_larger_budget() {
    let copies = "{% autoescape false %}{% for _ in range(10) %}{{ body.text }}{% endfor %}{% endautoescape %}";
    assert_eq!(render(copies, &json!({"text": "a".repeat(10 << 20)})).len(), 100 << 20);
}

#[test]
fn a_loop_can_collect_a_long_list_and_a_long_text() {
    let rows: Vec<_> = (0..3_000).map(|n| json!({"n": n, "text": "a".repeat(50)})).collect();
    let collect = "{% set ns = namespace(rows=[], text='') %}{% for row in body %}\
        {% set ns.rows = (ns.rows + [row]) | list %}{% set ns.text = ns.text ~ row.text %}\
        {% endfor %}{{ ns.rows | length }} {{ ns.text | length }}";
    assert_eq!(render(collect, &rows.into()), "3000 150000");
}
