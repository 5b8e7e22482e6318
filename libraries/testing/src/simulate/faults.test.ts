/** Tests what crashes do to HTTP connections, and the faults of clocks and timers. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { io, simulate } from "@quorate/package/testing";

const CALM = { seeds: 3, faults: [] } as const;

test("a response that has left its server arrives, even if the server then crashes", () =>
  simulate(CALM, async ({ host, network }) => {
    const bank = host("bank", (self) =>
      self.serve(() => {
        network.delay("bank", 1000);
        setTimeout(bank.crash, 10);
        return new Response("paid");
      }),
    );
    assert.equal(await (await fetch("http://bank")).text(), "paid");
  }));

test("a client's crash aborts its request's signal, and a handler that obeys the signal does not fail the run", () =>
  simulate(CALM, async ({ host }) => {
    const signals: AbortSignal[] = [];
    host("bank", (self) =>
      self.serve(({ signal }) => {
        signals.push(signal);
        return sleep(60_000, new Response("paid"), { signal });
      }),
    );
    const shop = host("shop", () => fetch("http://bank"));
    await sleep(100);
    shop.crash();
    await sleep(100);
    assert.equal(signals[0]?.aborted, true);
  }));

test("an error of a response's stream breaks the connection, and does not fail the run", () =>
  simulate(CALM, async ({ host }) => {
    const pull = (): Promise<void> => sleep(100).then(() => Promise.reject(new Error("the upstream has gone")));
    host("gateway", (self) => self.serve(() => new Response(new ReadableStream({ pull }))));
    const response = await fetch("http://gateway");
    await assert.rejects(response.text(), TypeError);
  }));

test("the garbage collector does not end a response that nobody reads", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  await simulate({ seeds: 1, faults: [] }, async ({ host }) => {
    let cancelled = 0;
    host("feed", (self) => self.serve(() => new Response(new ReadableStream({ cancel: () => void cancelled++ }))));
    assert.ok(await fetch("http://feed").then(({ ok }) => ok));
    for (let i = 0; i < 1000; i++) await sleep(10).then(i % 500 === 0 ? collect : undefined);
    assert.equal(cancelled, 0);
  });
});

test("a stream may last longer than five minutes if its server keeps sending", () =>
  simulate(CALM, async ({ host }) => {
    const start = async (controller: ReadableStreamDefaultController): Promise<void> => {
      for (const text of ["a", "b"]) controller.enqueue(await sleep(200_000, Buffer.from(text)));
      controller.close();
    };
    host("feed", (self) => self.serve(() => new Response(new ReadableStream({ start }))));
    assert.equal(await (await fetch("http://feed")).text(), "ab");
  }));

test("a request is not executed if its server restarts before it arrives", () =>
  simulate(CALM, async ({ host, network }) => {
    let executed = 0;
    const bank = host("bank", (self) => self.serve(() => Response.json(++executed)));
    const body = new ReadableStream({
      async start(controller) {
        // By now the connection is open.
        await sleep(100);
        network.delay("test", 1000);
        setTimeout(bank.restart, 100);
        controller.close();
      },
    });
    await assert.rejects(fetch("http://bank", { method: "POST", body, duplex: "half" }));
    await sleep(2000);
    assert.equal(executed, 0);
  }));

test("a host that serves HTTP is crashed although its function has returned", async () => {
  let hasRestarted = false;
  await simulate({ seeds: 20, faults: ["crash"] }, async ({ host }) => {
    let hasServed = false;
    host("bank", (self) => {
      hasRestarted ||= hasServed;
      hasServed = true;
      self.serve(() => new Response("paid"));
      setInterval(() => {}, 100);
    });
    await sleep(5000);
  });
  assert.ok(hasRestarted);
});

test("I/O is quick again after calm()", () =>
  simulate({ seeds: 20, faults: ["slow-io"] }, async ({ calm }) => {
    for (let i = 0; i < 10; i++) await io();
    calm();
    await sleep(10);
    const before = Date.now();
    for (let i = 0; i < 10; i++) await io();
    assert.equal(Date.now() - before, 10);
  }));

test("a host's date can jump back", async () => {
  let hasJumpedBack = false;
  await simulate({ seeds: 30, faults: ["clock"] }, ({ hosts }) =>
    hosts(1, async () => {
      for (let i = 0; i < 10; i++) {
        const before = Date.now();
        await sleep(10);
        hasJumpedBack ||= Date.now() < before;
      }
    }),
  );
  assert.ok(hasJumpedBack);
});

test("the response to a HEAD request ends, even if the handler returns an endless stream", () =>
  simulate(CALM, async ({ host }) => {
    let isCancelled = false;
    const cancel = (): void => void (isCancelled = true);
    host("bank", (self) => self.serve(() => new Response(new ReadableStream({ cancel }))));
    await fetch("http://bank", { method: "HEAD" });
    assert.ok(isCancelled);
  }));

test("a client that is cut off does not learn at once that its server has crashed", () =>
  simulate(CALM, async ({ host, network }) => {
    const bank = host("bank", (self) => self.serve(() => sleep(60_000, new Response("paid"))));
    const failed = assert.rejects(fetch("http://bank"));
    await sleep(100);
    network.isolate("bank");
    bank.crash();
    const before = Date.now();
    setTimeout(network.heal, 10_000);
    await failed;
    assert.equal(Math.floor((Date.now() - before) / 1000), 10);
  }));

test("clocks no longer drift after calm()", () =>
  simulate({ seeds: 30, faults: ["clock"] }, async ({ host, call, calm }) => {
    host("worker", (self) => self.onMessage(() => Date.now()));
    for (let i = 0; i < 10; i++) await call("worker", "time");
    calm();
    await sleep(100_000);
    const workerMs = Number(await call("worker", "time"));
    assert.ok(Math.abs(Date.now() - workerMs) < 100);
  }));

test("calm() also drops the delays that have not hit a message yet", () =>
  simulate({ seeds: 30, faults: ["delay"] }, async ({ host, call, calm }) => {
    host("worker", (self) => self.onMessage(() => "pong"));
    for (let i = 0; i < 10; i++) await sleep(10);
    calm();
    await call("worker", "ping", { timeoutMs: 100 });
  }));

test("a request carries the Host header of its URL", () =>
  simulate(CALM, async ({ host }) => {
    host("bank", (self) => self.serve((request) => new Response(request.headers.get("host"))));
    const response = await fetch("http://bank:8080/");
    assert.equal(await response.text(), "bank:8080");
  }));

test("calm() gives back the time that a slow clock has lost", () =>
  simulate({ seeds: 30, faults: ["clock"] }, async ({ host, call, calm }) => {
    host("worker", (self) => {
      self.onMessage(() => Date.now());
      setInterval(() => {}, 5000);
    });
    await sleep(60_000);
    calm();
    const beforeMs = Date.now();
    const workerMs = Number(await call("worker", "time"));
    assert.ok(beforeMs <= workerMs && workerMs <= Date.now());
  }));

test("a host can compile WebAssembly", () =>
  simulate(CALM, async () => {
    const { instantiate } = Reflect.get(globalThis, "WebAssembly") as { instantiate: (bytes: Uint8Array) => unknown };
    assert.ok(await instantiate(Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0)));
  }));
