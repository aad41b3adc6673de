"""nginx and HAProxy in front of a cluster, configured as in the manual."""

import contextlib
import http.client
import http.server
import pathlib
import re

from harness import processes
from harness.examples import example
from harness.gateway import Caller
from harness.packages import system_program
from harness.timing import wait_for

CONFIGURATIONS = {"haproxy": example("proxy-haproxy"), "nginx": example("proxy-nginx")}
HOST, PREFIX = "leases.example.com", "/locks"
#: What `nginx.conf` has around the block of the page. It keeps all files in one folder.
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp;
scgi_temp_path temp; %s }"""


class Proxy:
    """HAProxy or nginx with the configuration of the page, at a port of its own.

    `folder` stands for /etc/leasehold. Without it, the proxy uses no TLS. `changes` replaces parts of the configuration.
    """

    def __init__(self, stage, program, port, folder=None, credential=None, changes=None):
        self.program, self.address, self.folder, self.credential = program, f"127.0.0.1:{port}", folder, credential
        text = re.sub(r"(bind :|listen )443", lambda found: found[1].rstrip(":") + self.address, CONFIGURATIONS[program])
        if folder:
            text = text.replace("/etc/leasehold", folder)
        else:
            text = re.sub(r"(?m)^ *(ssl_|proxy_ssl_|default-server ssl).*\n| ssl( crt \S+)?", "", text).replace("https:", "http:")
        for old, new in (changes or {}).items():
            assert old in text, f"the configuration of {program} lacks {old!r}"
            text = text.replace(old, new)
        home = pathlib.Path(stage.directory, f"{program}-{port}")
        home.mkdir()
        (home / "configuration").write_text(NGINX % text if program == "nginx" else text)
        command = (
            [system_program("nginx", "nginx-light"), "-e", "stderr", "-p", home, "-c"]
            if program == "nginx"
            else [system_program("haproxy", "haproxy"), "-db", "-f"]
        )
        with open(f"{home}.log", "ab") as log:
            processes.start([*command, home / "configuration"], stdout=log, stderr=log)
        wait_for(lambda: self.status("GET", "/readyz") == 200, 10, f"the start of {program}")

    def connect(self, kind=Caller):
        """Returns a caller whose requests have the host name and the path prefix of the page."""
        caller = kind(self.address, timeout=15, tls=self.folder, credential=self.credential)
        caller.fields["Host"], caller.prefix = HOST, PREFIX
        return caller

    def status(self, method, path, body=None, **fields):
        """The status of a request on a new connection; None without a response."""
        caller = self.connect()
        with contextlib.closing(caller.connection), contextlib.suppress(OSError, http.client.HTTPException):
            caller.send(method, path, body, **fields)
            return caller.connection.getresponse().status
        return None
