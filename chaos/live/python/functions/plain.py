"""Plain Python functions, for scenarios that only need some function to run."""

import json
import urllib.request

from region import Region, until

FLAGS = ("--worker", "--process-functions")


def deploy(region: Region, function: str, source: str, **settings: object) -> None:
    """Creates TENANT/NAMESPACE/NAME from a module with `process(input)`, once a worker is connected."""
    until("a worker is connected", lambda: region.ask("GET", "/admin/v3/functions/builtins")[0] == 200)
    config = json.dumps({"className": "step", "py": "step.py", "subscriptionPosition": "Earliest", **settings})
    parts = {'name="functionConfig"': config, 'name="data"; filename="step.py"': source}
    form = "".join(f"--part\r\nContent-Disposition: form-data; {head}\r\n\r\n{body}\r\n" for head, body in parts.items())
    url = f"http://{region.host}:{region.ports['http']}/admin/v3/functions/{function}"
    request = urllib.request.Request(url, f"{form}--part--\r\n".encode(), {"Content-Type": "multipart/form-data; boundary=part"})
    urllib.request.urlopen(request, timeout=60).close()
