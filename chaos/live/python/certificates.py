"""Authorities and certificates for the scenarios with TLS, made by the `openssl` command as an operator would."""

import os
import shutil
import subprocess
import sys

SERVER = "subjectAltName=DNS:localhost,IP:127.0.0.1\nextendedKeyUsage=serverAuth"
CLIENT = "extendedKeyUsage=clientAuth"


def openssl(*words, stdin=None):
    done = subprocess.run(["openssl", *words], input=stdin, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, (words, done.stderr)
    return done.stdout


class Authority:
    """A certificate authority in a folder of its own."""

    def __init__(self, folder, name="authority"):
        if shutil.which("openssl") is None:
            print("NOT RUN: needs the command openssl")
            sys.stdout.flush()
            os._exit(0)
        self.folder = os.path.join(folder, name)
        os.makedirs(self.folder)
        self.certificate, self.key = self.path("ca.pem"), self.path("ca-key.pem")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "90", "-subj",
                f"/CN={name}", "-addext", "keyUsage=critical,keyCertSign,cRLSign", "-keyout", self.key, "-out", self.certificate)

    def path(self, name):
        return os.path.join(self.folder, name)

    def issue(self, common_name, extensions, file=None, days=90, key=("ec", "-pkeyopt", "ec_paramgen_curve:prime256v1")):
        """A certificate and its key, as paths."""
        file = file or common_name
        certificate, secret, request, config = (self.path(f"{file}{end}") for end in (".pem", "-key.pem", ".csr", ".ext"))
        with open(config, "w") as out:
            out.write(extensions + "\n")
        openssl("req", "-newkey", *key, "-nodes", "-subj", f"/CN={common_name}", "-keyout", secret, "-out", request)
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-CAcreateserial", "-days", str(days),
                "-extfile", config, "-out", certificate)
        return certificate, secret
