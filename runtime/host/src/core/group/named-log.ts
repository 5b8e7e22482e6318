/**
 * Shows services the state of a group's log. The log identifies members by disk ids, and this view translates those to
 * member names.
 */

import type { Configuration, Index, PeerStatus, Role, Term, VirtualLog } from "@quorate/consensus";
import { nameOf } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";

import { diskIdIn, namedConfiguration } from "../disk-ids.ts";

export type GroupLog = Omit<NamedLog, never>;

export class NamedLog {
  private readonly log: VirtualLog;

  constructor(log: VirtualLog) {
    this.log = log;
  }

  get role(): Role {
    return this.log.role;
  }

  get term(): Term {
    return this.log.term;
  }

  get leader(): NodeId | undefined {
    const { leader } = this.log;
    return leader && nameOf(leader);
  }

  get commitIndex(): Index {
    return this.log.commitIndex;
  }

  get lastIndex(): Index {
    return this.log.lastIndex;
  }

  /** The term and the index of the last entry that this node has without a gap. */
  get end(): VirtualLog["end"] {
    return this.log.end;
  }

  /** Whether a leader has contradicted an entry that this node knows to be committed. */
  get hasDiverged(): boolean {
    return this.log.hasDiverged;
  }

  /** Indexes of the entries that the disk has lost and that no other member has resent yet. */
  get damaged(): ReadonlySet<Index> | undefined {
    return this.log.damaged;
  }

  /** The configuration in force, committed or not. */
  get configuration(): Configuration {
    return namedConfiguration(this.log.configuration);
  }

  get configurationIndex(): Index {
    return this.log.configurationIndex;
  }

  /** The replication state of the other members. It is empty unless this node leads. */
  get peers(): readonly PeerStatus[] {
    const { peers, configuration } = this.log;
    return peers.flatMap((peer) => {
      const name = nameOf(peer.node);
      // Skip the entry for a member's old disk. The leader keeps tracking a replaced disk for a short time.
      return diskIdIn(configuration, name) === peer.node ? [{ ...peer, node: name }] : [];
    });
  }
}
