//! The comparison in `tests/providers/stripe/oracle` has to cover every kind of object.

use super::super::objects::ResourceKind;
use super::super::routes::rows;

/// The script with a recipe for each object to compare.
const RECIPES: &str = include_str!("../../../tests/providers/stripe/oracle/objects.py");

/// Kinds without a recipe, with the reason.
const NONE: [(ResourceKind, &str); 3] = [
    (ResourceKind::Breakdown, "a hash inside a session, without `object`"),
    (
        ResourceKind::Deleted,
        "it has the name of what it was: `customer.deleted`",
    ),
    (ResourceKind::Secret, "a hash inside an invoice, without `object`"),
];

#[test]
fn the_oracle_makes_an_object_of_every_kind() {
    for kind in ResourceKind::ALL {
        let object = kind.object();
        // As a single object, in a list, in a certain state, or at a path without an id.
        let ways = [
            format!("\n    \"{object}\": "),
            format!("\n    \"{object}."),
            format!("\"/v1/{object}\""),
        ];
        let made = ways.iter().any(|pipeline| RECIPES.contains(pipeline));
        let none = NONE.iter().any(|(exempt, _)| exempt == kind);
        assert_ne!(
            made, none,
            "{kind:?}: `{object}` has no recipe in tests/providers/stripe/oracle/objects.py, or is exempt and has one"
        );
    }
}

#[test]
fn the_oracle_deletes_one_of_every_kind_that_can_be_deleted() {
    for route in rows().filter(|route| route.name.ends_with(".delete")) {
        let recipe = format!("\n    \"{}.deleted\": ", route.shows.object());
        assert!(
            RECIPES.contains(&recipe),
            "{}: there is no `{}`",
            route.name,
            recipe.trim()
        );
    }
}
