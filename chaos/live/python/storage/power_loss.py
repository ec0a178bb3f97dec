"""Makes the data directory of a killed server look as after a power loss."""

import uuid
from pathlib import Path

BLOCK = 4096


def lose_power(data: str, first_lost: bytes | None = None) -> None:
    """Erases the log from the group that has the text `first_lost`."""
    log = Path(data) / "log"
    (log / "cache-generation").write_text(uuid.uuid4().hex)
    for path in log.glob("log-*"):
        with path.open("r+b") as file:
            content = file.read(8 << 20)
            if first_lost and first_lost in content:
                start = content.index(first_lost) // BLOCK * BLOCK
                while not content.startswith(b"MGRP", start):
                    start -= BLOCK
                file.seek(start)
                file.write(bytes(len(content) - start))
