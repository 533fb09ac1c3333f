"""The one contract that every collection meets."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import is_dataclass, replace
from functools import partial

from fixture import Seed
from harness import Mock, same
from messages import Request

PLACEHOLDER = re.compile(r"<([a-z_][\w.]*)>")
RACERS = 8
PAGED_ITEMS, PAGE_SIZE = 5, 2


def fill(template, values):
    """Replaces the known placeholders. One that is a whole string keeps the type of its value."""

    def value(found):
        name = found[1]
        return values["made"][name.removeprefix("made.")] if name.startswith("made.") else values.get(name, found[0])

    if callable(template):
        return template(values)
    if isinstance(template, str):
        whole = PLACEHOLDER.fullmatch(template)
        return value(whole) if whole else PLACEHOLDER.sub(lambda found: str(value(found)), template)
    if isinstance(template, dict):
        return {fill(name, values): fill(inner, values) for name, inner in template.items()}
    if isinstance(template, list):
        return [fill(inner, values) for inner in template]
    return replace(template, **fill(vars(template), values)) if is_dataclass(template) else template


def shows(response, expected):
    if isinstance(expected, int):
        return response.status == expected
    return all(response.get(path) == value for path, value in expected.items())


class Trial:
    """A fixture in a scope of its own."""

    def __init__(self, mock, fixture):
        self.mock, self.fixture = mock, fixture
        given = fixture.setup and fixture.setup(mock)
        self.values = {"n": 1, "ids": []} | (given if isinstance(given, dict) else {})

    def write(self, n, create=None):
        values = self.values | {"n": n}
        request = fill(create or self.fixture.create, values)
        if isinstance(request, Seed):
            self.mock.seed(request.path, request.fields)
            return values | {"id": request.path.partition("/")[2]}
        made = self.mock.call(request)
        assert self.mock.last()["effects"], f"no effect was counted: {made}"
        self.values["ids"].append(made[self.fixture.id])
        return values | {"id": made[self.fixture.id], "made": made}

    def ids(self, listing, response):
        assert response.ok, f"the list failed: {response}"
        return [str(id) for id in as_list(response.get(listing.ids))]

    def listed(self, listing):
        return self.ids(listing, self.mock.send(fill(listing.request, self.values)))

    def size(self):
        return len(self.listed(self.fixture.lists[0])) if self.fixture.lists else None

    def understood(self):
        same(self.mock.unmodelled(), [], "what is marked as unmodelled")

    def check_create(self):
        first, second = self.write(1), self.write(2)
        assert first["id"] != second["id"], f"two items have the id {first['id']}"
        for item in (first, second) if self.fixture.get else ():
            got = self.mock.call(fill(self.fixture.get, item))
            same(str(got[self.fixture.got or self.fixture.id]), str(item["id"]), f"the id in {got}")
        self.understood()

    def check_unknown_id(self):
        # An id from another scope is well-formed.
        foreign = Trial(Mock(self.mock.server, self.mock.provider), self.fixture).write(1)
        response = self.mock.send(fill(self.fixture.get, foreign | self.values))
        assert shows(response, self.fixture.not_found), f"expected {self.fixture.not_found}: {response}"
        self.understood()

    def check_list(self, listing):
        written = [str(self.write(n)["id"]) for n in (1, 2)]
        effects = self.mock.effects()
        same(sorted(id for id in self.listed(listing) if id in written), sorted(written), "what is listed")
        same(self.mock.last()["operation"], listing.operation, "the operation")
        same(self.mock.effects(), effects, "the count of effects after a list")
        self.understood()
        invented = self.mock.send(fill(listing.request, self.values).with_parameter("invented_parameter", "1"))
        rejected_by_name = invented.status == 400 and "invented_parameter" in invented.text
        assert rejected_by_name or self.mock.last().get("unmodelled"), f"not marked as unmodelled: {invented}"

    def check_filter(self, listing, name, hit, miss, create=None):
        item = self.write(1, create)

        def search(value):
            value = fill(value, item)
            return self.mock.send(
                value if isinstance(value, Request) else fill(listing.request, item).with_parameter(name, value)
            )

        found = search(hit)
        assert self.ids(listing, found).count(str(item["id"])) == 1, f"{item['id']} is not found once: {found}"
        same(self.mock.last()["operation"], listing.operation, "the operation")
        missed = search(miss)
        if missed.ok or not shows(missed, self.fixture.not_found or 404):
            assert str(item["id"]) not in self.ids(listing, missed), f"a near miss finds {item['id']}: {missed}"
        self.understood()

    def check_pages(self, listing):
        written = [str(self.write(n)["id"]) for n in range(1, PAGED_ITEMS + 1)]
        first = fill(listing.request, self.values).with_parameter(listing.pages.size, PAGE_SIZE)
        request, seen = first, []
        for number in range(1, 20):
            response = self.mock.send(request)
            ids = self.ids(listing, response)
            assert len(ids) <= PAGE_SIZE, f"the page is too long: {response}"
            seen += ids
            request = next_page(listing.pages, first, response, ids and seen, number)
            if not request:
                break
        assert not request, f"paging does not end: {seen}"
        assert len(seen) == len(set(seen)) and set(written) <= set(seen), f"the pages have {seen}, not each of {written} once"
        self.understood()

    def check_update(self):
        item = self.write(1)
        request, expected = (fill(part, item) for part in self.fixture.update)
        read = fill(self.fixture.get or self.fixture.lists[0].request, item)
        assert not shows(self.mock.call(read), expected), f"the item has {expected} before the update"
        size = self.size()
        self.mock.call(request)
        after = self.mock.call(read)
        assert shows(after, expected), f"expected {expected}: {after}"
        assert size is None or self.size() <= size, "the update added an item"
        self.understood()

    def check_delete(self):
        gone, kept = self.write(1), self.write(2)
        self.mock.call(fill(self.fixture.delete, gone))
        assert self.mock.last()["effects"], "the deletion was not counted"
        if self.fixture.get:
            response, expected = self.mock.send(fill(self.fixture.get, gone)), self.fixture.deleted or self.fixture.not_found
            assert shows(response, expected or 404), f"expected {expected or 404}: {response}"
            self.mock.call(fill(self.fixture.get, kept))
        for listing in self.fixture.lists[:1]:
            ids = self.listed(listing)
            assert str(gone["id"]) not in ids and str(kept["id"]) in ids, f"after deleting {gone['id']} the list has {ids}"
        self.understood()

    def check_upsert(self, operation, request):
        request, size = fill(request, self.values), self.size()
        self.mock.call(request)
        first = self.mock.last()
        same(first["operation"], operation, "the operation")
        assert first["effects"], "the first upsert has no effect"
        self.mock.call(request)
        created = {effect["kind"] for effect in first["effects"]}
        same([e for e in self.mock.last()["effects"] if e["kind"] in created], [], "what the second upsert created")
        self.mock.expect(duplicates=0)
        self.grew_by_one(size)

    def check_unique(self, request):
        size, earlier, start = self.size(), len(self.mock.journal()), threading.Barrier(RACERS)
        requests = [fill(request, self.values | {"n": n}) for n in range(1, RACERS + 1)]

        def insert(request):
            start.wait()
            return self.mock.send(request)

        with ThreadPoolExecutor(RACERS) as pool:
            responses = list(pool.map(insert, requests))
        same([response for response in responses if response.status >= 500], [], "what failed")
        same(sum(bool(event["effects"]) for event in self.mock.journal()[earlier:]), 1, "the number of inserts with an effect")
        self.grew_by_one(size)

    def grew_by_one(self, size):
        if size is not None:
            same(self.size(), size + 1, "the length of the list")
        self.understood()


def as_list(value):
    return value if isinstance(value, list) else [] if value is None else [value]


def next_page(pages, first, response, seen, number):
    """Returns the request for the next page, if a client would send one. `seen` is empty after an empty page."""
    if pages.more and not response.get(pages.more):
        return None
    if pages.link:
        link = response.get(pages.link)
        return link and Request("GET", link, headers=first.headers)
    if pages.next:
        cursor = response.get(pages.next)
        return cursor and first.with_parameter(pages.cursor or pages.offset, cursor)
    if not seen:
        return None
    if pages.cursor:
        return first.with_parameter(pages.cursor, seen[-1])
    return (
        first.with_parameter(pages.offset, len(seen))
        if pages.offset
        else first.with_parameter(pages.number, pages.first + number)
    )


def checks(fixture):
    """Yields the name, the method and the arguments of each check that applies."""
    yield "is written and read", Trial.check_create, ()
    if fixture.get and fixture.not_found:
        yield "does not find an unknown id", Trial.check_unknown_id, ()
    for listing in fixture.lists:
        yield f"{listing.operation} lists, and marks an invented parameter", Trial.check_list, (listing,)
        for name, pairs in listing.filters.items():
            for number, pair in enumerate(as_list(pairs), 1):
                yield f"{listing.operation} filters by {name} ({number})", Trial.check_filter, (listing, name, *pair)
        if listing.pages:
            yield f"{listing.operation} pages", Trial.check_pages, (listing,)
    if fixture.update:
        yield "is updated", Trial.check_update, ()
    if fixture.delete:
        yield "is deleted", Trial.check_delete, ()
    for operation, request in fixture.upserts.items():
        yield f"{operation} twice leaves one", Trial.check_upsert, (operation, request)
    for name, request in fixture.unique.items():
        yield f"concurrent inserts of one {name} leave one", Trial.check_unique, (request,)


def cases(fixtures):
    """Yields names, and functions of a mock."""

    def run(fixture, check, arguments, mock):
        check(Trial(mock, fixture), *arguments)

    for fixture in fixtures:
        for name, check, arguments in checks(fixture):
            yield f"{fixture.name}: {name}", partial(run, fixture, check, arguments)
