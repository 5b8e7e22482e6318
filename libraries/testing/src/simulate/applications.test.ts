/** Tests what real applications need: HTTP, their own names and clocks, and libraries with state of their own. */

import assert from "node:assert/strict";
import crypto from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import zlib from "node:zlib";

import { io, simulate } from "@quorate/package/testing";
import { type Body, failureOf } from "./failure.fixture.ts";

const CALM = { seeds: 3, faults: [] } as const;
const savedFetch = fetch;
const savedPbkdf2 = promisify(crypto.pbkdf2);

/** Resolves to the code of the socket error with which a `fetch` fails. */
function codeOf(response: Promise<unknown>): Promise<unknown> {
  return response.then(
    () => "no error",
    (error: { cause?: { code?: string } }) => error.cause?.code,
  );
}

test("fetch reaches the host of that name, also through a reference that was saved earlier", () =>
  simulate(CALM, async ({ host }) => {
    host("Bank", async (self) => {
      await sleep(1000);
      self.serve(async (request) => {
        const seen = [os.hostname(), request.method, request.url, request.headers.get("key"), await request.text()];
        return Response.json(seen, { status: 201, headers: { receipt: "7" } });
      });
    });
    const response = await savedFetch("https://bank:8443/a?b", { method: "PUT", headers: { key: "k" }, body: "ü" });
    assert.deepEqual([response.status, response.headers.get("receipt")], [201, "7"]);
    assert.deepEqual(await response.json(), ["Bank", "PUT", "https://bank:8443/a?b", "k", "ü"]);
  }));

test("a request is executed although its answer is lost, its server crashes or its client gives up", () =>
  simulate(CALM, async ({ host, network }) => {
    const aborted: boolean[] = [];
    let during = (): void => network.isolate("bank");
    const bank = host("bank", (self) =>
      self.serve(async ({ signal }) => {
        await sleep(500);
        aborted.push(signal.aborted);
        during();
        return new Response("paid");
      }),
    );
    assert.equal(await codeOf(fetch("http://bank")), "UND_ERR_HEADERS_TIMEOUT");
    assert.equal(await codeOf(fetch("http://bank")), "UND_ERR_CONNECT_TIMEOUT");
    network.heal();
    during = bank.crash;
    assert.equal(await codeOf(fetch("http://bank")), "UND_ERR_SOCKET");
    assert.equal(await codeOf(fetch("http://bank")), "ECONNREFUSED");
    bank.restart();
    await assert.rejects(fetch("http://bank", { signal: AbortSignal.timeout(100) }), { name: "TimeoutError" });
    await sleep(1000);
    assert.deepEqual(aborted, [false, false, true]);
  }));

test("a streamed response arrives in order, and its source is cancelled when the client leaves", () =>
  simulate(CALM, async ({ host }) => {
    let [count, isCancelled, text] = [0, false, ""];
    const source = {
      pull: (controller: ReadableStreamDefaultController) =>
        sleep(1).then(() => controller.enqueue(Buffer.from(String(count++)))),
      cancel: () => void (isCancelled = true),
    };
    host("feed", (self) => self.serve(() => new Response(new ReadableStream(source))));
    for await (const chunk of (await fetch("http://feed")).body!)
      if ((text += Buffer.from(chunk as Uint8Array).toString()).length >= 10) break;
    await sleep(100);
    assert.deepEqual([text.slice(0, 10), isCancelled], ["0123456789", true]);
  }));

