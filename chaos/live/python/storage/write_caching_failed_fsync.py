"""An fsync of cached messages fails, and the disk keeps nothing from then on. The restart in the same boot reuses no offset."""

import shutil
import subprocess
import sys
from pathlib import Path

from kafka.kafka_clients import TIMEOUT, Clients, KafkaServer, run_checks, values
from limbo import metric
from region import until

LIBRARY = """
#include <errno.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd) {
    char thread[16];
    prctl(PR_GET_NAME, thread);
    if (strcmp(thread, "disk-syncer") || access(TRIGGER, F_OK)) return syscall(SYS_fdatasync, fd);
    errno = EIO;
    return -1;
}
"""


class FailingServer(KafkaServer):
    def spawn(self, command):
        return super().spawn(["env", f"LD_PRELOAD={library}", f"RUNTIME_DIRECTORY={folder}", *command])


def failed_fsync():
    clients, log = Clients(node.ports["kafka"]), Path(node.folder) / "log"
    clients.create("cached", 1, {"write.caching": "true"})
    for _ in range(3):
        clients.send("cached", values(1))
    until("they are durable", lambda: metric([node], "meridian_unsynced_entries") == 0)
    durable = {path: path.read_bytes() for path in log.glob("log-*")}
    names = set(log.iterdir())
    trigger.touch()
    assert clients.send("cached", values(1)) == [3]
    assert node.process.wait(TIMEOUT) != 0
    trigger.unlink()
    for path in set(log.iterdir()) - names:
        path.unlink()
    for path, content in durable.items():
        path.write_bytes(content)
    node.start()
    assert len(clients.read("cached")) == 3
    assert clients.send("cached", values(1)) == [1 << 20] and "a power loss may have taken" in node.logged()


if __name__ == "__main__":
    if not shutil.which("cc"):
        print("NOT RUN: there is no C compiler")
        sys.exit()
    folder = Path(sys.argv[1]).absolute()
    library, trigger = folder / "fsync.so", folder / "fails"
    compiler = ["cc", "-shared", "-fPIC", f'-DTRIGGER="{trigger}"', "-o", library, "-xc", "-"]
    subprocess.run(compiler, input=LIBRARY, text=True, check=True)
    (folder / "server.toml").write_text("[storage]\nfsync_interval_ms = 1000\n")
    node = FailingServer(folder, "standalone", f"--config={folder}/server.toml")
    run_checks([failed_fsync], [node])
