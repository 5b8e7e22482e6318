/**
 * Stored samples of whole values, such as a conversation or the messages of a protocol. A test gets what an earlier
 * build has written, and checks that this build still works with it. With `QUORATE_SAMPLES=write`, a sample that is
 * missing is written first. None is ever changed.
 */

import assert from "node:assert/strict";
import fs from "node:fs";

/** Returns the JSON value in `tests/data/samples/NAME.json`. `make` runs only to write it. */
export async function storedJson<T>(name: string, make: () => T | Promise<T>): Promise<T> {
  const file = new URL(`../../data/samples/${name}.json`, import.meta.url);
  if (process.env["QUORATE_SAMPLES"] === "write" && !fs.existsSync(file)) {
    fs.writeFileSync(file, `${JSON.stringify(await make(), undefined, 2)}\n`);
  }
  assert.ok(fs.existsSync(file), `write the sample ${name} with QUORATE_SAMPLES=write`);
  // The cast is safe, because an earlier `make` has returned this value.
  return JSON.parse(fs.readFileSync(file, "utf8")) as T;
}
