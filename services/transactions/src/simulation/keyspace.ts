/** A model of a key space. It is a replicated group, so it loses requests and replies, but no data. */

import type { Outcome, TxId } from "@quorate/commit";
import { Future, type KeyPrepared, type KeyResource, orElse, start, wait } from "@quorate/commit/ledger";

import type { Checker } from "./checker.ts";
import { KEYS } from "./messages.ts";
import type { Deliver, World } from "./world.ts";

export class ModelKeyspace {
  readonly name: string = KEYS;
  /** For each prepared branch, the id of the commit request (attempt) that prepared it. */
  private readonly attempts = new Map<TxId, string>();
  private readonly world: World;
  private readonly checker: Checker;

  constructor(world: World, checker: Checker) {
    this.world = world;
    this.checker = checker;
  }

  get prepared(): readonly TxId[] {
    return [...this.attempts.keys()];
  }

  connect(deliver: Deliver): KeyResource<unknown> {
    const call = <T>(text: string, execute: () => T) =>
      this.world.call(deliver, `${KEYS}: ${text}`, () => Future.of(execute()));
    return {
      inDoubt: () => call("in doubt", () => this.prepared),
      prepare: (tx, attempt) => start(orElse(wait(call(`prepare ${tx}`, () => this.prepare(tx, attempt))), "unknown")),
      settle: (tx, outcome, attempt) => call(`${outcome} ${tx}`, () => this.settle(tx, outcome, attempt)),
    };
  }

  /**
   * Commits or rolls back a branch. A client may send several commit requests, and `attempt` is the one that succeeded.
   * If another request prepared the branch, the branch is dropped instead of committed.
   */
  settle(tx: TxId, outcome: Outcome, attempt?: string): void {
    const prepared = this.attempts.get(tx);
    if (!this.attempts.delete(tx)) return;
    if (outcome === "aborted") this.checker.ended(tx, outcome, KEYS);
    else if (prepared === attempt) this.checker.committedDurably(tx, KEYS);
    else this.world.run.mark("late-attempt");
  }

  private prepare(tx: TxId, attempt: string): KeyPrepared {
    if (this.attempts.has(tx) || this.world.fault(30)) return "conflict";
    this.attempts.set(tx, attempt);
    return "prepared";
  }
}
