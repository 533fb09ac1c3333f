"""What a file in fixtures/ says about a collection. README.md has an example."""

from dataclasses import dataclass, field

from messages import DELETE, GET, PATCH, POST, PUT

__all__ = ["DELETE", "GET", "PATCH", "POST", "PUT", "Collection", "Listing", "Pages", "Seed"]


@dataclass
class Seed:
    """Stands in for `create` where no route writes. The path is `collection/id`."""

    path: str
    fields: dict


@dataclass
class Pages:
    """How a client gets the next page: by one of `cursor`, `link`, `offset` and `number`."""

    size: str  # The parameter for the size of a page.
    cursor: str = None  # The parameter that takes the value at `next`, or without `next` the last id.
    next: object = None
    link: object = None  # Where the response has the next page's URL or path.
    offset: str = None  # The parameter for how many items to skip.
    number: str = None  # The parameter for the page's number, from `first`.
    first: int = 0
    more: object = None  # Where the response says whether there is more.


@dataclass
class Listing:
    operation: str
    request: object  # Lists all items that `create` writes.
    ids: object  # Where the response has their ids.
    # Parameter: (hit, near miss) for item 1, or a list of such pairs. Each is a value or a whole request.
    # A third element replaces `create`.
    filters: dict = field(default_factory=dict)
    pages: Pages = None


@dataclass
class Collection:
    name: str
    create: object
    id: object = "id"  # Where the response to `create` has the id.
    setup: object = None  # A function of the mock. It may return a dict of further placeholders.
    get: object = None
    got: object = None  # Where the response to `get` has the id, if not at `id`.
    not_found: object = 404  # A status, or {path: value}. None if the mock takes every id to exist.
    lists: list = field(default_factory=list)
    update: tuple = None  # (request, {path: value} that `get`, or else the first list, shows only afterwards)
    delete: object = None
    deleted: object = None  # What `get` gives after `delete`, if not `not_found`.
    upserts: dict = field(default_factory=dict)  # Operation: request.
    unique: dict = field(default_factory=dict)  # Field: a request in which this field does not depend on <n>.
