/** Tests what happens when the client is closed during a call. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { promisify } from "node:util";

import { until } from "@quorate/testkit/wait";

import { connect, type Lock, QuorateError } from "./index.ts";
import { JobKeys } from "./jobs/job-keys.ts";
import { RunningWork } from "./running-work.ts";
import { RecordingLogger } from "./suites/logger.fixture.ts";
import { startNode, startZooKeeperNode } from "./suites/servers.fixture.ts";

/** The first period of this schedule lasts for thousands of years, so a job runs once. */
const ONCE_MS = 2 ** 48;

for (const [server, start] of [
  ["etcd", startNode],
  ["ZooKeeper", startZooKeeperNode],
] as const) {
  test(`${server}: a lease that is ending when its client is closed ends at once`, async (t) => {
    const { client } = await start(t);
    const q = client();
    const lease = await q.lease({ ttlMs: 30_000 });
    await lease.put("nodes/a", "1");
    await Promise.all([lease.close(), q.close()]);
    assert.equal(await client().get("nodes/a"), undefined);
  });

  test(`${server}: after close has timed out, the lock stays held, but its holder is disconnected`, async (t) => {
    const { client } = await start(t);
    const q = client();
    const lock = await new Promise<Lock>((resolve) => void q.lock("job", (held) => new Promise(() => resolve(held))));
    await q.register("web", "a:80");
    await q.close({ timeoutMs: 0 });
    await assert.rejects(lock.put("a", "1"), { code: "closed" });
    assert.equal((await client().locks("job"))[0]?.holders.length, 1);
    assert.deepEqual(await client().list({ prefix: "web.instances/" }), []);
  });

  test(`${server}: a second call of close waits until the leases have ended`, async (t) => {
    const { client } = await start(t);
    const q = client();
    await (await q.lease({ ttlMs: 30_000 })).put("nodes/a", "1");
    const ended: string[] = [];
    await Promise.all(["first", "second"].map((call) => q.close().then(() => ended.push(call))));
    assert.deepEqual(ended, ["first", "second"]);
    assert.equal(await client().get("nodes/a"), undefined);
  });
}

test("ZooKeeper: a call that is interrupted by close is not reported as refused", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  await q.put("a", "1");
  const closing = q.close();
  // Wait one tick, so that the next call is made after the request that ends the session.
  await new Promise(setImmediate);
  await Promise.all([closing, assert.rejects(q.get("a"), { code: "closed" })]);
});

test("work that waits for close does not wait for ever, and its lock is not handed over", async (t) => {
  const { client } = await startNode(t);
  const q = client({ logger: new RecordingLogger() });
  const locked = q.lock("job", async () => {
    const waiting = assert.rejects(
      q.lock("job", () => {}),
      { code: "closed" },
    );
    await Promise.all([q.close({ timeoutMs: 1 }), waiting]);
    assert.equal((await client().locks("job"))[0]?.holders.length, 1);
  });
  await assert.rejects(locked, { code: "lost", outcome: "unknown" });
});

test("a leader that only waits for its signal keeps its process running", async (t) => {
  const { address } = await startNode(t);
  // The timer does not keep the process running. If the client did not either, Node would exit before it fires.
  const program = `
    import { connect } from ${JSON.stringify(new URL("index.js", import.meta.url))};
    const q = connect(${JSON.stringify(address)});
    await q.lead("job", ({ signal }) => new Promise((resolve) => {
      signal.addEventListener("abort", resolve);
      setTimeout(() => q.close(), 500).unref();
    }));
    console.log("resigned");`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program]);
  assert.equal(stdout, "resigned\n");
});

