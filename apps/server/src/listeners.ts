/**
 * Explicit listen addresses, for a node that runs with another product's flags, such as etcd's. They replace Quorate's
 * usual scheme of one `--host` and a block of consecutive ports.
 */

import path from "node:path";

import { type Address, type Listener, type RenewableOptions, socketAddress } from "@quorate/net";

/**
 * The addresses on which a node listens, given explicitly. The node's address in the member list is then used only by
 * the other members, to connect to the node.
 */
export interface Listeners {
  /** Where to listen for other members. May be empty in a single-node cluster. */
  readonly peer: readonly Listener[];
  /**
   * The certificates and TLS rules for incoming peer connections. Default: the same as for outgoing peer connections.
   */
  readonly peerTls?: RenewableOptions | undefined;
  /** Where to serve the HTTP port. May be empty, because operators can also use the socket in the data directory. */
  readonly http: readonly Listener[];
  /** Whether members send their status and join requests to each other's peer port instead of the HTTP port. */
  readonly sharesPeerPort: boolean;
}

/**
 * The Unix socket on which a node with {@link Listeners} serves its HTTP routes. Only the owner of the data directory
 * can connect.
 */
export function operatorSocket(dataDir: string): Address {
  return socketAddress(path.join(dataDir, "quorate.sock"));
}

/** Whether the members send their status and join requests to each other's peer port instead of the HTTP port. */
export function sharesPeerPort(settings: {
  readonly listeners?: Listeners | undefined;
  readonly peerListener?: Address | undefined;
}): boolean {
  return settings.listeners?.sharesPeerPort ?? settings.peerListener !== undefined;
}
