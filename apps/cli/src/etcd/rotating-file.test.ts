import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { gunzipSync } from "node:zlib";

import { readEtcdOptions, translate } from "@quorate/etcd/compat";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

import { openLog } from "./log.ts";
import { RotatingFile } from "./rotating-file.ts";

const DAY_MS = 86_400_000;

async function translated(...args: readonly string[]) {
  return translate((await readEtcdOptions(["--enable-log-rotation", ...args], {}))!, () => false);
}

/**
 * Returns a temporary folder for one log. A member keeps its log open until it exits, but Windows cannot remove a
 * folder with an open file. So the file that was last opened for appending is closed when the test ends.
 */
function logFolder(t: TestContext): string {
  const folder = temporaryDirectory(t);
  const { mock } = t.mock.method(fs, "openSync");
  atEnd(t, () => fs.closeSync(mock.calls.findLast((call) => call.arguments[1] === "a")!.result!));
  return folder;
}

/** Writes a line on each of five days to a file that holds only one, and returns the files that are left. */
async function writeDays(t: TestContext, config: object): Promise<Record<string, string>> {
  t.mock.timers.enable({ apis: ["Date"], now: Date.UTC(2026, 0, 1, 3, 4, 5, 678) });
  const folder = logFolder(t);
  fs.writeFileSync(path.join(folder, "etcd-notes.log"), "not a backup");
  const { logRotation } = await translated("--log-outputs=a", `--log-rotation-config-json=${JSON.stringify(config)}`);
  const file = new RotatingFile(path.join(folder, "etcd.log"), { ...logRotation!, maxBytes: 8 });
  for (let day = 1; day <= 5; day++) {
    file.write(`day ${day}`);
    await file.tidied;
    t.mock.timers.tick(DAY_MS);
  }
  const read = (name: string): Buffer => fs.readFileSync(path.join(folder, name));
  const texts = fs
    .readdirSync(folder)
    .map((name) => [name, String(name.endsWith(".gz") ? gunzipSync(read(name)) : read(name))]);
  return Object.fromEntries(texts);
}

test("a full log is renamed as in etcd, and only the newest backups are kept", async (t) => {
  assert.deepEqual(await writeDays(t, { MaxBackups: 2 }), {
    "etcd-2026-01-04T03-04-05.678.log": "day 3",
    "etcd-2026-01-05T03-04-05.678.log": "day 4",
    "etcd-notes.log": "not a backup",
    "etcd.log": "day 5",
  });
});

test("backups are compressed, and deleted when they are too old", async (t) => {
  assert.deepEqual(await writeDays(t, { maxage: 1, compress: true }), {
    "etcd-2026-01-04T03-04-05.678.log.gz": "day 3",
    "etcd-2026-01-05T03-04-05.678.log.gz": "day 4",
    "etcd-notes.log": "not a backup",
    "etcd.log": "day 5",
  });
});

test("the member's log is rotated at the given megabytes, counting what the file held before", async (t) => {
  const file = path.join(logFolder(t), "etcd.log");
  fs.writeFileSync(file, "x".repeat(2 ** 20));
  openLog(await translated(`--log-outputs=${file}`, '--log-rotation-config-json={"maxsize":1}')).info("first");
  assert.match(fs.readFileSync(file, "utf8"), /^\{"level":"info".*"first"\}\n$/);
});

test("rotation is refused without exactly one file, or with a malformed configuration", async () => {
  await assert.rejects(translated("--log-outputs=stderr"), /needs exactly one file/);
  await assert.rejects(translated("--log-outputs=a,b"), /needs exactly one file/);
  for (const text of ["{", '{"maxsize":"1"}', '{"maxsise":1}']) {
    await assert.rejects(translated("--log-outputs=a", `--log-rotation-config-json=${text}`), /must have the form/);
  }
});

test("the new log and the compressed backup keep the log's permissions", async (t) => {
  const folder = logFolder(t);
  const log = path.join(folder, "etcd.log");
  fs.writeFileSync(log, "private", { mode: 0o600 });
  const { mode } = fs.statSync(log);
  const { logRotation } = await translated("--log-outputs=a", '--log-rotation-config-json={"compress":true}');
  const file = new RotatingFile(log, { ...logRotation!, maxBytes: 8 });
  file.write("more");
  await file.tidied;
  const modes = fs.readdirSync(folder).map((name) => fs.statSync(path.join(folder, name)).mode);
  assert.deepEqual(modes, [mode, mode]);
});
