"""Wall-clock bounds of scenarios. `cargo xtask speed-goals` enforces them, with a release build and one scenario at a time."""

import os


def speed_goal(is_met: bool, measured: object) -> None:
    """Fails the benchmark if the goal is missed. A test run, which shares its cores, only prints the miss."""
    if is_met:
        return
    if os.environ.get("MERIDIAN_SPEED_GOALS"):
        raise AssertionError(f"speed goal missed: {measured}")
    print(f"speed goal missed: {measured}")
