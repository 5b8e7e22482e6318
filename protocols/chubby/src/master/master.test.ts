import assert from "node:assert/strict";
import { test } from "node:test";

import { Cell } from "../cell/cell.ts";
import type { OpenOp } from "../cell/commands.ts";
import type { Answer, Call, KeepAlive } from "./calls.ts";
import { CellServer } from "./cell-server.ts";
import { SESSION_DEFAULTS } from "./settings.ts";
import { type Effect, Step } from "./step.ts";

const TEAM = { read: "team", write: "team", change: "team" };

/** A master with a log that executes commands at once, unless it is slow. */
class TestMaster {
  readonly cell = new Cell();
  isSlow = false;
  /** Number of times that the log was asked to confirm the master. */
  confirmations = 0;
  /** The master's answers, by call number. */
  readonly answers: Map<number, Answer> = new Map();
  now = 0;
  private readonly server = new CellServer(SESSION_DEFAULTS);
  private lastCall = 0;
  /** The commands that a slow log has not executed yet. */
  delayed: Extract<Effect, { readonly type: "execute" }>[] = [];

  constructor(...sessions: readonly string[]) {
    this.run((step) => this.server.onRole(step, true));
    for (const session of sessions) this.ask({ type: "begin", session });
  }

  /** Sends a call, and returns its number. */
  send(call: Call): number {
    const id = ++this.lastCall;
    this.run((step) => this.server.onCall(step, id, call));
    return id;
  }

  /** Sends a call and returns the type of its answer, or undefined if the call is still waiting. */
  ask(call: Call): string | undefined {
    return this.answers.get(this.send(call))?.type;
  }

  open(handle: number, path: string, more: Partial<OpenOp> = {}): string | undefined {
    const about = { rights: ["write", "change"], interests: [], lockDelayMs: 0 } as const;
    const file = { isDirectory: false, isEphemeral: false, contents: new Uint8Array(0) };
    const op = { type: "open", session: "a", handle, path, create: "may", ...about } as const;
    return this.ask({ ...op, ...file, acl: undefined, principals: [], ...more });
  }

  /** Lets a session read a file, and asserts that it may cache it. */
  cache(session: string, path: string): void {
    const answer = this.answers.get(this.send({ type: "get", path, session, principals: [] }));
    assert.ok(answer?.type === "file" && answer.isCacheable);
  }

  /** Lets a slow log execute its next command. */
  execute(): void {
    const effect = this.delayed.shift();
    if (effect !== undefined) this.commit(effect);
  }

  /** Lets a slow log refuse its newest command. */
  refuseLast(): void {
    const { id } = this.delayed.pop()!;
    this.run((step) => this.server.onExecuted(step, id, { type: "refused" }));
  }

  /** Simulates a failover: this node stops being the master, and then becomes the next one. */
  failOver(): void {
    this.run((step) => this.server.onRole(step, false));
    this.run((step) => this.server.onRole(step, true));
  }

  tick(): void {
    this.run((step) => this.server.onTick(step));
  }

  private run(act: (step: Step) => void): void {
    const step = new Step(this.now, this.cell);
    act(step);
    for (const effect of step.effects) this.perform(effect);
  }

  private perform(effect: Effect): void {
    switch (effect.type) {
      case "answer":
        this.answers.set(effect.call, effect.answer);
        return;
      case "confirm":
        this.confirmations++;
        return this.run((step) => this.server.onConfirmed(step, effect.id, true));
      case "execute":
        if (this.isSlow) this.delayed.push(effect);
        else this.commit(effect);
    }
  }

  private commit({ id, command }: Extract<Effect, { readonly type: "execute" }>): void {
    const result = this.cell.apply(command);
    this.run((step) => this.server.onExecuted(step, id, { type: "done", result }));
    this.run((step) => this.server.onApplied(step));
  }
}

function keepAlive(session: string, seen: number, leftMs: number = 10_000, epoch: number = 1): KeepAlive {
  return { type: "keepAlive", session, epoch, seen, leftMs };
}

test("a KeepAlive is answered at once if the lease would end before the usual time", () => {
  const master = new TestMaster("a");
  assert.equal(master.ask(keepAlive("a", 0)), undefined);
  assert.equal(master.ask(keepAlive("a", 0, 7500)), "renewed");
});

