/**
 * Members that restart or were cut off find their cluster again (gossip-G49), catch up on the events that they have
 * missed (gossip-G51), and are heard by the others (gossip-G52).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { plainWire } from "./plain-wire.ts";
import { type SerfConfig, serfDefaults } from "./serf/config.ts";
import { Serf } from "./serf/serf.ts";
import type { SerfRequest, SerfVocabulary } from "./serf/vocabulary.ts";
import { lan } from "./swim/config.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 12);
const NODES = ["a", "b", "c", "d", "e"];
const NOTHING = new Uint8Array(0);
/**
 * With these settings, a cluster's first three events and queries push the times of a restarted member out of the
 * window.
 */
const SMALL_WINDOW = { eventBuffer: 2, queryBuffer: 2 };

/**
 * Starts a cluster whose members do what a `SerfAgent` does at its start, and lets it send three events and queries.
 */
function cluster(seed: number, seeds: readonly string[], settings: Partial<SerfConfig> = {}, all = NODES) {
  const heard: string[] = [];
  const simulation = new Simulation<SerfVocabulary, Serf>({
    seed,
    nodes: all,
    create: (name) => new Serf(serfDefaults(lan({ name, wire: plainWire }), settings)),
    latencyMs: [1, seed % 2 === 0 ? 40 : 2],
    onOutput(node, output) {
      if (output.type === "userEvent") heard.push(`${node} ${output.event.name}`);
      if (output.type === "query") heard.push(`${node} ${output.query.name}?`);
    },
  });
  const ask = (node: string, request: SerfRequest): void => void simulation.request(node, request, () => {});
  const run = (ms: number): void => {
    for (const until = simulation.now + ms; simulation.now < until && simulation.step(););
  };
  const start = (...nodes: readonly string[]): void => {
    for (const node of nodes) if (simulation.process(node) === undefined) simulation.start(node);
    for (const node of nodes) {
      ask(node, { type: "join", addresses: seeds, replay: false });
      ask(node, { type: "setSeeds", addresses: seeds });
    }
  };
  const stop = (how: "leave" | "crash", ...nodes: readonly string[]): void => {
    if (how === "leave") for (const node of nodes) ask(node, { type: "leave" });
    if (how === "leave") run(5000);
    for (const node of nodes) simulation.crash(node);
  };
  const send = (name: string, from = "e"): void => {
    ask(from, { type: "userEvent", name, payload: NOTHING, coalesce: false });
    ask(from, { type: "query", name, payload: NOTHING, filters: [], ack: false, relayFactor: 0, timeoutMs: undefined });
  };
  const alive = (node: string): string =>
    (simulation.process(node)?.memberList() ?? [])
      .flatMap(({ name, status }) => (status === "alive" ? [name] : []))
      .toSorted()
      .join("");
  start(...all);
  run(10_000);
  for (const name of ["v1", "v2", "v3"]) send(name);
  run(20_000);
  heard.length = 0;
  return { simulation, heard, ask, run, start, stop, send, alive };
}

/** What `nodes` hear if the event and the query with this name reach each of them once. */
function everywhere(name: string, nodes: readonly string[]): readonly string[] {
  return nodes.flatMap((node) => [`${node} ${name}`, `${node} ${name}?`]);
}

/**
 * Checks that the event and the query `new` have reached each of `nodes` once. Only the members in `forgetful` may have
 * got the earlier events too, and only once.
 */
function assertHeard(heard: readonly string[], nodes: readonly string[], forgetful: readonly string[], what: string) {
  const earlier = new Set(forgetful.flatMap((node) => ["v1", "v2", "v3"].map((name) => `${node} ${name}`)));
  assert.deepEqual(heard.filter((each) => !earlier.has(each)).toSorted(), everywhere("new", nodes), what);
  assert.equal(new Set(heard).size, heard.length, what);
}

/**
 * Restarts the first members of a cluster, among them its seeds, in several ways. Yields each cluster once its lists
 * are full.
 */
function* batchRestarts(seed: number) {
  for (const [seedCount, batchSize, size] of [
    [1, 2, 5],
    [2, 4, 5],
    [3, 3, 6],
    [2, 4, 12],
  ] as const) {
    const all = "abcdefghijkl".slice(0, size).split("");
    const batch = all.slice(0, batchSize);
    for (const how of ["leave", "crash"] as const) {
      for (const downMs of [500, 20_000]) {
        const restarted = cluster(seed, all.slice(0, seedCount), SMALL_WINDOW, all);
        const { run, start, stop, alive } = restarted;
        const what = `${batchSize} of ${size} after a ${how} and ${downMs} ms`;
        stop(how, ...batch);
        run(downMs);
        for (const node of batch) {
          start(node);
          run(100);
        }
        for (let waits = 0; all.some((node) => alive(node) !== all.join("")); waits++) {
          assert.ok(waits < 300, `the lists become full: ${what}`);
          run(200);
        }
        yield { ...restarted, what, all, batch, sender: batch[seed % batchSize]! };
      }
    }
  }
}

