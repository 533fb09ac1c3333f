//! `expand[]`: replaces ids by their objects. Paths are checked before the operation runs.

use super::error::{StripeError, StripeResult};
use super::objects::{Expanded, LinkTarget, ListPage, ObjectVersion, RenderedObject, ResourceKind};
use super::params::Params;
use super::routes::StripeRoute;
use super::search::TOTAL;
use super::versions::{self, ApiVersion};
use crate::store::Tx;

/// The largest number of levels in a path, without `data`.
const MAX_LEVELS: usize = 4;

/// A path from an object to another: the names of its links.
pub(crate) type ExpandPath = Vec<&'static str>;
/// The paths that begin at one object.
pub(crate) type Paths<'p> = [&'p [&'static str]];

/// Parses the paths of a request, for the objects that its response shows.
pub(crate) fn read(params: &Params<'_>, route: &StripeRoute, version: ApiVersion<'_>) -> StripeResult<Vec<ExpandPath>> {
    let paths = params.list("expand")?.into_iter();
    let of_objects = paths.filter(|path| !(route.searches() && *path == TOTAL));
    of_objects.map(|path| check(path, route, version)).collect()
}

/// Finds the link at the beginning of a path. Returns its name, its target and the rest of the path.
fn link<'p>(kind: ResourceKind, path: &'p str, version: ApiVersion<'_>) -> Option<(&'static str, LinkTarget, &'p str)> {
    let mut links = versions::links(kind, version).chain(kind.links().iter().copied());
    links.find_map(|(name, target)| {
        let rest = path.strip_prefix(name)?;
        let rest = match rest.strip_prefix('.') {
            Some(rest) if !rest.is_empty() => rest,
            _ if rest.is_empty() => rest,
            _ => return None,
        };
        Some((name, target, rest))
    })
}

fn check(path: &str, route: &StripeRoute, version: ApiVersion<'_>) -> StripeResult<ExpandPath> {
    let shown: String = path.chars().take(200).collect();
    let refuse = |hint: String| {
        let message = format!("This property cannot be expanded ({shown}).{hint}");
        Err(StripeError::invalid(message).param("expand"))
    };
    let inner = if route.list {
        path.strip_prefix("data.")
    } else {
        Some(path)
    };
    let Some(inner) = inner else {
        let known = link(route.shows, path, version);
        return refuse(known.map_or(String::new(), |_| {
            format!(" You may want to try expanding 'data.{shown}' instead.")
        }));
    };
    let (mut kinds, mut links, mut rest) = (vec![route.shows], ExpandPath::new(), inner);
    loop {
        let Some((field, target, below)) = kinds.iter().find_map(|kind| link(*kind, rest, version)) else {
            return refuse(String::new());
        };
        links.push(field);
        rest = below;
        kinds = match target {
            LinkTarget::Nothing => return Ok(links),
            LinkTarget::Included => Vec::new(),
            LinkTarget::One(kind) | LinkTarget::Each(kind) => vec![kind],
            LinkTarget::OneOf(kinds) => kinds.to_vec(),
            LinkTarget::Many(kind) => {
                rest = match below.strip_prefix("data.") {
                    Some(below) => below,
                    None if below.is_empty() || below == "data" => "",
                    None => return refuse(String::new()),
                };
                vec![kind]
            }
        };
        if rest.is_empty() {
            break;
        }
    }
    if links.len() > MAX_LEVELS {
        let message = format!("You cannot expand more than {MAX_LEVELS} levels of a property. Property: {shown}");
        return Err(StripeError::invalid(message).param("expand"));
    }
    Ok(links)
}

/// Returns how the paths go on below a field; `None` if no path leads through it.
pub(crate) fn below<'p>(paths: &Paths<'p>, field: &str) -> Option<Vec<&'p [&'static str]>> {
    let through = paths.iter().filter_map(|path| path.split_first());
    let mut rests = through
        .filter(|(first, _)| **first == field)
        .map(|(_, rest)| rest)
        .peekable();
    rests.peek()?;
    Some(rests.filter(|rest| !rest.is_empty()).collect())
}

/// Loads the objects to which the paths lead, and those that are always shown inside.
pub(crate) fn expand(tx: &Tx<'_>, thing: ObjectVersion, paths: &Paths<'_>, version: ApiVersion<'_>) -> RenderedObject {
    let mut expanded: Vec<(&'static str, Expanded)> = Vec::new();
    for (field, target) in thing.kind().links() {
        let is_inside = thing.kind().inside().contains(field);
        let Some(deeper) = below(paths, field).or_else(|| is_inside.then(Vec::new)) else {
            continue;
        };
        let one = |kinds: &[ResourceKind]| {
            let id = thing.reference(field)?;
            let found = kinds.iter().find_map(|kind| kind.find(tx, &id))?;
            Some(Expanded::One(expand(tx, found, &deeper, version)))
        };
        let found = match target {
            LinkTarget::Nothing => None,
            LinkTarget::Included => Some(Expanded::Each(Vec::new())),
            LinkTarget::One(kind) => one(&[*kind]),
            LinkTarget::OneOf(kinds) => one(kinds),
            LinkTarget::Each(kind) => {
                let ids = thing.members(tx, field);
                let each = ids.iter().filter_map(|id| kind.find(tx, id));
                Some(Expanded::Each(
                    each.map(|found| expand(tx, found, &deeper, version)).collect(),
                ))
            }
            LinkTarget::Many(kind) => {
                let ids = thing.members(tx, field);
                let members = ids.iter().filter_map(|id| kind.find(tx, id));
                let url = thing.members_url(field);
                Some(first_page(tx, url, members, ids.len(), &deeper, version))
            }
        };
        expanded.extend(found.map(|found| (*field, found)));
    }
    let rendered = RenderedObject {
        thing,
        expanded: (!expanded.is_empty()).then(|| expanded.into_boxed_slice()),
    };
    versions::with_older_fields(tx, rendered, paths, version)
}

/// Renders an object with those that are always shown inside.
pub(crate) fn shown(tx: &Tx<'_>, thing: impl Into<ObjectVersion>) -> RenderedObject {
    expand(tx, thing.into(), &[], ApiVersion::CURRENT)
}

/// Returns the first page of a list inside an object.
pub(crate) fn first_page(
    tx: &Tx<'_>,
    url: String,
    members: impl Iterator<Item = ObjectVersion>,
    total: usize,
    paths: &Paths<'_>,
    version: ApiVersion<'_>,
) -> Expanded {
    const FIRST_PAGE: usize = 10;
    let data = members.take(FIRST_PAGE).map(|found| expand(tx, found, paths, version));
    Expanded::Many(ListPage {
        url: url.into(),
        has_more: total > FIRST_PAGE,
        data: data.collect(),
        total_count: Some(total),
        search: None,
    })
}
