import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { DataDirectory } from "./data-directory.ts";
import { machineProcesses, type ProcessIdentity, type Processes } from "./lock.ts";
import { unsyncedDisk } from "./node-disk.ts";
import { SimulatedDisk } from "./simulated-disk.ts";
import { copiesOf, writeSmallFile } from "./small-file.ts";
import { crashAt, seededRandom, fault } from "./wal-harness.fixture.ts";

const OWNER = { clusterToken: "c1", nodeId: "n1" };

function temporary(context: TestContext): string {
  const root = fs.mkdtempSync(join(os.tmpdir(), "quorate-storage-"));
  context.after(() => fs.rmSync(root, { recursive: true }));
  return join(root, "some", "data");
}

/** Returns a fake process table in which `pid` is the current process, and only the processes in `living` are alive. */
function processes(pid: number, living: ReadonlySet<string>): Processes {
  const nameOf = (identity: ProcessIdentity): string => `${identity.pid}@${identity.started}`;
  return { self: () => ({ pid, started: "100", boot: "0" }), alive: (identity) => living.has(nameOf(identity)) };
}

test("a new directory is created with its parents, is private to its owner, and opens again", async (context) => {
  const path = temporary(context);
  const first = await DataDirectory.open({ path, ...OWNER });
  const { identity } = first;
  assert.equal(identity.clusterToken, "c1");
  assert.equal(identity.formatVersion, 6);
  await first.close();
  const second = await DataDirectory.open({ path, ...OWNER });
  assert.deepEqual(second.identity, identity);
  await second.close();
  assert.deepEqual(fs.readdirSync(path).toSorted(), ["FORMAT", "identity.json", "identity.json.copy"]);
});

test(
  "a process in another container finds the holder of the lock, also in a long path",
  { skip: process.platform !== "linux" },
  async (context) => {
    const path = join(temporary(context), "long".repeat(40));
    // Neither process sees the other one.
    const open = (pid: number) => DataDirectory.open({ path, ...OWNER, processes: processes(pid, new Set()) });
    const first = await open(1);
    assert.match((await fault(() => open(2))).message, /in use by process 1: .* another container/);
    assert.equal(await DataDirectory.userOf(path), 1);
    await first.close();
    await (await open(2)).close();
    assert.deepEqual(fs.readdirSync(path).toSorted(), ["FORMAT", "identity.json", "identity.json.copy"]);
  },
);

test("the directory of another cluster or node is rejected with the reason, and its lock released", async (context) => {
  const path = temporary(context);
  await (await DataDirectory.open({ path, ...OWNER })).close();
  for (const other of [
    { clusterToken: "c2", nodeId: "n1" },
    { clusterToken: "c1", nodeId: "n2" },
  ]) {
    const error = await fault(() => DataDirectory.open({ path, ...other }));
    assert.equal(error.code, "identityMismatch");
    assert.match(
      error.message,
      other.nodeId === "n2" ? /to node "n1", not to node "n2"/ : /with the name or token "c1"/,
    );
  }
  await (await DataDirectory.open({ path, ...OWNER })).close();
});

test("for a directory without data of a node, the error names those nearby that have some", async (context) => {
  const parent = temporary(context);
  const nodes = ["n1", "n2"].map((name) => join(parent, name));
  for (const path of nodes) await (await DataDirectory.open({ path, ...OWNER })).close();
  for (const path of [parent, join(parent, "n3")]) {
    const error = await fault(() => DataDirectory.openExisting({ path }));
    assert.equal(error.message, `${path} has no data of a node: choose ${nodes.join(" or ")}`);
  }
  const error = await fault(() => DataDirectory.openExisting({ path: join(parent, "a", "b") }));
  assert.match(error.message, /b has no data of a node: check the path$/);
  assert.ok(!fs.existsSync(join(parent, "a")));
  for (const file of copiesOf(join(nodes[0]!, "identity.json"))) fs.unlinkSync(file);
  fs.mkdirSync(join(nodes[0]!, "wal"));
  const damaged = await fault(() => DataDirectory.openExisting({ path: nodes[0]! }));
  assert.equal(damaged.code, "corruptIdentity");
});

