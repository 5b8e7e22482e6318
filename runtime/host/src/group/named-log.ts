/** The state of a group's log as services see it: with the names of members, where the log has the ids of their disks. */

import type { Configuration, Index, PeerStatus, Role, Term, VirtualLog } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import { diskIdIn, namedConfiguration, nameOf } from "../members/disk-ids.ts";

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

  /** The entries that the disk has lost, until another member has sent them again. */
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
      // For a short time the leader also tracks the disk that it has just replaced.
      return diskIdIn(configuration, name) === peer.node ? [{ ...peer, node: name }] : [];
    });
  }
}
