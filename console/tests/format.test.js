import assert from "node:assert/strict";
import test from "node:test";
import { count, rate, size } from "../src/lib/format.js";

const NUMBERS = [0, 0.04, 0.26, 7, 99.96, 999.6, 1_234, 99_999, 100_000, 999_600, 1_234_567, 4.56e10, 2 ** 53];

test("numbers are written as in English", () => {
  const english = (options) => new Intl.NumberFormat("en", options).format;
  const whole = english({ maximumFractionDigits: 0 });
  const fine = english({ maximumFractionDigits: 1 });
  const short = english({ notation: "compact", maximumSignificantDigits: 3 });
  for (const value of NUMBERS) {
    assert.equal(count(value), whole(value));
    assert.equal(count(-1 - value), whole(-1 - value));
    if (value < 1e15) assert.equal(rate(value), (value < 100 ? fine : value < 100_000 ? whole : short)(value));
  }
  assert.deepEqual([0, 1_023, 1_536, 5 * 2 ** 40].map(size), ["0 B", "1,023 B", "1.5 KiB", "5 TiB"]);
});
