"""Rule 20: credentials and certificates that are in the middle of a change."""

import pathlib
import shutil
import time

import pytest

from harness.access import new_credential
from harness.driver import TIMEOUT
from harness.gateway import SecureCluster
from harness.timing import wait_for
from harness.tls import add

DEFAULT_TTL = 15


def empty(path):
    path.write_text("")


def truncate(path):
    text = path.read_text()
    path.write_text(text[: len(text) // 2])


def make_unreadable(path):
    # Permissions do not stop root.
    path.unlink()
    path.mkdir()


def begin_second_block(path):
    text = path.read_text()
    path.write_text(text + text[: len(text) // 2])


def replace_with_other_certificate(path):
    shutil.copy(path.parent / "other.crt", path)


DAMAGES = {"empty": empty, "truncated": truncate, "missing": pathlib.Path.unlink, "unreadable": make_unreadable}
#: What happens to which files of a client. Only a client with the file `credential` has no certificate.
CASES = {
    **{f"{file} is {how}": ([file], DAMAGES[how]) for file in ("credential", "ca.crt", "tls.crt", "tls.key") for how in DAMAGES},
    "a certificate without its key": (["tls.crt"], replace_with_other_certificate),
    "ca.crt ends within its second certificate": (["ca.crt"], begin_second_block),
    "certificate and key are empty": (["tls.crt", "tls.key"], empty),
    "certificate and key are missing": (["tls.crt", "tls.key"], pathlib.Path.unlink),
}
#: A new client takes these folders for those of a client without a certificate.
WITHOUT_CERTIFICATE = {"tls.crt is missing", "certificate and key are empty", "certificate and key are missing"}


class ClientFiles:
    """A folder with the good files of one client."""

    def __init__(self, lab, name, has_credential):
        cluster, self.folder = lab.cluster, pathlib.Path(lab.stage.directory, name)
        self.variables = {"LEASEHOLD_TLS": str(self.folder)}
        if has_credential:
            shutil.copytree(cluster.trust, self.folder)
            self.secret = new_credential(cluster.admin)[1]
            (self.folder / "credential").write_text(self.secret)
            self.variables["LEASEHOLD_CREDENTIAL_FILE"] = str(self.folder / "credential")
        else:
            shutil.copytree(f"{cluster.certificates}/client-worker", self.folder)
            shutil.copy(f"{cluster.identity}/tls.crt", self.folder / "other.crt")
            self.secret = (self.folder / "tls.key").read_text().splitlines()[1]

    def damage(self, case):
        names, change = CASES[case]
        for name in names:
            change(self.folder / name)

    def check_message(self, message, case):
        assert str(self.folder) in message, f"{case}: the message lacks the path: {message}"
        assert self.secret[:20] not in message, f"{case}: the message reveals the secret"


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_cluster(module_stage)


def start_cluster(stage):
    cluster = SecureCluster(stage)
    add(stage, cluster.certificates, "client", "worker")
    return cluster


def files_by_case(lab):
    return {case: ClientFiles(lab, f"client{number}", "credential" in CASES[case][0]) for number, case in enumerate(CASES)}


def warnings(driver):
    return [message for message in driver.messages if "last good" in message]


@pytest.mark.for_run
@pytest.mark.timeout(180)
def test_rule20_holders_keep_their_leases_while_their_files_are_unusable(lab):
    lab.cluster = start_cluster(lab.stage)
    files = files_by_case(lab)
    drivers = {case: lab.start(**files[case].variables) for case in CASES}
    calls = {case: drivers[case].hold(f"{lab.name}/{number}", ttl=DEFAULT_TTL, steps=False) for number, case in enumerate(CASES)}
    tenures = {case: call.started() for case, call in calls.items()}
    for case in CASES:
        files[case].damage(case)
    # The Swift library reads its certificates at most once a second. The restart makes all clients connect again.
    time.sleep(1)
    lab.cluster.nodes[1].kill()
    lab.cluster.start()
    time.sleep(DEFAULT_TTL + 1)
    lost = [case for case in CASES if not tenures[case].is_working]
    assert not lost, f"leases were lost: {', '.join(lost)}"
    for case in CASES:
        assert len(warnings(drivers[case])) == 1, f"{case}: not one warning: {drivers[case].messages}"
        files[case].check_message(warnings(drivers[case])[0], case)


@pytest.mark.for_run
def test_rule20_client_that_starts_with_unusable_files_fails_at_once(lab):
    for case, files in files_by_case(lab).items():
        if case not in WITHOUT_CERTIFICATE:
            files.damage(case)
            driver = lab.start(timeout=600, **files.variables)
            error = driver.hold(lab.name).ended().get("error")
            assert error and error["code"] == "certificate_invalid", f"{case}: {error}"
            files.check_message(error["message"], case)
            driver.kill()


@pytest.mark.short
@pytest.mark.not_for("swift", reason="it reads the credential only for a new connection")
def test_rule20_unusable_credential_is_reported_once_and_replaced_later(lab):
    files = ClientFiles(lab, "client", has_credential=True)
    driver, path = lab.start(**files.variables), files.folder / "credential"
    driver.send("get", name=lab.name).result()
    for damage in (truncate, empty, pathlib.Path.unlink):
        damage(path)
        driver.send("get", name=lab.name).result()
    files.check_message(wait_for(lambda: warnings(driver), TIMEOUT, "a warning")[0], "credential is truncated")
    path.write_text(new_credential(lab.cluster.admin, "client/successor")[1])
    call = driver.hold(lab.name)
    call.started()
    call.finish()
    assert lab.cluster.admin.value(None, "history", lab.name)[0]["identity"] == "client/successor"
    assert len(warnings(driver)) == 1, f"the client repeats the warning: {driver.messages}"
