/**
 * Simulates tabs that share a log. A seed decides when each transaction runs, whether it fails, when its tab learns of
 * that, and which tabs are killed. `tabs.clients.test.ts` runs the same class on IndexedDB in Chromium.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import { flag, list, lww, map, Replica } from "@quorate/crdt";
import { Random } from "@quorate/kernel";

import { openStoredReplica } from "./open.ts";
import { StoredReplica } from "./stored-replica.ts";
import type { Unread, UpdateLog } from "./update-log.ts";

const SEEDS = 5 * Number(process.env["QUORATE_SEEDS"] ?? 20);
const schema = map({ items: list(lww.number), last: lww.number });

class Browser {
  rows: { readonly key: number; readonly update: Uint8Array }[] = [];
  isFull = false;
  readonly problems: string[] = [];
  /** The transactions that have not run yet, in their order. */
  readonly transactions: (() => void)[] = [];
  /** The results, broadcasts and timers that have not reached their tabs yet. */
  readonly events: (() => void)[] = [];
  private readonly listeners = new Set<() => void>();

  open(actor: string) {
    while (this.transactions.length > 0) this.transactions.shift()!();
    const life = { isKilled: false };
    const later = (event: () => void): void => void this.events.push(() => life.isKilled || event());
    const transact = <T>(work: () => T): Promise<T> =>
      new Promise((resolve, reject) => {
        this.transactions.push(() => {
          if (this.isFull) return later(() => reject(new Error("the disk is full")));
          const result = work();
          later(() => resolve(result));
        });
      });
    const log: UpdateLog = {
      actor,
      exchange: (afterKey, updates) => transact(() => this.exchange(afterKey, updates)),
      compact: (key, update) => transact(() => this.compact(key, update)),
      listen: (onAppend) => void this.listeners.add(() => life.isKilled || later(onAppend)),
      close() {},
    };
    const note = (_facts: unknown, text?: string): void => void this.problems.push(text!);
    const replica = new StoredReplica(schema, log, this.exchange(0, []), {
      logger: { debug: note, info: note, warn: note, error: note },
      onFatal: ({ message }) => this.problems.push(message),
      compaction: { bytes: 2000, updates: 6 },
      pause: () => new Promise((resolve) => later(resolve)),
    });
    const push = (item: number): void =>
      replica.mutate(({ items, last }) => [items.push().set(item), last.set(item)], 1);
    return { replica, life, push };
  }

  exchange(afterKey: number, appended: readonly Uint8Array[]): Unread {
    const updates = this.after(afterKey).map(({ update }) => update);
    let lastKey = this.rows.at(-1)?.key ?? 0;
    for (const update of appended) this.rows.push({ key: ++lastKey, update });
    if (appended.length > 0) for (const listener of this.listeners) listener();
    return { updates, lastKey };
  }

  /** Lets everything happen that is due, and what follows from it. */
  async settle(): Promise<void> {
    for (let i = 0; i < 20; i++) {
      await turn();
      for (const queue of [this.transactions, this.events]) for (const run of queue.splice(0)) run();
    }
  }

  private compact(key: number, state: Uint8Array): void {
    const all = this.rows.map(({ update }) => update);
    assert.ok(!Replica.decode(schema, "reader", all).merge(state), "a state has only changes that are in the log");
    this.rows = [{ key, update: state }, ...this.after(key)];
  }

  private after(afterKey: number) {
    return this.rows.filter(({ key }) => key > afterKey);
  }
}

async function simulate(seed: number): Promise<void> {
  const [random, browser, server] = [new Random(seed), new Browser(), new Replica(schema, "server")];
  /** The items that `saved` has confirmed, or that the server has made. */
  const safe: number[] = [];
  const open = (actor: string) => {
    const tab = browser.open(actor);
    assert.ok(tab.replica.version.get(actor) >= server.version.get(actor), "the log has every edit that was sent");
    const inbox: Uint8Array[] = [];
    const far = server.sync((message) => inbox.push(message));
    // The tab "c" has no connection, so it relies on the log alone.
    const near = actor === "c" ? undefined : tab.replica.sync((message) => far.receive(message));
    return { ...tab, far, receive: () => inbox.splice(0).forEach((message) => near?.receive(message)) };
  };
  const tabs = ["a", "b", "c"].map(open);
  for (let step = 0; step < 400; step++) {
    const [at, choice] = [random.below(tabs.length), random.below(24)];
    const tab = tabs[at]!;
    browser.isFull = random.chance(1, 6);
    if (choice === 0) {
      tab.life.isKilled = true;
      tab.far.close();
      tabs[at] = open(tab.replica.actor);
    } else if (choice === 1) {
      server.mutate(({ items }) => items.push().set(step), 0);
      safe.push(step);
    } else if (choice === 2)
      tab.replica.encode(server.version).then(
        (bytes) => server.merge(bytes),
        () => {},
      );
    else if (choice < 6) {
      tab.push(step);
      if (choice === 3)
        tab.replica.saved().then(
          () => safe.push(step),
          () => {},
        );
    } else if (choice < 8) tab.receive();
    else if (choice < 14) browser.transactions.shift()?.();
    else browser.events.splice(random.below(browser.events.length + 1), 1)[0]?.();
    await turn();
  }
  browser.isFull = false;
  for (let round = 0; round < 3; round++) {
    for (const tab of tabs) tab.receive();
    await browser.settle();
  }
  for (const { replica } of [...tabs, browser.open("d")]) assert.deepEqual(replica.value, server.value);
  const { items } = server.value;
  assert.deepEqual(
    safe.filter((item) => !items.includes(item)),
    [],
  );
  assert.deepEqual(
    browser.problems.filter((text) => !/saved again|compacted/.test(text)),
    [],
  );
  await browser.settle();
  assert.ok(browser.rows.length <= 6, "the log is compacted");
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`tabs converge, and lose no saved edit, although writes fail and tabs are killed (seed ${seed})`, () =>
    simulate(seed));
}

