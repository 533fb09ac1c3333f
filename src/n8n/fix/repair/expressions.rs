//! Writes and rewrites the parts of n8n's expressions that name a node.

use crate::n8n::model::{NODE_ACCESSORS, Step};

/// Returns the expression for a node, with any name.
pub(super) fn reference(name: &str) -> String {
    format!("$({})", literal(name))
}

/// Returns a text as JavaScript that cannot end the expression around it.
pub(super) fn literal(text: &str) -> String {
    let escaped = text
        .replace('\\', "\\\\")
        .replace('\'', "\\'")
        .replace('\n', "\\n")
        .replace('\r', "\\r");
    format!("'{}'", escaped.replace("}}", "}\\x7d"))
}

/// Writes a path as JavaScript. With `may_lack`, it gives nothing in place of an error if a part is missing.
pub(super) fn accessor(path: &[Step], may_lack: bool) -> String {
    let is_plain =
        |name: &str| name.starts_with(char::is_alphabetic) && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    let step = |(at, step): (usize, &Step)| {
        let mark = if may_lack && at > 0 { "?." } else { "" };
        match step {
            Step::Field(name) if is_plain(name) => format!("{}.{name}", mark.trim_end_matches('.')),
            Step::Field(name) => format!("{mark}[{}]", literal(name)),
            Step::Element => format!("{mark}[0]"),
        }
    };
    path.iter().enumerate().map(step).collect()
}

/// Guards an expression that fails if a node has not run, or if an item is not paired.
pub(super) fn or_null(expression: &str) -> String {
    format!("(() => {{ try {{ return {expression}; }} catch (error) {{ return null; }} }})()")
}

/// Lets an expression or a script read the items of another node in the place of one. Its parameters are still read where they are.
pub(super) fn with_reference(text: &str, old: &str, new: &str) -> String {
    let mut text = text.to_owned();
    for start in NODE_ACCESSORS.into_iter().chain(["_("]) {
        for (quote, space) in ['\'', '"', '`']
            .into_iter()
            .flat_map(|quote| [(quote, ""), (quote, " ")])
        {
            let name = old.replace('\\', "\\\\").replace(quote, &format!("\\{quote}"));
            text = text.replace(
                &format!("{start}{space}{quote}{name}{quote}"),
                &format!("{start}{space}{}", literal(new)),
            );
        }
    }
    let text = text.replace(&format!("$node.{old}."), &format!("$node[{}].", literal(new)));
    let ends = [")", " )", "]", " ]"].into_iter();
    let reads = ends.flat_map(|end| [".param", "?.param", "['param", "[\"param"].map(|read| format!("{end}{read}")));
    reads.fold(text, |text, read| {
        text.replace(&(literal(new) + &read), &(literal(old) + &read))
    })
}

/// Puts an item in the place of each `$node[…]` that reads a node's item by position. One behind `$item(0).` has its own.
pub(super) fn with_item(text: &str, node: &str, item: &str) -> String {
    let forms = [
        format!("$node[{}]", literal(node)),
        format!("$node[{}]", serde_json::Value::from(node)),
        format!("$node.{node}"),
    ];
    let parts = [".json", ".binary", "[\"json\"]", "['json']"];
    let all = forms
        .iter()
        .flat_map(|form| parts.map(|part| (format!("{form}{part}"), format!("{item}{part}"))));
    all.fold(text.to_owned(), |text, (old, new)| {
        let text = text.replace(&format!("$item($itemIndex).{old}"), &new);
        let own = format!(").{old}");
        let others: Vec<_> = text.split(&own).map(|part| part.replace(&old, &new)).collect();
        others.join(&own)
    })
}

#[cfg(test)]
mod tests {
    use super::{literal, with_item, with_reference};

    #[test]
    fn each_way_to_name_a_node_is_replaced_and_no_longer_name() {
        let text = r#"$('Mail').item + $("Mail").all() + $node["Mail"].json + $node.Mail.json + $items('Mail', 0) + $('Mail 2') + 'Mail'"#;
        let wanted = "$('New').item + $('New').all() + $node['New'].json + $node['New'].json + $items('New', 0) + $('Mail 2') + 'Mail'";
        assert_eq!(with_reference(text, "Mail", "New"), wanted);
        assert_eq!(
            with_reference(r"$('Ann\'s').item", "Ann's", "Record Ann's"),
            r"$('Record Ann\'s').item"
        );
    }

    #[test]
    fn parameters_are_still_read_from_the_node_itself() {
        let text = r#"$("Mail").params.to + $node['Mail']["parameter"].to + $node.Mail.parameter + $('Mail').item.json.params"#;
        let wanted = r#"$('Mail').params.to + $node['Mail']["parameter"].to + $node['Mail'].parameter + $('New').item.json.params"#;
        assert_eq!(with_reference(text, "Mail", "New"), wanted);
    }

    #[test]
    fn only_an_item_by_position_is_replaced() {
        let text = r#"$node["Rows"].json.a + $node.Rows.binary + $node['Rows'].runIndex + $item(0).$node['Rows'].json"#;
        assert_eq!(
            with_item(text, "Rows", "it"),
            "it.json.a + it.binary + $node['Rows'].runIndex + $item(0).$node['Rows'].json"
        );
        assert_eq!(
            with_item("$item($itemIndex).$node['Rows'].json", "Rows", "it"),
            "it.json"
        );
    }

    #[test]
    fn a_name_stays_text_in_an_expression() {
        assert_eq!(literal("a'}} \\\n"), r"'a\'}\x7d \\\n'");
    }
}
