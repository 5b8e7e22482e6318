/**
 * Stored samples of whole formats, such as a data directory or a saved replica. A test gets what an earlier build has
 * written, and checks that this build still works with it. With `QUORATE_SAMPLES=write`, a sample that is missing is
 * written first. None is ever changed.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";

import { temporaryDirectory } from "./cleanup.ts";

/** Returns the JSON value in `tests/data/samples/NAME.json`. `make` runs only to write it. */
export async function storedJson<T>(name: string, make: () => T | Promise<T>): Promise<T> {
  const bytes = await stored(`samples/${name}.json`, async () => `${JSON.stringify(await make(), undefined, 2)}\n`);
  // The cast is safe, because an earlier `make` has returned this value.
  return JSON.parse(String(bytes)) as T;
}

/**
 * Unpacks `tests/data/NAME.json.gz` into a temporary folder, and returns that folder.
 * @param fill - Writes the sample's files into an empty folder. It runs only to write the sample.
 */
export async function storedFolder(
  t: TestContext,
  name: string,
  fill: (folder: string) => Promise<void>,
): Promise<string> {
  const archive = await stored(`${name}.json.gz`, async () => {
    const written = temporaryDirectory(t);
    await fill(written);
    const names = fs.readdirSync(written, { recursive: true, encoding: "utf8" });
    const files = names.filter((file) => fs.statSync(path.join(written, file)).isFile());
    return gzipSync(JSON.stringify(files.map((file) => [file, fs.readFileSync(path.join(written, file), "base64")])));
  });
  const folder = temporaryDirectory(t);
  for (const [file, content] of JSON.parse(String(gunzipSync(archive))) as [string, string][]) {
    fs.mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    fs.writeFileSync(path.join(folder, file), content, "base64");
  }
  return folder;
}

async function stored(name: string, make: () => Promise<string | Uint8Array>): Promise<Buffer> {
  const file = new URL(`../../data/${name}`, import.meta.url);
  if (process.env["QUORATE_SAMPLES"] === "write" && !fs.existsSync(file)) fs.writeFileSync(file, await make());
  assert.ok(fs.existsSync(file), `write the sample ${name} with QUORATE_SAMPLES=write`);
  return fs.readFileSync(file);
}
