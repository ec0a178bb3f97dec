"""The console logs in at a mock OpenID Connect provider, as a public and as a confidential client."""

import base64
import hashlib
import json
import secrets
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote_plus, urlencode, urlsplit

from browser import chromium, program
from playwright.sync_api import Page, expect
from region import Region, run
from tokens import Keys, encoded
from ui.steps import FOLDER, go, press, screenshot

CLIENT, SECRET, BUTTON = "console", "s3:cr+t&", "Use single sign-on"


def openssl(*words, data=None):
    return subprocess.run(["openssl", *words], input=data, capture_output=True, check=True, timeout=60).stdout


class Provider(ThreadingHTTPServer):
    """Its codes and refresh tokens are valid once."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.key = f"http://127.0.0.1:{self.server_port}", f"{FOLDER}/issuer.key"
        openssl("genrsa", "-out", self.key, "2048")
        self.modulus = bytes.fromhex(openssl("rsa", "-in", self.key, "-noout", "-modulus").decode().split("=")[1])
        self.codes, self.refresh_tokens, self.grants = {}, set(), []
        self.overrides, self.lifetime, self.login = {}, 600, [CLIENT]
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def sign(self, subject, audience):
        now = int(time.time())
        claims = {"iss": self.url, "aud": audience, "sub": subject, "iat": now, "exp": now + self.lifetime}
        message = f"{encoded({'alg': 'RS256', 'kid': 'k'})}.{encoded(claims)}"
        return f"{message}.{encoded(openssl('dgst', '-sha256', '-sign', self.key, data=message.encode()))}"

    def redeem(self, form):
        self.grants.append(form["grant_type"])
        if form["grant_type"] == "refresh_token":
            is_valid = form["refresh_token"] in self.refresh_tokens
            self.refresh_tokens.discard(form["refresh_token"])
            return is_valid
        challenge = encoded(hashlib.sha256(form["code_verifier"].encode()).digest())
        return self.codes.pop(form["code"], None) == (challenge, form["redirect_uri"])


class Handler(BaseHTTPRequestHandler):
    def respond(self, status, body, **headers):
        content = json.dumps(body).encode()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(content)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def do_GET(self):
        provider, url = self.server, urlsplit(self.path)
        if url.path == "/keys":
            self.respond(200, {"keys": [{"kty": "RSA", "kid": "k", "e": "AQAB", "n": encoded(provider.modulus)}]})
        elif url.path == "/authorize":
            query, code = dict(parse_qsl(url.query)), secrets.token_hex() + "&+/"
            fixed = {"realm": "main", "client_id": CLIENT, "scope": "openid email", "code_challenge_method": "S256"}
            assert fixed.items() <= query.items() and query["response_type"] == "code", query
            provider.codes[code] = (query["code_challenge"], query["redirect_uri"])
            response = urlencode({"code": code, "state": query["state"]} | provider.overrides)
            self.respond(302, {}, Location=f"{query['redirect_uri']}?{response}")
        else:
            paths = {"issuer": "", "jwks_uri": "/keys", "authorization_endpoint": "/authorize?realm=main", "token_endpoint": "/t"}
            self.respond(200, {name: provider.url + path for name, path in paths.items()})

    def do_POST(self):
        provider, form = self.server, dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        login = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode() or form["client_id"]
        if list(map(unquote_plus, login.split(":"))) != provider.login:
            self.respond(401, {"error": "invalid_client"})
        elif provider.redeem(form):
            provider.refresh_tokens.add(refresh := secrets.token_hex())
            tokens = {"id_token": provider.sign("admin", CLIENT), "access_token": provider.sign("alice", "api")}
            self.respond(200, tokens | {"refresh_token": refresh})
        else:
            self.respond(400, {"error": "invalid_grant"})

    def log_message(self, *_):
        pass


def check_public_client(page: Page, region: Region, provider: Provider) -> None:
    go(page, region, "tenant?name=public")
    for overrides, error in (
        ({"state": "another"}, "this tab did not start the login"),
        ({"code": "", "error": "access_denied"}, "access_denied"),
        ({"code": "unknown"}, "refused the login: invalid_grant"),
    ):
        provider.overrides = overrides
        press(page, BUTTON)
        expect(page.get_by_role("alert")).to_contain_text(error)
    assert provider.grants == ["authorization_code"], "a code with a wrong state must not be redeemed"
    screenshot(page, "single-sign-on")

    provider.overrides, provider.lifetime = {}, 8
    with page.expect_response(lambda response: "refresh_token" in (response.request.post_data or "")) as renewal:
        press(page, BUTTON)
        expect(page.get_by_role("button", name="Log out admin")).to_be_visible()
        assert page.url.endswith("/ui/#/tenant?name=public"), page.url
    renewed = f"Bearer {renewal.value.json()['token']}"
    assert page.wait_for_event("response", lambda response: response.request.headers.get("authorization") == renewed).ok
    assert provider.grants.count("refresh_token") == 1, provider.grants
    provider.refresh_tokens.clear()
    expect(page.locator("form")).to_contain_text("Your session has ended")


def check_confidential_client(page: Page, region: Region, provider: Provider) -> None:
    provider.login, provider.lifetime = [CLIENT, SECRET], 600
    assert region.ask("POST", "/ui/api/openid/token", {"grant_type": "client_credentials"})[0] == 400
    assert "client_credentials" not in provider.grants
    go(page, region, "topics")
    press(page, BUTTON)
    press(page, "Log out alice")
    stored = page.evaluate("JSON.stringify(sessionStorage)")
    assert "eyJ" not in stored and provider.refresh_tokens.pop() not in stored, stored


def main() -> None:
    program()
    keys, provider, secret = Keys(FOLDER, "secret"), Provider(), Path(FOLDER, "client.secret")
    secret.write_text(f"{SECRET}\n")

    def config(**more):
        settings = {"allowed_token_issuers": [provider.url], "allowed_audiences": [CLIENT], "require_issuers_use_https": False}
        settings |= {"console_client_id": CLIENT, "console_scopes": ["email"]} | more
        return keys.config(f"{FOLDER}/auth.toml", **{f"openid_{name}": value for name, value in settings.items()})

    for name in ("console_issuer", "console_client_secret_file"):
        code, _, error = run("server", "--data", f"{FOLDER}/unused", "--config", config(**{name: f"{FOLDER}/missing"}))
        assert code == 78 and name in error, (code, error)
    confidential = {"allowed_audiences": ["api"], "console_client_secret_file": str(secret)}
    with chromium() as browser:
        for check, settings in ((check_public_client, {}), (check_confidential_client, confidential)):
            region, page = Region(FOLDER, "east", "--config", config(**settings)), browser.page()
            try:
                check(page, region, provider)
            finally:
                page.close()
                region.kill()


main()
