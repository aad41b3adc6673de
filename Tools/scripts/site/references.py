"""Makes the API references of the libraries from their comments: with mkdocstrings, `go doc` and `deno doc`."""
import ast
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import textwrap

from mkdocs.exceptions import PluginError

TOP = pathlib.Path(__file__).resolve().parents[3]
CLIENTS = TOP / "Tools/clients"
PYTHON, GO, TYPESCRIPT = "libraries/python.md", "libraries/go.md", "libraries/typescript.html"
#: The manual links to these files, which a repository host shows. The site shows the reference instead.
PAGES = {
    CLIENTS / "python/leasehold/__init__.py": PYTHON,
    CLIENTS / "go/doc.go": GO,
    CLIENTS / "typescript/src/index.ts": TYPESCRIPT,
}
#: The Python classes that a program creates itself. They come first, and only they show a constructor.
CREATED = {"Client", "AsyncClient", "FakeLease", "FakeAsyncLease", "Server"}

def content(page):
    if page == PYTHON:
        return "# Python API reference\n\n" + python_module("leasehold") + python_module("leasehold.testing")
    if page == GO:
        return "# Go API reference\n\n" + go_package(".") + go_package("./leaseholdtest")
    return '<!doctype html><title>TypeScript API reference</title><meta http-equiv="refresh" content="0; url=typescript/all_symbols.html">'

def run(command, folder, **variables):
    done = subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise PluginError(f"{command[0]} {command[1]} has failed:\n{done.stderr}")
    return done.stdout

def replace_once(pattern, replacement, text):
    text, count = re.subn(pattern, lambda _: replacement, text, flags=re.DOTALL)
    if count != 1:
        raise PluginError(f"the TypeScript library has changed: {pattern} matches {count} times. Adapt references.py")
    return text

def python_module(module):
    """Returns the directives of mkdocstrings for a module and its public names."""

    def directive(path, **options):
        return f"::: {path}\n    options: {json.dumps(options)}\n\n"

    source = (CLIENTS / "python" / module.replace(".", "/") / "__init__.py").read_text(encoding="utf-8")
    names = sorted(ast.literal_eval(source.partition("__all__ = ")[2]), key=lambda name: (name not in CREATED, name.startswith("Async")))
    return directive(module, members=False, show_root_full_path=True) + "".join(
        directive(f"{module}.{name}", heading_level=3, merge_init_into_class=name in CREATED, show_attribute_values=name == "ErrorClass")
        for name in names
    )

def go_package(path):
    """Turns the text of `go doc` into Markdown, with a heading for each function and type."""
    text = run(["go", "doc", "-all", path], CLIENTS / "go")
    overview, *sections = re.split(r"^(?:CONSTANTS|VARIABLES|FUNCTIONS|TYPES)\n", text, flags=re.MULTILINE)
    clause, overview = overview.split("\n", 1)
    parts = [f"## Package {clause.split()[1]}", f"```go\n{clause.split('// ')[1]}\n```", re.sub(r"(?m)^# ", "### ", overview)]
    # A declaration begins in the first column. Its comment follows, indented by spaces, while code is indented by tabs.
    for entry in re.split(r"(?m)^(?=(?:const|var|func|type) )", "".join(sections))[1:]:
        code, comment = re.match(r"(.*?)(?=^    |\Z)(.*)", entry, re.DOTALL | re.MULTILINE).groups()
        if named := re.match(r"(func|type) (?:\(\w+ \*?(\w+)\) )?(\w+)", code):
            kind, receiver, name = named.groups()
            # A constructor stands between its type and the methods.
            is_member = kind == "func" and any(part.startswith("### type") for part in parts)
            parts.append(f"{'####' if is_member else '###'} {receiver + '.' if receiver else kind + ' '}{name}")
        parts += [f"```{{.go .declaration}}\n{code.strip()}\n```", textwrap.dedent(comment)]
    return "\n\n".join(parts) + "\n\n"

def write_typescript(site):
    """Writes the pages of `deno doc`, which have their own navigation and search."""
    with tempfile.TemporaryDirectory() as work:
        sources = shutil.copytree(CLIENTS / "typescript/src", pathlib.Path(work, "leasehold"))
        # `Client` is computed from a class, and deno cannot list the members of such a type. So this copy exports the class.
        index, client = ((sources / name).read_text(encoding="utf-8") for name in ("index.ts", "client.ts"))
        exports, _, definition = index.partition("export interface Client ")
        exports, opening, comment = exports.rpartition("/**")
        client = replace_once(r"(?:/\*\*(?:(?!\*/).)*\*/\n)?export class ClusterClient", f"{opening}{comment}export class Client", client)
        client = replace_once(r", environment: [^)]*= process\.env", "", client)
        creation = re.search(r"/\*\*.*?\*/", definition, re.DOTALL)[0]
        client = replace_once(r"constructor\(options: ClientOptions", f"{creation}\nconstructor(options: ClientOptions", client)
        (sources / "client.ts").write_text(client, encoding="utf-8")
        (sources / "index.ts").write_text(exports + 'export { Client } from "./client.js";\n', encoding="utf-8")
        output = pathlib.Path(site, TYPESCRIPT).with_suffix("")
        offline = ["--no-remote", "--no-npm", "--no-lock", "--unstable-sloppy-imports"]
        command = ["deno", "doc", "--html", *offline, "--name=Leasehold for TypeScript", f"--output={output}"]
        run([*command, "index.ts", "testing/index.ts"], sources, DENO_DIR=f"{work}/cache", DENO_NO_UPDATE_CHECK="1")
    # Its examples import files, and not the package.
    for page in output.rglob("*.html"):
        html = re.sub(r"(from (?:&quot;|\"))(?:(testing)(?:/|&#x2F;))?index\.ts", package_name, page.read_text(encoding="utf-8"))
        page.write_text(html, encoding="utf-8")


def package_name(match):
    return match[1] + ("leasehold/testing" if match[2] else "leasehold")
