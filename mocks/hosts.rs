//! Which provider mocks a host. Every request asks, so exact names are looked up and not compared one by one.

use foldhash::HashMap;

/// The hosts of the providers, each with the index of its provider.
#[derive(Debug, Default)]
pub(super) struct HostIndex {
    exact: HashMap<&'static str, Vec<usize>>,
    /// What stands before and after a `*`, which stands for any part between two dots.
    wildcards: Vec<(&'static str, &'static str, usize)>,
}

impl HostIndex {
    /// Takes the hosts of each provider, in lower case.
    pub(super) fn new(providers: impl Iterator<Item = &'static [&'static str]>) -> Self {
        let mut all = Self::default();
        for (index, hosts) in providers.enumerate() {
            for host in hosts {
                match host.split_once('*') {
                    None => all.exact.entry(host).or_default().push(index),
                    Some((begin, end)) => all.wildcards.push((begin, end, index)),
                }
            }
        }
        all
    }

    /// Returns the lowest index of an active provider of this host.
    pub(super) fn first(&self, host: &str, is_active: impl Fn(usize) -> bool) -> Option<usize> {
        let host = host.to_ascii_lowercase();
        let exact = self.exact.get(host.as_str()).into_iter().flatten().copied();
        let wildcards = self.wildcards.iter().filter_map(|(begin, end, index)| {
            let middle = host.strip_suffix(end)?.strip_prefix(begin)?;
            (!middle.is_empty() && !middle.contains('.')).then_some(*index)
        });
        exact.chain(wildcards).filter(|index| is_active(*index)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_active_provider_wins_whether_its_host_is_exact_or_a_wildcard() {
        let providers: [&[&str]; 4] = [&["*.a.test"], &["x.a.test", "x.b.test"], &["x.*.test"], &["x.b.test"]];
        let hosts = HostIndex::new(providers.into_iter());
        let first = |host, from| hosts.first(host, |index| index >= from);
        assert_eq!(
            [0, 1, 2, 3].map(|from| first("X.a.test", from)),
            [Some(0), Some(1), Some(2), None]
        );
        assert_eq!(
            [0, 2, 3].map(|from| first("x.b.test", from)),
            [Some(1), Some(2), Some(3)]
        );
        for other in ["a.test", ".a.test", "y.x.a.test", "x.test", "x..test", "localhost"] {
            assert_eq!(first(other, 0), None, "{other}");
        }
    }
}
