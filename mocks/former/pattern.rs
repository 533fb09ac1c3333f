//! The patterns of hosts and paths. A `*` stands for some text within one label or segment, and a leading `**` for any segments.

pub(super) fn is_host(pattern: &str, host: &str) -> bool {
    matches(pattern, host, '.')
}

pub(super) fn is_path(pattern: &str, path: &str) -> bool {
    matches(pattern, path, '/')
}

/// Returns whether a host of this pattern can be below a domain.
pub(super) fn is_below(pattern: &str, domain: &str) -> bool {
    let mut labels = pattern.rsplit('.');
    let ends_with_domain = domain
        .rsplit('.')
        .all(|label| labels.next().is_some_and(|pattern| matches_part(pattern, label)));
    ends_with_domain && labels.next().is_some()
}

fn matches(pattern: &str, text: &str, separator: char) -> bool {
    let mut parts = text.rsplit(separator);
    for pattern in pattern.rsplit(separator) {
        if pattern == "**" {
            return true;
        }
        if !parts.next().is_some_and(|part| matches_part(pattern, part)) {
            return false;
        }
    }
    parts.next().is_none()
}

fn matches_part(pattern: &str, part: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == part,
        Some((start, end)) => part.len() > start.len() + end.len() && part.starts_with(start) && part.ends_with(end),
    }
}
