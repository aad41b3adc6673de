"""python-etcd3. Its lock creates a lease for each acquire, so a free lock takes the faster way of etcd's Go library."""

import os

import etcd3
from threads_driver import Operation

host, port = os.environ["ENDPOINT"].split(":")
folder = os.environ.get("LEASEHOLD_TLS")
identity = {"ca_cert": f"{folder}/ca.crt", "cert_cert": f"{folder}/tls.crt", "cert_key": f"{folder}/tls.key"} if folder else {}
client = etcd3.client(host, port, grpc_options=[("grpc.max_receive_message_length", -1)], **identity)
close = client.close
steps = client.transactions
lease = client.lease(3600)


def prepare(call: str, name: str, size: int) -> Operation:
    record, content = f"record/{name}", b"x" * size

    def acquire() -> None:
        assert client.transaction([steps.create(name) == 0], [steps.put(name, "holder", lease=lease)], [])[0]

    def lock(_: int) -> None:
        acquire()
        client.delete(name)

    def queue(_: int) -> None:
        with client.lock(name):
            pass

    def save(_: int) -> None:
        assert client.transaction([steps.value(name) == "holder"], [steps.put(record, content)], [])[0]

    def check(_: int) -> None:
        assert client.get(name)[0]

    def job(number: int) -> None:
        acquire()
        client.get(record)
        client.put(record, str(number))
        client.delete(name)

    def list_keys(_: int) -> None:
        assert len(client.get_prefix_response(name).kvs) == size

    if call in ("save", "check"):
        acquire()
    return {"lock": lock, "queue": queue, "save": save, "check": check, "job": job, "list": list_keys}[call]