test("a client that closes while it holds a job's lock, but before it has claimed the run, does not begin it", async () => {
  // The holder warns of the interrupted run just before it would repeat it.
  const logger = { ...console, debug() {}, info() {}, warn: (): void => void q.close({ timeoutMs: 60_000 }) };
  const q = connect("memory://closing-before-claim", { logger });
  await q.put("__quorate/jobs/v1/runs/job", '{ "due": 0, "missed": 0, "state": "claimed" }');
  let runs = 0;
  await q.every("job", ONCE_MS, () => runs++, { repeatInterrupted: true });
  assert.equal(runs, 0);
});

test("the outcome of a run that finishes during close is recorded after an outage", async (t) => {
  const [q, other] = [1, 2].map(() => connect("memory://closing-outage", { logger: new RecordingLogger() }));
  t.after(() => other!.close());
  await q!.every("job", ONCE_MS, () => {
    void q!.close({ timeoutMs: 60_000 });
    const outage = () => Promise.reject(new QuorateError("unavailable", "no answer"));
    t.mock.method(JobKeys.prototype, "save", outage, { times: 1 });
  });
  assert.equal((await other!.jobs("job"))[0]?.lastRun?.outcome, "succeeded");
});

test("a run that uses another, closed client has failed, and was not interrupted", async () => {
  const [q, closed] = [1, 2].map(() => connect("memory://closing-other", { logger: new RecordingLogger() }));
  await closed!.close();
  void q!.every("job", ONCE_MS, () => closed!.lease());
  const outcome = await until(async () => (await q!.jobs("job"))[0]?.lastRun?.outcome);
  await q!.close();
  assert.equal(outcome, "failed");
});

test("close leaves running work alone until three seconds before a long timeout", async (t) => {
  const q = connect("memory://closing-long");
  await q.lock("lock", async () => {
    const timers = t.mock.method(globalThis, "setTimeout");
    void q.close({ timeoutMs: 1_800_000_000 });
    const delayMs = await until(() => timers.mock.calls.map((call) => call.arguments[1]!).find((ms) => ms > 1e6));
    assert.ok(delayMs > 0.99 * 1_800_000_000 && delayMs <= 1_800_000_000 - 3000);
  });
});

test("a loop of lock calls ends at close, and its last turn is not cut off", async () => {
  for (const use of ["lock", "acquire"]) {
    const q = connect("memory://closing-loop");
    const turns: boolean[] = [];
    const turn = async ({ signal }: Lock): Promise<void> => {
      void q.close();
      await q.lock("nested", () => turns.push(signal.aborted));
    };
    const loop = async (): Promise<void> => {
      while (turns.length < 2) {
        if (use === "lock") await q.lock("loop", turn);
        else {
          await using lock = await q.acquire("loop");
          await turn(lock);
        }
      }
    };
    await assert.rejects(loop(), { code: "closed", outcome: "never" });
    await q.close();
    assert.deepEqual(turns, [false]);
  }
});

test("of many requests that wait for a handle, only the one that has it goes on after close", async () => {
  const q = connect("memory://closing-handles");
  const served: number[] = [];
  const serve = async (request: number): Promise<void> => {
    await using _lock = await q.acquire("invoices");
    void q.close();
    await using _nested = await q.acquire(["a", "b"]);
    served.push(request);
  };
  await Promise.allSettled([1, 2, 3].map(serve));
  assert.deepEqual(served, [1]);
});

test("a handle that a helper has taken admits further locks at close, but later handles do not prolong that", async () => {
  const q = connect("memory://closing-helper");
  const lockAccount = async () => q.acquire((await q.get("name")) ?? "account");
  const early = await lockAccount();
  const closing = q.close();
  const late = await q.acquire("ledger");
  await early.close();
  await assert.rejects(q.acquire("next"), { code: "closed" });
  await late.close();
  await closing;
});

test("a leader that running work has begun steps down at close", async () => {
  const q = connect("memory://closing-nested-leader");
  const wasAborted = await q.lock("outer", async ({ signal }) => {
    await q.lead("inner", (leader) => {
      const aborted = once(leader.signal, "abort");
      void q.close();
      return aborted;
    });
    await assert.rejects(
      q.lead("later", () => {}),
      { code: "closed" },
    );
    return signal.aborted;
  });
  assert.equal(wasAborted, false);
});

