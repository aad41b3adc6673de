"""`serve -o json` and `gateway -o json`: each line on standard error is one JSON object."""

import json
import os
import pathlib
import re

import pytest

from harness.background import start
from harness.command_line import CommandLine
from harness.ports import free_base

KEYS = ["time", "level", "event", "message"]


def parse(text):
    event = json.loads(text)
    assert list(event)[:4] == KEYS
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", event["time"])
    return event


def await_event(process, name):
    return next(event for event in map(parse, process.stderr) if event["event"] == name)


def start_node(stage, *flags):
    address = f"127.0.0.1:{free_base() + 1}"
    line = CommandLine(stage.binary, address, LEASEHOLD_SERVE_INIT_AT_ONCE_FOR_TESTS="1")
    node = start(line, "serve", "--nodes", address, "--data", f"{stage.directory}/data", *flags, "-o", "json")
    assert await_event(node, "serving")["level"] == "info"
    return line, node


def test_node_logs_json_from_its_start_to_its_stop(stage):
    line, node = start_node(stage)
    line.table("init")
    node.terminate()
    assert {"leader", "stopping"} <= {parse(text)["event"] for text in node.stderr}
    assert node.wait(30) == 0


@pytest.mark.parametrize("source", ["file", "variable"])
@pytest.mark.parametrize("command", ["serve", "gateway"])
def test_setting_turns_on_json(stage, command, source):
    base, file = free_base(), pathlib.Path(stage.directory, "conf")
    settings = {
        "serve": f"nodes = 127.0.0.1:{base + 1}\ndata = {stage.directory}/data\n",
        "gateway": f"endpoints = 127.0.0.1:{base + 1}\nlisten-http = 127.0.0.1:{base + 2}\n",
    }
    file.write_text(settings[command] + ("output = json\n" if source == "file" else ""))
    line = CommandLine(stage.binary, "", LEASEHOLD_SERVE_OUTPUT="json" if source == "variable" else "")
    await_event(start(line, command, "--config", str(file)), "serving")
    words = (command, "--config", str(file), "--listen-http", "no address")
    assert parse(line.run(*words)[2])["event"] == "fatal"
    assert line.run(*words, "-o", "table")[2].startswith("leasehold: ")


def test_variable_turns_on_json_before_the_file_is_read(binary):
    line = CommandLine(binary, "", LEASEHOLD_SERVE_OUTPUT="json")
    assert parse(line.run("serve", "--config", "/missing")[2])["event"] == "fatal"
    assert line.run("list", "--unknown")[2].count("\n") == 1


def test_unknown_format_names_its_variable(binary):
    status, _, error = CommandLine(binary, "", LEASEHOLD_SERVE_OUTPUT="yaml").run("serve", "--check")
    assert status == 64 and "LEASEHOLD_SERVE_OUTPUT: output takes" in error, error


def test_process_of_a_scheduled_backup_logs_json(stage):
    path = pathlib.Path(stage.directory, "missing", "backup")
    status, _, error = CommandLine(stage.binary, "").run("scheduled-backup", stage.directory, os.fspath(path), "--output=json")
    assert (status, parse(error)["event"]) == (74, "backup_failed")


def test_node_that_logs_json_saves_backups(stage):
    line, node = start_node(stage, "--backup-dir", f"{stage.directory}/backups", "--backup-every", "1s")
    line.table("init")
    line.table("acquire", "a")
    assert os.path.exists(await_event(node, "backup_saved")["message"])


def test_gateway_logs_json(stage):
    base = free_base()
    gateway = start(
        CommandLine(stage.binary, ""),
        "gateway",
        "--endpoints",
        f"127.0.0.1:{base + 1}",
        "--listen-http",
        f"127.0.0.1:{base + 2}",
        "-o",
        "json",
    )
    assert f"127.0.0.1:{base + 2}" in await_event(gateway, "serving")["message"]
    gateway.terminate()
    assert [parse(text) for text in gateway.stderr] == []


@pytest.mark.parametrize("words", ["serve -o json --unknown", "-o jsonl serve --config /missing", "gateway --output=json"])
def test_fatal_error_is_one_event(binary, words):
    status, output, error = CommandLine(binary, "").run(*words.split())
    event = parse(error)
    assert (status, output, event["level"], event["event"], event["error"]) == (64, "", "error", "fatal", "usage")