test("the lease of a client with a slow connection and the fastest clock lasts until the next answer", () => {
  const drift = 1 + SESSION_DEFAULTS.clockDriftPermille / 1000;
  const [tickMs, roundTripMs] = [200, 800];
  const master = new TestMaster("a");
  let leaseEnd = SESSION_DEFAULTS.leaseMs / drift;
  // `now` is the time on the client's clock.
  for (let now = 0; now < 200_000;) {
    const sentAt = now;
    const call = master.send(keepAlive("a", 0, leaseEnd - sentAt));
    const arrivedAt = master.now;
    if (master.answers.get(call) === undefined) {
      master.now += SESSION_DEFAULTS.holdMs + tickMs;
      master.tick();
    }
    const answer = master.answers.get(call);
    assert.equal(answer?.type, "renewed");
    now += (master.now - arrivedAt) * drift + roundTripMs;
    master.now += roundTripMs / drift;
    assert.ok(now < leaseEnd, `the answer arrives ${Math.round(now - leaseEnd)} ms too late`);
    leaseEnd = sentAt + answer.leaseMs / drift;
  }
});

test("an ACL changes only after clients have dropped the file from their caches", () => {
  const master = new TestMaster("a", "b");
  master.open(1, "/x");
  master.open(2, "/acl/team", { acl: TEAM });
  master.cache("b", "/x");
  const acl = { read: "team", write: "", change: "" };
  const on = { session: "a", handle: 1, sequence: 1 };
  const change = master.send({ type: "setAcl", ...on, acl, generation: undefined });
  assert.equal(master.answers.get(change), undefined);
  master.send(keepAlive("b", 1));
  assert.equal(master.answers.get(change)?.type, "written");
});

test("an ephemeral directory is deleted only after clients have dropped it from their caches", () => {
  const master = new TestMaster("a", "b");
  master.open(1, "/d", { isDirectory: true, isEphemeral: true });
  master.open(2, "/d/x", { isEphemeral: true });
  master.ask({ type: "close", session: "a", handle: 1 });
  master.cache("b", "/d");
  assert.equal(master.ask({ type: "close", session: "a", handle: 2 }), undefined);
  assert.ok(master.cell.files.get("/d"));
  master.send(keepAlive("b", 1));
  assert.equal(master.cell.files.get("/d"), undefined);
});

test("after a fail-over, files change once the clients of all sessions have emptied their caches", () => {
  const master = new TestMaster("a", "b");
  master.open(1, "/x");
  master.failOver();
  const contents = new TextEncoder().encode("new");
  const on = { session: "a", handle: 1 };
  const changes = [1, 2].map((sequence) =>
    master.send({ type: "set", ...on, sequence, contents, generation: undefined }),
  );
  const written = () => changes.map((change) => master.answers.get(change)?.type);
  master.send(keepAlive("a", 0, 10_000, 2));
  assert.deepEqual(written(), [undefined, undefined]);
  master.send(keepAlive("b", 0, 10_000, 2));
  assert.deepEqual(written(), ["written", "written"]);
});

test("a client that repeats its wait for a lock does not delay the answers to others", () => {
  const master = new TestMaster("a");
  for (const handle of [1, 2, 3]) master.open(handle, "/x");
  const wait = { session: "a", sequence: 1, mode: "exclusive", isPatient: true } as const;
  const acquire = (handle: number) => master.send({ type: "acquire", handle, ...wait });
  acquire(1);
  acquire(2);
  const second = acquire(3);
  master.now = SESSION_DEFAULTS.holdMs;
  acquire(2);
  master.tick();
  assert.equal(master.answers.get(second)?.type, "waiting");
});

test("one read barrier renews the leases of all sessions that are due", () => {
  const master = new TestMaster("a", "b", "c");
  const calls = ["a", "b", "c"].map((session) => master.send(keepAlive(session, 0)));
  master.now = SESSION_DEFAULTS.holdMs;
  master.tick();
  const answers = calls.map((call) => master.answers.get(call)?.type);
  assert.deepEqual(answers, ["renewed", "renewed", "renewed"]);
  assert.equal(master.confirmations, 1);
});

test("each session expires when its own lease is over", () => {
  const master = new TestMaster("a");
  master.now = 5000;
  master.ask({ type: "begin", session: "b" });
  const left = [11_999, 12_000, 16_999, 17_000].map((now) => {
    master.now = now;
    master.tick();
    return [...master.cell.sessions.keys()].join(" ");
  });
  assert.deepEqual(left, ["a b", "b", "b", ""]);
});

