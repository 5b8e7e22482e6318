import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { Status } from "@quorate/grpc";

import { compareMessage, type EtcdMethod, type LeaderKeyMessage, METHODS } from "../../wire/methods.ts";
import { COMPARE_TARGET } from "../../wire/kv.ts";
import { type EtcdClient, TestCluster } from "../harness.fixture.ts";
import { deletionOf } from "./queue.ts";

let cluster: TestCluster;
let one: EtcdClient;
let other: EtcdClient;

before(async () => {
  cluster = await TestCluster.start(["n1", "n2", "n3"]);
  one = cluster.client(await cluster.leader());
  other = cluster.client(await cluster.follower());
});

after(() => cluster.close());

function lock(client: EtcdClient, name: string, lease = "") {
  const request = { name: Buffer.from(name), lease };
  return client.call(METHODS.lock, request);
}

function unlock(client: EtcdClient, key: Uint8Array) {
  return client.call(METHODS.unlock, { key });
}

/** Resolves once the number of keys below `prefix` is `count`. */
async function keysBelow(prefix: string, count: number): Promise<void> {
  const rangeEnd = Buffer.from(`${prefix}0`);
  while ((await one.range(`${prefix}/`, { rangeEnd })).count !== count);
}

function revoke(lease: string) {
  return one.call(METHODS.leaseRevoke, { id: lease });
}

test("a lock has one owner, and the next one is the client that has waited longest", async () => {
  const order: string[] = [];
  const first = await lock(one, "job");
  const turns = [];
  for (const [index, client] of [other, one, other].entries()) {
    const takeTurn = async (): Promise<void> => {
      const { key } = await lock(client, "job");
      order.push(String(index));
      await keysBelow("job", 3 - index);
      await unlock(client, key);
    };
    turns.push(takeTurn());
    await keysBelow("job", index + 2);
  }
  assert.deepEqual(order, []);
  await unlock(other, first.key);
  await Promise.all(turns);
  assert.deepEqual(order, ["0", "1", "2"]);
});

test("the key of a lock contains its lease, which may take the lock again", async () => {
  const { id } = await one.grant(60);
  const { key, header } = await lock(one, "mine", id);
  assert.equal(Buffer.from(key).toString(), `mine/${id}`);
  assert.ok(header!.revision > 0);
  assert.deepEqual((await lock(other, "mine", id)).key, key);
  await revoke(id);
  await keysBelow("mine", 0);
});

test("a lock is not given to a client after its lease has ended", async () => {
  const { id } = await one.grant(60);
  const owner = await lock(one, "late");
  const waiting = lock(other, "late", id);
  await keysBelow("late", 2);
  const lost = assert.rejects(waiting, { code: Status.unknown, details: "mutex: session is expired" });
  await revoke(id);
  await lost;
  await unlock(one, owner.key);
  const missing = { code: Status.notFound, details: "etcdserver: requested lease not found" };
  await assert.rejects(lock(one, "late", id), missing);
});

test("a client that stops waiting leaves the queue", async () => {
  const owner = await lock(one, "left");
  const { id } = await one.grant(60);
  for (const lease of ["", id]) {
    const request = { name: Buffer.from("left"), lease };
    const call = one.open(METHODS.lock);
    call.on("error", () => {});
    call.write(METHODS.lock.request.create(request));
    call.end();
    await keysBelow("left", 2);
    call.cancel();
    await keysBelow("left", 1);
  }
  await unlock(one, owner.key);
});

test("a call that was repeated with the same lease keeps the lock when the first one is cancelled", async () => {
  const owner = await lock(one, "again");
  const { id } = await one.grant(60);
  const first = one.open(METHODS.lock);
  first.on("error", () => {});
  first.write(METHODS.lock.request.create({ name: Buffer.from("again"), lease: id }));
  first.end();
  await keysBelow("again", 2);
  const { kvs } = await one.range(`again/${id}`);
  const second = lock(one, "again", id);
  while ((await one.range(`again/${id}`)).kvs[0]!.modRevision === kvs[0]!.modRevision);
  first.cancel();
  // This read uses the same connection, so the server has processed the cancellation when the read returns.
  await one.range("again");
  await unlock(one, owner.key);
  const { key } = await second;
  await one.put("later", "");
  await keysBelow("again", 1);
  await unlock(one, key);
});

function election<Q, R>(method: EtcdMethod<Q, R>) {
  return (client: EtcdClient, request: Partial<Q>): Promise<R> => client.call(method, request);
}

const campaign = election(METHODS.campaign);
const proclaim = election(METHODS.proclaim);
const leaderOf = election(METHODS.leader);
const resign = election(METHODS.resign);

test("an election has one leader, which all observers see", async () => {
  const name = Buffer.from("boss");
  await assert.rejects(leaderOf(one, { name }), { details: "election: no leader" });
  const call = other.open(METHODS.observe);
  const seen: string[] = [];
  let wake = (): void => {};
  call.on("data", ({ kv }) => {
    seen.push(Buffer.from(kv!.value).toString());
    wake();
  });
  call.on("error", () => {});
  call.write(METHODS.leader.request.create({ name }));
  const sees = async (value: string): Promise<void> => {
    while (seen.at(-1) !== value) await new Promise<void>((resolve) => (wake = resolve));
  };
  const { leader } = await campaign(one, { name, value: Buffer.from("a") });
  await sees("a");
  const next = campaign(other, { name, value: Buffer.from("b") });
  await keysBelow("boss", 2);
  await proclaim(one, { leader: leader!, value: Buffer.from("a2") });
  await sees("a2");
  assert.equal(Buffer.from((await leaderOf(other, { name })).kv!.value).toString(), "a2");
  const stale: LeaderKeyMessage = { ...leader!, rev: leader!.rev - 1 };
  const notLeader = { code: Status.unknown, details: "election: not leader" };
  await assert.rejects(proclaim(one, { leader: stale, value: name }), notLeader);
  await resign(one, { leader: leader! });
  assert.ok((await next).leader!.rev > leader!.rev);
  await sees("b");
  await assert.rejects(resign(one, {}), { details: '"leader" field must be provided' });
  call.cancel();
});

test("a cancelled call that was executed after its retry does not free the lock of that retry", async () => {
  const first = await lock(one, "late");
  const { id: lease } = await one.grant(600);
  const retry = lock(other, "late", lease);
  await keysBelow("late", 2);
  // Imitate a cancelled Lock call with its two commands: put the lock key now, and delete it only after a retry has
  // acquired the lock.
  const key = `late/${lease}`;
  const { header } = await one.put(key, "", { lease });
  await unlock(one, first.key);
  await retry;
  const targetUnion = { type: "modRevision", value: header!.revision } as const;
  const compare = [compareMessage.create({ key: Buffer.from(key), target: COMPARE_TARGET.mod, targetUnion })];
  await one.call(METHODS.txn, { compare, success: [deletionOf(key)] });
  assert.equal((await one.range(key)).kvs[0]?.lease, lease);
});