test("a directory with foreign files is rejected and not changed", async (context) => {
  const path = temporary(context);
  fs.mkdirSync(path, { recursive: true });
  fs.writeFileSync(join(path, "thesis.tex"), "precious");
  const error = await fault(() => DataDirectory.open({ path, ...OWNER }));
  assert.deepEqual(error.fault, { code: "notADataDirectory", path, found: "thesis.tex" });
  assert.deepEqual(fs.readdirSync(path), ["thesis.tex"]);
});

test("an unsupported format, a corrupt identity and a missing one have different errors", async (context) => {
  const path = temporary(context);
  const opened = await DataDirectory.open({ path, ...OWNER });
  await opened.close();
  const format = join(path, "FORMAT");
  const identity = join(path, "identity.json");
  fs.writeFileSync(format, "quorate data 9\n");
  writeSmallFile(identity, { ...opened.identity, formatVersion: 9 });
  const later = await fault(() => DataDirectory.open({ path, ...OWNER }));
  assert.deepEqual(later.fault, { code: "unsupportedFormat", path: format, found: 9, supported: 6 });
  fs.writeFileSync(format, "quorate data 3\n");
  writeSmallFile(identity, { of: "another release" });
  const earlier = await fault(() => DataDirectory.open({ path, ...OWNER }));
  assert.match(earlier.message, /has format 3, but this version reads format 6: start the build .* backup/);
  fs.writeFileSync(format, "quorate data 6\n");
  for (const text of ["", "{", "null", "[]", '{"seed":1}']) {
    for (const file of copiesOf(identity)) fs.writeFileSync(file, text);
    const error = await fault(() => DataDirectory.open({ path, ...OWNER }));
    assert.equal(error.code, "corruptIdentity");
    assert.match(error.message, /let the member rejoin its cluster or restore a backup/);
  }
  for (const file of copiesOf(identity)) fs.unlinkSync(file);
  fs.mkdirSync(join(path, "wal"));
  assert.equal((await fault(() => DataDirectory.open({ path, ...OWNER }))).code, "corruptIdentity");
});

test("a format file or an identity that is cut short or has any wrong bit is repaired", async (context) => {
  const options = { path: temporary(context), ...OWNER, disk: unsyncedDisk, processes: processes(1, new Set()) };
  const first = await DataDirectory.open(options);
  await first.close();
  for (const name of ["FORMAT", "identity.json", "identity.json.copy"]) {
    const file = join(options.path, name);
    const intact = fs.readFileSync(file);
    const flipped = (at: number) => intact.map((byte, index) => (index === at ? byte ^ 1 : byte));
    const places = Array.from(intact.keys()).filter((at) => name === "FORMAT" || at % 16 === 0);
    for (const damaged of [intact.subarray(0, 0), intact.subarray(0, 9), ...places.map(flipped)]) {
      fs.writeFileSync(file, damaged);
      const again = await DataDirectory.open(options);
      await again.close();
      assert.deepEqual([again.identity, again.repaired, fs.readFileSync(file)], [first.identity, [file], intact]);
    }
  }
});

test("the error for a directory in use contains the process id, also for this process", async (context) => {
  const path = temporary(context);
  const held = await DataDirectory.open({ path, ...OWNER });
  const error = await fault(() => DataDirectory.open({ path, ...OWNER }));
  assert.equal(error.code, "locked");
  assert.ok(error.message.includes(String(process.pid)));
  await held.close();
  await (await DataDirectory.open({ path, ...OWNER })).close();
});

test("a living process holds the lock of its directory, a killed one does not", async (context) => {
  const path = temporary(context);
  const source = `
    import { DataDirectory } from ${JSON.stringify(new URL("index.js", import.meta.url).href)};
    await DataDirectory.open(${JSON.stringify({ path, ...OWNER })});
    process.stdout.write("open");
    setInterval(() => undefined, 1000);`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", source], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(child.stdout, "data");
  const error = await fault(() => DataDirectory.open({ path, ...OWNER }));
  assert.deepEqual(error.fault, { code: "locked", path, pid: child.pid });
  child.kill("SIGKILL");
  await once(child, "exit");
  const opened = await DataDirectory.open({ path, ...OWNER });
  await opened.close();
  assert.ok(!fs.readdirSync(path).some((name) => name.startsWith("lock.")));
});

