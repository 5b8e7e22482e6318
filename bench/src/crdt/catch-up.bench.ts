/**
 * Measures what a client needs to catch up after it has missed one edit of a list of 10,000 items, beside Yjs and Loro.
 * The target is at most 3 times the bytes of Yjs. It also measures the CPU time of one edit that is sent to a replica
 * with an observer.
 *
 *     npm run bench -w bench -- catch-up
 *
 * `QUORATE_BENCH_ITEMS` is the length of the list. Actors have 12 characters, as the guide recommends.
 */

import assert from "node:assert/strict";

import { list, lww, map, Replica } from "quorate/crdt";
import { LoroDoc, LoroMap } from "loro-crdt";
import * as Y from "yjs";

import { report, type Row } from "../report.ts";

const ITEMS = Number(process.env["QUORATE_BENCH_ITEMS"] ?? 10_000);

/** A server's replica of a list of items with a title, and a client's replica with an observer. */
interface Pair {
  set(index: number, title: string): void;
  insert(index: number, title: string): void;
  remove(index: number): void;
  /** Sends the client what its version lacks, and returns the number of bytes. */
  catchUp(): number;
  /** Makes an edit, and sends it in the way of a live connection. */
  live(edit: () => void): void;
  /** Replaces the server's replica by one that is loaded from its stored bytes. */
  restart(): void;
  values(): readonly [server: unknown, client: unknown];
}

function quorate(observer: () => void): Pair {
  const type = list(map({ title: lww.string }));
  let server = new Replica(type, "9f2c41d07be3");
  const client = new Replica(type, "5a86e01cd4f7");
  client.observe(observer);
  return {
    set: (index, title) => server.mutate((items) => items.at(index).title.set(title), Date.now()),
    insert: (index, title) => server.mutate((items) => items.insert(index).title.set(title), Date.now()),
    remove: (index) => server.mutate((items) => items.remove(index)),
    catchUp() {
      const bytes = server.encode(client.version);
      client.merge(bytes);
      return bytes.length;
    },
    live(edit) {
      server.delta();
      edit();
      client.merge(server.delta());
    },
    restart: () => (server = Replica.decode(type, server.actor, server.encode())),
    values: () => [server.value, client.value],
  };
}

function yjs(observer: (path: unknown) => void): Pair {
  const [server, client] = [new Y.Doc(), new Y.Doc()];
  server.clientID = 2 ** 31;
  const items = server.getArray<Y.Map<string>>("list");
  client.getArray("list").observeDeep((events) => events.forEach(({ path }) => observer(path)));
  return {
    set: (index, title) => items.get(index).set("title", title),
    insert: (index, title) => items.insert(index, [new Y.Map([["title", title]])]),
    remove: (index) => items.delete(index),
    catchUp() {
      const bytes = Y.encodeStateAsUpdate(server, Y.encodeStateVector(client));
      Y.applyUpdate(client, bytes);
      return bytes.length;
    },
    live(edit) {
      server.once("update", (update) => Y.applyUpdate(client, update));
      edit();
    },
    restart() {
      // Yjs keeps nothing in memory that makes its updates smaller, so a restart would change nothing.
    },
    values: () => [items.toJSON(), client.getArray("list").toJSON()],
  };
}

function loro(observer: () => void): Pair {
  const [server, client] = [new LoroDoc(), new LoroDoc()];
  const items = server.getMovableList("list");
  client.subscribe(observer);
  const catchUp = (): number => {
    const bytes = server.export({ mode: "update", from: client.oplogVersion() });
    client.import(bytes);
    return bytes.length;
  };
  return {
    set: (index, title) => (items.get(index) as LoroMap).set("title", title),
    insert: (index, title) => items.insertContainer(index, new LoroMap()).set("title", title),
    remove: (index) => items.delete(index, 1),
    catchUp,
    live(edit) {
      edit();
      catchUp();
    },
    restart() {
      // Loro stores its whole history, so a restart would change nothing.
    },
    values: () => [server.toJSON(), client.toJSON()],
  };
}

function microseconds(rounds: number, run: (round: number) => void): number {
  const started = process.cpuUsage();
  for (let round = 0; round < rounds; round++) run(round);
  const { user, system } = process.cpuUsage(started);
  return Math.round((user + system) / rounds);
}

function measure(open: (observer: () => void) => Pair): ReadonlyMap<string, number> {
  let observed = 0;
  const pair = open(() => (observed += 1));
  for (let i = 0; i < ITEMS; i++) pair.insert(i, `item ${i}`);
  const results = new Map([["bytes: the whole list", pair.catchUp()]]);
  const missing = (name: string, edit: () => void): void => {
    edit();
    results.set(`bytes: ${name}`, pair.catchUp());
  };
  const anywhere = (round: number): number => (round * 7919) % ITEMS;
  missing("one title changed (target: 3)", () => pair.set(anywhere(1), "changed"));
  missing("one item inserted", () => pair.insert(anywhere(2), "new"));
  missing("one item removed", () => pair.remove(anywhere(3)));
  const live = (round: number): void => pair.live(() => pair.set(anywhere(round), `live ${round}`));
  microseconds(1000, (round) => live(1000 + round));
  results.set("µs: edit, send, merge, observe", microseconds(1000, live));
  missing("one title, after 2,000 edits", () => pair.set(anywhere(4), "changed"));
  missing("the same, and a restart", () => {
    pair.set(anywhere(5), "changed");
    pair.restart();
  });
  const catchingUp = microseconds(100, (round) => {
    pair.set(anywhere(round), `missed ${round}`);
    pair.catchUp();
  });
  results.set("µs: edit, catch up, observe", catchingUp);
  assert.deepEqual(...pair.values());
  assert.ok(observed > 2000);
  return results;
}

const [ours, ofYjs, ofLoro] = [quorate, yjs, loro].map(measure);
const rows = Array.from(ours!, ([work, value]): Row => {
  const peer = ofYjs!.get(work)!;
  return { work, Quorate: value, Yjs: peer, Loro: ofLoro!.get(work)!, ratio: (value / peer).toFixed(2) };
});
report(`Catching up on a list of ${ITEMS} items; the ratio is to Yjs`, rows);
