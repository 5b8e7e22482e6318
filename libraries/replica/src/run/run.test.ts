import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import { decode, encode, MalformedInput, text } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";

import { commitCodecs, TwoPhaseCommit } from "@quorate/package/commit";
import {
  broadcastChannelTransport,
  type Context,
  json,
  memoryStorage,
  type Process,
  run,
  type RunOptions,
  type VocabularyOf,
} from "@quorate/package/process";

type V = VocabularyOf<{ Message: number; Record: unknown; Request: unknown; Response: number; Output: number }>;

/** Counts its requests durably, and outputs the count at each start. */
class Counter implements Process<V> {
  count = 0;
  recover(): void {
    this.count++;
  }
  onStart(ctx: Context<V>): void {
    ctx.output(this.count);
  }
  onMessage(): void {}
  onRequest(ctx: Context<V>, id: number, request: unknown): void {
    if (request === "ignore") return;
    ctx.persist(request);
    ctx.reply(id, ++this.count);
  }
}

function alone() {
  return { name: "a", members: ["a"], transport: broadcastChannelTransport(randomUUID()), storage: memoryStorage() };
}

async function start(t: TestContext, options: Partial<RunOptions<V>> = {}) {
  const member = await run<V>({
    ...alone(),
    process: new Counter(),
    codecs: { messages: json(), records: json() },
    ...options,
  });
  t.after(() => member.close());
  return member;
}

test("a process recovers, and its first output may use the result of run", async (t) => {
  const storage = memoryStorage();
  const first = await start(t, { storage });
  assert.equal(await first.request("one"), 1);
  await first.close();
  await assert.rejects(first.request("two"), { code: "closed", outcome: "never" });
  const outputs: string[] = [];
  const second = await start(t, { storage, onOutput: (count) => outputs.push(`${second.name} ${count}`) });
  assert.equal(await until(() => outputs[0]), "a 1");
});

test("a process that has lost its records is refused, unless it may forget them", async (t) => {
  for (const mayForget of [false, true]) {
    const channel = randomUUID();
    const heard: unknown[] = [];
    const join = (name: string) =>
      start(t, {
        name,
        members: ["a", "b"],
        transport: broadcastChannelTransport(channel),
        process: {
          onStart: (ctx) => ctx.setTimer("greet" as never, 0),
          onTimer: (ctx, timer) => (ctx.send(name === "a" ? "b" : "a", 1), ctx.setTimer(timer, 10)),
          onMessage: (_, from) => void heard.push(from),
        },
        codecs: { messages: json(), records: json(), mayForget },
        onFatal: (error) => heard.push(error),
      });
    const [, b] = await Promise.all([join("a"), join("b")]);
    await until(() => heard.includes("a") && heard.includes("b"));
    await b.close();
    heard.length = 0;
    await join("b").catch((error: unknown) => heard.push(error));
    await until(() =>
      mayForget ? heard.includes("a") : /whose votes are lost.*its latest storage/.test(heard.join()),
    );
    assert.equal(heard.includes("a"), mayForget);
  }
});

test("a request without a reply has an unknown outcome, after its timeout or at the end", async (t) => {
  const member = await start(t);
  await assert.rejects(member.request("ignore", { timeoutMs: 1 }), { code: "unavailable", outcome: "unknown" });
  const pending = assert.rejects(member.request("ignore"), { code: "closed", outcome: "unknown" });
  await member.close();
  await pending;
});

test("an async handler is named, also if it only returns a promise", async (t) => {
  class Eager extends Counter {
    // oxlint-disable-next-line typescript/no-misused-promises -- This is the mistake under test.
    override async onMessage(): Promise<void> {}
  }
  await assert.rejects(start(t, { process: new Eager() }), /Eager\.onMessage is async/);
  const errors: unknown[] = [];
  const process = Object.assign(new Counter(), { onRequest: () => Promise.reject(new Error("later")) });
  const member = await start(t, { process, onFatal: (error) => errors.push(error) });
  await assert.rejects(member.request(1), { code: "closed" });
  assert.match(String(await until(() => errors[0])), /Counter\.onRequest is async/);
  assert.equal(member.isRunning, false);
});

test("an error of onOutput stops the member, because the process may wait for that output's effect", async (t) => {
  t.mock.method(console, "error", () => {});
  for (const onOutput of [() => Promise.reject(new Error("mine")), () => assert.fail(new Error("mine"))]) {
    const errors: Error[] = [];
    const member = await start(t, { onOutput, onFatal: (error) => errors.push(error) });
    assert.match(String(await until(() => errors[0])), /Error: mine/);
    await assert.rejects(member.request(1), { code: "closed" });
  }
});

test("a member that stops by itself makes its program end with a failure, unless the program has reacted", async () => {
  const statusOf = (more: string) => {
    const program = `
      import { broadcastChannelTransport, json, run } from ${JSON.stringify(import.meta.resolve("@quorate/package/process"))};
      const member = await run({
        name: "a", members: ["a"], transport: broadcastChannelTransport("a"), codecs: { messages: json() },
        process: { onStart: (ctx) => ctx.output(1), onMessage() {} },
        onOutput() { throw new Error("mine"); },
        ${more}
      });`;
    return once(spawn(process.execPath, ["--input-type=module", "-e", program], { stdio: "ignore" }), "exit");
  };
  const closes = "logger: { debug() {}, info() {}, warn() {}, error: () => setTimeout(() => member.close()) }";
  const statuses = await Promise.all(["", "onFatal() {}", closes].map(statusOf));
  assert.deepEqual(
    statuses.map(([status]) => status),
    [1, 0, 0],
  );
});

