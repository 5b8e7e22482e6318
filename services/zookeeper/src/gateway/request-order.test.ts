import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { operation } from "../client/requests.ts";
import { Code } from "../state/errors.ts";
import { create, type Operation, remove, setData } from "../state/requests.fixture.ts";
import { NOTIFICATION_XID, Read, RECONFIG } from "./opcodes.ts";
import { RawClient, type Reply, serve } from "./server.fixture.ts";
import type { ServerSettings } from "./server-settings.ts";

const EPHEMERAL = 1;

function read(type: number, path: string, watch: boolean = false): Operation {
  return operation(type, (out) => {
    out.text(path);
    out.boolean(watch);
  });
}

/** Sends all requests before the group executes any. Resolves when the server has them. */
async function pipeline(t: TestContext, requests: readonly Operation[], settings: Partial<ServerSettings> = {}) {
  const served = await serve(t, settings);
  const client = await RawClient.connect(t, served.port);
  served.group.hold();
  for (const { op, record } of requests) client.begin(op, record);
  while (served.server.view.traffic.received < requests.length) await nextTurn();
  /** Lets the group execute the requests, and collects all replies and events up to the last reply. */
  const replies = async (): Promise<readonly Reply[]> => {
    served.group.release();
    const all: Reply[] = [];
    while (all.at(-1)?.xid !== requests.length) all.push(await client.reply());
    return all;
  };
  return { ...served, replies };
}

for (const name of ["exists", "getData", "getAcl", "getChildren", "getChildren2", "getAllChildrenNumber"] as const) {
  test(`${name} between two writes of its session sees the first and not the second`, async (t) => {
    const { replies } = await pipeline(t, [create("/a"), read(Read[name], "/a"), remove("/a")]);
    assert.equal((await replies())[1]!.code, Code.ok);
  });
}

test("getEphemerals does not see a later write of its session", async (t) => {
  const { replies } = await pipeline(t, [
    create("/a", { flags: EPHEMERAL }),
    read(Read.getEphemerals, "/"),
    remove("/a"),
  ]);
  assert.deepEqual(
    (await replies())[1]!.body.vector((item) => item.text()),
    ["/a"],
  );
});

test("a watch between two writes fires for the second, before its reply", async (t) => {
  const { replies } = await pipeline(t, [create("/a"), read(Read.getData, "/a", true), setData("/a", "x")]);
  assert.deepEqual(
    (await replies()).map(({ xid }) => xid),
    [1, 2, NOTIFICATION_XID, 3],
  );
});

test("writes with reads between them share one entry of the log", async (t) => {
  const values = ["0", "1", "2", "3"];
  const requests = values.flatMap((value) => [setData("/", value), read(Read.getData, "/")]);
  const { replies, group } = await pipeline(t, requests);
  const before = group.group.appliedIndex;
  const reads = (await replies()).filter(({ xid }) => xid % 2 === 0);
  assert.deepEqual(
    reads.map(({ body }) => body.binary()),
    values,
  );
  assert.equal(group.group.appliedIndex, before + 1);
});

test("a write does not overtake a read that waits for a slow sync", async (t) => {
  const { port, group, server } = await serve(t);
  const client = await RawClient.connect(t, port);
  const whenReadable = group.group.whenReadable.bind(group.group);
  const delayed = t.mock.method(group.group, "whenReadable", () => {});
  for (const { op, record } of [read(Read.sync, "/"), read(Read.exists, "/a"), create("/a")]) client.begin(op, record);
  while (server.view.traffic.received < 3) await nextTurn();
  group.settle();
  const [level, onResponse] = delayed.mock.calls[0]!.arguments;
  whenReadable(level!, onResponse!);
  for (const code of [Code.ok, Code.noNode, Code.ok]) assert.equal((await client.reply()).code, code);
});

test("a reconfig runs after the writes before it, and before those after it", async (t) => {
  const existing: boolean[] = [];
  const reconfigure = async (): Promise<Code> => {
    existing.push(store.tree.find("/before") !== undefined);
    await nextTurn();
    existing.push(store.tree.find("/after") !== undefined);
    return Code.ok;
  };
  const requests = [create("/before"), { op: RECONFIG, record: new Uint8Array(20) }, create("/after")];
  const { replies, store } = await pipeline(t, requests, { reconfigure });
  await replies();
  assert.deepEqual(existing, [true, false]);
});

test("the zxids of replies do not decrease at a request that the server rejects by itself", async (t) => {
  const malformed = { ...create("/b"), record: new Uint8Array(1) };
  const [first, second] = await (await pipeline(t, [create("/a"), malformed])).replies();
  assert.deepEqual([second!.code, second!.zxid], [Code.marshalling, first!.zxid]);
});
