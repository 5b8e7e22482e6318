/**
 * Compares our CRDT counters, sets and maps with a baseline and with Yjs. The baseline is a plain `Map`, `Set` or
 * number that is encoded as JSON, and does not converge. From Yjs we use its last-writer-wins map. A ratio of 10 means
 * ten times the CPU time or bytes.
 *
 *     npm run bench -w bench -- crdt-types
 *
 * `QUORATE_BENCH_ROUNDS` is how often each measurement is repeated (default 5). The best result counts.
 */

import * as Y from "yjs";

import { counter, lww, mapOf, Replica, set, upDownCounter } from "@quorate/crdt";
import { VersionVector } from "@quorate/clocks";

import { report, type Row } from "../report.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 5);
const COUNT = 20_000;
const KEYS = Array.from({ length: COUNT }, (_, i) => `key ${(i * 7_919) % COUNT}`);

/** CPU seconds of the best round. */
function cpu(work: () => unknown): number {
  let best = Infinity;
  for (let round = 0; round < ROUNDS; round++) {
    const started = process.cpuUsage();
    work();
    const { user, system } = process.cpuUsage(started);
    best = Math.min(best, (user + system) / 1e6);
  }
  return best;
}

function row(work: string, ours: number, floor: number, each: number): Row {
  return {
    work,
    "ours, ns each": Math.round((ours / each) * 1e9),
    "floor, ns each": Math.round((floor / each) * 1e9),
    ratio: (ours / floor).toFixed(1),
  };
}

function filledSet(actor: string): Replica<ReadonlySet<string>, ReturnType<typeof set.string.handle>> {
  const replica = new Replica(set.string, actor);
  replica.mutate((elements) => {
    for (const key of KEYS) elements.add(key);
  });
  return replica;
}

function filledMap(): Replica<object, ReturnType<typeof registers.handle>> {
  const replica = new Replica(registers, "a");
  replica.mutate((entries) => {
    for (const key of KEYS) entries.at(key).set(key);
  }, 1);
  return replica;
}

const registers = mapOf(lww.string);

function plainMap(): Map<string, string> {
  const plain = new Map<string, string>();
  for (const key of KEYS) plain.set(key, key);
  return plain;
}

function local(): readonly Row[] {
  return [
    row(
      "counter, increment",
      cpu(() => {
        const replica = new Replica(counter, "a");
        replica.mutate((n) => {
          for (let i = 0; i < COUNT; i++) n.increment();
        });
        return replica.value;
      }),
      cpu(() => {
        const plain = new Map([["n", 0]]);
        for (let i = 0; i < COUNT; i++) plain.set("n", plain.get("n")! + 1);
        return plain;
      }),
      COUNT,
    ),
    row(
      "set, add",
      cpu(() => filledSet("a")),
      cpu(() => new Set(KEYS)),
      COUNT,
    ),
    row("map of lww, set", cpu(filledMap), cpu(plainMap), COUNT),
  ];
}

/**
 * Measures making one change, extracting its delta and merging it at another replica. The baseline encodes, decodes and
 * sets a value.
 */
function deltas(): readonly Row[] {
  const plain = (): unknown => {
    const there = new Map<string, string>();
    for (const key of KEYS) {
      const [name, value] = JSON.parse(JSON.stringify([key, key])) as [string, string];
      there.set(name, value);
    }
    return there;
  };
  return [
    row(
      "up-down counter, delta there",
      cpu(() => {
        const [here, there] = [new Replica(upDownCounter, "a"), new Replica(upDownCounter, "b")];
        for (let i = 0; i < COUNT; i++) {
          here.mutate((n) => n.increment());
          there.merge(here.delta());
        }
        return there.value;
      }),
      cpu(plain),
      COUNT,
    ),
    row(
      "set, delta there",
      cpu(() => {
        const [here, there] = [new Replica(set.string, "a"), new Replica(set.string, "b")];
        for (const key of KEYS) {
          here.mutate((elements) => elements.add(key));
          there.merge(here.delta());
        }
        return there;
      }),
      cpu(plain),
      COUNT,
    ),
    row(
      "map of lww, delta there",
      cpu(() => {
        const [here, there] = [new Replica(registers, "a"), new Replica(registers, "b")];
        for (const key of KEYS) {
          here.mutate((entries) => entries.at(key).set(key), 1);
          there.merge(here.delta());
        }
        return there;
      }),
      cpu(plain),
      COUNT,
    ),
  ];
}

