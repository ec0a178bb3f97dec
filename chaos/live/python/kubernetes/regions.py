"""The example of deploy/helm/two-regions, with HAProxy as the clients' one address."""

from collections.abc import Sequence
from pathlib import Path

from geo.proxied_regions import CONFIG
from geo.proxy_clients import Endpoint
from region import BINARY, run

from kubernetes.commands import must, spawn, wait_for
from kubernetes.release import EXAMPLE, NAMESPACE, PORTS, Release, wait_for_service
from kubernetes.testbed import Testbed

WITNESS_URL = "http://witness-meridian-witness-http.witness.svc.cluster.local:8080"


def external_host(region: Release) -> str:
    return f"{region.stateful_set}.{region.name}.example.com"


def external_url(region: Release) -> str:
    return f"http://{external_host(region)}:8080"


class TwoRegions:
    def __init__(self, testbed: Testbed, region_values: Sequence[Path] = ()) -> None:
        self.east = Release(testbed, "east", [EXAMPLE / "east.yaml", *region_values])
        self.west = Release(testbed, "west", [EXAMPLE / "west.yaml", *region_values])
        self.witness = Release(testbed, "witness", [EXAMPLE / "witness.yaml"])
        self.releases = [self.east, self.west, self.witness]
        self.endpoint = Endpoint(PORTS, namespace=NAMESPACE, token=testbed.token)
        for release in self.releases:
            release.prepare()
            release.install()
        for release in self.releases:
            release.wait_until_healthy()
        self.protect()

        log = testbed.folder / "haproxy.log"
        hosts = [f"EAST_1={external_host(self.east)}", f"WEST_1={external_host(self.west)}"]
        spawn(log, "env", f"NAMESPACE={NAMESPACE}", *hosts, "haproxy", "-f", CONFIG)
        wait_for("the proxy has found the standby", lambda: "primary/west-1 is DOWN" in log.read_text())

    def connect(self) -> None:
        for url in (external_url(self.east), external_url(self.west), WITNESS_URL):
            wait_for_service(url)
        must(BINARY, "geo", "connect", "--admin-url", external_url(self.east), "--peer-admin-url", external_url(self.west))

    def protect(self) -> None:
        """The commands of docs/guides/install.md, and `--max-loss 0`, without which a failover loses the newest messages."""
        self.connect()
        self.east.meridian("geo", "add-witness", f"--url={WITNESS_URL}")
        self.east.create_namespace()
        roles = ["--primary=east", "--standby=west"]
        self.east.meridian("geo", "protect", f"--namespace={NAMESPACE}", *roles, "--auto-failover=5s", "--max-loss=0")
        self.wait_for_standby(self.west)

    def other(self, region: Release) -> Release:
        return self.west if region is self.east else self.east

    def is_primary(self, region: Release) -> bool:
        return region.get(region.pods()[0], f"/readyz/primary/{NAMESPACE}").ok

    def standby(self) -> Release:
        return self.west if self.is_primary(self.east) else self.east

    def wait_for_standby(self, standby: Release) -> None:
        check = ["geo", "check", "--admin-url", external_url(self.other(standby)), "--to", standby.name]
        try:
            wait_for(f"{standby.name} can take over", lambda: run(*check)[0] == 0)
        except AssertionError as error:
            error.add_note(str(run(*check)))
            raise
