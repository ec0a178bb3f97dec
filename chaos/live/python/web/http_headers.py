"""/metrics is compressed only for a client that accepts gzip, and responses announce how long a connection may be idle."""

import gzip
import http.client
import sys

from region import Region

region = Region(sys.argv[1], "standalone")
connection = http.client.HTTPConnection(region.host, region.ports["http"], timeout=30)


def get(path, encoding):
    connection.request("GET", path, headers={"Accept-Encoding": encoding})
    response = connection.getresponse()
    assert (response.status, response.getheader("Keep-Alive")) == (200, "timeout=120"), response.getheaders()
    return response.getheader("Content-Encoding"), response.read()


for accepted, expected, decode in (("gzip", "gzip", gzip.decompress), ("identity", None, bytes)):
    encoding, body = get("/metrics", accepted)
    assert encoding == expected, encoding
    assert b"\npulsar_version_info{" in decode(body)
assert get("/admin/v2/clusters", "gzip") == (None, b'["standalone"]')
region.stop()
