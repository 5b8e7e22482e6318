/** Seeds that restart without a snapshot: they find their cluster again (gossip-G49), and get no old events (gossip-G51). */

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

/** Starts a cluster whose members do what a `SerfAgent` does at its start, and lets it send three events. */
function cluster(seed: number, seeds: readonly string[], settings: Partial<SerfConfig> = {}) {
  const heard: string[] = [];
  const simulation = new Simulation<SerfVocabulary, Serf>({
    seed,
    nodes: NODES,
    create: (name) => new Serf(serfDefaults(lan({ name, wire: plainWire }), settings)),
    latencyMs: [1, 40],
    observer: { output: (node, output) => output.type === "userEvent" && heard.push(`${node} ${output.event.name}`) },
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
  const send = (name: string): void =>
    ask("e", { type: "userEvent", name, payload: new Uint8Array(0), coalesce: false });
  const alive = (node: string): string =>
    (simulation.process(node)?.memberList() ?? [])
      .flatMap(({ name, status }) => (status === "alive" ? [name] : []))
      .toSorted()
      .join("");
  start(...NODES);
  run(10_000);
  for (const name of ["v1", "v2", "v3"]) send(name);
  run(20_000);
  heard.length = 0;
  return { heard, ask, run, start, stop, send, alive };
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`seeds that restart rejoin, and hear only new events (seed ${seed})`, () => {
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
          assert.deepEqual(heard.toSorted(), ["a new", "b new", "c new", "d new", "e new"], what);
        }
      }
    }
  });

  test(`a newcomer that joins a restarted seed first hears no old events either (seed ${seed})`, () => {
    const { heard, run, start, stop, alive } = cluster(seed, ["a"]);
    stop("leave", "a", "d");
    start("a", "d");
    run(70_000);
    assert.equal(alive("d"), "abcde");
    assert.deepEqual(heard, []);
  });

  test(`a seed that an operator has removed stays out until it joins (seed ${seed})`, () => {
    for (const how of ["leave", "crash"] as const) {
      for (const [prune, afterMs] of [
        [false, 0],
        [false, 30_000],
        [true, 0],
        [true, 30_000],
      ] as const) {
        const { ask, run, start, stop, alive } = cluster(seed, ["a"]);
        stop(how, "a");
        run(afterMs);
        // Gossip may miss a member, and no push/pull repairs a pruning. So the operator tells each of them.
        for (const node of prune ? NODES.slice(1) : ["c"]) ask(node, { type: "forceLeave", node: "a", prune });
        run(60_000);
        start("a");
        run(120_000);
        assert.deepEqual([alive("a"), alive("b")], ["a", "bcde"], `${how}, prune ${prune}, after ${afterMs} ms`);
        ask("a", { type: "join", addresses: ["b"], replay: false });
        run(10_000);
        stop("leave", "a");
        start("a");
        run(30_000);
        assert.equal(alive("a"), "abcde", "it is a seed again");
      }
    }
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
