"""Prints the interpreter's executable, and the paths that it needs to read."""

import json
import os
import sys

if sys.hexversion < 0x03090000:
    sys.exit("it has version " + sys.version.split()[0])
readable = [sys.executable, os.path.join(sys.prefix, "pyvenv.cfg"), os.path.join(sys.base_prefix, "lib"), *sys.path]
print(json.dumps({"executable": sys.executable, "readable": readable}))
