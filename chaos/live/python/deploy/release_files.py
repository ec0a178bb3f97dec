"""The archives and packages that `deploy/release` makes of the test build install outside the checkout, and run the tutorial.

`release_files.py OUT RELEASE` checks the files in the directory RELEASE instead. `MERIDIAN_BIN` is then that release's server.
"""

import gzip
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path
from urllib.parse import urlsplit

ROOT = Path(__file__).resolve().parents[4]
sys.path += [str(ROOT / "chaos/live/python/manual"), str(ROOT / "deploy"), str(ROOT / "docs/site")]

import notices  # noqa: E402
from build_site import LINK  # noqa: E402
from runner import run_steps, unavailable  # noqa: E402
from steps import Step, read  # noqa: E402

BINARY = Path(os.environ["MERIDIAN_BIN"]).resolve()
NAMES = ("meridian", "meridian-worker")
NOTICES = "THIRD-PARTY-NOTICES.txt"


def output(*words: str | Path, cwd: Path | None = None, code: int = 0, **variables: str) -> str:
    done = subprocess.run(words, cwd=cwd, env={**os.environ, **variables}, capture_output=True, text=True, timeout=200)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def check_unknown_licences(directory: Path) -> None:
    directory.mkdir()

    def refusal(licence: str) -> str:
        try:
            return str(list(notices.licence_texts(notices.Crate("sample 1.0.0", licence, (), directory))))
        except SystemExit as error:
            return str(error)

    assert "has no licence file" in refusal("Zlib")
    (directory / "LICENSE").write_text("All rights reserved.")
    for licence in ("", "BUSL-1.1", "MIT AND GPL-3.0-only"):
        assert "sample 1.0.0 has an unknown licence" in refusal(licence), licence


def release(dist: Path) -> None:
    command = (ROOT / "deploy/release", "--fast", "--binaries")
    assert "is missing" in output(*command, dist.parent, dist, code=2)
    output(*command, BINARY.parent, dist)
    assert "is not empty" in output(*command, BINARY.parent, dist, code=2)


def check_files(dist: Path, version: str) -> None:
    architecture = output("dpkg", "--print-architecture").strip()
    files = {NOTICES, *(f"{name}_{version}-1_{architecture}.deb" for name in NAMES)}
    files |= {f"{name}-{version}-linux-{platform.machine()}.tar.gz" for name in (*NAMES, "meridian-symbols")}
    assert {file.name for file in dist.iterdir()} == {*files, "SHA256SUMS"}
    assert set(output("sha256sum", "--check", "SHA256SUMS", cwd=dist).splitlines()) == {f"{file}: OK" for file in files}

    text = (dist / NOTICES).read_text()
    for component in ("tokio", "ring", "openraft", "wasmtime", "datafusion", "preact"):
        assert re.search(rf"^{component} \d", text, re.MULTILINE), component
    assert "PostgreSQL Global Development Group" in text and "Rich Felker" in text
    assert not re.search(r"^proptest \d", text, re.MULTILINE), "only tests use it"


def check_manual(manual: Path) -> None:
    assert all((manual / name).exists() for name in ("getting-started.md", "guides/install.md", "repository/CHANGELOG.md"))
    for page in manual.rglob("*.md"):
        paths = [urlsplit(link["target"]) for link in LINK.finditer(page.read_text()) if link["target"]]
        broken = [url.path for url in paths if not url.scheme and not (page.parent / url.path).exists()]
        assert not broken, (page, broken)


def check_installation(prefix: Path, version: str) -> None:
    check_manual(prefix / "share/doc/meridian")
    for name in NAMES:
        assert output(prefix / "bin" / name, "--version").split()[:2] == [name, version]
        assert ".symtab" not in output("readelf", "--section-headers", prefix / "bin" / name)
        assert (prefix / "share/doc" / name / "LICENSE").read_text() == (ROOT / "LICENSE").read_text()
        assert "\ntokio " in (prefix / "share/doc" / name / NOTICES).read_text()
    for name in (*NAMES, "meridian-server"):
        [page] = prefix.glob(f"share/man/man1/{name}.1*")
        assert b".SH NAME" in (gzip.decompress(page.read_bytes()) if page.suffix == ".gz" else page.read_bytes()), page
    for pattern in ("bash-completion/completions/meridian", "zsh/*/_meridian", "fish/vendor_completions.d/meridian.fish"):
        [script] = prefix.glob(f"share/{pattern}")
        assert str(BINARY) not in script.read_text(), f"{script} depends on the build machine"
    assert "meridian" in output("bash", "-c", ". share/bash-completion/completions/meridian && complete -p", cwd=prefix)


