"""The markers that move test cases from CI to tools/nightly.

CTest passes `-m "not nightly"`, and tools/nightly passes `-m nightly`. A direct call of pytest runs all cases.

A conftest.py activates this by importing the two hooks.
"""

import pytest


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "nightly: only tools/nightly runs this test")
    config.addinivalue_line(
        "markers",
        "sample(**values): CI runs the cases with these values of the named parameters, and tools/nightly the others",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    for item in items:
        if marker := item.get_closest_marker("sample"):
            params = item.callspec.params
            if not all(params[name] in values for name, values in marker.kwargs.items()):
                item.add_marker(pytest.mark.nightly)
