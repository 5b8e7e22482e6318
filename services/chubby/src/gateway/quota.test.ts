import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import { WebSocket } from "ws";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import { Chubby } from "../client/chubby.ts";

const quotaBytes = 1 << 20;
/** No session expires during a test. */
const settings = { ...SETTINGS, leaseMs: 600_000 };
/** Five files of this size exceed the quota. Four do not, even together with a test's sessions. */
const contents = Buffer.alloc(240_000).toString("base64");
const FULL = 413;

type Response = readonly [number: number, status: number, body: { readonly session: string }];

/** Opens a connection and begins a session on it. */
async function connect(t: TestContext, endpoint: string) {
  const socket = new WebSocket(`ws://${endpoint}/chubby/v1`);
  t.after(() => socket.terminate());
  await once(socket, "open");
  const waiting: ((response: Response) => void)[] = [];
  socket.on("message", (data: Buffer) => {
    const response = JSON.parse(data.toString()) as Response;
    waiting[response[0]]!(response);
  });
  const ask = (name: string, body: object): Promise<Response> => {
    return new Promise((resolve) => {
      socket.send(JSON.stringify([waiting.push(resolve) - 1, name, body]));
    });
  };
  let begun = await ask("begin", {});
  while (begun[1] !== 200) begun = await ask("begin", {});
  const { session } = begun[2];
  /** Makes a call in the session, and resolves to the response's status. */
  const call = async (name: string, body: object) => (await ask(name, { session, ...body }))[1];
  return { socket, call };
}

test("concurrent writes exceed the quota by at most one of them", async (t) => {
  const endpoint = await startCell(t, { quotaBytes, settings });
  const clients = await Promise.all(Array.from({ length: 64 }, () => connect(t, endpoint)));
  const statuses = await Promise.all(
    clients.map(({ call }, i) => {
      return call("open", { handle: 1, path: `/${i}`, create: "may", contents });
    }),
  );
  assert.equal(statuses.filter((status) => status === 200).length, 5);
  assert.deepEqual(new Set(statuses), new Set([200, FULL]));
});

test(
  "writes that wait for a cache invalidation count towards the quota, even after their connection has closed",
  { timeout: 20_000 },
  async (t) => {
    const endpoint = await startCell(t, { quotaBytes, settings });
    const reader = await connect(t, endpoint);
    const writer = await connect(t, endpoint);
    const other = await connect(t, endpoint);
    await writer.call("open", { handle: 1, path: "/a", create: "may" });
    await reader.call("get", { path: "/a" });
    for (let sequence = 1; sequence <= 5; sequence++) {
      void writer.call("set", { handle: 1, sequence, contents });
    }
    assert.equal(await writer.call("open", { handle: 2, path: "/b", create: "may" }), FULL);
    writer.socket.close();
    await once(writer.socket, "close");
    const probe = (): Promise<number> => other.call("open", { handle: 1, path: "/b", create: "may" });
    assert.equal(await probe(), FULL);
    await reader.call("end", {});
    // The five writes overwrite each other, so the quota has room again once they are done.
    let status = await probe();
    while (status === FULL) status = await probe();
    assert.equal(status, 200);
  },
);

test("a new client can read, lock and empty a full cell", async (t) => {
  const endpoints = [await startCell(t, { quotaBytes, settings })];
  const [writer, cleaner] = [new Chubby({ endpoints, settings }), new Chubby({ endpoints, settings })];
  for (const client of [writer, cleaner]) closeFirst(t, client);
  const large = new Uint8Array(240_000);
  for (let i = 0; i < 5; i++) await writer.open(`/${i}`, { create: "must", contents: large });
  await assert.rejects(cleaner.open("/new", { create: "may" }), { reason: "quota" });
  assert.equal((await cleaner.read("/0"))?.contents.length, large.length);
  await cleaner.lock("/1");
  const file = await cleaner.open("/0");
  await assert.rejects(file.write("x"), { reason: "quota" });
  await file.delete();
  await cleaner.open("/new", { create: "may" });
});
