/** Where a node listens if the settings of an original name each address, in place of `--host` and a block of ports. */

import path from "node:path";

import { type Address, type Listener, type RenewableOptions, socketAddress } from "@quorate/net";

/** The addresses in the list of members are then only those at which the others reach the node. */
export interface Listeners {
  /** May be empty for a cluster of one node. */
  readonly peer: readonly Listener[];
  /** The certificates and rules of these listeners. Default: those with which the node dials. */
  readonly peerTls?: RenewableOptions | undefined;
  /** May be empty: operators also have a socket in the data directory. */
  readonly http: readonly Listener[];
  /** Whether members ask each other for their status, and for a place in the cluster, at the peer port. */
  readonly sharesPeerPort: boolean;
}

/** The HTTP port of a node with {@link Listeners}, as a Unix socket. Only the owner of the data can connect. */
export function operatorSocket(dataDir: string): Address {
  return socketAddress(path.join(dataDir, "quorate.sock"));
}
