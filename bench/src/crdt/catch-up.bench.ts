/**
 * Measures what a client needs to catch up after it has missed one edit of a list of 10,000 items, beside Yjs and Loro.
 * It also measures the CPU time of one edit that is sent to a replica with an observer.
 *
 *     npm run bench -w bench -- catch-up
 *
 * `QUORATE_BENCH_ITEMS` is the length of the list. Actors have 12 characters, as the guide recommends.
 */

import assert from "node:assert/strict";

import { list, lww, map, Replica } from "quorate/crdt";
import { LoroDoc, LoroMap } from "loro-crdt";
import * as Y from "yjs";

import { OURS, Samples, setting } from "../samples.ts";

const ROUNDS = setting("ROUNDS", 3);
const ITEMS = setting("ITEMS", 10_000);

/** A server's replica of a list of items with a title, and a client's replica with an observer. */
interface Pair {
  set(index: number, title: string): void;
  insert(index: number, title: string): void;
  remove(index: number): void;
  /** Sends the client what its version lacks, and returns the number of bytes. */
  catchUp(): number;
  /** Makes an edit, and sends it in the way of a live connection. */
  live(edit: () => void): void;
  /**
   * Saves the server's replica, makes an edit, and loads it again. The edit is stored as an appended update, or within
   * the saved state.
   */
  restart(edit: () => void, isAppended: boolean): void;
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
    restart(edit, isAppended) {
      server.delta();
      const rows = [server.encode()];
      server.onUpdate((update) => rows.push(update));
      edit();
      server = Replica.decode(type, server.actor, isAppended ? rows : server.encode());
    },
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
    // Yjs keeps nothing in memory that makes its updates smaller, so a restart would change nothing.
    restart: (edit) => edit(),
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
      // This costs Loro less than a listener for its local updates does.
      edit();
      catchUp();
    },
    // Loro stores its whole history, so a restart would change nothing.
    restart: (edit) => edit(),
    values: () => [server.toJSON(), client.toJSON()],
  };
}

function microseconds(rounds: number, run: (round: number) => void): number {
  const started = process.cpuUsage();
  for (let round = 0; round < rounds; round++) run(round);
  const { user, system } = process.cpuUsage(started);
  return Math.round((user + system) / rounds);
}

const samples = new Samples();

function measure(system: string, open: (observer: () => void) => Pair): void {
  let observed = 0;
  const pair = open(() => (observed += 1));
  for (let i = 0; i < ITEMS; i++) pair.insert(i, `item ${i}`);
  samples.add(system, "download of the whole list", pair.catchUp(), "bytes");
  const missing = (name: string, edit: () => void): void => {
    edit();
    samples.add(system, `download of ${name}`, pair.catchUp(), "bytes");
  };
  const anywhere = (round: number): number => (round * 7919) % ITEMS;
  missing("a missed edit", () => pair.set(anywhere(1), "changed"));
  missing("a missed insertion", () => pair.insert(anywhere(2), "new"));
  missing("a missed removal", () => pair.remove(anywhere(3)));
  const live = (round: number): void => pair.live(() => pair.set(anywhere(round), `live ${round}`));
  microseconds(1000, (round) => live(1000 + round));
  samples.add(system, "CPU time for an edit to reach a connected client", microseconds(1000, live), "µs");
  missing("a missed edit, after 2,000 edits", () => pair.set(anywhere(4), "changed"));
  const polled = (round: number): void => {
    pair.set(anywhere(round), `missed ${round}`);
    pair.catchUp();
  };
  missing("a missed edit, after a restart from appended updates", () =>
    pair.restart(() => pair.set(anywhere(5), "changed"), true),
  );
  missing("a missed edit, after a restart from a saved state", () =>
    pair.restart(() => pair.set(anywhere(6), "changed"), false),
  );
  // The warm-up also fills Quorate's log of recent changes, through which each catch-up has to go.
  microseconds(1000, (round) => polled(1000 + round));
  samples.add(system, "CPU time for an edit and a catch-up", microseconds(500, polled), "µs");
  assert.deepEqual(...pair.values());
  assert.ok(observed > 2000);
}

for (let round = 0; round < ROUNDS; round++) {
  for (const [system, open] of Object.entries({ [OURS]: quorate, Yjs: yjs, Loro: loro })) measure(system, open);
}
samples.print(`Catching up on a list of ${ITEMS} items`);
