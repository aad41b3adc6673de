"""One host name through which a client reaches all nodes. Create it inside `network.isolated()`."""

from harness.network import Names, configure

HOST = "nodes.example"
PORT = 7000


class LoneEndpoint:
    """A name with an address for each target, in a fixed order, or with the one address of a TCP balancer.

    The kernel translates the addresses, as for a Kubernetes Service. So a client notices that a machine is dead.
    """

    def __init__(self, lab, targets, is_balancer=False):
        self._lab, self._is_balancer = lab, is_balancer
        subnet = targets[0].rpartition(".")[0]
        self._hosts = {target: f"{subnet}.{101 if is_balancer else 101 + index}" for index, target in enumerate(targets)}
        self.names = Names(lab.stage.directory, *dict.fromkeys(f"{host} {HOST}" for host in self._hosts.values()))
        configure("nft", "table ip lone { chain translation { type nat hook output priority -100; }; }")
        configure("nft", "table ip lone { chain output { type filter hook output priority 0; }; }")
        configure("nft", f"add rule ip lone output tcp dport {PORT} reject with tcp reset")
        self.offer(targets)

    def offer(self, targets):
        """Leads new connections only to these targets. The other addresses of a name refuse them."""
        commands = ["flush chain ip lone translation"]
        for index, target in enumerate(targets):
            # Each rule takes its share of the connections that the earlier rules have left.
            share = f"numgen inc mod {len(targets) - index} 0" if self._is_balancer else ""
            commands.append(
                f"add rule ip lone translation ip daddr {self._hosts[target]} tcp dport {PORT} {share} dnat to {target}"
            )
        configure("nft", "; ".join(commands))

    def hide(self, targets):
        """Drops the packets that programs on this machine send directly to these targets."""
        for target in targets:
            host, port = target.split(":")
            configure("nft", f"add rule ip lone output ip daddr {host} tcp dport {port} ct status ! dnat drop")

    def start(self, **options):
        """Starts a driver that knows only this name."""
        tls = self._lab.cluster.identity or ""
        return self._lab.start([f"{HOST}:{PORT}"], prefix=self.names.prefix, LEASEHOLD_TLS=tls, **options)
