import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { storedJson } from "@quorate/testkit/stored-files";

import { main } from "../main.ts";
import { painter } from "../terminal/terminal.ts";
import { loadModule } from "./modules.ts";

/** Runs a command within this process, and returns its status with everything that it printed. */
async function ask(...argv: string[]): Promise<{ status: number; text: string }> {
  let text = "";
  const write = (more: string | Uint8Array): string => (text += String(more));
  const status = await main(argv, { write, warn: write, paint: painter(false), interactive: false });
  return { status, text };
}

/** Writes a module whose nodes count their requests in memory. The space in its name must survive a run's line. */
function moduleWith(t: TestContext, options: string, methods: string = ""): string {
  const file = path.join(temporaryDirectory(t), "my counter.mjs");
  writeFileSync(
    file,
    `class Counter {
      count = 0;
      onStart() {}
      onMessage() {}
      onRequest(ctx, id) { ctx.reply(id, ++this.count); }
      ${methods}
    }
    export default { create: () => new Counter(), request: () => "next", ${options} };`,
  );
  return file;
}

const ONE_COUNTER = "linearizable: { initial: 0, apply: (count) => ({ state: count + 1, response: count + 1 }) }";

test("a module's failure is found, shrunk, explained by its operations, and opened as a trace", async (t) => {
  const file = moduleWith(t, ONE_COUNTER);
  const found = await ask("simulate", file, "--seeds", "1");
  assert.equal(found.status, 1);
  const [, run = ""] = /quorate replay (\S+@\S+)/.exec(found.text) ?? [];
  const shrunk = await ask("replay", "--shrink", run);
  assert.match(shrunk.text, /decisions to 2 /);
  assert.match(shrunk.text, /this result: n\d answered "next" with 1\n.*\n +n\d answered "next" with 1/);
  assert.match((await ask("check", file)).text, /linearizable: no order of the operations/);

  const site = temporaryDirectory(t);
  assert.match((await ask("lab", file, "--out", site)).text, /index\.html#trace/);
  const trace = path.join(site, "trace.json");
  const printed = await ask("replay", trace);
  assert.equal(printed.status, 1);
  assert.match(printed.text, /request next\n +reply 1[^]*"linearizable" broke/);
  const stored = await storedJson("trace-of-the-lab", () => ({
    ...JSON.parse(readFileSync(trace, "utf8")),
    title: "",
    repeat: "quorate replay counter.mjs@1",
  }));
  writeFileSync(trace, JSON.stringify(stored));
  assert.match((await ask("replay", trace)).text, /request next\n +reply 1[^]*"linearizable" broke/);
  writeFileSync(trace, JSON.stringify({ ...stored, format: "quorate-trace-2" }));
  assert.match((await ask("lab", trace)).text, /has the format quorate-trace-2/);
  writeFileSync(trace, readFileSync(trace).subarray(0, 100));
  assert.match((await ask("lab", trace)).text, /is not a trace/);
});

test("a correct module passes, and refused requests are not judged", async (t) => {
  const durable = `recover(count) { this.count = count; }
    onRequest(ctx, id) {
      if (ctx.self !== "n1") return ctx.reply(id, "ask n1");
      ctx.persist(++this.count);
      ctx.reply(id, this.count);
    }`;
  const file = moduleWith(t, `${ONE_COUNTER}, isRefusal: (response) => response === "ask n1"`, durable);
  assert.match((await ask("simulate", file, "--seeds", "3")).text, /3 runs, every invariant held/);
  assert.match((await ask("check", file)).text, /holds.*\n.*exhaustive/);
});

test("invariants are checked by both tools, and `eventually` by the simulator", async (t) => {
  const small = moduleWith(t, "invariants: { small: (nodes) => nodes.every(({ count }) => count < 2) }");
  assert.match((await ask("simulate", small, "--seed", "1")).text, /"small" broke.* has count=2/);
  assert.match((await ask("check", small)).text, /small: .* has count=2/);
  const never = moduleWith(t, 'eventually: { done: () => "not yet" }');
  assert.match((await ask("simulate", never, "--seed", "1")).text, /"done" is still false: not yet/);
});

test("a mistake in a module is an error that names it, and never a pass", async (t) => {
  const mistakes: readonly (readonly [string, string, RegExp])[] = [
    ["invariant: {}", "", /invariant is not an option \(did you mean invariants/],
    ["invariants: [() => true]", "", /invariants must be an object/],
    ["invariants: { safe() {} }", "", /"safe" returned nothing/],
    ["invariants: { safe: async () => true }", "", /safe is async/],
    ["invariants: { safe: () => Promise.resolve(true) }", "", /safe is async/],
    ["invariants: { safe: (nodes) => nodes.a.b }", "", /"safe" has thrown TypeError.*counter\.mjs/],
    ["create: () => Counter", "", /`create` must return an object/],
    ["", "async onMessage() {}", /Counter\.onMessage is async/],
    ["", "onStart() { this.count = Math.random(); }", /two different runs/],
    ["nodes: (", "", /cannot load/],
  ];
  for (const [options, methods, expected] of mistakes) {
    for (const command of ["simulate", "check"]) {
      const { status, text } = await ask(command, moduleWith(t, options, methods));
      assert.match(text, expected);
      assert.equal(status, 2);
    }
  }
});

test("a module may be in TypeScript", async (t) => {
  const file = path.join(temporaryDirectory(t), "counter.mts");
  writeFileSync(file, `${readFileSync(moduleWith(t, ONE_COUNTER), "utf8")} type Count = number;`);
  await assert.doesNotReject(loadModule(file));
});