test("a leader that steps down at close can still take a lock", async () => {
  const q = connect("memory://closing-leader");
  const result = await q.lead("mailer", async () => {
    void q.close();
    await q.get("none");
    return q.lock("outbox", ({ signal }) => signal.aborted);
  });
  assert.equal(result, false);
});

test("a call that its work has left waiting, or that belongs to another client's work, does not begin", async () => {
  const [q, other] = [connect("memory://closing-left"), connect("memory://closing-left")];
  const { left } = await q.lock("a", async () => {
    const left = Promise.allSettled([q.lock("a", () => "begun")]);
    void q.close();
    await other.lock("b", () => q.lock("c", () => {}));
    void other.close();
    await assert.rejects(
      other.lock("d", () => {}),
      { code: "closed" },
    );
    return { left };
  });
  assert.equal((await left)[0].status, "rejected");
});

test("close waits for nested work that outlasts the work that began it", async () => {
  const q = connect("memory://closing-outlasting");
  const outcome = Promise.withResolvers<boolean>();
  const nest = (depth: number): Promise<void> =>
    new Promise((begun, failed) => {
      const work = async ({ signal }: Lock): Promise<void> => {
        begun();
        void q.close();
        await until(async () => (await q.locks(`level-${depth - 1}`)).length === 0);
        await new Promise(setImmediate);
        if (depth < 4) await nest(depth + 1);
        else outcome.resolve(signal.aborted);
      };
      q.lock(`level-${depth}`, work).catch((error: Error) => (failed(error), outcome.reject(error)));
    });
  await nest(1);
  assert.equal(await outcome.promise, false);
});

test("without a timeout, close leaves running work alone for eight seconds", async (t) => {
  const q = connect("memory://closing-default");
  await q.lock("lock", async () => {
    t.mock.method(performance, "now", () => 0);
    const timers = t.mock.method(globalThis, "setTimeout");
    void q.close();
    await new Promise(setImmediate);
    assert.ok(timers.mock.calls.some((call) => call.arguments[1] === 8000));
  });
});

test("the calls that a leader or a shared item has waiting do not begin after close", async () => {
  for (const use of ["lead", "share"]) {
    const q = connect(`memory://closing-waiting-${use}`);
    const begun: number[] = [];
    const work = async (): Promise<void> => {
      const send = (mail: number) => q.lock("outbox", () => void (begun.push(mail), q.close()));
      await Promise.allSettled([1, 2, 3].map(send));
    };
    await (use === "lead" ? q.lead("mailer", work) : q.share("mailers", ["a"], work));
    await q.close();
    assert.deepEqual(begun, [1], use);
  }
});

test("a nested call waits on after close, but only until its work has to stop", async () => {
  const [closing, stopping] = [new AbortController(), new AbortController()];
  const running = new RunningWork(closing.signal, stopping.signal);
  await running.admit("function").run(() => {
    const { signal } = running.admit("function");
    closing.abort();
    assert.equal(signal.aborted, false);
    stopping.abort();
    assert.equal(signal.aborted, true);
  });
});

test("locks are admitted at close until the last of the earlier handles is closed", async () => {
  const q = connect("memory://closing-two-handles");
  const [first, second] = [await q.acquire("first"), await q.acquire("second")];
  const closing = q.close();
  await first.close();
  assert.equal(await q.lock("ledger", () => "booked"), "booked");
  await second.close();
  await closing;
});

test("a function under a leader's lock keeps its waiting calls at close", async () => {
  const q = connect("memory://closing-leader-lock");
  const book = (): Promise<string> => {
    const booked = q.lock("ledger", () => "booked");
    void q.close();
    return booked;
  };
  assert.equal(await q.lead("mailer", () => q.lock("account", book)), "booked");
});