test("an error of an HTTP handler fails the run", async () => {
  const error = await failureOf(CALM, ({ host }) => {
    host("bank", (self) => self.serve(() => assert.fail("boom")));
    return fetch("http://bank");
  });
  assert.match(error.message, /failed on the host "bank".*\n.*boom[^]*test +requests GET http:\/\/bank\//);
});

test("requests do not fill Node's buffer of timings, whose overflow would add a step to some run", () =>
  simulate({ seeds: 1, faults: [] }, async ({ serve }) => {
    serve(() => new Response(null, { status: 204 }));
    for (let i = 0; i < 3; i++) await fetch("http://test");
    assert.ok(performance.getEntriesByType("resource").length <= 1);
  }));

test("a fetch that the test has replaced is no escape", (t) => {
  t.mock.method(globalThis, "fetch", () => Promise.resolve(new Response("fake")));
  return simulate(CALM, async () => assert.equal(await (await fetch("https://example.com")).text(), "fake"));
});

test("what a host writes to standard output and standard error goes to the timeline", async () => {
  const { timeline } = await failureOf(CALM, async () => {
    process.stdout.write("one\n");
    assert.equal(fs.writeSync(2, Buffer.from("-two-"), 1, 3), 3);
    await new Promise((resolve) => fs.write(1, "three\n", resolve));
    assert.fail("boom");
  });
  assert.deepEqual(
    timeline.map((line) => line.split(" ").at(-1)),
    ["one", "two", "three"],
  );
});

test("work on the thread pool takes no virtual time, and ends in the order of the calls", () =>
  simulate(CALM, async () => {
    const order: string[] = [];
    await Promise.all([
      savedPbkdf2("password", "salt", 5000, 8, "sha256").then(() => order.push("slow")),
      crypto.subtle.digest("SHA-256", new Uint8Array(1)).then(() => order.push("quick")),
      assert.rejects(crypto.subtle.digest("unknown", new Uint8Array(1))),
    ]);
    assert.deepEqual([order, performance.now()], [["slow", "quick"], 1]);
  }));

test("a response can be compressed, and invalid compressed data is an ordinary error", () =>
  simulate(CALM, async ({ serve }) => {
    const text = crypto.randomBytes(50_000).toString("hex");
    const compressed = () => new Response(text).body!.pipeThrough(new CompressionStream("gzip"));
    serve(() => new Response(compressed(), { headers: { "content-encoding": "gzip" } }));
    assert.equal(await (await fetch("http://test")).text(), text);
    await assert.rejects(promisify(zlib.gunzip)("not gzip"), { code: "Z_DATA_ERROR" });
  }));

test("a library's pool of random bytes causes a warning, but no failure and no duplicate id", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => {});
  const pool = Buffer.alloc(256);
  let used = pool.length;
  const id = (): string => {
    if (used === pool.length) [, used] = [crypto.randomFillSync(pool), 0];
    return pool.toString("hex", used, (used += 8));
  };
  const body: Body = async ({ hosts, log }) => {
    const ids = (await hosts(2, () => sleep(100 * Math.random()).then(() => Array.from({ length: 25 }, id)))).flat();
    log(ids[0]!);
    assert.equal(new Set(ids).size, 50);
  };
  for (let i = 0; i < 16; i++) await simulate({ seeds: 3, faults: [] }, body);
  assert.match(String(warn.mock.calls[0]?.arguments[0]), /repeats its timing, but not all of its values/);
  const error = await failureOf(CALM, () => assert.fail(`boom ${id()}`));
  assert.match(error.message, /^Seed 1 failed[^]*boom[^]*Repeat it/);
});

test("a library may set itself up in the first run", () => {
  let ready: Promise<void> | undefined;
  return simulate(CALM, () => (ready ??= sleep(5)));
});

test("each host has its own name, and a new process id and uptime at each start", () =>
  simulate(CALM, async ({ host }) => {
    const starts: (readonly [string, number, number])[] = [];
    const [one] = ["one", "two"].map((name) =>
      host(name, () => starts.push([os.hostname(), process.pid, performance.now()])),
    );
    await sleep(1000);
    one!.restart();
    await sleep(1000);
    assert.deepEqual(starts.map(([name]) => name).toSorted(), ["one", "one", "two"]);
    assert.equal(new Set(starts.map(([, pid]) => pid)).size, 3);
    assert.ok(starts[2]![2] < 10);
  }));

test("a skewed clock makes the last write lose, until calm() corrects the clock", async () => {
  const writes =
    (isCalm: boolean): Body =>
    async ({ host, calm }) => {
      const stamps: number[] = [];
      const write = () => sleep(100).then(() => stamps.push(Date.now()));
      const [first, second] = [host("first", write), host("second", () => sleep(200).then(write))];
      await sleep(50);
      if (isCalm) calm();
      await Promise.all([first.done, second.done]);
      assert.ok(stamps[0]! < stamps[1]!);
    };
  const { faults } = await failureOf({ faults: ["clock"] }, writes(false));
  assert.match(faults.join("\n"), /^At \d+ ms, (first's clock jumps forward|second's clock jumps back) by \d+ ms$/);
  await simulate({ faults: ["clock"] }, writes(true));
});

