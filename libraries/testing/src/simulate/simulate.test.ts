import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execSync, spawn } from "node:child_process";
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import fs, { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import net from "node:net";
import path from "node:path";
import { test } from "node:test";
import { setInterval as ticks, setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import { promisify } from "node:util";

import type { TraceFile } from "@quorate/lab";

import { simulate, type SimulateOptions, SimulationFailure, type TestContext } from "@quorate/package/testing";

type Body = (context: TestContext) => unknown;

const CALM = { seeds: 3, faults: [] } as const;
// These references are saved before any simulation, as a library would save them.
const saved = { setTimeout, sleep: promisify(setTimeout), setImmediate, clearImmediate, stat: fs.stat };

async function failureOf(options: SimulateOptions, body: Body) {
  const error = await simulate(options, body).catch((thrown: unknown) => thrown);
  assert.ok(error instanceof SimulationFailure, `the simulation ended with ${String(error)}`);
  const { traceFile, timelineFile } = error;
  if (timelineFile === undefined) return { error };
  assert.equal(readFileSync(timelineFile, "utf8"), `${error.timeline.join("\n")}\n`);
  assert.ok(error.message.includes(timelineFile));
  const trace = traceFile === undefined ? undefined : (JSON.parse(readFileSync(traceFile, "utf8")) as TraceFile);
  fs.rmSync(path.dirname(timelineFile), { recursive: true });
  return { error, trace };
}

/** A client that retries a payment, and a bank that recognizes a retry only if it is `isIdempotent`. */
function payments(isIdempotent: boolean): Body {
  return async ({ host, hosts }) => {
    const charges: string[] = [];
    const charge = (id: string): void => {
      if (!isIdempotent || !charges.includes(id)) charges.push(id);
    };
    host("bank", (self) => self.onMessage(charge));
    await hosts(2, async (self) => {
      for (let i = 0; i < 5; i++) await sleep(100 * Math.random());
      const pay = () => self.call("bank", self.name, { timeoutMs: 1000 }).then(() => true);
      while (!(await pay().catch(() => false))) await sleep(200);
    });
    assert.equal(charges.length, 2);
  };
}

test("every kind of timer and clock follows virtual time", () =>
  simulate({ ...CALM, timeLimitMs: 1e9 }, async () => {
    const waits: ((ms: number) => Promise<unknown>)[] = [
      (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      (ms) => new Promise((resolve) => saved.setTimeout(resolve, ms).unref()),
      (ms) => new Promise((resolve) => AbortSignal.timeout(ms).addEventListener("abort", resolve)),
      (ms) => sleep(1e8, 0, { signal: AbortSignal.timeout(ms) }).catch(() => {}),
      (ms) => sleep(ms),
      (ms) => saved.sleep(ms),
      async (ms) => {
        let count = 0;
        for await (const _ of ticks(ms / 4)) if (++count === 4) break;
      },
    ];
    const clocks = () => [
      Date.now(),
      new Date().getTime(),
      performance.now(),
      Number(process.hrtime.bigint() / 1_000_000n),
      process.hrtime()[0] * 1000,
    ];
    assert.equal(new Date().toISOString(), "2030-01-01T00:00:00.000Z");
    for (const wait of waits) {
      const before = clocks();
      await wait(3_600_000);
      for (const [i, now] of clocks().entries()) assert.equal(now - before[i]!, 3_600_000);
    }
  }));

test("timers can be cleared and refreshed, and run after promises and immediates", () =>
  simulate(CALM, async () => {
    const order: string[] = [];
    const mark = (text: string) => void order.push(`${text}@${performance.now() - 1}`);
    clearTimeout(setTimeout(mark, 1, "cleared"));
    clearTimeout(Number(setTimeout(mark, 1, "cleared by id")));
    clearImmediate(setImmediate(mark, "cleared"));
    saved.clearImmediate(setImmediate(mark, "cleared by the saved function"));
    const refreshed = setTimeout(mark, 10, "refreshed");
    const interval = setInterval(mark, 4, "interval");
    setTimeout(mark, 0, "timeout");
    saved.setImmediate(mark, "immediate");
    queueMicrotask(() => mark("microtask"));
    await sleep(9);
    clearInterval(interval);
    refreshed.refresh();
    await sleep(20);
    refreshed.refresh();
    await sleep(20);
    assert.equal(order.join(" "), "microtask@0 immediate@0 timeout@1 interval@4 interval@8 refreshed@19 refreshed@39");
  }));

test("a timer's callback keeps the application's own AsyncLocalStorage", () =>
  simulate(CALM, async () => {
    const request = new AsyncLocalStorage<string>();
    const later = () => new Promise((resolve) => setTimeout(() => resolve(request.getStore()), 5));
    assert.equal(await request.run("request 1", later), "request 1");
    request.disable();
  }));

test("random numbers and ids depend on the seed and the host, and on nothing else", async () => {
  const draw = async (seed: number) => {
    let values: unknown[][] = [];
    await simulate({ seed, faults: [] }, async ({ hosts }) => {
      values = await hosts(2, () => [
        Math.random(),
        randomUUID(),
        crypto.randomUUID(),
        randomBytes(8).toString("hex"),
        crypto.getRandomValues(new Uint32Array(2)).join(),
        randomInt(1e12),
      ]);
    });
    return values.flat();
  };
  assert.deepEqual(await draw(1), await draw(1));
  assert.equal(new Set([...(await draw(1)), ...(await draw(2))]).size, 24);
});

test("messages are copied, and overtake each other", async () => {
  const orders = new Set<string>();
  await simulate({ seeds: 20, faults: [] }, async ({ host, send }) => {
    const received: number[] = [];
    host("sink", (self) => self.onMessage(({ n }: { n: number }) => received.push(n)));
    const message = { n: 0 };
    for (message.n = 1; message.n <= 2; message.n++) send("sink", message);
    await sleep(100);
    orders.add(received.join());
  });
  assert.deepEqual([...orders].toSorted(), ["1,2", "2,1"]);
});

test("the timers and calls of a crashed host never resume, not even after its restart", () =>
  simulate(CALM, async ({ host }) => {
    const events: string[] = [];
    host("slow", (self) => self.onMessage(() => sleep(500)));
    let starts = 0;
    const worker = host("worker", async (self) => {
      const start = ++starts;
      setTimeout(() => events.push(`timer ${start}`), 400);
      await self.call("slow", "work").finally(() => events.push(`call ${start}`));
      return start;
    });
    await sleep(100);
    worker.restart();
    assert.equal(await worker.done, 2);
    await sleep(10_000);
    assert.deepEqual(events, ["timer 2", "call 2"]);
  }));

test("a paused host sees its timers and messages late, while other hosts go on", () =>
  simulate(CALM, async ({ host, call }) => {
    const worker = host("worker", async (self) => {
      self.onMessage(() => performance.now());
      await sleep(100);
      return performance.now();
    });
    await sleep(50);
    worker.pause();
    const reply = call("worker", "time?");
    await sleep(950);
    worker.resume();
    assert.deepEqual([await worker.done, await reply], [1001, 1001]);
  }));

test("a test can cut, isolate, delay and heal", () =>
  simulate(CALM, async ({ host, call, network }) => {
    host("echo", (self) => self.onMessage((message) => message));
    for (const cut of [() => network.cut("test", "echo"), () => network.isolate("echo")]) {
      cut();
      await assert.rejects(call("echo", 1), { code: "unavailable", outcome: "unknown" });
      network.heal();
      assert.equal(await call("echo", 2), 2);
    }
    const before = performance.now();
    network.delay("echo", 3000);
    await call("echo", 3);
    assert.ok(performance.now() - before > 3000);
  }));

test("the simulator's faults neither end the test's own, nor hit a reliable host, nor continue after calm()", () =>
  simulate({ seeds: 50 }, async ({ host, call, network, calm }) => {
    const echo = (name: string) => host(name, (self) => self.onMessage(() => name));
    for (const name of ["cut", "free"]) echo(name);
    network.isolate("cut");
    echo("down").crash();
    let reliableStarts = 0;
    await host(
      "steady",
      async () => {
        reliableStarts++;
        for (let i = 0; i < 30; i++) {
          const before = performance.now();
          await sleep(100);
          assert.ok(performance.now() - before <= 120, "a timer is at most 20 ms late");
        }
      },
      { reliable: true },
    ).done;
    calm();
    await call("free", "hello");
    for (const name of ["cut", "down"]) await assert.rejects(call(name, "hello"));
    assert.equal(reliableStarts, 1);
  }));

for (const [kind, text] of [
  ["delay", /is delayed by/],
  ["cut", /is cut off|cannot send|cannot receive/],
  ["pause", /is paused/],
  ["crash", /crashes, and restarts/],
] as const) {
  test(`the fault "${kind}" alone makes a retry charge twice`, async () => {
    const { error } = await failureOf({ seeds: 200, faults: [kind] }, payments(false));
    assert.equal(error.faults.length, 1);
    assert.match(error.faults[0]!, text);
  });
}

test("correct code passes under all faults", () => simulate({ seeds: 200 }, payments(true)));

test("a failure has a seed, a timeline and a trace, and its seed fails in the same way again", async () => {
  const { error, trace } = await failureOf({ seeds: 200 }, payments(false));
  assert.match(error.message, new RegExp(`^Seed ${error.seed} failed[^]*Timeline[^]*quorate lab`));
  assert.match(error.message, /ms +host\d +calls bank: 'host\d'/);
  assert.ok(error.cause instanceof assert.AssertionError);
  assert.deepEqual(trace?.faults, error.faults);
  const again = await failureOf({ seed: error.seed }, payments(false));
  assert.deepEqual([again.error.timeline, again.trace], [error.timeline, trace]);
});

test("shrinking keeps only the fault that matters", async () => {
  const { error } = await failureOf({ seeds: 200 }, async ({ host, hosts }) => {
    let starts = 0;
    const idle = async () => {
      for (let i = 0; i < 200; i++) await sleep(10);
    };
    await hosts(3, idle);
    await host("late", () => (starts++, idle())).done;
    assert.equal(starts, 1);
  });
  assert.match(error.message, /Faults that matter \(1 of ([2-9]|\d\d)\):\n.*late crashes/);
});

for (const [name, body] of Object.entries<() => unknown>({
  "a host's function": () => assert.fail("boom"),
  "a timer": () => setTimeout(() => assert.fail("boom"), 5),
  "a promise that nobody awaits": () => void sleep(5).then(() => assert.fail("boom")),
  "a tick": () => process.nextTick(() => assert.fail("boom")),
})) {
  test(`an error in ${name} fails the run`, async () => {
    const { error } = await failureOf(CALM, async ({ host }) => {
      host("worker", body);
      await sleep(100);
    });
    assert.match(error.message, /^Seed 1 failed on the host "worker".*\n.*boom/);
  });
}

for (const [route, escape] of [
  ["a socket", () => net.connect(1, "127.0.0.1")],
  ["a socket", () => net.createServer().listen("/no/such.sock")],
  ["a socket", () => fetch("http://127.0.0.1:81")],
  ["a file", () => fs.writeFileSync("/no/such", "")],
  ["a file", () => fs.promises.open("/no/such", "r+")],
  ["a file", () => fs.openSync("/no/such", fs.constants.O_WRONLY)],
  ["a file", () => fs.promises.rm("/no/such")],
  ["TLS", () => tls.connect(443, "test")],
  ["TLS", () => tls.createServer().listen(443)],
  ["a socket", () => net.connect(1, "localhost")],
  ["a socket", () => net.connect("/no/such.sock")],
  ["a child process", () => spawn("true")],
  ["a child process", () => execSync("true")],
  ["the real process", () => process.exit(1)],
] as const) {
  test(`${String(escape)} is reported as an escape, even if the code catches the error`, async () => {
    const { error } = await failureOf(CALM, ({ hosts }) =>
      hosts(1, () =>
        Promise.resolve()
          .then<unknown>(escape)
          .catch(() => {}),
      ),
    );
    assert.match(error.message, new RegExp(`"host1" escaped the simulation through ${route}`));
  });
}

test("a run that differs when it is repeated is reported, whether it passes or fails", async (t) => {
  let runs = 0;
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  await simulate({ ...CALM, seeds: 1 }, ({ log }) => sleep(++runs).then(() => log(`run ${runs}`)));
  assert.match(String(mock.calls[0]?.arguments[0]), /ran differently[^]*run 2\n.*run 3/);
  const failing = await failureOf(CALM, () => assert.notEqual(++runs, 5));
  assert.match(failing.error.message, /^Seed 2 failed[^]*AssertionError[^]*ran differently when it was repeated/);
});

test("the code that an uncaught error has interrupted does not outlive the simulation", async () => {
  const pids = new Set<number>();
  await failureOf(CALM, async () => {
    process.nextTick(() => assert.fail("boom"));
    for (let i = 0; i < 100; i++) await new Promise((resolve) => process.nextTick(resolve));
    pids.add(process.pid);
  });
  await sleep(1);
  assert.deepEqual([...pids], [1000]);
});

test("a host can read files in every way, which takes no virtual time", () => {
  const file = import.meta.filename;
  const content = readFileSync(file);
  return simulate(CALM, async () => {
    setInterval(() => {}, 1);
    assert.deepEqual(readFileSync(file), content);
    assert.deepEqual(await readFile(file), content);
    assert.deepEqual(Buffer.concat(await fs.createReadStream(file).toArray()), content);
    assert.equal((await promisify(saved.stat)(file)).size, content.length);
    await assert.rejects(readFile("/no/such"), { code: "ENOENT" });
    assert.equal(performance.now(), 1);
  });
});

test("a run that cannot end says why", async () => {
  const reasons: [RegExp, () => unknown][] = [
    [/waits forever.*test, host1/, () => new Promise(() => {})],
    [/did not end within 1000 ms/, () => sleep(2000)],
  ];
  for (const [reason, main] of reasons) {
    const { error } = await failureOf({ ...CALM, timeLimitMs: 1000 }, ({ hosts }) => hosts(1, main));
    assert.match(error.message, reason);
  }
});

test("a test that forgets to await its hosts fails, but it may leave running hosts behind", async () => {
  const { error } = await failureOf(CALM, async ({ hosts }) => {
    await sleep(10);
    void hosts(1, () => {});
  });
  assert.match(error.message, /returned before the host "host1" could run/);
  await simulate(CALM, ({ host }) => {
    host("background", () => sleep(1000));
    return sleep(10);
  });
});

test("a date's constructor is Date, during a simulation and after it", async () => {
  await simulate(CALM, () => assert.equal(new Date().constructor, Date));
  assert.equal(new Date().constructor, Date);
});

test("code outside the simulation keeps real time, and finds the globals unchanged afterwards", async () => {
  const globals = () => [
    ...[globalThis, Date, Math, performance, process, fs, console].flatMap((owner) =>
      ["setTimeout", "Date", "now", "random", "emit", "readFile", "log"].map((name) =>
        Object.getOwnPropertyDescriptor(owner, name),
      ),
    ),
    readFileSync,
    process.getActiveResourcesInfo().filter((type) => type === "Timeout").length,
  ];
  const before = globals();
  const leaky: Body = ({ hosts }) => hosts(1, () => void setInterval(() => {}, 1000));
  const simulations = Promise.all([simulate(CALM, leaky), failureOf({}, payments(false))]);
  assert.notEqual(new Date().toISOString().slice(0, 16), "2030-01-01T00:00");
  await readFile(import.meta.filename);
  await simulations;
  assert.deepEqual(globals(), before);
});

test("invalid input gets an error that says what is allowed", async () => {
  const rejects = (options: object, text: RegExp) =>
    assert.rejects(
      simulate(options, () => {}),
      text,
    );
  await rejects({ sedes: 1 }, /did you mean seeds/);
  await rejects({ signal: AbortSignal.abort() }, /cancelled/);
  await rejects({ seeds: 1e9, timeoutMs: 1 }, /seeds have run within 1 ms/);
  await rejects({ seeds: 0 }, /at least 1/);
  await rejects({ faults: ["fire"] }, /any of: delay/);
  const { error } = await failureOf(CALM, ({ send }) => send("nobody", 1));
  assert.match(error.message, /no host named nobody; the hosts are: test/);
});