def check_symbols(dist: Path, prefix: Path) -> None:
    """The archive puts each file where its binary's debug link points, with the checksum that the link expects."""
    [archive] = dist.glob("meridian-symbols-*.tar.gz")
    output("tar", "-xzf", archive, cwd=dist)
    for name in NAMES:
        symbols, link = prefix / "bin" / f"{name}.debug", dist / "link"
        assert ".symtab" in output("readelf", "--section-headers", symbols)
        output("objcopy", "--dump-section", f".gnu_debuglink={link}", prefix / "bin" / name, dist / "copy")
        assert link.read_bytes().startswith(f"{symbols.name}\0".encode())
        assert link.read_bytes().endswith(zlib.crc32(symbols.read_bytes()).to_bytes(4, sys.byteorder))


def run_tutorial(directory: Path, install: str, prefix: Path) -> None:
    """The runner's own `meridian` is not on the PATH, so `install` must provide one."""
    steps = [Step("install", f'{install}\n[ "$(command -v meridian)" = "{prefix}/bin/meridian" ]\ncd')]
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    failure = run_steps(steps + read(ROOT / "docs/getting-started.md"), directory, {"PATH": path})
    assert not failure, failure


def check_archives(work: Path, dist: Path, version: str) -> None:
    block = re.search(r"^## Archive$.*?```sh\n(.*?)```", (ROOT / "docs/guides/install.md").read_text(), re.MULTILINE | re.DOTALL)
    assert block, "the install guide has no commands for the archive"
    prefix = dist / f"meridian-{version}"
    run_tutorial(work / "from-archive", f"cd {dist}\n{block[1].replace('x86_64', platform.machine())}", prefix)
    check_installation(prefix, version)
    check_symbols(dist, prefix)


def check_packages(work: Path, dist: Path, version: str) -> None:
    """Installs into a private root: first an older package that has both binaries, then the release's, one at a time."""
    root, stubs = work / "root", work / "stubs"
    (root / "var/lib/dpkg").mkdir(parents=True)
    stubs.mkdir()
    # The packages' scripts must neither create a user nor manage a service on this machine.
    for name in ("getent", "systemctl"):
        (stubs / name).symlink_to("/bin/true")

    def dpkg(*words: str | Path) -> str:
        options = (
            f"--root={root}",
            f"--log={work}/dpkg.log",
            "--force-script-chrootless",
            "--force-depends",
            "--force-unsafe-io",
        )
        return output("dpkg", *options, *words, PATH=f"{stubs}:{os.environ['PATH']}:/usr/sbin:/sbin")

    output(ROOT / "deploy/build-deb", BINARY, work, DEB_REVISION="0", DPKG_DEB_COMPRESSOR_TYPE="none")
    [combined], [server], [worker] = work.glob("*.deb"), dist.glob("meridian_*.deb"), dist.glob("meridian-worker_*.deb")
    binaries, config = root / "usr/bin", root / "etc/meridian/meridian.toml"
    dpkg("--install", combined)
    config.write_text("# edited")
    assert "install the package meridian-worker" in dpkg("--install", server)
    assert version in output(binaries / "meridian-worker", "--version"), "a server that runs a worker must still start"
    dpkg("--install", worker)
    assert config.read_text() == "# edited"
    assert dpkg("--verify") == ""
    check_installation(root / "usr", version)
    run_tutorial(work / "from-package", f"PATH={binaries}:$PATH", root / "usr")
    dpkg("--purge", *NAMES)
    assert not list(binaries.glob("*"))

    dpkg("--install", combined)
    assert "is kept" not in dpkg("--install", worker, server)
    assert sorted(file.name for file in binaries.iterdir()) == list(NAMES)


def main() -> None:
    missing = [tool for tool in ("cargo", "dpkg", "readelf") if not shutil.which(tool)]
    if reason := f"needs the command {missing[0]}" if missing else unavailable():
        print(f"NOT RUN: {reason}")
        return
    version = output(BINARY, "--version").split()[1]
    # The scenario's own directory may be inside the checkout.
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        check_unknown_licences(work / "crate")
        if sys.argv[2:]:
            shutil.copytree(sys.argv[2], work / "dist")
        else:
            release(work / "dist")
        check_files(work / "dist", version)
        check_archives(work, work / "dist", version)
        check_packages(work, work / "dist", version)


if __name__ == "__main__":
    main()