// Now and then a member fetches the Lamport times from one that is still fetching them, and has to wait for a periodic
// push/pull.
test("after at least 98 of 100 batch restarts, a member's events arrive as soon as all member lists are complete", () => {
  const mute: string[] = [];
  let runs = 0;
  for (let seed = 1; seed <= 8; seed++) {
    for (const { what, all, sender, heard, run, send } of batchRestarts(seed)) {
      run(200);
      send("new", sender);
      run(5000);
      runs++;
      if (heard.filter((each) => each.includes(" new")).length !== 2 * all.length) mute.push(`${what}, seed ${seed}`);
    }
  }
  assert.ok(mute.length <= 0.02 * runs, mute.join("; "));
});

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`seeds that restart rejoin, and one that has left hears only new events (seed ${seed})`, () => {
    for (const seeds of [["a"], ["a", "b"]]) {
      for (const how of ["leave", "crash"] as const) {
        for (const downMs of [1000, 400_000]) {
          const { heard, run, start, stop, send, alive } = cluster(seed, seeds);
          stop(how, ...seeds);
          run(downMs);
          start(...seeds);
          run(70_000);
          const what = `${seeds.join()} after a ${how} and ${downMs} ms`;
          assert.deepEqual(NODES.map(alive), Array(5).fill("abcde"), what);
          send("new");
          run(5000);
          assertHeard(heard, NODES, how === "leave" && seeds.length === 1 ? [] : seeds, what);
        }
      }
    }
  });

  test(`members that restart with their seeds are heard, and nobody else gets old events (seed ${seed})`, () => {
    for (const { what, all, batch, sender, heard, run, send } of batchRestarts(seed)) {
      run(120_000);
      send("new", sender);
      run(5000);
      assertHeard(heard, all, batch, what);
    }
  });

  test(`a seed returns although another seed stays away (seed ${seed})`, () => {
    const { run, start, stop, alive } = cluster(seed, ["a", "b"]);
    stop("leave", "a", "b");
    start("b");
    run(70_000);
    assert.equal(alive("b"), "bcde");
  });

  test(`a seed that is killed while it leaves returns (seed ${seed})`, () => {
    const { ask, run, start, stop, alive } = cluster(seed, ["a"]);
    ask("a", { type: "leave" });
    run(250);
    stop("crash", "a");
    run(30_000);
    start("a");
    run(70_000);
    assert.equal(alive("a"), "abcde");
  });

  test(`what a lone member has sent does not reach a seed that starts much later (seed ${seed})`, () => {
    const { heard, run, start, stop, send, alive } = cluster(seed, ["a"], {}, ["a", "e"]);
    stop("leave", "a");
    send("alone");
    run(45_000);
    start("a");
    run(70_000);
    assert.equal(alive("a"), "ae");
    assert.deepEqual(heard, everywhere("alone", ["e"]));
  });

  test(`a member that was cut off gets each event of that time once, and so do the others (seed ${seed})`, () => {
    for (const cutMs of [3000, 120_000]) {
      for (const member of ["a", "c"]) {
        const { simulation, heard, run, send } = cluster(seed, ["a"]);
        simulation.partition([member]);
        send("outside");
        send("inside", member);
        run(cutMs);
        simulation.heal();
        run(240_000);
        const expected = NODES.flatMap((node) => [`${node} inside`, `${node} outside`]);
        assert.deepEqual(heard.filter((each) => !each.endsWith("?")).toSorted(), expected, `${member}, ${cutMs} ms`);
      }
    }
  });

  test(`a rolling restart repeats no event if each member joins through a running seed (seed ${seed})`, () => {
    for (const how of ["leave", "crash"] as const) {
      const { heard, run, start, stop, alive } = cluster(seed, ["a", "b"]);
      for (const node of NODES) {
        stop(how, node);
        run(500);
        start(node);
        run(70_000);
      }
      assert.deepEqual([NODES.map(alive), heard], [Array(5).fill("abcde"), []], how);
    }
  });

  test(`a seed that has crashed gets the event that it has missed, as in Serf (seed ${seed})`, () => {
    const { heard, run, start, stop, send } = cluster(seed, ["a"]);
    stop("crash", "a");
    send("missed");
    run(60_000);
    heard.length = 0;
    start("a");
    run(70_000);
    assert.deepEqual(heard.toSorted(), ["a missed", "a v1", "a v2", "a v3"]);
  });

  test(`a member with a snapshot gets exactly the event that it has missed (seed ${seed})`, () => {
    const { simulation, heard, run, stop, send } = cluster(seed, ["a"], { snapshot: true });
    stop("crash", "b");
    send("missed");
    run(60_000);
    heard.length = 0;
    simulation.start("b");
    run(70_000);
    assert.deepEqual(heard, ["b missed"]);
  });

  test(`a join with replay delivers the past events, once (seed ${seed})`, () => {
    const { simulation, heard, ask, run, stop } = cluster(seed, ["a"]);
    stop("leave", "b");
    simulation.start("b");
    ask("b", { type: "join", addresses: ["a", "c"], replay: true });
    run(70_000);
    assert.deepEqual(heard.toSorted(), ["b v1", "b v2", "b v3"]);
  });

  test(`a seed whose snapshot says that it has left returns only with rejoinAfterLeave (seed ${seed})`, () => {
    for (const rejoinAfterLeave of [false, true]) {
      const { run, start, stop, alive } = cluster(seed, ["a"], { snapshot: true, rejoinAfterLeave });
      stop("leave", "a");
      run(400_000);
      start("a");
      run(120_000);
      assert.equal(alive("b"), rejoinAfterLeave ? "abcde" : "bcde");
    }
  });
}
