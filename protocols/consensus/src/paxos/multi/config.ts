/** Settings of Multi-Paxos. */

import { checkOptionNames } from "@quorate/kernel";

import { checkSettings, type LeaderSettings, leaderDefaults } from "../../leader/settings.ts";
import type { InitialMembers } from "../../membership/changes.ts";
import type { QuorumSizes } from "./quorums.ts";

/** A candidate waits for a snapshot for this many election timeouts. */
export const SNAPSHOT_TIMEOUTS = 10;

export interface MultiPaxosConfig extends LeaderSettings {
  /**
   * The pipeline depth α (Lamport 2001, §3): the leader proposes a value for slot n only once slot n − α is chosen.
   * This limits how many values a new leader must propose again. A low value limits throughput.
   */
  readonly window: number;

  /**
   * The quorum sizes for phase 1 (`prepare`) and phase 2 (`accept`). The default is a majority for both.
   *
   * A smaller `accept` quorum makes writes faster, but elections then need a correspondingly larger `prepare` quorum.
   * When voters are added, `prepare` grows so that the quorums still overlap.
   *
   * The sizes must be the same on every node, permanently. Nodes with different sizes do not elect each other.
   */
  readonly quorums: QuorumSizes | undefined;
}

/**
 * Returns the default settings, which suit one machine, a local network or one region.
 * @example
 * const config = { ...multiPaxosDefaults({ voters: ["a", "b", "c"] }), window: 64 };
 */
export function multiPaxosDefaults(initial: InitialMembers): MultiPaxosConfig {
  return { ...leaderDefaults(initial), window: 4096, quorums: undefined };
}

/** @throws RangeError that contains the invalid setting and the reason. */
export function checkConfig(config: MultiPaxosConfig): void {
  checkSettings(config, "paxos", { window: true, quorums: true });
  const { window, quorums, initial } = config;
  if (!(Number.isSafeInteger(window) && window > 0)) {
    throw new RangeError(`paxos.window is ${window} but must be a positive integer`);
  }
  if (quorums === undefined) return;
  checkOptionNames(quorums, { prepare: true, accept: true }, "quorums");
  const { prepare, accept } = quorums;
  const count = initial.voters.length;
  for (const [field, size] of Object.entries({ prepare, accept })) {
    if (Number.isSafeInteger(size) && size > 0 && (count === 0 || size <= count)) continue;
    throw new RangeError(`paxos.quorums.${field} is ${size} but must be between 1 and ${count}`);
  }
  if (count > 0 && prepare + accept <= count) {
    const sum = `${prepare} + ${accept}`;
    throw new RangeError(
      `paxos.quorums: ${sum} must exceed the number of voters, ${count}, or two quorums may not overlap`,
    );
  }
}
