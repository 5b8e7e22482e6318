/**
 * Measures merging and comparing vector clocks, and merging add-wins sets. We compare with those npm packages that give
 * correct results for the benchmark's inputs. A ratio is the CPU time of the fastest such package divided by ours, and
 * the target is 5.
 *
 *     npm run peers -- libraries && npm run bench -w bench -- merges
 *
 * Clocks are parsed from JSON, as if received from another node. A set merges another replica's whole encoded state.
 * `QUORATE_BENCH_ROUNDS` is how often each measurement is repeated (default 7). The best result counts.
 */

import assert from "node:assert/strict";
import { createRequire } from "node:module";

import { VersionVector } from "@quorate/clocks";
import { Replica, set } from "@quorate/crdt";
import { peerFile } from "@quorate/testkit/peers/installed";

import { report, type Row } from "../report.ts";

const peer = createRequire(peerFile("libraries", "package.json"));
const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 7);
const ELEMENTS = 2000;

/**
 * One library's entry in a comparison. The outer function does the setup, and the function it returns is timed. All
 * contestants in a row must return the same number.
 */
type Contestant = () => () => number;

function row(work: string, count: number, contestants: Readonly<Record<string, Contestant>>): Row {
  const best = new Map<string, number>();
  const results = new Set<number>();
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, prepare] of Object.entries(contestants)) {
      const run = prepare();
      const started = process.cpuUsage();
      results.add(run());
      const { user, system } = process.cpuUsage(started);
      best.set(name, Math.min(best.get(name) ?? Infinity, (1000 * (user + system)) / count));
    }
  }
  assert.equal(results.size, 1, `the results of "${work}" differ`);
  const [ours = 0, ...others] = best.values();
  const times = Array.from(best, ([name, ns]) => [`${name}, ns`, Math.round(ns)]);
  return { work, ...Object.fromEntries(times), ratio: (Math.min(...others) / ours).toFixed(1) };
}

function clockRows(actors: number): readonly Row[] {
  const [thing, vectorclock] = [peer("@thi.ng/vclock"), peer("vectorclock")];
  const clock = (ahead: number): Record<string, number> => {
    const entries = Array.from({ length: actors }, (_, i) => [`node-${i}`, i === ahead ? 9 : 5]);
    return JSON.parse(JSON.stringify(Object.fromEntries(entries)));
  };
  // Comparing ordered clocks has to visit every entry, and merging concurrent clocks has to build a new clock.
  const [old, left, right] = [clock(-1), clock(0), clock(actors - 1)];
  const [ourOld, ourLeft, ourRight] = [old, left, right].map((each) => VersionVector.fromJSON(each));
  const count = Math.ceil(200_000 / actors);
  const repeated = (once: () => number) => () => () => {
    let sum = 0;
    for (let i = 0; i < count; i++) sum += once();
    return sum;
  };
  return [
    row(`compare, ${actors} actors`, count, {
      ours: repeated(() => Number(ourOld!.compare(ourRight!) === "before")),
      "@thi.ng/vclock": repeated(() => -thing.compare(old, right)),
      vectorclock: repeated(() => -vectorclock.compare(old, right)),
    }),
    row(`merge, ${actors} actors`, count, {
      ours: repeated(() => ourLeft!.merge(ourRight!).counters[0]!),
      "@thi.ng/vclock": repeated(() => thing.merge(left, right)["node-0"]),
      vectorclock: repeated(() => vectorclock.merge(left, right)["node-0"]),
    }),
  ];
}

function elementsOf(actor: string): readonly string[] {
  return Array.from({ length: ELEMENTS }, (_, i) => `${actor} ${(i * 7919) % ELEMENTS}`);
}

function ourSets(): Contestant {
  const [here, there] = ["a", "b"].map((actor) => {
    const replica = new Replica(set.string, actor);
    replica.mutate((all) => elementsOf(actor).forEach((element) => all.add(element)));
    return replica.encode();
  });
  return () => {
    const replica = Replica.decode(set.string, "a", here!);
    return () => Number(replica.merge(there)) * replica.root.size;
  };
}

function deltaSets(): Contestant {
  const [create, codec] = [peer("delta-crdts")("aworset"), peer("delta-crdts-msgpack-codec")];
  const [here, there] = ["a", "b"].map((actor) => {
    const replica = create(actor);
    for (const element of elementsOf(actor)) replica.add(element);
    return codec.encode(replica.state());
  });
  return () => {
    const replica = create("a");
    replica.apply(codec.decode(here));
    return () => replica.apply(codec.decode(there)).ds.size;
  };
}

function collabsSets(): Contestant {
  const { CRuntime, CValueSet } = peer("@collabs/collabs");
  const filled = (actor: string) => {
    const runtime = new CRuntime();
    const all = runtime.registerCollab("set", (token: unknown) => new CValueSet(token));
    runtime.transact(() => elementsOf(actor).forEach((element) => all.add(element)));
    return { runtime, all };
  };
  const there = filled("b").runtime.save();
  return () => {
    const { runtime, all } = filled("a");
    return () => {
      runtime.load(there);
      return all.size;
    };
  };
}

/** The baseline: merging plain sets, which do not support removal. */
function plainSets(): Contestant {
  const there = JSON.stringify(elementsOf("b"));
  return () => {
    const all = new Set(elementsOf("a"));
    return () => {
      for (const element of JSON.parse(there)) all.add(element);
      return all.size;
    };
  };
}

report("Vector clocks, for each operation", [3, 10, 100].flatMap(clockRows));
const sets = { ours: ourSets(), "delta-crdts": deltaSets(), collabs: collabsSets() };
report("Sets, for each element", [row(`merge ${ELEMENTS} into as many`, ELEMENTS, sets)]);
report("Sets beside a plain Set and JSON", [row("the same", ELEMENTS, { ours: ourSets(), plain: plainSets() })]);
