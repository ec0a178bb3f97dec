"""Prints the interpreter's executable, and the paths that it needs to read."""

import json
import os
import sys

if sys.hexversion < 0x03090000:
    sys.exit("it has version " + sys.version.split()[0])
# It is empty if PATH is not set.
executable = sys.executable or os.readlink("/proc/self/exe")
readable = [executable, os.path.join(sys.prefix, "pyvenv.cfg"), os.path.join(sys.base_prefix, "lib"), *sys.path]
print(json.dumps({"executable": executable, "readable": readable}))
