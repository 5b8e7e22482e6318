import type { FoundingRule } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";
import type { Address } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";
import type { Disk } from "@quorate/storage";

import type { NodeEvent } from "../core/group/hosted-group.ts";
import type { UnservedData } from "./process-table.ts";
import type { HostTls, PeerTls } from "./transport/certificates.ts";
import type { PeerPort } from "./transport/peer-port.ts";
import type { SharedSetting } from "./transport/shared-settings.ts";

export interface NodeOptions {
  readonly name: NodeId;
  /**
   * The members, this node included, and the addresses of their peer ports. If the log has another address for a
   * member, both are tried. A joining node only has to list enough members to find the cluster.
   *
   * If a member's port is 0, the port that it announces is used (`Node.announce`).
   */
  readonly members: ReadonlyMap<NodeId, Address>;
  /** Returns an address for a member that overrides the one in the log. Called before each attempt to connect. */
  readonly addressOf?: ((member: NodeId) => Address | undefined) | undefined;
  /**
   * The members with which this node founds a cluster if its data directory is empty. Default: all of `members`. A node
   * that is not among them can only join: it waits until a member adds it with `Group.reconfigure`.
   */
  readonly founders?: readonly NodeId[];
  /** When the founders found the cluster. Default: as soon as all of them are present and empty. */
  readonly founding?: Exclude<FoundingRule, "none">;
  /**
   * Whether a start with the same settings and an empty directory would found a cluster of one. Such a node refuses to
   * be one of several members. By default this follows from `founders` and `founding`.
   */
  readonly foundsAlone?: boolean;
  /**
   * Whether this node is the only member, and its service finds other nodes by itself. It then opens no peer port, so
   * that nobody can draw it into a cluster, and leaves the mark of `quorate init` to that service.
   */
  readonly isIndependent?: boolean;
  /** Where to listen for peers, if not at this node's own address in `members`. */
  readonly listen?: Address | PeerPort;
  /**
   * The operator's name or token for the cluster. Nodes with different cluster tokens never form a cluster, and a data
   * directory only opens with the cluster token that it was created with.
   */
  readonly clusterToken?: string;
  /** Whether each member may reach the others through tunnels of its own, so that their lists of addresses differ. */
  readonly mayTunnel?: boolean;
  /**
   * What the founders must have in common besides their names and their data. The cluster identity keeps it for later
   * members.
   */
  readonly foundingSettings?: string | undefined;
  /**
   * Whether the cluster goes on by itself after most of its disks were rolled back. Default: it waits for an operator.
   */
  readonly resumesUnasked?: boolean;
  /**
   * Whether no client has ever stored anything here. If such a cluster turns out to be a second one, a node with
   * `rejoin` joins the first instead of stopping for good.
   */
  readonly isUnused?: () => boolean;
  /** Settings that members compare in the handshake, in addition to their groups' consensus protocols. */
  readonly settings?: readonly SharedSetting[];
  readonly dataDir: string;
  /**
   * Called at the start if the directory has data for which no process was added. Returns why the node must not start,
   * as the rest of a sentence about the directory, or undefined to keep that data unused. By default, the node refuses.
   */
  readonly refusalOf?: (unserved: UnservedData) => string | undefined;
  /**
   * A directory outside `dataDir` for the write-ahead log, which no other node may share. An existing log is moved
   * there at the start. If it holds the log of an earlier data directory, an empty `dataDir` can only join a cluster.
   */
  readonly logDir?: string | undefined;
  /**
   * Lets a node that has lost its data rejoin under its old name. An empty data directory then replaces the lost one.
   * With an outdated or damaged directory, the node waits until a majority has gone on without it, and then stops, so
   * that its next start can move the data aside. By default, the node stops with an error in both cases.
   */
  readonly rejoin?: boolean | undefined;
  /** The file system to store data on. Default: the local disk. */
  readonly disk?: Disk | undefined;
  /** Maximum size of a file of the log, in bytes. Default 64 MiB. */
  readonly segmentBytes?: number;
  readonly tls?: PeerTls | HostTls | undefined;
  /**
   * If disk writes or the event loop repeatedly take longer than this, the node counts as slow and hands over its
   * leadership. Default 250 ms; half an election timeout is a good value.
   */
  readonly slowMs?: number;
  /**
   * The pause between two passes of the scrub, which reads all data to find and repair damage. Default one hour; 0
   * turns it off.
   */
  readonly scrubMs?: number;
  readonly logger?: Logger;
  /** Receives the node's events, such as elections. They are also sent to the logger. */
  readonly onEvent?: (event: NodeEvent) => void;
  /**
   * Called when a process has thrown. To keep the node running, suspend the process with `Node.suspend` and return
   * true. Otherwise, and by default, the node stops.
   */
  readonly onThrown?: (id: number, error: unknown) => boolean;
  /** Called when the node has stopped because of an error. */
  readonly onFatal: (error: unknown) => void;
}