test("an expired session opens no files while its end waits for cache invalidations", () => {
  const master = new TestMaster("a", "b");
  master.open(1, "/s/1", { isEphemeral: true });
  master.cache("b", "/s/1");
  master.now = 6000;
  master.ask(keepAlive("b", 0, 0));
  master.now = 12_000;
  master.tick();
  assert.ok(master.cell.sessions.has("a"));
  assert.equal(master.open(2, "/s/2", { isEphemeral: true }), "refused");
  master.send(keepAlive("b", 1));
  assert.deepEqual([...master.cell.sessions.keys()], ["b"]);
});

test("an ephemeral file is not cached if its session ended while it was opened", () => {
  const master = new TestMaster("a", "b");
  master.isSlow = true;
  master.open(1, "/x", { isEphemeral: true });
  master.ask({ type: "end", sessions: ["a"], isAbnormal: false });
  master.execute();
  const read = master.send({ type: "get", path: "/x", session: "b", principals: [] });
  const answer = master.answers.get(read);
  assert.ok(answer?.type === "file" && answer.stat !== undefined && !answer.isCacheable);
});

test("a write through a handle whose open is still pending waits for the invalidation of other clients' caches", () => {
  const master = new TestMaster("a", "b");
  master.open(1, "/x");
  master.cache("b", "/x");
  master.isSlow = true;
  master.open(2, "/x");
  const contents = new TextEncoder().encode("new");
  const on = { session: "a", handle: 2, sequence: 1 };
  const write = master.send({ type: "set", ...on, contents, generation: undefined });
  master.execute();
  master.execute();
  assert.equal(master.answers.get(write), undefined);
  master.send(keepAlive("b", 1));
  master.execute();
  assert.equal(master.answers.get(write)?.type, "written");
});

test("a session ends at once if only its own client has cached its ephemeral files", () => {
  const master = new TestMaster("a");
  master.open(1, "/x", { isEphemeral: true });
  master.cache("a", "/x");
  assert.equal(master.ask({ type: "end", sessions: ["a"], isAbnormal: false }), "done");
});

test("a client that repeats its request for a session keeps the lease that it has", () => {
  const master = new TestMaster("a", "b");
  const waiting = master.send(keepAlive("a", 0));
  master.now = 1000;
  assert.equal(master.ask({ type: "begin", session: "a" }), "begun");
  master.now = SESSION_DEFAULTS.holdMs;
  master.tick();
  assert.equal(master.answers.get(waiting)?.type, "renewed");
});

test("a master that was replaced does not end the sessions of the next one", () => {
  const master = new TestMaster("a");
  for (const session of ["a", "b"]) {
    assert.equal(master.ask(keepAlive(session, 0, 10_000, 2)), "notMaster");
  }
});

function openAndAcquire(session: string, handle: number, path: string, retries?: number): Call {
  const about = { rights: ["write"], interests: [], lockDelayMs: 0, create: "may", principals: [] } as const;
  const file = { isDirectory: false, isEphemeral: false, contents: new Uint8Array(0), acl: undefined };
  return { type: "open", session, handle, path, ...about, ...file, retries, mode: "exclusive" };
}

test("an open that asks for the lock submits both commands at once, and is answered after the second", () => {
  const master = new TestMaster("a");
  master.isSlow = true;
  const call = master.send(openAndAcquire("a", 1, "/x"));
  assert.equal(master.delayed.length, 2);
  master.execute();
  assert.equal(master.answers.get(call), undefined);
  master.execute();
  assert.deepEqual(master.answers.get(call), { type: "requested", instance: 3, lock: "held", generation: 4 });
});

test("an open that asks for the lock can be repeated at the next master, whichever commands were executed", () => {
  for (const executed of [0, 1, 2]) {
    const master = new TestMaster("a");
    master.isSlow = true;
    const first = master.send(openAndAcquire("a", 1, "/x"));
    for (let i = 0; i < executed; i++) master.execute();
    master.isSlow = false;
    master.failOver();
    assert.equal(master.answers.get(first)?.type, executed === 2 ? "requested" : "unknown");
    master.send(keepAlive("a", 0, 10_000, 2));
    const answer = master.answers.get(master.send(openAndAcquire("a", 1, "/x", 1)));
    const { instance, lockGeneration: generation } = master.cell.files.get("/x")!;
    assert.deepEqual(answer, { type: "requested", instance, lock: "held", generation });
    if (executed === 2) assert.deepEqual(answer, master.answers.get(first));
  }
});

