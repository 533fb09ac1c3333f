"""Uses the Python package as a test does, and prints its public names."""

import inspect
import sys
import types

import ackdrop


def fixture(function=None, **options):
    """Replaces `pytest.fixture`."""
    if function is None:
        return lambda function: fixture(function, **options)
    print("pytest fixture", options.get("name", function.__name__), options.get("scope", "function"))
    return function


sys.modules["pytest"] = types.SimpleNamespace(fixture=fixture)
__import__("ackdrop.pytest_plugin")

with ackdrop.Ackdrop() as scope:
    for name, member in inspect.getmembers(scope):
        if not name.startswith("_"):
            print("method" if callable(member) else "attribute", name)
            for parameter in inspect.signature(member).parameters.values() if callable(member) else []:
                if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
                    print("method", name, "parameter", parameter.name)
    for name in scope.env:
        print("env", name)
    scope.lose("smtp", how="reset")
    scope.fault(mode="refuse", provider="stripe")
    assert scope.count("faults.armed") == 2
    scope.reset()
    scope.expect("faults.armed == 0", "smtp.message == 0", timeout="30s", settle="0s", watch="0s")
    for expectation in "smtp.message == 1", "wrong == 1":
        try:
            scope.expect(expectation, timeout="10ms", settle="0s")
        except (AssertionError, ValueError) as error:
            print(f"expect({expectation}) raises", "AssertionError" if isinstance(error, AssertionError) else "ValueError")
