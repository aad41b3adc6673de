"""Turns the manual's tutorial into a script, and compares its output with the page."""

import re

from harness.paths import TOP

PAGE = TOP / "Tools/manual/tutorial.md"
LANGUAGES = ("Python", "Go", "TypeScript", "Swift")


def _blocks(language):
    """Returns the file name, kind and text of each block after the start of the cluster."""
    before, text = PAGE.read_text().split("```sh\nleasehold dev\n```")
    assert "```" not in before, "no test runs an example before the start of the cluster"
    text = re.sub(rf"^#### (?!{language}\n).*?(?=^##)", "", text, flags=re.DOTALL | re.MULTILINE)
    return re.findall(r"(?:Save this as `(\S+)`:\n\n)?```(\w+)\n(.*?)```", text, re.DOTALL)


def script(language):
    """Returns what the reader types into bash. It needs a cluster, and a project with the library."""
    parts = ["set -m\n"]
    for name, kind, text in _blocks(language):
        if name:
            parts.append(f"cat > {name} <<'END'\n{text}END\n")
        else:
            parts += re.findall(r"^\$ (.*\n)", text, re.MULTILINE) if kind == "console" else [text]
    # `fg` prints the command that it continues, and `swift build` its progress.
    return "".join(parts).replace("\nfg\n", "\nfg >/dev/null\n").replace("\nswift build ", "\nswift build >&2 ")


def check(language, output):
    """Asserts that the script's standard output is what the page shows, with increasing tokens."""
    sessions = "".join(text for _, kind, text in _blocks(language) if kind == "console")
    shown, token = re.sub(r"^\$ .*\n", "", sessions, flags=re.MULTILINE), re.compile(r"(?<=token )\d+")
    assert token.sub("N", output) == token.sub("N", shown), output
    tokens = [int(each) for each in token.findall(output)]
    assert tokens == sorted(set(tokens)), output