test("an open that asks for the lock is answered if the log refuses only its acquire, which the client then sends", () => {
  const master = new TestMaster("a");
  master.isSlow = true;
  const call = master.send(openAndAcquire("a", 1, "/x"));
  master.refuseLast();
  master.execute();
  assert.deepEqual(master.answers.get(call), { type: "requested", instance: 3, lock: "none" });
  master.isSlow = false;
  const acquire = {
    type: "acquire",
    session: "a",
    handle: 1,
    sequence: 1,
    mode: "exclusive",
    isPatient: true,
  } as const;
  assert.equal(master.ask(acquire), "held");
});

test("an open that asks for the lock of a new file waits until clients have dropped it from their caches", () => {
  const master = new TestMaster("a", "b");
  master.cache("b", "/x");
  const call = master.send(openAndAcquire("a", 1, "/x"));
  assert.deepEqual([master.answers.get(call), master.cell.files.get("/x")], [undefined, undefined]);
  master.send(keepAlive("b", 1));
  assert.equal(master.cell.handles.get("a", 1)?.lock, "held");
});

test("an open that asks for the lock does not lock another file that has its handle number", () => {
  const master = new TestMaster("a");
  master.open(1, "/other");
  assert.equal(master.ask(openAndAcquire("a", 1, "/x")), "refused");
  assert.equal(master.cell.handles.get("a", 1)?.lock, "none");
});

/** Returns a master with a slow log, whose session "a" has the list "team" open as handle 1. */
function masterWithList(): TestMaster {
  const master = new TestMaster("a");
  master.open(1, "/acl/team", { acl: TEAM, contents: Uint8Array.of(42) });
  master.isSlow = true;
  return master;
}

test("of a list's deletion and a new file that names the list, only the earlier call succeeds", () => {
  for (const isDeletedFirst of [true, false]) {
    const master = masterWithList();
    const calls = [
      () => master.ask({ type: "delete", session: "a", handle: 1, sequence: 1 }),
      () => master.open(2, "/secret", { acl: TEAM }),
    ];
    for (const call of isDeletedFirst ? calls : calls.toReversed()) call();
    while (master.delayed.length > 0) master.execute();
    const exist = ["/acl/team", "/secret"].map((path) => master.cell.files.get(path) !== undefined);
    assert.deepEqual(exist, [!isDeletedFirst, !isDeletedFirst]);
    assert.equal(master.answers.get(4)?.type, "refused");
  }
});

test("a list in use is not deleted through a handle whose open is still in the log", () => {
  const master = masterWithList();
  master.open(2, "/secret", { acl: TEAM });
  master.execute();
  master.open(3, "/acl/team", { create: "never" });
  const call = master.send({ type: "delete", session: "a", handle: 3, sequence: 1 });
  while (master.delayed.length > 0) master.execute();
  assert.equal(master.answers.get(call)?.type, "refused");
});

test("an open does not create a file with an open list, even if the file is deleted just before", () => {
  const master = new TestMaster("a");
  master.open(1, "/file");
  assert.equal(master.open(2, "/file", { acl: TEAM }), "opened");
  master.isSlow = true;
  master.ask({ type: "delete", session: "a", handle: 1, sequence: 1 });
  master.open(3, "/file", { acl: TEAM });
  while (master.delayed.length > 0) master.execute();
  assert.equal(master.cell.files.get("/file"), undefined);
});

test("files that name a list are created side by side, and a failover answers the change that waits for them", () => {
  const master = masterWithList();
  for (const handle of [2, 3]) master.open(handle, `/${handle}`, { acl: TEAM });
  const call = master.send({ type: "delete", session: "a", handle: 1, sequence: 1 });
  assert.equal(master.delayed.length, 2);
  master.failOver();
  assert.equal(master.answers.get(call)?.type, "notMaster");
});

test("the opens of the root with which clients withdraw their lock requests run side by side", () => {
  const master = masterWithList();
  for (const handle of [2, 3]) master.open(handle, "/", { create: "must", retries: handle });
  assert.equal(master.delayed.length, 2);
});
