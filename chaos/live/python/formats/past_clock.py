"""Runs servers at the date on which test data was written.

The data does not change, but its retention, group offsets, sessions and secrets expire by the wall clock. So a library that is
compiled here sets that clock back for all child processes. A static binary ignores it.
"""

import os
import subprocess
import tarfile
import time
from pathlib import Path

# File times are whole seconds, and a server must not start before its data's last write.
MARGIN_S = 60
LIBRARY = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

static int (*true_clock)(clockid_t, struct timespec *);
static long shift;

__attribute__((constructor)) static void start(void) {
    shift = atol(getenv("WALL_CLOCK_SHIFT"));
    true_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *at) {
    if (!true_clock) start();
    int result = true_clock(clock, at);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) at->tv_sec += shift;
    return result;
}
"""


def set_to_date_of(archive: str, directory: str) -> None:
    """Processes that start from now on have a wall clock that begins just after the archive was made."""
    library = Path(directory, "past_clock.so")
    if not library.exists():
        command = ["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", str(library), "-ldl"]
        subprocess.run(command, input=LIBRARY, text=True, check=True)
    with tarfile.open(archive) as files:
        written = max(file.mtime for file in files)
    os.environ["WALL_CLOCK_SHIFT"] = str(int(written + MARGIN_S - time.time()))
    os.environ["LD_PRELOAD"] = str(library)
