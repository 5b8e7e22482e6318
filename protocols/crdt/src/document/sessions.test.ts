/** Random sessions of several replicas with undo managers, moves, subdocuments and observers that throw. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { load, save, Subdocument, UndoManager } from "./index.ts";
import { OurPeer } from "./peers.fixture.ts";
import { randomEdit } from "./random-edit.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 200);
const STEPS = 60;

/** Runs a change. Errors of the observers below are expected, all others fail the test. */
function tolerate(run: () => void): void {
  try {
    run();
  } catch (error) {
    const errors: unknown[] = error instanceof AggregateError ? error.errors : [error];
    for (const one of errors) if ((one as Error).message !== "observer") throw error;
  }
}

class User {
  readonly peer: OurPeer;
  readonly inbox: Uint8Array[] = [];
  private readonly random: Random;
  private undo: UndoManager;

  constructor(client: number, random: Random) {
    this.peer = new OurPeer(client);
    this.random = random;
    this.undo = new UndoManager(this.peer.doc, random.chance(1, 3) ? { maxSteps: 3 } : {});
    this.peer.array.observeDeep(() => {
      if (random.chance(1, 10)) throw new Error("observer");
    });
  }

  act(): void {
    const { peer, random, inbox } = this;
    const { array, doc, map } = peer;
    const choice = random.below(20);
    if (choice < 9) peer.run(randomEdit(random, true));
    else if (choice < 12) this.undo.undo();
    else if (choice < 13) this.undo.redo();
    else if (choice < 14) map.set("page", new Subdocument(`${choice}`));
    else if (choice < 15 && array.length > 0) {
      array.move(random.below(array.length), random.below(array.length));
    } else if (choice < 16) {
      this.undo.close();
      this.undo = new UndoManager(doc);
    } else if (inbox.length > 0) peer.apply(inbox.splice(random.below(inbox.length), 1)[0]!);
  }

  close(): void {
    this.undo.close();
  }
}

/**
 * Exchanges full states until the replicas stop deleting redundant format marks, and each has received the others'
 * deletions.
 */
function settle(peers: readonly OurPeer[]): void {
  for (let quiet = 0, rounds = 0; quiet < 2; quiet++, rounds++) {
    assert.ok(rounds < 50, "the exchange does not end");
    for (const from of peers) {
      for (const to of peers) {
        if (from !== to) tolerate(() => to.apply(from.encode(to.stateVector())));
      }
    }
    if (peers.some((peer) => peer.take().length > 0)) quiet = -1;
  }
}

test("replicas converge whatever is undone, and keep nothing after their undo managers are closed", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const users = Array.from({ length: 2 + random.below(2) }, (_, i) => new User(i + 1, random));
    for (let step = 0; step < STEPS; step++) {
      const user = users[random.below(users.length)]!;
      tolerate(() => {
        user.act();
      });
      for (const update of user.peer.take()) {
        for (const other of users) if (other !== user) other.inbox.push(update);
      }
    }
    const peers = users.map(({ peer }) => peer);
    settle(peers);
    for (const user of users) user.close();
    const expected = peers[0]!;
    const bytes = expected.encode();
    for (const peer of peers) {
      assert.deepEqual(peer.state(), expected.state(), `seed ${seed}: ${peer.name}`);
      assert.deepEqual(peer.encode(), bytes, `seed ${seed}: ${peer.name}`);
    }
    const copy = new OurPeer(9);
    copy.apply(bytes);
    assert.deepEqual(copy.state(), expected.state(), `seed ${seed}, copied`);
    assert.deepEqual(load(save(expected.doc), { client: 8 }).encode(), bytes, `seed ${seed}, saved`);
  }
});
