//! The time between two ticks of a schedule.

use std::time::Duration;

use chrono::{NaiveDate, NaiveTime};
use croner::Cron;
use serde_json::Value;

use super::{Node, list, text};

const DAY: u64 = 86_400;

/// Returns how long a job that fails at one tick may wait for the next. Of several rules, the most frequent counts.
pub(crate) fn longest_interval(trigger: &Node) -> Option<Duration> {
    let parameters = trigger.parameters();
    let seconds = match trigger.short_type() {
        "scheduleTrigger" if parameters["rule"]["interval"].is_null() => Some(DAY),
        "scheduleTrigger" => list(&parameters["rule"]["interval"]).filter_map(of_rule).min(),
        "cron" => list(&parameters["triggerTimes"]["item"])
            .filter_map(of_trigger_time)
            .min(),
        "interval" => times(
            &parameters["interval"],
            1,
            parameters["unit"].as_str().unwrap_or("seconds"),
        ),
        _ => None,
    };
    seconds.map(|seconds| Duration::from_secs(seconds.min(365 * DAY)))
}

/// Reads a rule of the Schedule Trigger, whose file leaves out the default values.
fn of_rule(rule: &Value) -> Option<u64> {
    let unit = rule["field"].as_str().unwrap_or("days");
    let count = &rule[format!("{unit}Interval")];
    let days: Vec<_> = list(&rule["triggerAtDay"]).map(text).collect();
    match unit {
        "cronExpression" => of_cron(rule["expression"].as_str()?),
        "weeks" if days.len() > 1 && count.as_u64().unwrap_or(1) == 1 => {
            of_cron(&format!("0 0 * * {}", days.join(",")))
        }
        "seconds" => times(count, 30, unit),
        "minutes" => times(count, 5, unit),
        _ => times(count, 1, unit),
    }
}

/// Reads a time of the older Cron node.
fn of_trigger_time(time: &Value) -> Option<u64> {
    let unit = match time["mode"].as_str().unwrap_or("everyDay") {
        "custom" => return of_cron(time["cronExpression"].as_str().unwrap_or("* * * * * *")),
        "everyX" => return times(&time["value"], 2, time["unit"].as_str().unwrap_or("hours")),
        "everyMinute" => "minutes",
        "everyHour" => "hours",
        "everyDay" => "days",
        "everyWeek" => "weeks",
        "everyMonth" => "months",
        _ => return None,
    };
    times(&Value::Null, 1, unit)
}

/// Returns the seconds of so many units. A count that is an expression is not known.
fn times(count: &Value, default: u64, unit: &str) -> Option<u64> {
    let seconds = match unit {
        "seconds" => 1,
        "minutes" => 60,
        "hours" => 3600,
        "days" => DAY,
        "weeks" => 7 * DAY,
        "months" => 31 * DAY,
        _ => return None,
    };
    let count = if count.is_null() {
        default
    } else {
        text(count).parse().ok()?
    };
    count.checked_mul(seconds)
}

/// Returns the longest gap of a cron expression that has a midnight of one month in it, such as a weekend.
fn of_cron(expression: &str) -> Option<u64> {
    let cron: Cron = expression.parse().ok()?;
    let gap = |day: u32| {
        let midnight = NaiveDate::from_ymd_opt(2027, 1, day)?.and_time(NaiveTime::MIN);
        let before = cron.find_previous_occurrence(&midnight, true).ok()?;
        let after = cron.find_next_occurrence(&midnight, false).ok()?;
        u64::try_from((after - before).num_seconds()).ok()
    };
    (1..=31).filter_map(gap).max()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{DAY, Node, longest_interval};

    #[test]
    fn a_schedule_has_the_longest_time_between_two_of_its_ticks() {
        let cron = |expression: &str| json!([{"field": "cronExpression", "expression": expression}]);
        for (rules, seconds) in [
            (json!([{}]), Some(DAY)),
            (json!([{"field": "minutes"}]), Some(300)),
            (
                json!([{"field": "weeks"}, {"field": "hours", "hoursInterval": 6}]),
                Some(6 * 3600),
            ),
            (json!([{"field": "weeks", "triggerAtDay": [1, 4]}]), Some(4 * DAY)),
            (json!([{"field": "hours", "hoursInterval": "={{ $vars.hours }}"}]), None),
            (cron("*/10 * * * *"), Some(600)),
            (cron("0 0 9 * * MON-FRI"), Some(3 * DAY)),
            (cron("whenever"), None),
        ] {
            let node = json!({"type": "n8n-nodes-base.scheduleTrigger", "parameters": {"rule": {"interval": rules}}});
            assert_eq!(
                longest_interval(&Node::new(node)).map(|time| time.as_secs()),
                seconds,
                "{rules}"
            );
        }
        let old =
            json!({"type": "n8n-nodes-base.cron", "parameters": {"triggerTimes": {"item": [{"mode": "everyWeek"}]}}});
        assert_eq!(
            longest_interval(&Node::new(old)).map(|time| time.as_secs()),
            Some(7 * DAY)
        );
    }
}
