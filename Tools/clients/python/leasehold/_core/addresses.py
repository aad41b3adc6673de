"""The addresses of a name: where a new connection goes (rule 22), and when they speak for the name (rule 21)."""

from __future__ import annotations

import collections
import random
from typing import Any, Container, NamedTuple, Sequence

#: A lone endpoint may lead to several nodes. So it counts as this many endpoints, each with its own connection pool.
LONE_ENDPOINT_POOLS = 3


class Address(NamedTuple):
    """A result of a lookup."""

    family: int
    #: The IP address and the port, in the form of the module `socket`.
    target: Any


class Origin(NamedTuple):
    """Where a response has come from."""

    address: Address
    #: All addresses of the endpoint, from the last successful lookup.
    addresses: Sequence[Address]

    def has_majority(self, reporters: Container[Address]) -> bool:
        """Whether `address` and the reporters of its family are most of the nodes that the name stands for.

        A node can have an address in each family, so the larger family gives the number of nodes.
        """
        node_count = max(collections.Counter(each.family for each in self.addresses).values(), default=0)
        agreeing = {each for each in self.addresses if each.family == self.address.family and each in reporters}
        return len(agreeing | {self.address}) > node_count / 2


class AddressBook:
    """Gives each connection pool of one name its own address, so that the pools reach different nodes."""

    def __init__(self, generator: random.Random) -> None:
        #: The address that was chosen least recently comes first.
        self.addresses: list[Address] = []
        self._random = generator
        self._choices: dict[int, list[Address]] = {}

    def update(self, found: Sequence[Address]) -> None:
        """Takes the result of a lookup. Its order counts only for the family that is tried first."""
        added = [address for address in dict.fromkeys(found) if address not in self.addresses]
        # Clients spread over the nodes, even if the name server always answers in the same order.
        self._random.shuffle(added)
        added.sort(key=lambda address: address.family != found[0].family)
        self.addresses = added + [address for address in self.addresses if address in found]

    def choose(self, pool: int) -> list[Address]:
        """Returns the address for a new connection, followed by one of the other family if the name has both."""
        own = self._choices.pop(pool, [])
        taken = {address for choice in self._choices.values() for address in choice}
        ranked = [address for address in own if address in self.addresses] + self.addresses
        ranked.sort(key=lambda address: address in taken)
        other_family = [address for address in ranked if address.family != ranked[0].family]
        choice = self._choices[pool] = [ranked[0], *other_family[:1]]
        # In reverse, so that the other family comes first after a failure.
        self.addresses = [address for address in self.addresses if address not in choice] + choice[::-1]
        return list(choice)

    def move_on(self, pool: int) -> None:
        """Sends the next connection of a pool to another address, if there is one that no other pool uses."""
        self._choices.pop(pool, None)
