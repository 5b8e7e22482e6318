/** Version 1 of the clients' calls, against a conversation that an earlier build has had with its cell. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { storedJson } from "@quorate/testkit/stored-files";
import { until } from "@quorate/testkit/wait";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import { CallSocket } from "../client/call-socket.ts";
import { Chubby } from "../client/chubby.ts";
import { CALL_NAMES } from "./calls.ts";

type Request = readonly [name: string, body: object];
type Exchange = readonly [...Request, status: number, answer: unknown];

/** Stands for the session's name, which is random. */
const session = "SESSION";
const [first, second] = [1, 2].map((handle) => ({ session, handle }));
const acl = { read: "", write: "", change: "" };
const interests = ["contents", "children", "locks", "conflicts"];
const keepAlive = { session, epoch: 1, seen: 0, leftMs: 0 };

/** Every call with all its fields, and every type of answer that a single master gives. */
const REQUESTS: readonly Request[] = [
  ["begin", {}],
  [
    "open",
    { ...first, path: "/a/b", create: "must", rights: ["read", "write", "change"], interests, contents: "MQ==" },
  ],
  ["open", { ...second, path: "/a/b", lockDelayMs: 5, isDirectory: false, isEphemeral: false, acl, retries: 1 }],
  ["set", { ...second, sequence: 1, contents: "Mg==" }],
  ["set", { ...second, sequence: 2, contents: "", generation: 1 }],
  ["setAcl", { ...first, sequence: 1, acl, generation: 1 }],
  ["setAcl", { ...first, sequence: 2, acl }],
  ["acquire", { ...first, sequence: 3, mode: "exclusive", isPatient: true }],
  ["acquire", { ...second, sequence: 3, mode: "shared", isPatient: false }],
  ["lock", { path: "/a/b" }],
  ["check", { sequencer: "exclusive@9/a/b" }],
  ["setSequencer", { ...second, sequence: 4, sequencer: "exclusive@9/a/b" }],
  ["release", { ...first, sequence: 4 }],
  ["list", { path: "/a" }],
  ["get", { path: "/a/b" }],
  ["get", { path: "/missing", session }],
  ["keepAlive", { ...keepAlive, epoch: 0 }],
  ["keepAlive", keepAlive],
  ["close", second!],
  ["delete", { ...first, sequence: 5 }],
  ["keepAlives", { calls: [keepAlive] }],
  ["open", { session, handle: 3, path: "/missing", retries: 1 }],
  ["end", { session }],
  ["keepAlive", keepAlive],
];

/**
 * Sends the requests to a new cell. The answers leave out what varies: the session's name, times and the wording of
 * errors.
 */
async function converse(t: TestContext, requests: readonly (Request | Exchange)[]): Promise<readonly Exchange[]> {
  const endpoint = await startCell(t, { settings: { ...SETTINGS, leaseMs: 600_000 } });
  const post = (name: string, body: string) =>
    fetch(`http://${endpoint}/chubby/v1/${name}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
  await until("the cell has a master", async () => (await post("list", '{"path":"/"}')).ok);
  const exchanges: Exchange[] = [];
  let begun = session;
  for (const [name, body] of requests) {
    const response = await post(name, JSON.stringify(body).replaceAll(session, begun));
    const text = await response.text();
    if (name === "begin") begun = (JSON.parse(text) as { session: string }).session;
    const steady = text.replaceAll(begun, session).replaceAll(/(leaseMs\\?":)\d+/g, "$10");
    exchanges.push([
      name,
      body,
      response.status,
      JSON.parse(steady, (key, value: unknown) => (key === "error" ? "" : value)),
    ]);
  }
  return exchanges;
}

/** A later addition to version 1: a free lock, a repetition, a busy lock, a missing right, and a missing file. */
const LOCK_REQUESTS: readonly Request[] = [
  ["begin", {}],
  ["openAndAcquire", { ...first, path: "/x", create: "must", mode: "exclusive", lockDelayMs: 5 }],
  ["openAndAcquire", { ...first, path: "/x", create: "must", retries: 1 }],
  ["openAndAcquire", { ...second, path: "/x", mode: "shared", retries: 1 }],
  ["openAndAcquire", { session, handle: 3, path: "/x", rights: ["read"], retries: 1 }],
  ["openAndAcquire", { session, handle: 4, path: "/missing", retries: 1 }],
];

const stored = async (t: TestContext) => [
  await storedJson("calls-of-chubby-1", () => converse(t, REQUESTS)),
  await storedJson("locks-of-chubby-1", () => converse(t, LOCK_REQUESTS)),
];

test("a cell gives the stored answers to the stored calls", async (t) => {
  const conversations = await stored(t);
  assert.deepEqual(new Set(conversations.flat().map(([name]) => name)), new Set([...CALL_NAMES, "keepAlives"]));
  for (const exchanges of conversations) assert.deepEqual(await converse(t, exchanges), exchanges);
});

test("the client sends only fields that the stored calls have, because an earlier node refuses others", async (t) => {
  const fieldsOf = ([name, body]: readonly [string, object, ...unknown[]]) =>
    Object.keys(body).map((field) => `${name}.${field}`);
  const known = new Set((await stored(t)).flat().flatMap(fieldsOf));
  const { mock } = t.mock.method(CallSocket.prototype, "call");
  const client = new Chubby({ endpoints: [await startCell(t)], settings: SETTINGS });
  closeFirst(t, client);
  const file = await client.open("/a/b", { create: "must", contents: "1", acl, rights: ["read", "write", "change"] });
  await file.write("2", { generation: await file.write("1") });
  await file.setAcl(acl);
  const { sequencer } = await file.acquire();
  await Promise.all([client.check(sequencer), client.lockStatus("/a/b"), client.list("/a"), file.read()]);
  await file.release();
  await file.setSequencer((await client.lock("/lock")).sequencer);
  await file.delete();
  await file.close();
  await client.close();
  const calls = mock.calls.map(
    ({ arguments: [name, body] }) => [name, JSON.parse(JSON.stringify(body)) as object] as const,
  );
  assert.deepEqual(new Set(calls.map(([name]) => name)), new Set(CALL_NAMES));
  assert.deepEqual(
    calls.flatMap(fieldsOf).filter((field) => !known.has(field)),
    [],
  );
});