test("an error of onNote is printed, and the process goes on", async (t) => {
  const { mock } = t.mock.method(console, "error", () => {});
  const process = Object.assign(new Counter(), { onStart: (ctx: Context<V>) => ctx.note("hello" as never) });
  const member = await start(t, { process, onNote: () => Promise.reject(new Error("mine")) });
  assert.match(String(await until(() => mock.calls[0]?.arguments)), /Error: mine/);
  assert.equal(await member.request(1), 1);
});

test("an output whose handler fails after close is logged, and is not fatal", async (t) => {
  const { mock } = t.mock.method(console, "error", () => {});
  const [handler, errors] = [Promise.withResolvers<void>(), [] as Error[]];
  const onOutput = t.mock.fn(() => handler.promise);
  const member = await start(t, { onOutput, onFatal: (error) => errors.push(error) });
  await until(() => onOutput.mock.callCount() === 1);
  await member.close();
  handler.reject(new Error("mine"));
  assert.match(String(await until(() => mock.calls[0]?.arguments)), /Error: mine/);
  assert.deepEqual(errors, []);
});

test("missing codecs, a missing disk, and values that JSON would change are explained", async (t) => {
  await assert.rejects(start(t, { codecs: undefined as never }), /`codecs` must say/);
  await assert.rejects(start(t, { codecs: { messages: json() } }), /needs `codecs.records`/);
  await assert.rejects(start(t, { storage: undefined }), /either `dataDir` or `storage`/);
  await assert.rejects(start(t, { process: Counter as never }), /not its class/);
  await assert.rejects(start(t, { datadir: "data" } as never), /datadir is not an option/);
  for (const value of [new Map(), new Uint8Array(1), new Date(), Number.NaN]) {
    const errors: unknown[] = [];
    const member = await start(t, { onFatal: (error) => errors.push(error) });
    await assert.rejects(member.request({ value }));
    assert.match(String(await until(() => errors[0])), /json\(\) cannot encode .* in "value"/);
  }
});

test("the types of requests, replies and outputs follow from the process", async (t) => {
  const member = await run({
    ...alone(),
    process: new TwoPhaseCommit(),
    codecs: commitCodecs,
    onOutput: ({ tx }) => tx,
  });
  t.after(() => member.close());
  assert.equal((await member.request({ type: "begin" })).type, "begun");
  assert.equal(member.process.inDoubt.size, 0);
  // @ts-expect-error The protocol has no such request.
  void (() => member.request({ type: "launch" }));
});

test("close waits for a reply that is under way", async (t) => {
  const process = new (class extends Counter {
    id = 0;
    override onRequest(ctx: Context<V>, id: number): void {
      this.id = id;
      ctx.setTimer("reply" as never, 100);
    }
    onTimer(ctx: Context<V>): void {
      ctx.reply(this.id, 7);
    }
  })();
  const member = await start(t, { process });
  const [reply] = await Promise.all([member.request(1), member.close({ timeoutMs: 30_000 })]);
  assert.equal(reply, 7);
});

test("notes reach onNote", async (t) => {
  const notes: unknown[] = [];
  const process = Object.assign(new Counter(), { onStart: (ctx: Context<V>) => ctx.note("started" as never) });
  await start(t, { process, onNote: (note) => notes.push(note) });
  await until("a note has come", () => notes.length > 0);
});

test("a signal cancels a start that is under way", async (t) => {
  const controller = new AbortController();
  const open = () => {
    controller.abort();
    return new Promise<void>((resolve) => setTimeout(resolve, 20));
  };
  const storage = Object.assign(memoryStorage(), { open });
  await assert.rejects(start(t, { storage, signal: controller.signal }), { code: "cancelled" });
});

test("json() reports other text as a malformed message, which does not stop the member", () => {
  assert.throws(() => decode(json(), encode(text, "{")), MalformedInput);
});

test("a cluster that began with one member can add another", async (t) => {
  const [channel, storage] = [randomUUID(), memoryStorage()];
  const first = await start(t, { storage, transport: broadcastChannelTransport(channel) });
  await first.request(1);
  await first.close();
  const heard: number[] = [];
  const sender = new (class extends Counter {
    override onRequest(ctx: Context<V>, id: number): void {
      ctx.send("b", this.count);
      ctx.reply(id, 0);
    }
  })();
  const receiver = Object.assign(new Counter(), {
    onMessage: (...[, , count]: [unknown, string, number]) => heard.push(count),
  });
  const common = () => ({ members: ["a", "b"], transport: broadcastChannelTransport(channel) });
  const [a] = await Promise.all([
    start(t, { ...common(), storage, process: sender }),
    start(t, { ...common(), name: "b", process: receiver }),
  ]);
  await until("b hears from a", async () => (await a.request(0), heard.includes(1)));
});

test("a request without a timeout of its own has that of run", async (t) => {
  const member = await start(t, { timeoutMs: 20 });
  await assert.rejects(member.request("ignore"), { code: "unavailable", message: /20 ms/ });
});