test("a clock drifts, but its host's timers never fire early by that clock, and a reliable host's clock is right", async () => {
  const seen = new Set<number>();
  await simulate({ seeds: 60, faults: ["clock"] }, async ({ hosts }) => {
    const wait = async () => {
      const before = performance.now();
      await sleep(100_000);
      assert.ok(performance.now() - before >= 100_000);
    };
    await hosts(1, wait);
    seen.add(Math.round(performance.now() / 1000));
    const [date] = await hosts(1, () => sleep(1000).then(() => Date.now()), { reliable: true });
    assert.equal(date, Date.now());
  });
  assert.deepEqual(seen, new Set([100, 101]));
});

test("a test can set a host's date, which does not move its timers", () =>
  simulate(CALM, async ({ host }) => {
    const worker = host("worker", () => sleep(100).then(() => Date.now()));
    await sleep(50);
    worker.jumpClock(-5000);
    assert.equal((await worker.done) + 5000, Date.now());
  }));

test("slow I/O lets two tasks of one host lose an update", async () => {
  const { faults } = await failureOf({ faults: ["slow-io"] }, async ({ hosts }) => {
    const increments = async () => {
      let stored = 0;
      const increment = async () => {
        const value = await io().then(() => stored);
        await io().then(() => (stored = value + 1));
      };
      await Promise.all([increment(), io().then(() => io().then(increment))]);
      assert.equal(stored, 2);
    };
    await hosts(1, increments);
  });
  assert.match(faults.join("\n"), /^At \d+ ms, host1's calls of io\(\) begin to take up to \d+ ms longer$/);
});

test("slow I/O reveals a forgotten await", async () => {
  await failureOf({ seeds: 50, faults: ["slow-io"] }, async ({ hosts }) => {
    await hosts(1, async () => {
      let stored = "";
      const put = (value: string) => io().then(() => (stored = value));
      void put("pending");
      await put("paid");
      await sleep(100);
      assert.equal(stored, "paid");
    });
  });
});

test("timers keep Node's order, whatever their delay and their callback", () =>
  simulate({ seeds: 30, faults: ["slow-io", "clock"] }, ({ hosts }) =>
    hosts(1, async () => {
      const order: number[] = [];
      for (let i = 0; i < 6; i++) {
        if (i < 2) void sleep(1).then(() => order.push(i));
        else if (i === 2) setTimeout(() => order.push(i), 1);
        else void new Promise((resolve) => setTimeout(resolve, i % 2)).then(() => order.push(i));
        void sleep(100).then(() => order.push(6 + i));
        await new Promise(setImmediate);
      }
      await sleep(200);
      assert.deepEqual(order, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
    }),
  ));

test("calm() releases delayed messages, but not those that the test holds back", () =>
  simulate({ seeds: 50, faults: ["delay"] }, async ({ host, hosts, send, calm, network }) => {
    const received: unknown[] = [];
    for (const name of ["sink", "held"]) host(name, (self) => self.onMessage((message) => received.push(message)));
    await hosts(1, async (self) => {
      for (let i = 0; i < 5; i++) await sleep(10).then(() => self.send("sink", i));
    });
    network.delay("held", 5000);
    send("held", "held");
    calm();
    await sleep(100);
    assert.deepEqual(new Set(received), new Set([0, 1, 2, 3, 4]));
  }));

test("calm() releases delayed data on connections to the cluster", () =>
  simulate({ seeds: 8, faults: ["delay"] }, async ({ cluster, host, calm }) => {
    const writer = host("writer", async () => {
      const q = cluster.connect();
      for (let i = 0; i < 3; i++) await q.put("key", "value");
    });
    await sleep(2000);
    calm();
    assert.equal(await Promise.race([writer.done, sleep(4000, "still waiting")]), undefined);
  }));
