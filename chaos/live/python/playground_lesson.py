"""The playground prints commands that lose a region and get it back: they work as they are printed."""

import atexit
import os
import re
import subprocess
import sys
import time

from region import BINARY, run, until

folder = os.path.join(sys.argv[1], "playground")
log = open(os.path.join(sys.argv[1], "playground.log"), "ab")
playground = subprocess.Popen([BINARY, "playground", "--data", folder, "--port-base", "21500", "--load-rate", "20"],
                              stdout=subprocess.PIPE, stderr=log, text=True)
atexit.register(playground.terminate)
printed = []
for line in playground.stdout:
    printed.append(line.rstrip("\n"))
    if line.startswith("ready "):
        break
else:
    sys.exit(f"the playground did not start; see {log.name}")

title = next(at for at, line in enumerate(printed) if "Lose a region and get it back" in line)
lesson = printed[title + 1:]
commands = [line.strip() for line in lesson[:lesson.index("")] if line.strip().startswith("meridian ")]
assert len(commands) == 7, commands
# A newcomer has the program in the path.
tools = os.path.join(sys.argv[1], "bin")
os.makedirs(tools)
os.symlink(BINARY, os.path.join(tools, "meridian"))
environment = {**os.environ, "PATH": f"{tools}:{os.environ['PATH']}"}


def west_knows_what_is_done():
    """Acknowledgements cross within moments, which a person needs to type the next command and a script does not."""
    login = re.search(r"--admin-url .*", commands[3])[0].split()
    stats = run("admin", *login, "topics", "stats", "persistent://acme/payments/new")[1]
    return re.search(r"^subscriptions\.till\.msgBacklog +3$", stats, re.MULTILINE)


said, began = [], time.monotonic()
for command in commands:
    if "playground kill" in command:
        until("the other region has the acknowledgements", west_knows_what_is_done)
    done = subprocess.run(["sh", "-c", command], env=environment, capture_output=True, text=True, timeout=60)
    print(f"$ {command}\n{done.stdout}{done.stderr}", flush=True)
    assert done.returncode == 0, (command, done.returncode, done.stdout, done.stderr)
    said.append(done.stdout)
_, first, _, taken, rest, _, back = said
read = (first + rest).split("\n")
payments = [line for line in read if line.startswith("payment ")]
assert len(payments) == 5 and len(set(payments)) == 5, read
assert "moved" in taken and "No message has arrived from region east since" in taken, taken
assert "moved" in back and "the same in all regions" in back, back
print(f"lost and back in {time.monotonic() - began:.0f} s")
playground.terminate()
assert playground.wait(timeout=15) == 0, f"the playground ended with {playground.returncode}"
