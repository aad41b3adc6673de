"""A client of Consul's API."""

import json

from harness.gateway import Caller


class Agent:
    """A client of Consul's API with one connection. `credential` is sent as X-Consul-Token."""

    def __init__(self, address, tls=None, credential=None):
        self.connection = Caller(address, tls=tls).connection
        self.fields = {"X-Consul-Token": credential} if credential else {}
        #: X-Consul-Index of the last response that had one.
        self.index = None

    def send(self, method, path, body=None):
        self.connection.request(method, "/v1/" + path, body, self.fields)
        return self

    def receive(self, status=200, what="a blocking read"):
        """Returns the value of the next response, which must have this status."""
        response = self.connection.getresponse()
        content = response.read()
        assert response.status == status, f"status of {what} ({content[:200]})"
        if response.getheader("X-Consul-Index"):
            self.index = int(response.getheader("X-Consul-Index"))
        return json.loads(content) if response.getheader("Content-Type") == "application/json" else content

    def ask(self, method, path, body=None, status=200):
        return self.send(method, path, body).receive(status, f"{method} {path}")

    def session(self, **fields):
        """Creates a session. By default, it outlasts the test."""
        return self.ask("PUT", "session/create", json.dumps({"TTL": "1h"} | fields))["ID"]

    def entry(self, key):
        return self.ask("GET", f"kv/{key}")[0]

    def put(self, target, expected=True, value=b""):
        assert self.ask("PUT", f"kv/{target}", value) is expected, f"PUT {target} must answer {expected}"

    def delete(self, target, expected=True):
        assert self.ask("DELETE", f"kv/{target}") is expected, f"DELETE {target} must answer {expected}"


def blocked_read(address, target, index, wait="25s"):
    """Begins a blocking read. Returns the client that receives its response."""
    return Agent(address).send("GET", f"kv/{target}{'&' if '?' in target else '?'}index={index}&wait={wait}")
