"""Clusters with TLS."""

import os

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.tls import add, create


class SecureCluster(Cluster):
    """A cluster with TLS and the administrator ana. All such clusters of a stage share the certificates in `certs`."""

    def __init__(self, stage, name="secure", nodes=3, **options):
        self.stage, self.certs = stage, f"{stage.directory}/certs"
        if not os.path.exists(self.certs):
            create(stage, "certs")
            for number in range(4, nodes + 1):
                add(stage, self.certs, "node", f"127.0.0.{number}")
        super().__init__(stage, name, nodes, identity=f"{self.certs}/admin-ana", tls=f"{self.certs}/node-{{host}}", **options)
        self.admin = self.line(self.identity)

    def client_identity(self, name):
        """The certificate folder of client/NAME. The first call creates it."""
        folder = f"{self.certs}/client-{name}"
        return folder if os.path.exists(folder) else add(self.stage, self.certs, "client", name)

    def line(self, identity, endpoints=None, **environment):
        """The command line with the identity in a certificate folder."""
        return CommandLine(self.binary, endpoints or self.endpoints, LEASEHOLD_TLS=identity, **environment)


class NamedCluster(Cluster):
    """A cluster whose nodes serve HTTPS. The test provides their certificates."""

    def __init__(self, stage, name="named", **options):
        self.certs = f"{stage.directory}/certs"
        super().__init__(stage, name, identity=f"{self.certs}/admin-ana", http=True, **options)
        self.admin = CommandLine(self.binary, self.endpoints, LEASEHOLD_TLS=self.identity)
