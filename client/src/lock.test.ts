import assert from "node:assert/strict";
import { test } from "node:test";

import { consoleLog } from "@quorate/net/log";

import { Quorate } from "./quorate.ts";
import type { HeldLock, Session } from "./service.ts";

/** A session that gets every lock at once. */
class TestSession implements Session {
  readonly signal = new AbortController().signal;
  isCertain = true;
  hasEnded = false;

  put(): Promise<number> {
    return Promise.resolve(1);
  }

  acquire(): Promise<HeldLock> {
    return Promise.resolve({ token: 1, proof: "" });
  }

  end(): Promise<void> {
    this.hasEnded = true;
    return Promise.resolve();
  }
}

function clientWith(openSession: () => Promise<Session>): Quorate {
  // The constructor is internal, so its declaration is not visible to tests.
  return Reflect.construct(Quorate, [{ hasLockDelay: true, openSession }, 1000, consoleLog]) as Quorate;
}

/** Runs `work` under a lock, and expects that the lock is lost. */
function loses(session: Session, work: () => void, outcome: "never" | "unknown"): Promise<void> {
  const locked = clientWith(() => Promise.resolve(session)).lock("jobs", work);
  return assert.rejects(locked, { code: "lost", outcome });
}

test("the work of a lock does not begin if the lease may have ended while the process was paused", async () => {
  const session = new TestSession();
  session.isCertain = false;
  const work = (): void => assert.fail("another client may hold the lock");
  await loses(session, work, "never");
  assert.ok(session.hasEnded);
});

test("after a lock was lost, the outcome of the work that has run is unknown", async () => {
  const session = new TestSession();
  const work = (): void => void (session.isCertain = false);
  await loses(session, work, "unknown");
});

test("a signal ends the call also while the cluster does not answer, and a late session is closed", async () => {
  const session = new TestSession();
  let open = (_session: Session): void => {};
  const opening = new Promise<Session>((resolve) => (open = resolve));
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 10);
  const work = (): void => assert.fail("the call has ended");
  const locked = clientWith(() => opening).lock("jobs", work, { signal: controller.signal });
  await assert.rejects(locked, { code: "cancelled" });
  open(session);
  await opening;
  await new Promise(setImmediate);
  assert.ok(session.hasEnded);
});
