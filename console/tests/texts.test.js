import assert from "node:assert/strict";
import test from "node:test";
import { toCsv } from "../src/lib/csv.js";
import { moment } from "../src/lib/format.js";
import { subscriptionPath, topicPath } from "../src/lib/names.js";

test("no cell is a formula, and numbers stay numbers", () => {
  const row = ["=1+1", " +1", "-1", "@a", "\t1", 'a"b,\nc', -1, null];
  assert.equal(toCsv([row]), `\ufeff"'=1+1","' +1","'-1","'@a","'\t1","a""b,\nc",-1,""\r\n`);
});

test("a name never leads to another path", () => {
  assert.equal(topicPath("a/b/c?d#e%"), "persistent/a/b/c%3Fd%23e%25");
  assert.equal(subscriptionPath("a/b/c", "../x"), "admin/v2/persistent/a/b/c/subscription/%252E%252E%252Fx");
  for (const name of ["a/b/..", "a/./c", "a/b", "a/b/c/d"]) assert.throws(() => topicPath(name));
});

test("a time that no calendar has is shown as its number", () => {
  assert.equal(moment(1e18), "1000000000000000000");
});
