import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { Journal } from "@quorate/consensus/conformance";
import { TestGroup } from "@quorate/host/testing";

import { type Clock, systemClock } from "./clock.ts";
import { FakeClock } from "./conformance/fake-clock.ts";
import { type ExpiringSet, Expiry } from "./expiry.ts";

interface Session {
  readonly id: string;
  readonly ttlMs: number;
  readonly renewals: number;
}

/**
 * A replicated set of sessions. An expiry command lists sessions together with the last renewal that the leader has
 * seen for each.
 */
class Sessions implements ExpiringSet<Session> {
  private readonly sessions = new Map<string, Session>();

  all(): readonly Session[] {
    return [...this.sessions.values()];
  }

  has(id: string): boolean {
    return this.sessions.has(id);
  }

  ttlMs({ ttlMs }: Session): number {
    return ttlMs;
  }

  expireCommand(items: readonly Session[]): Uint8Array {
    return Buffer.from(JSON.stringify(items));
  }

  apply(command: Uint8Array): void {
    for (const { id, renewals } of JSON.parse(Buffer.from(command).toString()) as Session[]) {
      if (this.sessions.get(id)?.renewals === renewals) this.sessions.delete(id);
    }
  }

  open(id: string, ttlMs: number): void {
    this.sessions.set(id, { id, ttlMs, renewals: 0 });
  }

  renew(id: string): void {
    const session = this.sessions.get(id)!;
    this.sessions.set(id, { ...session, renewals: session.renewals + 1 });
  }

  close(id: string): void {
    this.sessions.delete(id);
  }

  get(id: string): Session {
    return this.sessions.get(id)!;
  }
}

/** A group that applies its commands to `sessions` when the test commits them. */
async function groupOf(t: TestContext, sessions: Sessions) {
  const machine = new Journal();
  const applied = t.mock.method(machine, "apply", (command: Uint8Array) => {
    sessions.apply(command);
    return 0;
  });
  const member = await TestGroup.start(t, machine);
  member.hold();
  const submitted = t.mock.method(member.group, "submit");
  return {
    member,
    commit: () => member.commit(),
    get waiting() {
      return submitted.mock.callCount() - applied.mock.callCount();
    },
  };
}

async function setUp(t: TestContext) {
  const clock = new FakeClock();
  const sessions = new Sessions();
  const group = await groupOf(t, sessions);
  const expiry = new Expiry(sessions, group.member.group, clock);
  // Wait out the grace period in which a new leader expires nothing.
  clock.pass(3000);
  return { clock, group, expiry, sessions };
}

test("an item expires at most a second after its time to live", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  sessions.open("a", 10_000);
  clock.pass(10_000);
  group.commit();
  assert.ok(sessions.has("a"));
  clock.pass(1001);
  group.commit();
  assert.ok(!sessions.has("a"));
});

test("a renewal restarts the time to live", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  sessions.open("a", 10_000);
  for (let i = 0; i < 5; i++) {
    clock.pass(9000);
    group.commit();
    sessions.renew("a");
  }
  clock.pass(10_000);
  group.commit();
  assert.ok(sessions.has("a"));
  clock.pass(1001);
  group.commit();
  assert.ok(!sessions.has("a"));
});

test("a renewal that precedes the expiry in the log prevents it", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  sessions.open("a", 10_000);
  clock.pass(11_500);
  assert.equal(group.waiting, 1);
  sessions.renew("a");
  group.commit();
  assert.ok(sessions.has("a"));
  clock.pass(9000);
  group.commit();
  assert.ok(sessions.has("a"));
});

test("many items expire at once, by one command after the other", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  for (let i = 0; i < 1200; i++) sessions.open(`${i}`, 5000);
  clock.pass(20_000);
  for (let command = 0; command < 3; command++) {
    assert.equal(group.waiting, 1);
    group.commit();
  }
  assert.equal(sessions.all().length, 0);
});

test("a check of many items takes several steps", async (t) => {
  let time = 0;
  let tick = (): void => {};
  const clock: Clock = {
    ...systemClock,
    // Each reading of the clock advances it by a millisecond.
    now: () => time++,
    every: (_ms, run) => {
      tick = run;
      return () => {};
    },
  };
  const sessions = new Sessions();
  for (let i = 0; i < 50_000; i++) sessions.open(`${i}`, 5000);
  const group = await groupOf(t, sessions);
  let checked = 0;
  sessions.ttlMs = ({ ttlMs }) => {
    checked++;
    return ttlMs;
  };
  const expiry = new Expiry(sessions, group.member.group, clock);
  while (group.waiting === 0) {
    const before = checked;
    time += 50;
    tick();
    assert.ok(checked - before < 10_000, `${checked - before} items in one step`);
  }
  assert.ok(checked >= 50_000);
  expiry.close();
});

test("a follower expires nothing, and its measurements continue when it becomes leader", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  group.member.report({ role: "follower" });
  sessions.open("a", 10_000);
  clock.pass(60_000);
  assert.equal(group.waiting, 0);
  group.member.report({ role: "leader" });
  clock.pass(2000);
  assert.equal(group.waiting, 0, "a new leader expires nothing during its grace period");
  clock.pass(1001);
  group.commit();
  assert.ok(!sessions.has("a"));
});

test("time without a leader does not count", async (t) => {
  const { clock, group, sessions, expiry } = await setUp(t);
  sessions.open("a", 10_000);
  clock.pass(5000);
  group.member.report({ role: "follower", leader: undefined });
  clock.pass(60_000);
  group.member.report({ role: "leader", leader: "n1" });
  const left = expiry.remainingMs(sessions.get("a"));
  assert.ok(left >= 4000 && left <= 6000, String(left));
  clock.pass(4000);
  assert.equal(group.waiting, 0);
  clock.pass(3000);
  assert.equal(group.waiting, 1);
});

test("an item created again with the id of a removed one has its full time to live", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  sessions.open("a", 10_000);
  clock.pass(9900);
  sessions.close("a");
  sessions.open("a", 10_000);
  clock.pass(9900);
  group.commit();
  assert.ok(sessions.has("a"));
  clock.pass(1200);
  group.commit();
  assert.ok(!sessions.has("a"));
});

test("a leader that was suspended cannot expire an item that was renewed meanwhile", async (t) => {
  const { clock, group, sessions } = await setUp(t);
  sessions.open("a", 10_000);
  clock.pass(1000);
  clock.jump(60_000);
  clock.pass(500);
  assert.equal(group.waiting, 1);
  sessions.renew("a");
  group.commit();
  assert.ok(sessions.has("a"));
});

test("the remaining time decreases, and is reset by a renewal", async (t) => {
  const { clock, expiry, sessions } = await setUp(t);
  sessions.open("a", 10_000);
  assert.equal(expiry.remainingMs(sessions.get("a")), 10_000);
  clock.pass(4500);
  const left = expiry.remainingMs(sessions.get("a"));
  assert.ok(left >= 5500 && left <= 6000, String(left));
  sessions.renew("a");
  assert.equal(expiry.remainingMs(sessions.get("a")), 10_000);
  clock.pass(60_000);
  assert.equal(expiry.remainingMs(sessions.get("a")), 0);
});

test("closing stops the timer", async (t) => {
  const { clock, expiry } = await setUp(t);
  expiry.close();
  assert.equal(clock.running, 0);
});
