import type { NodeId } from "@quorate/kernel";
import type { Address } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";
import type { Disk } from "@quorate/storage";

import type { NodeEvent } from "./group/hosted-group.ts";
import type { HostTls, PeerTls } from "./transport/certificates.ts";
import type { PeerPort } from "./transport/peer-port.ts";
import type { SharedSetting } from "./transport/shared-settings.ts";

export interface NodeOptions {
  readonly name: NodeId;
  /**
   * Members and the addresses of their peer ports, this node included. Addresses in the log take
   * precedence. A node that joins needs enough members to find the cluster.
   *
   * Port 0 stands for the port that the member announces (`Node.announce`).
   */
  readonly members: ReadonlyMap<NodeId, Address>;
  /** Takes precedence over the log. Called before each attempt to connect. */
  readonly addressOf?: ((member: NodeId) => Address | undefined) | undefined;
  /**
   * The founders of the cluster: the same on every node, and never changed. Default: all of
   * `members`. Any other node joins: it waits until `Group.reconfigure` on a member adds it.
   */
  readonly founders?: readonly NodeId[];
  /** The peer port, if it is not at this node's address in `members`. */
  readonly listen?: Address | PeerPort;
  /** Distinguishes clusters with the same members. */
  readonly clusterToken?: string;
  /** What members compare, besides the engines of their groups. */
  readonly settings?: readonly SharedSetting[];
  readonly dataDir: string;
  /**
   * Lets a node that has lost its data rejoin under its name. An empty directory then takes the place of the lost one,
   * and a rejected directory is set aside at the start. By default the node stops with an error in both cases.
   */
  readonly rejoin?: boolean | undefined;
  /** Default: the local disk. */
  readonly disk?: Disk | undefined;
  /** Maximum size of a file of the log, in bytes. Default 64 MiB. */
  readonly segmentBytes?: number;
  readonly tls?: PeerTls | HostTls | undefined;
  /**
   * If disk or event loop repeatedly take longer than this, the node counts as slow and transfers
   * leadership. Default 250 ms; half of an election timeout is a good value.
   */
  readonly slowMs?: number;
  /** The pause between two passes of the scrub, which reads all data to find and repair damage. Default one hour; 0 turns it off. */
  readonly scrubMs?: number;
  readonly logger?: Logger;
  /** Receives events that are also in the log. */
  readonly onEvent?: (event: NodeEvent) => void;
  /**
   * A process has thrown. Returns true after `Node.suspend` of it, and the node goes on. Otherwise, and by default, the node stops.
   */
  readonly onThrown?: (id: number, error: unknown) => boolean;
  /** The node has stopped because of this error. */
  readonly onFatal: (error: unknown) => void;
}
