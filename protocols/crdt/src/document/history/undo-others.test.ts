/** Undo and redo of one user neither remove nor overwrite what another one has written. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { Doc, type Nested, SharedArray, SharedMap, SharedText, UndoManager } from "../index.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 500);
const STEPS = 25;

class Replica {
  readonly doc: Doc;
  readonly text: SharedText;
  readonly map: SharedMap;
  readonly list: SharedArray;
  private readonly made: Uint8Array[] = [];

  constructor(client: number) {
    this.doc = new Doc({ client });
    this.text = this.doc.root("t", SharedText);
    this.map = this.doc.root("m", SharedMap);
    this.list = this.doc.root("l", SharedArray);
    this.doc.onUpdate((update, origin) => {
      if (origin !== "net") this.made.push(update);
    });
  }

  /** Sends this replica's new updates to `to`. Returns whether there were any. */
  send(to: Replica): boolean {
    const updates = this.made.splice(0);
    for (const update of updates) to.doc.apply(update, "net");
    return updates.length > 0;
  }
}

class Session {
  private readonly random: Random;
  private readonly mine: Replica;
  private readonly theirs = new Replica(2);
  private readonly undo: UndoManager;
  /** What the other user has written: unique letters, and the values of map keys. */
  private readonly letters: string[] = [];
  private readonly values = new Map<string, string>();

  constructor(random: Random) {
    this.random = random;
    this.mine = new Replica(random.chance(1, 2) ? 1 : 3);
    this.undo = new UndoManager(this.mine.doc);
  }

  private exchange(): void {
    while (this.mine.send(this.theirs) || this.theirs.send(this.mine));
  }

  /** Makes a random edit as the user who undoes. This user writes and deletes only digits. */
  private edit(): void {
    const { random, mine } = this;
    const { text, map, list } = mine;
    const digit = `${random.below(10)}`;
    const choice = random.below(5);
    if (choice === 0) text.insert(random.below(text.length + 1), digit, { bold: true });
    else if (choice === 1) {
      const key = `k${random.below(3)}`;
      map.set(key, digit);
      this.values.delete(key);
    } else if (choice < 4) {
      list.insert(random.below(list.length + 1), [SharedText.draft(digit)]);
    } else if (text.length > 0) {
      const at = random.below(text.length);
      if (/\d/.test(text.toString().charAt(at))) text.delete(at, 1);
    }
  }

  private write(): void {
    const { random, theirs } = this;
    const { text, map, list } = theirs;
    const letter = String.fromCodePoint(0x4e00 + this.letters.length);
    const choice = random.below(3);
    if (choice === 0) text.insert(random.below(text.length + 1), letter);
    else {
      // Synchronize first, because deleting a shared type always deletes what is concurrently written into it, whether
      // or not the deletion is an undo.
      this.exchange();
      if (choice === 1) {
        const key = `k${random.below(3)}`;
        map.set(key, letter);
        this.values.set(key, letter);
        this.exchange();
        return;
      }
      if (list.length === 0) return;
      (list.get(random.below(list.length)) as Nested).as(SharedText).insert(0, letter);
    }
    this.letters.push(letter);
  }

  step(): void {
    const choice = this.random.below(9);
    if (choice < 4) this.edit();
    else if (choice < 7) this.write();
    else {
      this.exchange();
      if (this.random.chance(1, 4)) this.undo.redo();
      else this.undo.undo();
    }
  }

  check(what: string): void {
    this.exchange();
    for (const { text, list, map } of [this.mine, this.theirs]) {
      const all = `${text.toString()}${JSON.stringify(list.toJSON())}`;
      for (const letter of this.letters) assert.equal(all.split(letter).length, 2, what);
      for (const [key, value] of this.values) assert.equal(map.get(key), value, what);
    }
  }
}

test("undo neither removes nor overwrites what another user has written", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const session = new Session(random);
    for (let step = 0; step < STEPS; step++) {
      session.step();
      if (random.chance(1, 3)) session.check(`seed ${seed}, step ${step}`);
    }
    session.check(`seed ${seed}`);
  }
});