test("an edit is appended once however many tabs merge it, and an observer's own edit is saved too", async () => {
  const browser = new Browser();
  const [a, b] = [browser.open("a"), browser.open("b")];
  b.replica.observe((_changes, { local }) => (local ? assert.fail("a bug in the view") : b.push(2)));
  a.push(1);
  await browser.settle();
  assert.deepEqual([a.replica.value.items, browser.rows.length], [[1, 2], 2]);
  assert.deepEqual(browser.problems, ["an observer has thrown an error"]);
});

test("the caller may reuse a buffer as soon as it has been merged", async () => {
  const [browser, other] = [new Browser(), new Replica(schema, "other")];
  other.mutate(({ last }) => last.set(7), 0);
  const buffer = other.encode();
  browser.open("a").replica.merge(buffer);
  buffer.fill(0);
  await browser.settle();
  assert.equal(browser.open("b").replica.value.last, 7);
});

test("a few large updates are compacted too", async () => {
  const browser = new Browser();
  const { replica } = browser.open("a");
  for (const count of [1, 300, 1]) {
    replica.mutate(({ items }) => Array.from({ length: count }, () => items.push()));
    await browser.settle();
  }
  assert.equal(browser.rows.length, 2);
});

test("a failed write is logged once and tried again, and so is a failed send", async () => {
  const [browser, server] = [new Browser(), new Replica(schema, "server")];
  const { replica, push } = browser.open("a");
  let sends = 0;
  const near = replica.sync((message) => (++sends === 2 ? assert.fail("busy") : far.receive(message)));
  push(1);
  const far = server.sync((message) => near.receive(message));
  push(2);
  browser.isFull = true;
  await Promise.all([assert.rejects(replica.saved(), { code: "storage", outcome: "unknown" }), browser.settle()]);
  assert.equal(sends, 0);
  browser.isFull = false;
  await browser.settle();
  assert.deepEqual([server.value.items, browser.problems.length], [[1, 2], 2]);
  push(3);
  near.close();
  await browser.settle();
  assert.deepEqual(server.value.items, [1, 2]);
});

test("a tab that cannot merge an update stops, and leaves it in the log", async () => {
  const browser = new Browser();
  const { push } = browser.open("a");
  const other = new Replica(map({ last: flag }), "b");
  other.mutate(({ last }) => last.enable());
  browser.exchange(0, [other.encode()]);
  await browser.settle();
  assert.match(browser.problems.join(), /cannot be merged.*"last"/);
  assert.throws(() => push(1), { code: "storage" });
  assert.deepEqual(browser.exchange(0, []).updates, [other.encode()]);
});

test("close saves the last edit or says that it could not, and later calls are refused", async () => {
  const browser = new Browser();
  const [a, b] = [browser.open("a"), browser.open("b")];
  a.push(1);
  await assert.rejects(a.replica.saved({ timeoutMs: 1 }), { code: "unavailable" });
  a.push(2);
  await Promise.all([a.replica.close(), a.replica[Symbol.asyncDispose](), browser.settle()]);
  assert.deepEqual(b.replica.value.items, [1, 2]);
  assert.throws(() => a.push(3), { code: "closed" });
  await assert.rejects(a.replica.encode(), { code: "closed" });
  browser.isFull = true;
  b.push(4);
  await Promise.all([assert.rejects(b.replica.close(), { code: "storage" }), browser.settle()]);
});

test("opening checks its arguments, and says that it needs a browser", async () => {
  await assert.rejects(openStoredReplica(schema, ""), /TypeError: name/);
  await assert.rejects(openStoredReplica(schema, "a", { actor: "a" } as never), /actor is not an option/);
  await assert.rejects(openStoredReplica(schema, "a", { signal: AbortSignal.abort() }), { code: "cancelled" });
  await assert.rejects(openStoredReplica(schema, "a"), /TypeError.*needs IndexedDB/);
});
