//! The sums by which two changes are compared.

use std::collections::BTreeMap;
use std::fmt;

use super::change::{Edit, Field, Measure};
use super::value::HOUR;
use crate::drill::observed::STATE_TABLE;
use crate::faults::WildcardPattern;

/// A shorter shift can be the time between two runs.
const MIN_SHIFT: f64 = 20.0;

/// What a run has done to one field, by one measure.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Total {
    /// Rises and falls are summed separately, so that moving money between two rows does not cancel out.
    pub(crate) rise: f64,
    pub(crate) fall: f64,
    /// How often each value was set.
    pub(crate) values: BTreeMap<String, usize>,
}

pub(super) type Totals = BTreeMap<(Field, Measure), Total>;

pub(super) fn totals(edits: &[Edit]) -> Totals {
    let mut totals = Totals::new();
    for edit in edits {
        let total = totals.entry((edit.field.clone(), edit.measure)).or_default();
        match edit.measure {
            Measure::Value => *total.values.entry(edit.value.clone()).or_default() += 1,
            _ if edit.amount > 0.0 => total.rise += edit.amount,
            _ => total.fall -= edit.amount,
        }
    }
    totals.retain(|(_, measure), total| *measure != Measure::Shift || total.rise.max(total.fall) >= MIN_SHIFT);
    totals
}

impl Measure {
    /// Returns whether two amounts are the same. Floats are rounded, and months differ in length.
    pub(super) fn is_near(self, one: f64, other: f64) -> bool {
        let larger = one.abs().max(other.abs());
        let tolerance = match self {
            Self::Time => HOUR.min(larger / 4.0).max(larger / 10.0),
            Self::Number | Self::Shift => larger / 10_000.0,
            Self::Count | Self::Value => 0.0,
        };
        (one - other).abs() <= tolerance
    }
}

impl Total {
    pub(super) fn equals(&self, other: &Self, measure: Measure) -> bool {
        measure.is_near(self.rise, other.rise) && measure.is_near(self.fall, other.fall) && self.values == other.values
    }

    /// Returns how many times as far as the baseline's it has gone in the same direction, if that is further.
    pub(crate) fn excess(&self, baseline: &Self, measure: Measure) -> Option<f64> {
        let pairs = [(self.rise, baseline.rise), (self.fall, baseline.fall)].into_iter();
        let further = pairs.filter(|(own, usual)| *usual > 0.0 && own > usual && !measure.is_near(*own, *usual));
        further.map(|(own, usual)| own / usual).reduce(f64::max)
    }

    /// Returns whether a part of the baseline's change is missing from it.
    pub(super) fn lacks_part_of(&self, baseline: &Self, measure: Measure) -> bool {
        let pairs = [(self.rise, baseline.rise), (self.fall, baseline.fall)];
        pairs
            .iter()
            .any(|(own, usual)| own < usual && !measure.is_near(*own, *usual))
            || baseline.values_beyond(self).next().is_some()
    }

    /// Iterates over the values that it has set more often than another change.
    pub(crate) fn values_beyond<'t>(&'t self, other: &'t Self) -> impl Iterator<Item = &'t str> {
        let more = self
            .values
            .iter()
            .filter(|(value, count)| other.values.get(*value) < Some(count));
        more.map(|(value, _)| value.as_str())
    }
}

impl Field {
    /// Returns the table as a whole.
    pub(crate) fn rows(table: &str) -> Self {
        Self {
            table: table.to_owned(),
            column: String::new(),
        }
    }

    /// Returns whether it is another field, or a part of that.
    pub(super) fn is_within(&self, outer: &Self) -> bool {
        self.table == outer.table && (outer.column.is_empty() || is_within(&self.column, &outer.column))
    }

    /// Returns whether a name of the user's is about it or about what it is a part of. The name may have wildcards.
    pub(super) fn is_named_by(&self, name: &str) -> bool {
        let own = self.to_string();
        is_within(&own, name) || (name.contains('*') && WildcardPattern::new(name.to_owned()).matches(&own))
    }
}

fn is_within(path: &str, outer: &str) -> bool {
    (path.strip_prefix(outer)).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.table == STATE_TABLE {
            "state"
        } else {
            &self.table
        })?;
        match self.column.as_str() {
            "" => Ok(()),
            column => write!(f, ".{column}"),
        }
    }
}
