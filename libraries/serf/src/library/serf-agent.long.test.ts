/** The public agent, over real sockets. */

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, test } from "node:test";

import { resolver } from "@quorate/net";
import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";

import { listed, start } from "./agents.fixture.ts";

/** Long enough for any reply. The tests end their queries by `maxReplies`. */
const collectMs = 60_000;

void describe("a SerfAgent", { concurrency: true }, () => {
  test("reports members that join, change their tags, leave and fail", async (t) => {
    const a = await start(t, "a");
    const changes: string[] = [];
    a.onMember((change, { name, tags }) => changes.push(`${name} ${change} ${tags["role"] ?? "-"}`));
    const b = await start(t, "b", { seeds: [a.address], tags: { role: "web" } });
    assert.equal(listed(b), "a alive, b alive");
    await until("b has joined", () => changes.length === 1);
    await b.setTags({ role: "db" });
    await until("b has new tags", () => changes.length === 2);
    await b.close();
    const c = await start(t, "c", { seeds: [a.address] });
    await until("c has joined", () => changes.includes("c join -"));
    await c.close({ timeoutMs: 0 });
    await until("c has failed", () => changes.length === 5);
    assert.deepEqual(changes, ["b join web", "b update db", "b leave db", "c join -", "c failed -"]);
  });

  test("delivers each event once, also one sent just before close, and none from before the join", async (t) => {
    const a = await start(t, "a");
    await a.event("deploy", "old");
    const b = await start(t, "b", { seeds: [a.address] });
    const storage = new AsyncLocalStorage<string>();
    const heard: unknown[] = [];
    a.onEvent("deploy", () => assert.fail("a faulty listener"));
    b.onEvent("other", () => heard.push("other"));
    b.onEvent("deploy", () => heard.push("removed"))();
    storage.run("request", () => b.onEvent("deploy", ({ text }) => heard.push([text, storage.getStore()])));
    const payload = Buffer.from("né");
    await a.event("deploy", payload);
    payload.fill(0);
    await a.close();
    await until("b has the event", () => heard.length > 0);
    assert.deepEqual(heard, [["né", undefined]]);
    assert.match(a.problems.join(), /a listener for deploy has thrown .*a faulty listener/);
  });

  test("collects the replies of the members that match a query", async (t) => {
    const a = await start(t, "a", { tags: { role: "web.1" } });
    const seeds = [a.address];
    const b = await start(t, "b", { seeds, tags: { role: "web-1" } });
    const c = await start(t, "c", { seeds, tags: { role: "web.10" } });
    const asked: string[] = [];
    for (const [name, agent] of Object.entries({ a, b, c })) {
      agent.onQuery("echo", async ({ text }) => (asked.push(`${text} ${name}`), `${text}!`));
    }
    assert.throws(() => a.onQuery("echo", () => ""), /has a handler already/);
    const ask = async (text: string, maxReplies: number, filter: object = {}) =>
      (await b.query("echo", text, { collectMs, maxReplies, ...filter })).map((r) => `${r.from} ${r.text}`).toSorted();
    assert.deepEqual(await ask("tag", 1, { tags: { role: "web.1" } }), ["a tag!"]);
    assert.deepEqual(await ask("name", 1, { names: ["c"] }), ["c name!"]);
    assert.deepEqual(await ask("all", 3), ["a all!", "b all!", "c all!"]);
    assert.deepEqual(asked.toSorted(), ["all a", "all b", "all c", "name c", "tag a"]);
    assert.deepEqual(await b.query("unknown", "", { collectMs: 10 }), []);
  });

  test("finishes a reply while it closes, and ends its own queries", async (t) => {
    const a = await start(t, "a");
    const b = await start(t, "b", { seeds: [a.address] });
    let reply: ((text: string) => void) | undefined;
    a.onQuery("slow", () => new Promise<string>((resolve) => (reply = resolve)));
    const replies = b.query("slow", "", { collectMs, maxReplies: 1 });
    const own = assert.rejects(a.query("unknown", "", { collectMs }), { code: "closed", outcome: "unknown" });
    await until("a is asked", () => reply !== undefined);
    const closed = a.close({ timeoutMs: collectMs });
    await own;
    await until("a has left", () => listed(b) === "a left, b alive");
    reply!("done");
    assert.equal((await replies)[0]?.text, "done");
    await closed;
    await assert.rejects(a.event("late"), { code: "closed", outcome: "never" });
    assert.throws(() => a.onMember(() => {}), { code: "closed" });
  });

  test("starts alone, and joins each seed that comes up later", async (t) => {
    const seeds = [1, 2, 3].map(() => `${ownAddress()}:7946`);
    const a = await start(t, "a", { listen: seeds[0], seeds });
    assert.match(a.problems.join(), /alone until a seed answers/);
    await start(t, "b", { listen: seeds[1] });
    await until("a has joined b", () => listed(a) === "a alive, b alive");
    await start(t, "c", { listen: seeds[2] });
    await until("a has joined c", () => listed(a) === "a alive, b alive, c alive", 120_000);
  });

  for (const [how, timeoutMs] of [
    ["leave", collectMs],
    ["crash", 0],
  ] as const) {
    test(`seeds that restart together after a ${how} rejoin`, async (t) => {
      const seeds = [1, 2].map(() => `${ownAddress()}:7946`);
      const startSeeds = () => Promise.all(seeds.map((listen, i) => start(t, `s${i}`, { listen, seeds })));
      const before = await startSeeds();
      const c = await start(t, "c", { seeds });
      await Promise.all(before.map((seed) => seed.close({ timeoutMs })));
      const after = await startSeeds();
      await until("all have joined", () => [c, ...after].every((a) => listed(a) === "c alive, s0 alive, s1 alive"));
    });
  }

  test("stops if the cluster has its name at another address", async (t) => {
    const a = await start(t, "a");
    await start(t, "b", { seeds: [a.address] });
    const errors: Error[] = [];
    const twin = await start(t, "b", { seeds: [a.address], onFatal: (error) => errors.push(error) });
    await until("the twin has stopped", () => errors.length > 0);
    assert.match(errors[0]!.message, /already has a member b/);
    await assert.rejects(twin.event("x"), errors[0]);
    await twin.close();
  });

  test("that stops by itself makes its program end with a failure, unless the program has reacted", async (t) => {
    const statusOf = async (more: string) => {
      const a = await start(t, "a");
      await start(t, "b", { seeds: [a.address] });
      const options = JSON.stringify({ name: "b", listen: "127.0.0.1:0", seeds: [a.address], profile: "local" });
      const program = `
        import { SerfAgent } from ${JSON.stringify(import.meta.resolve("./serf-agent.js"))};
        const twin = await SerfAgent.start({ ...${options}, ${more} });`;
      const child = spawn(process.execPath, ["--input-type=module", "-e", program], { stdio: "ignore" });
      t.after(() => child.kill());
      return (await once(child, "exit"))[0];
    };
    const closes = "logger: { debug() {}, info() {}, warn() {}, error: () => setTimeout(() => twin.close(), 50) }";
    assert.deepEqual(await Promise.all(["", "onFatal() {}", closes].map(statusOf)), [1, 0, 0]);
  });
});

test("a SerfAgent joins a seed whose name resolves only later", async (t) => {
  const a = await start(t, "a");
  const addressesOf = resolver.addressesOf.bind(resolver);
  // The first two look-ups are those of the agent's start.
  let failures = 2;
  t.mock.method(resolver, "addressesOf", async (host: string) => {
    if (host === "localhost" && failures-- > 0) throw new Error("ENOTFOUND");
    return addressesOf(host);
  });
  const b = await start(t, "b", { seeds: [a.address.replace("127.0.0.1", "localhost")] });
  assert.match(b.problems.join(), /ENOTFOUND/);
  await until("b has joined", () => listed(b) === "a alive, b alive");
});
