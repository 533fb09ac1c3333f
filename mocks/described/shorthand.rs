//! The shorthands of a provider file: `[templates]` with `include`, `like`, and a list in `request`. They are expanded before the file is
//! read, and every value keeps its position for errors.

use std::collections::BTreeMap;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::file::Mistake;

/// The deepest nesting of `include` and of `like`, which also ends a cycle.
const MAX_DEPTH: usize = 8;
/// The most bytes of a template with all that it includes.
const MAX_TEMPLATE: usize = 1 << 20;
/// The most `include` tags that one template expands. Empty templates would never reach the limit of bytes.
const MAX_INCLUDES: usize = 10_000;

pub(super) fn expand(file: &mut DeTable<'_>) -> Result<(), Mistake> {
    if let Some(templates) = file.remove("templates") {
        let templates = shared_templates(&templates)?;
        file.iter_mut()
            .try_for_each(|(_, value)| include_in(value, &templates))?;
    }
    let Some(DeValue::Array(routes)) = file.get_mut("routes").map(Spanned::get_mut) else {
        return Ok(());
    };
    let mut expanded = Vec::new();
    for (index, route) in routes.iter().enumerate() {
        let Some(own) = route.get_ref().as_table() else {
            expanded.push(route.clone());
            continue;
        };
        let whole = inherit(own, index, routes, 0)?;
        let tables = for_each_request(whole)?.into_iter();
        expanded.extend(tables.map(|table| Spanned::new(route.span(), DeValue::Table(table))));
    }
    *routes = expanded.into_iter().collect();
    Ok(())
}

fn shared_templates(table: &Spanned<DeValue<'_>>) -> Result<BTreeMap<String, String>, Mistake> {
    let wrong = |value: &Spanned<DeValue<'_>>| (value.span().start, "`templates` is a table of strings".to_owned());
    let all = table.get_ref().as_table().ok_or_else(|| wrong(table))?.iter();
    all.map(|(name, text)| {
        Ok((
            name.get_ref().to_string(),
            text.get_ref().as_str().ok_or_else(|| wrong(text))?.to_owned(),
        ))
    })
    .collect()
}

fn include_in(value: &mut Spanned<DeValue<'_>>, templates: &BTreeMap<String, String>) -> Result<(), Mistake> {
    let at = value.span().start;
    match value.get_mut() {
        DeValue::String(text) if text.contains("include") => {
            *text = included(text, templates, 0, &mut 0).map_err(|why| (at, why))?.into()
        }
        DeValue::Array(all) => all.iter_mut().try_for_each(|value| include_in(value, templates))?,
        DeValue::Table(all) => all.iter_mut().try_for_each(|(_, value)| include_in(value, templates))?,
        _ => {}
    }
    Ok(())
}

/// Replaces each `{% include "name" %}` by the text of that template. A `-` beside a `%` removes the spaces on its side, as in Jinja.
fn included(
    text: &str,
    templates: &BTreeMap<String, String>,
    depth: usize,
    count: &mut usize,
) -> Result<String, String> {
    let (mut whole, mut rest) = (String::new(), text);
    while let Some((before, (tag, after))) = rest
        .split_once("{%")
        .and_then(|(before, rest)| Some((before, rest.split_once("%}")?)))
    {
        let Some(name) = tag.trim_matches('-').trim().strip_prefix("include ") else {
            // Another tag can have an `include` inside.
            whole.extend([before, "{%"]);
            rest = &rest[before.len() + 2..];
            continue;
        };
        let name = name.trim().trim_matches(['"', '\'']);
        let names = || templates.keys().cloned().collect::<Vec<_>>().join(", ");
        let template = templates
            .get(name)
            .ok_or_else(|| format!("there is no template `{name}`; there are: {}", names()))?;
        if depth == MAX_DEPTH || whole.len() > MAX_TEMPLATE {
            return Err(format!(
                "the template `{name}` includes itself, or more than {MAX_DEPTH} levels or 1 MiB of others"
            ));
        }
        *count += 1;
        if *count > MAX_INCLUDES {
            return Err(format!("a template includes others more than {MAX_INCLUDES} times"));
        }
        whole.push_str(if tag.starts_with('-') {
            before.trim_end()
        } else {
            before
        });
        whole.push_str(&included(template, templates, depth + 1, count)?);
        rest = if tag.ends_with('-') { after.trim_start() } else { after };
    }
    Ok(whole + rest)
}

/// Returns a route with the settings that it lacks from the first other route whose operation its `like` names.
fn inherit<'i>(
    own: &DeTable<'i>,
    index: usize,
    all: &[Spanned<DeValue<'i>>],
    depth: usize,
) -> Result<DeTable<'i>, Mistake> {
    let mut whole = own.clone();
    let Some(like) = whole.remove("like") else {
        return Ok(whole);
    };
    let wanted = like.get_ref().as_str();
    let others = all.iter().enumerate().filter(|(at, _)| *at != index);
    let mut others = others.filter_map(|(at, route)| Some((at, route.get_ref().as_table()?)));
    let model = others.find(|(_, route)| {
        route
            .get("operation")
            .is_some_and(|name| name.get_ref().as_str() == wanted)
    });
    let Some((at, model)) = model.filter(|_| depth < MAX_DEPTH) else {
        return Err((
            like.span().start,
            "`like` names the `operation` of another route, which must not be like this one".to_owned(),
        ));
    };
    for (name, value) in inherit(model, at, all, depth + 1)? {
        if !["request", "when"].contains(&&**name.get_ref()) && !whole.contains_key(&name) {
            whole.insert(name, value);
        }
    }
    Ok(whole)
}

/// Returns one route for each element of `request`, if that is a list.
fn for_each_request(route: DeTable<'_>) -> Result<Vec<DeTable<'_>>, Mistake> {
    let Some((name, requests)) = route
        .get_key_value("request")
        .filter(|(_, value)| value.get_ref().is_array())
    else {
        return Ok(vec![route]);
    };
    let with_request = |request| {
        let mut one = route.clone();
        one.insert(name.clone(), request);
        one
    };
    let all: Vec<_> = requests
        .get_ref()
        .as_array()
        .into_iter()
        .flatten()
        .cloned()
        .map(with_request)
        .collect();
    match all.is_empty() {
        true => Err((
            requests.span().start,
            "`request` needs at least one method and path".to_owned(),
        )),
        false => Ok(all),
    }
}
