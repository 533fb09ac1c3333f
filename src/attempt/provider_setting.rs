//! The settings that providers declare, and their values.

use std::collections::BTreeMap;

use time::Duration;

/// A setting of a provider. Flag, variable, file key and help follow from it.
#[derive(Debug)]
pub struct ProviderSetting {
    /// The name. It begins with the provider's, or with what several providers share: `orders_require_key` is `--orders-require-key`.
    pub name: &'static str,
    /// The type of its value.
    pub kind: ProviderSettingKind,
    /// The sentence in `--help`, written for newcomers.
    pub help: &'static str,
}

/// The type of a provider's setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProviderSettingKind {
    /// On or off, by default off.
    Switch,
    /// A duration on the clock of a scope, by default zero.
    Time,
}

/// The values of all providers' settings, by name.
#[derive(Clone, Debug, Default)]
pub struct ProviderSettings {
    switches: BTreeMap<&'static str, bool>,
    times: BTreeMap<&'static str, Duration>,
}

impl ProviderSettings {
    /// Returns whether a switch is on.
    #[must_use]
    pub fn switch(&self, name: &str) -> bool {
        self.switches.get(name).copied().unwrap_or_default()
    }

    /// Returns a duration.
    #[must_use]
    pub fn time(&self, name: &str) -> Duration {
        self.times.get(name).copied().unwrap_or_default()
    }

    /// Returns the place of a switch's value.
    pub fn switch_mut(&mut self, name: &'static str) -> &mut bool {
        self.switches.entry(name).or_default()
    }

    /// Returns the place of a duration.
    pub fn time_mut(&mut self, name: &'static str) -> &mut Duration {
        self.times.entry(name).or_default()
    }
}
