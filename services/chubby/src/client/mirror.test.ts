import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until, within } from "@quorate/testkit/wait";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import { Cells } from "./cells.ts";
import { Chubby } from "./chubby.ts";
import { Mirror } from "./mirror.ts";

test("a directory is mirrored to another cell, and can be read under /ls/CELL in both", async (t) => {
  const [eu, us] = await Promise.all([startCell(t), startCell(t)]);
  const connect = (endpoint: string): Chubby => {
    const client = new Chubby({ endpoints: [endpoint], settings: SETTINGS });
    closeFirst(t, client);
    return client;
  };
  const [source, target] = [connect(eu), connect(us)];
  const cells = new Cells({ eu: source, us: target });
  const read = async (name: string): Promise<string | undefined> => {
    const file = await cells.read(name);
    return file && Buffer.from(file.contents).toString("utf8");
  };
  const becomes = async (name: string, text: string | undefined): Promise<void> => {
    while ((await read(name)) !== text) await pause(10);
  };
  await cells.open("/ls/eu/config/a", { create: "must", contents: "1" });
  await cells.open("/ls/us/copy/other", { create: "must", contents: "of the target" });
  const stop = new AbortController();
  const mirror = new Mirror({
    source: { endpoints: [eu], settings: SETTINGS },
    target,
    from: "/config",
    to: "/copy",
    onError: (path, error) => assert.fail(`${path}: ${error.message}`),
  });
  const running = mirror.run(stop.signal);
  await becomes("/ls/us/copy/a", "1");
  await becomes("/ls/us/copy/other", undefined);
  const deep = await cells.open("/ls/local/config/b/c", { create: "must", contents: "2" });
  await becomes("/ls/us/copy/b/c", "2");
  await deep.write("3");
  await becomes("/ls/us/copy/b/c", "3");
  await deep.delete();
  await becomes("/ls/us/copy/b/c", undefined);
  stop.abort();
  await running;
  await assert.rejects(cells.read("/ls/asia/config/a"), /not in a known cell; the cells are: \/ls\/local, \/ls\/eu/);
});

for (const down of ["source", "target"]) {
  test(`a mirror stops while it waits for a ${down} cell that does not answer`, async (t) => {
    const silent = createServer((socket) => t.after(() => socket.destroy())).listen(0, "127.0.0.1");
    t.after(() => silent.close());
    await once(silent, "listening");
    const unanswered = { endpoints: [`127.0.0.1:${(silent.address() as AddressInfo).port}`], timeoutMs: 3_600_000 };
    const answered = { endpoints: [await startCell(t)], settings: SETTINGS };
    const target = new Chubby(down === "target" ? unanswered : answered);
    t.after(() => target.close({ timeoutMs: 0 }));
    const mirror = new Mirror({
      source: down === "source" ? unanswered : answered,
      target,
      from: "/config",
      onError: (path, error) => assert.fail(`${path}: ${error.message}`),
    });
    const stop = new AbortController();
    const running = mirror.run(stop.signal);
    await once(silent, "connection");
    stop.abort();
    await within("the mirror stops", running);
  });
}

/** Starts two cells, and returns a client of each, with a function that starts a mirror between them. */
async function twoCells(t: TestContext) {
  const [from, to] = await Promise.all([startCell(t), startCell(t)]);
  const options = { endpoints: [from], settings: SETTINGS };
  const [source, target] = [new Chubby(options), new Chubby({ endpoints: [to], settings: SETTINGS })];
  for (const client of [source, target]) closeFirst(t, client);
  const errors: string[] = [];
  const start = (path: string) => {
    const stop = new AbortController();
    const onError = (failed: string) => void errors.push(failed);
    const running = new Mirror({ source: options, target, from: path, to: "/copy", onError }).run(stop.signal);
    return () => (stop.abort(), running);
  };
  return { source, target, errors, start };
}

test("a file with a read ACL is not mirrored", async (t) => {
  const { source, target, errors, start } = await twoCells(t);
  await source.open("/acl/some", { create: "must", contents: "*", acl: { read: "", write: "some", change: "some" } });
  await source.open("/config/key", { create: "must", acl: { read: "some", write: "", change: "" } });
  const stop = start("/config");
  await until("it is reported", () => errors.includes("/config/key"));
  await stop();
  assert.equal(await target.read("/copy/key"), undefined);
});

for (const [path, readers] of [
  ["/config/d/key", "*"],
  ["/config/d/key", "ann"],
  ["/config/d", "*"],
  ["/config", "ann"],
] as const) {
  test(`the copy of ${path} is removed when its read ACL changes to a list with ${readers}`, async (t) => {
    const { source, target, errors, start } = await twoCells(t);
    const acl = { read: "some", write: "some", change: "some" };
    await source.open("/acl/some", { create: "must", contents: readers, acl });
    await source.open("/config/d/key", { create: "must" });
    const stop = start("/config");
    await until("it is copied", async () => (await target.read("/copy/d/key")) !== undefined);
    await (await source.open(path, { rights: ["change"] })).setAcl(acl);
    await until("it is reported", () => errors.includes(path));
    await stop();
    assert.equal(await target.read(path.replace("/config", "/copy")), undefined);
  });
}

test("a mirror that starts removes an up-to-date copy of a file that has a read ACL", async (t) => {
  const { source, target, start } = await twoCells(t);
  const acl = { read: "some", write: "some", change: "some" };
  await source.open("/acl/some", { create: "must", contents: "*", acl });
  await source.open("/config/key", { create: "must", contents: "secret", acl });
  await target.open("/copy/key", { create: "must", contents: "secret" });
  // The mirror removes this file after it has dealt with all files of the source.
  await target.open("/copy/surplus", { create: "must" });
  const stop = start("/config");
  await until("the directory is mirrored", async () => (await target.read("/copy/surplus")) === undefined);
  await stop();
  assert.equal(await target.read("/copy/key"), undefined);
});

test("the copy of a single file is removed with it", async (t) => {
  const { source, target, start } = await twoCells(t);
  const file = await source.open("/motd", { create: "must" });
  const stop = start("/motd");
  await until("it is copied", async () => (await target.read("/copy")) !== undefined);
  await file.delete();
  await until("the copy is gone", async () => (await target.read("/copy")) === undefined);
  await stop();
});

test("a mirror of a path that has never existed leaves the target alone", async (t) => {
  const { target, start } = await twoCells(t);
  await target.open("/copy/kept", { create: "must" });
  const read = t.mock.method(target, "read");
  const stop = start("/confg");
  await until("the path is compared a second time", () => read.mock.callCount() >= 2);
  await stop();
  assert.notEqual(await target.read("/copy/kept"), undefined);
});
