/**
 * Simulations of the hazards that come from sharing one lease among a client's locks.
 *
 * In both, each host holds a lock of its own from beginning to end, as a leader would. That keeps its lease alive, so
 * an entry that the client forgets never expires. The TTL is longer than all faults, so no lock may be lost unless
 * somebody breaks it.
 */

import assert from "node:assert/strict";

import { hasCode, pause } from "@quorate/calls";
import type { TestContext } from "quorate/testing";

import type { Lock, LockOptions, Quorate } from "../index.ts";
import { allReleased, endure, eventually, idle, pick, tolerate } from "./scenario.fixture.ts";

const ttlMs = 60_000;
const HOSTS = ["host1", "host2", "host3"];

/**
 * Calls give up, and their requests are delayed or lose their answers. No entry may stay behind, and no holder may lose
 * its own.
 */
export async function sharing(context: TestContext): Promise<void> {
  const { cluster, network } = context;
  // What a host sends over a link that is cut arrives when the link is back, long after its client has turned to
  // another member.
  const delayRequests = async (): Promise<void> => {
    for (let round = 0; round < 3; round++) {
      await idle(400);
      for (const host of HOSTS) network.cut(host, pick(...cluster.nodes));
      await pause(1000);
      network.heal();
    }
  };
  void delayRequests();
  await besideOwnLocks(context, async (q, host) => {
    const options = pick<LockOptions>({}, { signal: AbortSignal.timeout(pick(1, 4, 50)) }, { timeoutMs: pick(3, 500) });
    const name = pick("orders", `orders/${host}`, `orders/${host}`);
    await q.lock(name, () => idle(pick(1, 1, 300)), { ...options, ttlMs }).catch(tolerateAllButLoss);
  });
}

/** An operator keeps breaking one lock. Each of its holders must be fenced, and the other locks must not notice. */
export async function breaking(context: TestContext): Promise<void> {
  const operator = context.cluster.connect();
  /** Holders with tokens up to this one have certainly lost the lock. */
  let brokenToken = 0;
  let isOver = false;
  const breakOnce = async (): Promise<void> => {
    const token = (await operator.locks("orders"))[0]?.holders[0]?.token ?? 0;
    // That holder has lost the lock afterwards, also if it was a later one that this call has broken.
    if ((await operator.breakLock("orders")) > 0) brokenToken = Math.max(brokenToken, token);
  };
  const operate = async (): Promise<void> => {
    if (!isOver) await idle(500).then(breakOnce).catch(tolerate).then(operate);
  };
  void operate();
  const write = async ({ token, put }: Lock): Promise<void> => {
    await idle(pick(10, 400));
    const wasBroken = token <= brokenToken;
    await put("last-order", String(token));
    assert.ok(!wasBroken, "a holder has written after its lock was broken");
  };
  await besideOwnLocks(context, async (q) => {
    await q.lock("orders", write, { ttlMs, lockDelayMs: pick(0, 0, 1000) }).catch(tolerate);
  });
  isOver = true;
}

/** Lets three hosts repeat a turn during the faults, twice at a time. Afterwards, only their own locks may be left. */
async function besideOwnLocks(context: TestContext, turn: (q: Quorate, host: string) => Promise<void>): Promise<void> {
  const phase = { isCalm: false, finished: 0 };
  const main = async ({ name }: { readonly name: string }): Promise<void> => {
    const q = context.cluster.connect({ timeoutMs: pick(600, 1500) });
    const repeat = async (): Promise<void> => {
      while (!phase.isCalm) await turn(q, name).then(() => idle(30));
    };
    const lead = async ({ signal }: Lock): Promise<void> => {
      signal.addEventListener("abort", () => assert.fail("a host has lost a lock that nobody has broken"));
      // If the leader's work threw a turn's error, the release of its lock would hide that error behind the one above.
      void Promise.all([repeat(), repeat()]).then(() => phase.finished++);
      await new Promise(() => {});
    };
    await q.lead(`own/${name}`, lead, { ttlMs });
  };
  for (const name of HOSTS) context.host(name, main, { reliable: true });
  await endure(context);
  phase.isCalm = true;
  await eventually("every host has ended its calls", () => phase.finished === 3);
  await allReleased(context, "orders");
}

function tolerateAllButLoss(error: unknown): void {
  assert.ok(!hasCode(error, "lost"), "a call has lost a lock that nobody has broken");
  if (!hasCode(error, "cancelled", "busy")) tolerate(error);
}
