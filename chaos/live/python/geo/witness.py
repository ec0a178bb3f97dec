"""A witness process, and regions that fail over without an operator."""

import os

from geo.kinds import NAMESPACE
from geo.links import Network, Site
from region import BINARY, Region, first_line, until

PROBE = f"/readyz/primary/{NAMESPACE}"
CONVERT_VARIABLE = "MERIDIAN_REPLICATION__CONVERT_UP_TO_BYTES"


class Witness(Region):
    """It joins a `Network` like a `Site`."""

    is_cut = False

    def __init__(self, folder, name="witness", number=9, flags=()):
        super().__init__(folder, name, "--region-number", str(number), *flags)
        self.nodes = [self]

    def start(self):
        self.ports.pop("pulsar", None)
        ports = [word for port, number in self.ports.items() for word in (f"--{port}-port", str(number))]
        os.makedirs(self.folder, exist_ok=True)
        self.process = self.spawn([BINARY, "witness", "--data", self.folder, "--name", self.name, *self.flags, *ports])
        self.ready_line = first_line(self.process)
        assert self.ready_line.startswith("ready "), f"{self.name} did not start: see {self.log.name}"

    @property
    def url(self):
        return f"http://{self.host}:{self.ports['http']}"


def add_witness(network, witness):
    """Registers it as an operator does, then leads its packets through the network."""
    network.sites[0].must("geo", "add-witness", "--url", witness.url)
    for site in network.sites:
        network.divert(site, witness)
        network.divert(witness, site)
    # A connection that exists would stay.
    witness.stop()
    witness.start()
    for site in network.sites:
        until(f"{site.name} is connected", lambda site=site: "is connected." in site.cli("geo", "status")[1])


def regions_with_witness(folder, count=1, network=None):
    network, witness = network or Network(), Witness(folder)
    east, west = (network.join(Site(folder, name, number, count)) for number, name in enumerate(("east", "west"), 1))
    add_witness(network, witness)
    return network, east, west, witness


def protect(site, *flags, standbys="west"):
    return site.must("geo", "protect", "--namespace", NAMESPACE, "--primary", site.name, "--standby", standbys, *flags)


def protect_without_copies(site, *flags):
    """As an older version does. The regions must run with `CONVERT_VARIABLE` at 0, or they convert the namespace."""
    current = record(site)
    change = {"do": "settle", "home": site.name, "protected": True, "term": current["term"], "step": current["step"]}
    site.http("POST", f"/admin/v2/meridian/geo/homes/{NAMESPACE}", change)
    return protect(site, *flags)


def record(site):
    return site.http("GET", f"/admin/v2/meridian/geo/homes/{NAMESPACE}")


def standby_state(primary, standby):
    return record(primary)["auto_failover"]["standbys"].get(standby.name, {}).get("state")


def await_eligible(primary, standby):
    until(f"{standby.name} may be elected", lambda: standby_state(primary, standby) == "eligible", 60)
    until(f"{standby.name} knows that", lambda: standby_state(standby, standby) == "eligible")


def serves(site):
    return any(node.ask("GET", PROBE)[0] == 200 for node in site.nodes)
