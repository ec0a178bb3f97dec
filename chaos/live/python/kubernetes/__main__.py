"""Runs the scenario or the soak. docs/internals/testing.md describes both."""

import argparse
import os
import random
import sys
import time
import traceback
from contextlib import ExitStack
from pathlib import Path

from kubernetes.commands import report
from kubernetes.scenario import STEPS, run_steps
from kubernetes.soak import run_soak
from kubernetes.summary import summarize
from kubernetes.testbed import Testbed, enter_testbed


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m kubernetes", description=__doc__)
    parser.add_argument("out", type=Path, help="gets a directory for each run")
    parser.add_argument("steps", nargs="*", choices=STEPS, help="default: all")
    parser.add_argument("--soak-minutes", type=float, help="repeat the steps in a random order for this long")
    parser.add_argument("--seed", type=int, default=random.getrandbits(32), help="of the soak; default: random, and printed")
    options = parser.parse_args()
    steps = options.steps or STEPS

    enter_testbed()
    folder = options.out.resolve() / time.strftime("%Y%m%d-%H%M%S", time.gmtime())
    report(f"the report and the logs are in {folder}")
    with ExitStack() as stack:
        testbed = Testbed(folder, stack)
        if options.soak_minutes is None:
            results = run_steps(testbed, steps)
        else:
            results = run_soak(testbed, steps, options.soak_minutes, options.seed)
        summarize(results, folder)


if __name__ == "__main__":
    code = 0
    try:
        main()
    except Exception:
        traceback.print_exc()
        code = 1
    # The clients' native threads can block a normal exit.
    sys.stdout.flush()
    os._exit(code)
