"""Stand-ins for everything that a release is published to. Create them inside `network.isolated()`."""

import base64
import functools
import http.server
import json
import os
import pathlib
import runpy
import socket
import ssl
import threading
import urllib.parse

from harness import libraries, network, packages, processes
from harness.deployment import PACKAGING, succeed
from harness.paths import BUILD
from harness.timing import wait_for

_RELEASE = runpy.run_path(PACKAGING / "release.py")
REPOSITORY, GO_MODULE, IMAGE = (_RELEASE[name] for name in ("REPOSITORY", "GO_MODULE", "IMAGE"))
_SITE, _REGISTRY = urllib.parse.urlsplit(REPOSITORY), urllib.parse.urlsplit(f"//{IMAGE}")
_SITE_ADDRESS, _INDEX_PORT = "127.0.0.2", 8080
#: Another name of the site. npm takes every address at github.com for a Git repository.
_NPM_HOST = "npm.test"
_GO_IMPORT = f'<meta name="go-import" content="{GO_MODULE} git https://{GO_MODULE}">'


def install_tools():
    """Downloads what publishes and signs. Returns the variables that find it."""
    python = packages.install("pypiserver", ["pypiserver==2.4.3"])
    succeed([PACKAGING / "install-tools"], 900)
    return {"PYTHONPATH": str(python), "PATH": f"{python}/bin:{BUILD}/release-tools/bin:{libraries.tool_environment()['PATH']}"}


class _Site(http.server.SimpleHTTPRequestHandler):
    """Serves files, and stores what `npm publish` sends so that `npm install` finds it."""

    def do_PUT(self):
        package = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        (version,), (attachment,) = package["versions"].values(), package.pop("_attachments").values()
        version["dist"]["tarball"] = f"https://{_NPM_HOST}{self.path}.tgz"
        path = pathlib.Path(self.translate_path(self.path))
        _write(path, json.dumps(package))
        path.with_suffix(".tgz").write_bytes(base64.b64decode(attachment["data"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def _write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def _is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Registries:
    """A package index, an OCI registry, a Git repository, and a site with downloads, npm archives and a Go proxy folder."""

    def __init__(self, stage, tools):
        self.folder = pathlib.Path(stage.directory)
        self._site, self._key, self._certificate = (self.folder / name for name in ("site", "site.key", "site.crt"))
        #: The folder that has the files of each release below its tag.
        self.downloads = self._site / _SITE.path.lstrip("/") / "releases/download"
        self.hosts = ["127.0.0.1 localhost", f"{_SITE_ADDRESS} {_SITE.hostname} {_NPM_HOST}", f"127.0.0.1 {_REGISTRY.hostname}"]
        #: What points the tools of a user at the stand-ins.
        self.variables = dict.fromkeys(("SSL_CERT_FILE", "CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"), str(self._certificate)) | {
            "PIP_INDEX_URL": f"http://127.0.0.1:{_INDEX_PORT}/simple",
            "GOPROXY": f"https://{_SITE.hostname}/go/cache/download",
            "GOSUMDB": "off",
            "npm_config_registry": f"https://{_NPM_HOST}/npm/",
        }
        # With this home, the publisher has none of the real credentials.
        self._publisher = self.variables | tools | {"HOME": stage.directory, "COSIGN_PASSWORD": ""}
        self._publisher |= {
            "TWINE_REPOSITORY_URL": f"http://127.0.0.1:{_INDEX_PORT}",
            "TWINE_USERNAME": "-",
            "TWINE_PASSWORD": "-",
        }
        self._names = network.Names(stage.directory, *self.hosts)
        self._start_site()
        self._start_registries()
        self.run("git", "init", "--bare", "mirror.git")
        self.run("git", "config", "--global", f"url.file://{self.folder}/mirror.git.insteadOf", f"https://{GO_MODULE}")
        _write(self._site / GO_MODULE.split("/", 1)[1] / "index.html", _GO_IMPORT)
        _write(self.folder / ".npmrc", f"//{_NPM_HOST}/npm/:_authToken=unused\n")

    def _start_site(self):
        names = f"subjectAltName=DNS:{_SITE.hostname},DNS:{_NPM_HOST},DNS:{_REGISTRY.hostname}"
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=rehearsal"
        succeed([*request.split(), "-addext", names, "-keyout", self._key, "-out", self._certificate])
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self._certificate, self._key)
        self._server = http.server.ThreadingHTTPServer((_SITE_ADDRESS, 443), functools.partial(_Site, directory=self._site))
        self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def _start_registries(self):
        port, tls = _REGISTRY.port or 443, {"certificate": str(self._certificate), "key": str(self._key)}
        settings = {"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": f"127.0.0.1:{port}", "tls": tls}}
        _write(self.folder / "registry.json", json.dumps(settings))
        (self.folder / "wheels").mkdir()
        for command in (
            [packages.system_program("docker-registry", "docker-registry"), "serve", "registry.json"],
            f"pypi-server run --port {_INDEX_PORT} --authenticate . --passwords . --disable-fallback wheels".split(),
        ):
            with open(self.folder / f"{os.path.basename(command[0])}.log", "wb") as log:
                processes.start(command, stdout=log, stderr=log, cwd=self.folder, env=self._publisher)
        wait_for(lambda: _is_listening(port) and _is_listening(_INDEX_PORT), 120, "the start of the registries", 0.2)

    def run(self, *command, **variables):
        """Runs a command of the publisher, which must succeed. Returns its output."""
        return succeed([*self._names.prefix, *command], 300, cwd=self.folder, env=self._publisher | variables)

    def fill_go_proxy(self, tag):
        """Fetches the tag from the module's repository, as a public proxy does."""
        self.run("go", "mod", "download", f"{GO_MODULE}@{tag}", GOPROXY="direct", GOMODCACHE=str(self._site / "go"))

    def close(self):
        self._server.shutdown()
        self._server.server_close()
