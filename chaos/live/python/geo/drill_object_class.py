"""The drill with the storage class `object`. The added region north has no store, and uses its disks."""

import os
import sys
from pathlib import Path
from typing import Any

from geo.drill import Drill, run_events
from geo.kinds import NAMESPACE
from offload.stores import Directory

store = Directory(Path(sys.argv[1]).resolve())
SETTINGS = store.settings | {"flush_interval_ms": "20", "journal_seconds": "3", "early_percent": "0"}
os.environ |= {f"MERIDIAN_OFFLOAD__{name.upper()}": value for name, value in SETTINGS.items()}


class ObjectDrill(Drill):  # type: ignore[misc]
    def add(self, name: str, among: Any = None) -> Any:
        if name == "north":
            del os.environ["MERIDIAN_OFFLOAD__DRIVER"]
        site = super().add(name, among)
        os.environ["MERIDIAN_OFFLOAD__DRIVER"] = SETTINGS["driver"]
        return site

    def await_ready(self, primary: Any, standby: Any) -> None:
        super().await_ready(primary, standby)
        report = primary.cli("geo", "check", "--namespace", NAMESPACE, "--to", standby.name)[1]
        assert ("storage class object on its disks" in report) == (standby.name == "north"), report


drill = ObjectDrill(sys.argv[1])
drill.east.must("admin", "namespaces", "set-storage-class", NAMESPACE, "--class", "object")
run_events(drill)
drill.clients.close()
assert {key.split("/")[0] for key in store.objects() if "/.journal/" in key} == {"east", "west", "south"}
print("passed", flush=True)
os._exit(0)
