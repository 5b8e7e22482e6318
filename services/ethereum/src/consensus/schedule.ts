/**
 * The changes that a chain's genesis file schedules after block 0: its transitions, and a later hardfork. Operators add
 * them while the chain runs, so the genesis hash cannot cover them. Instead, a node checks that its operator has not
 * rewritten the past, and compares its schedule with those of its peers.
 *
 * A difference only leads to a warning, because a peer can claim anything about its schedule.
 */

import { utf8 } from "@quorate/kernel";
import { ServerError } from "@quorate/service/settings";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import type { ChainTransition } from "../genesis/parameters.ts";
import type { Store } from "../storage/store.ts";
import { crypto } from "./identity.ts";

interface Changes {
  readonly transitions: readonly ChainTransition[];
  readonly osakaTime?: number | undefined;
}

const STORED = "mschedule";
export const DIGEST_LENGTH = 16;

export class Schedule {
  /** What this node tells its peers about its schedule. */
  readonly digest: string;
  private readonly changes: Changes;

  constructor({ transitions, osakaTime }: Changes) {
    this.changes = { transitions, osakaTime };
    this.digest = crypto.hash(utf8(JSON.stringify(this.changes))).slice(-DIGEST_LENGTH);
  }

  /**
   * Records this schedule in the store, in place of the one from the last start.
   * @throws ServerError if the two give a block up to `head` different validators, restarts, gas limits or hardforks.
   * Periods and timeouts may differ, because they never decide whether a block is valid.
   */
  async adopt(store: Store, { block: { header } }: ExecutedBlock): Promise<void> {
    const [stored, own] = [await store.get(STORED), JSON.stringify(this.changes)];
    const last = stored === undefined ? undefined : Buffer.from(stored).toString();
    if (last === own) return;
    const pastOf = ({ transitions, osakaTime = Infinity }: Changes): string => {
      const passed = replacementsIn(transitions).filter(({ block }) => block <= header.number);
      return JSON.stringify({ transitions: passed, ...(osakaTime <= header.timestamp && { osakaTime }) });
    };
    // The cast is safe because this method wrote the text.
    const past = pastOf(last === undefined ? { transitions: [] } : (JSON.parse(last) as Changes));
    if (header.number > 0n && past !== pastOf(this.changes)) {
      const reason =
        `the genesis file changes the past: this node has block ${header.number} of the time ${header.timestamp}, which followed ${past}. ` +
        "Keep those entries, and give new ones a later block or osakaTime. If the other nodes did follow this file, keep this data directory, and start with another --data-dir, into which the node downloads their chain";
      throw new ServerError({ code: "settings", reason });
    }
    await store.write([[STORED, Buffer.from(own)]]);
  }
}

function replacementsIn(transitions: readonly ChainTransition[]): readonly ChainTransition[] {
  return transitions.flatMap(({ block, validators, restart, gasLimit }) =>
    (validators ?? restart ?? gasLimit) === undefined ? [] : [{ block, validators, restart, gasLimit }],
  );
}