function whole(): readonly Row[] {
  const ours = filledSet("a");
  const bytes = ours.encode();
  const plain = [...new Set(KEYS)];
  const json = JSON.stringify(plain);
  const map = filledMap();
  const mapBytes = map.encode();
  const mapJson = JSON.stringify([...plainMap()]);
  return [
    row(
      "set, encode",
      cpu(() => ours.encode()),
      cpu(() => JSON.stringify(plain)),
      COUNT,
    ),
    row(
      "set, decode",
      cpu(() => Replica.decode(set.string, "b", bytes)),
      cpu(() => new Set(JSON.parse(json) as string[])),
      COUNT,
    ),
    row(
      "map of lww, encode",
      cpu(() => map.encode()),
      cpu(() => JSON.stringify([...plainMap()])),
      COUNT,
    ),
    row(
      "map of lww, decode",
      cpu(() => Replica.decode(registers, "b", mapBytes)),
      cpu(() => new Map(JSON.parse(mapJson) as [string, string][])),
      COUNT,
    ),
    row(
      "set, merge a state that is known",
      cpu(() => ours.merge(bytes)),
      cpu(() => new Set(JSON.parse(json) as string[])),
      COUNT,
    ),
    row(
      "sets of two, merge",
      cpu(() => filledSet("b").merge(bytes)) - cpu(() => filledSet("b")),
      cpu(() => {
        const all = new Set(KEYS);
        for (const key of JSON.parse(json) as string[]) all.add(key);
        return all;
      }),
      COUNT,
    ),
  ];
}

/** A Yjs document with a map that has all keys. */
function filledYjs(): Y.Doc {
  const doc = new Y.Doc();
  const map = doc.getMap("m");
  doc.transact(() => {
    for (const key of KEYS) map.set(key, key);
  });
  return doc;
}

function besideYjs(): readonly Row[] {
  const ours = filledMap();
  const theirs = filledYjs();
  const [bytes, update] = [ours.encode(), Y.encodeStateAsUpdate(theirs)];
  const peer = (work: string, mine: number, yjs: number): Row => ({
    work,
    "ours, ns each": Math.round((mine / COUNT) * 1e9),
    "yjs, ns each": Math.round((yjs / COUNT) * 1e9),
    ratio: (mine / yjs).toFixed(2),
  });
  return [
    peer("map, set in one change", cpu(filledMap), cpu(filledYjs)),
    peer(
      "map, one change and its delta there",
      cpu(() => {
        const [here, there] = [new Replica(registers, "a"), new Replica(registers, "b")];
        for (const key of KEYS) {
          here.mutate((entries) => entries.at(key).set(key), 1);
          there.merge(here.delta());
        }
        return there;
      }),
      cpu(() => {
        const [here, there] = [new Y.Doc(), new Y.Doc()];
        here.on("update", (one: Uint8Array) => Y.applyUpdate(there, one));
        for (const key of KEYS) here.getMap("m").set(key, key);
        return there;
      }),
    ),
    peer(
      "map, encode",
      cpu(() => ours.encode()),
      cpu(() => Y.encodeStateAsUpdate(theirs)),
    ),
    peer(
      "map, decode",
      cpu(() => Replica.decode(registers, "b", bytes)),
      cpu(() => Y.applyUpdate(new Y.Doc(), update)),
    ),
    {
      work: "map, bytes",
      "ours, ns each": bytes.length,
      "yjs, ns each": update.length,
      ratio: (bytes.length / update.length).toFixed(2),
    },
  ];
}

function sizes(): readonly Row[] {
  const bytes = filledSet("a").encode().length;
  const mapBytes = filledMap().encode().length;
  const busy = new Replica(counter, "a");
  for (let i = 0; i < 1_000; i++) {
    busy.mutate((n) => n.increment());
    busy.delta();
  }
  const before = busy.encode().length;
  busy.stable(VersionVector.of([["a", 1_000]]));
  const size = (what: string, ours: number, floor: number): Row => ({
    what,
    "ours, bytes": ours,
    "JSON, bytes": floor,
    ratio: (ours / floor).toFixed(2),
  });
  return [
    size(`set of ${COUNT}`, bytes, JSON.stringify([...new Set(KEYS)]).length),
    size(`map of ${COUNT} lww`, mapBytes, JSON.stringify([...plainMap()]).length),
    size("counter, 1,000 deltas", before, JSON.stringify(1_000).length),
    size("counter, collected", busy.encode().length, JSON.stringify(1_000).length),
  ];
}

report("CRDT types, one change, CPU time beside a plain Map or Set", local());
report("CRDT types, one change there and back, beside JSON into a Map", deltas());
report("CRDT types, whole states, beside JSON", whole());
report("CRDT types beside Yjs (the last row in bytes)", besideYjs());
report("CRDT types, bytes", sizes());
