import pytest

from harness.deployment import build_packages


@pytest.fixture(scope="session")
def packages(tmp_path_factory):
    """The folder with everything that `Tools/packaging/build` makes."""
    return build_packages(tmp_path_factory.mktemp("packages"))


@pytest.fixture(scope="session")
def deb(packages):
    return next(packages.glob("*.deb"))


@pytest.fixture(scope="session")
def image(packages):
    return next(packages.glob("*-image-*.tar"))


@pytest.fixture(scope="session")
def archive(packages):
    return next(packages.glob("*.tar.gz"))
