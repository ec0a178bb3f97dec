"""Superset connects, lists, creates a dataset and draws a chart, with the same results from Meridian as from PostgreSQL.

Run manually.
SUPERSET is a virtual environment with `apache-superset==6.1.0 psycopg2-binary rich cachetools flask-caching==2.3.1`.
"""

import os
import secrets
import subprocess
from pathlib import Path

import requests
from fixture import FOLDER, equal, run_checks
from region import free_ports, until
from same_tables import SameTables

BINARIES = Path(os.environ["SUPERSET"], "bin")


class Superset:
    def __init__(self, stack):
        config, port, password = FOLDER / "superset_config.py", free_ports(1)[0], secrets.token_hex()
        config.write_text(f"SECRET_KEY = '{secrets.token_hex()}'\nWTF_CSRF_ENABLED = False\n")
        environment = {"SUPERSET_HOME": str(FOLDER), "SUPERSET_CONFIG_PATH": str(config), "FLASK_APP": "superset"}
        log = stack.enter_context((FOLDER / "superset.log").open("w"))
        options = {"env": environment | {"PATH": os.environ["PATH"]}, "stdout": log, "stderr": log, "cwd": FOLDER}
        admin = f"fab create-admin --username admin --firstname a --lastname b --email a@example.com --password {password}"
        for command in ("db upgrade", admin, "init"):
            subprocess.run([BINARIES / "superset", *command.split()], check=True, **options)
        process = subprocess.Popen([BINARIES / "superset", "run", "-h", "127.0.0.1", "-p", str(port)], **options)
        stack.callback(process.kill)
        self.url, self.headers = f"http://127.0.0.1:{port}", {}
        until("Superset has started", self.is_healthy, 240)
        login = self.call("security/login", {"username": "admin", "password": password, "provider": "db"})
        self.headers = {"Authorization": f"Bearer {login['access_token']}"}

    def is_healthy(self):
        try:
            return requests.get(f"{self.url}/health", timeout=60).ok
        except requests.ConnectionError:
            return False

    def call(self, path, body=None):
        method = "POST" if body else "GET"
        response = requests.request(method, f"{self.url}/api/v1/{path}", json=body, headers=self.headers, timeout=240)
        assert response.ok, (path, response.text)
        return response.json()

    def observe(self, login):
        connection = {"database_name": f"port {login.port}", "sqlalchemy_uri": login.url("postgresql+psycopg2")}
        yield "connection", self.call("database/test_connection/", connection)
        database = self.call("database/", connection)["id"]
        yield "schemas", sorted(self.call(f"database/{database}/schemas/")["result"])
        yield "tables", self.call(f"database/{database}/tables/?q=(schema_name:default)")
        yield "table", self.call(f"database/{database}/table_metadata/?schema=shop&name=items")
        dataset = self.call("dataset/", {"database": database, "schema": "default", "table_name": "orders"})["id"]
        columns = self.call(f"dataset/{dataset}")["result"]["columns"]
        yield "dataset", sorted((column["column_name"], column["type"], column["is_dttm"]) for column in columns)
        for column, period in [("placed", "2026-01-02 : 2026-01-05"), ("due", "2026-02-02 : 2026-02-05")]:
            yield f"chart by {column}", self.chart(dataset, column, period)
        # With SQLite, Superset allows one dataset of a name.
        requests.delete(f"{self.url}/api/v1/dataset/{dataset}", headers=self.headers, timeout=60).raise_for_status()
        query = {"database_id": database, "schema": "shop", "sql": "select id, city, amount from items order by id"}
        yield "SQL Lab", self.call("sqllab/execute/", query)["data"]

    def chart(self, dataset, column, period):
        axis = {"columnType": "BASE_AXIS", "expressionType": "SQL", "label": column, "sqlExpression": column, "timeGrain": "P1D"}
        total = {"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "amount"}, "label": "total"}
        query = {"columns": [axis, "city"], "metrics": ["count", total], "orderby": [[total, False]], "row_limit": 100}
        query["filters"] = [{"col": column, "op": "TEMPORAL_RANGE", "val": period}]
        rows = self.call("chart/data", {"datasource": {"id": dataset, "type": "table"}, "queries": [query]})["result"][0]["data"]
        equal(len(rows), 3)
        return rows


def its_sqlalchemy(both):
    command = [BINARIES / "python", "-I", Path(__file__).with_name("reflection.py")]
    both.compare(lambda login: [("reflection", subprocess.check_output([*command, login.url("postgresql+psycopg2")], text=True))])


def superset(both):
    both.compare(Superset(both.stack).observe)


if __name__ == "__main__":
    servers = SameTables()
    run_checks([its_sqlalchemy, superset], servers, servers.stack.close)