test("the lock of a dead process is removed, even if another process has its pid now", async () => {
  const disk = new SimulatedDisk();
  const path = "/data";
  await DataDirectory.open({ path, ...OWNER, disk, processes: processes(7, new Set()) });
  const locked = { path, ...OWNER, disk, processes: processes(8, new Set(["7@100"])) };
  assert.equal((await fault(() => DataDirectory.open(locked))).code, "locked");
  const reused = { ...locked, processes: processes(8, new Set(["7@200"])) };
  const opened = await DataDirectory.open(reused);
  assert.deepEqual(
    disk.names(path).filter((name) => name.startsWith("lock.")),
    ["lock.8.100.0"],
  );
  await opened.close();
});

test("a process is distinguished from another one with its pid, and from one before the last boot", (context) => {
  const self = machineProcesses.self();
  if (self.started === "0") return context.skip("this system provides no start times");
  assert.ok(machineProcesses.alive(self));
  assert.ok(!machineProcesses.alive({ ...self, started: `${self.started}0` }));
  assert.ok(!machineProcesses.alive({ ...self, boot: "00000000" }));
});

test("of several processes that start together, at most one gets the lock", async () => {
  const disk = new SimulatedDisk();
  const path = "/data";
  const living = new Set(["1@100", "2@100", "3@100"]);
  await (await DataDirectory.open({ path, ...OWNER, disk, processes: processes(1, living) })).close();
  for (let delay = 0; delay < 12; delay++) {
    let holding = 0;
    const start = async (pid: number): Promise<void> => {
      for (let turn = 0; turn < delay * (pid - 1); turn++) {
        await new Promise((resolve) => {
          setImmediate(resolve);
        });
      }
      const options = { path, ...OWNER, disk, processes: processes(pid, living) };
      const opened = await DataDirectory.open(options).catch(() => undefined);
      if (opened === undefined) return;
      assert.equal(++holding, 1);
      await new Promise((resolve) => {
        setImmediate(resolve);
      });
      holding--;
      await opened.close();
    };
    await Promise.all([1, 2, 3].map((pid) => start(pid)));
  }
});

test("a directory can be opened after a crash at any operation of its creation", async () => {
  for (let at = 0; at < 60; at++) {
    const random = seededRandom(at);
    const disk = new SimulatedDisk(random);
    const settings = { path: "/data", ...OWNER, processes: processes(at + 1, new Set()) };
    const wal = { onDurable: () => undefined, onFailure: assert.fail, segmentBytes: 1024 };
    await crashAt(disk, at, async () => {
      const opened = await DataDirectory.open({ ...settings, disk });
      await (await opened.openWal(wal, () => undefined)).close();
      await opened.close();
    });
    const after = disk.restart(random() < 0.6);
    const again = { ...settings, disk: after, processes: processes(1000, new Set()) };
    const opened = await DataDirectory.open(again);
    await opened.openWal(wal, () => undefined);
    await opened.close();
    assert.deepEqual(after.names("/data"), ["FORMAT", "identity.json", "identity.json.copy"]);
  }
});

test("on a real disk, records and checkpoints are recovered, and a deleted log is detected", async (context) => {
  const path = temporary(context);
  const directory = await DataDirectory.open({ path, ...OWNER });
  const records = Array.from({ length: 500 }, (_, index) => Buffer.alloc(200, index));
  let resolveDurable = (): void => undefined;
  let last = Number.MAX_SAFE_INTEGER;
  const durable = new Promise<void>((resolve) => {
    resolveDurable = resolve;
  });
  const settings = {
    segmentBytes: 64 * 1024,
    onFailure: assert.fail,
    onDurable: (position: number) => position >= last && resolveDurable(),
  };
  const wal = await directory.openWal(settings, () => assert.fail("nothing yet"));
  for (const record of records) wal.append(5, record);
  wal.checkpoint(5, records);
  last = wal.append(5, Buffer.from("after"));
  wal.flush();
  await durable;
  await directory.close();

  const again = await DataDirectory.open({ path, ...OWNER });
  assert.equal(again.identity.hasLog, true);
  const found: Uint8Array[] = [];
  await again.openWal(settings, (group, record) => {
    assert.equal(group, 5);
    found.push(record.slice());
  });
  assert.deepEqual(
    found.map((record) => Buffer.from(record)),
    [...records, Buffer.from("after")],
  );
  await again.close();

  fs.rmSync(join(path, "wal"), { recursive: true });
  const robbed = await DataDirectory.open({ path, ...OWNER });
  const error = await fault(() => robbed.openWal(settings, () => undefined));
  assert.equal(error.code, "missingSegment");
  await robbed.close();
});
