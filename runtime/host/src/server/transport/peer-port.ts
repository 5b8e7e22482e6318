/** The port on which a node accepts connections from the other members. */

import type { Incoming, Listener, RenewableOptions } from "@quorate/net";

export interface PeerPort {
  /**
   * The addresses to listen on. Other members may reach the port at a different address, for example through a proxy.
   */
  readonly listeners: readonly Listener[];
  /**
   * The port's own certificates and TLS rules, instead of those that the node dials with. If set, members' names are
   * not checked against their certificates.
   */
  readonly tls?: RenewableOptions | undefined;
  /** Takes over connections that begin with an HTTP request. `first` holds the bytes that were already read. */
  readonly onHttp?: ((incoming: Incoming, first: Buffer) => void) | undefined;
}

/**
 * Passes a connection to `onMember` or `onHttp`, depending on its first byte. A hello always begins with 0, the top
 * byte of its length.
 */
export function dispatch(incoming: Incoming, onMember: (incoming: Incoming) => void, onHttp: PeerPort["onHttp"]): void {
  if (onHttp === undefined) return onMember(incoming);
  const { socket } = incoming;
  socket.once("data", (first: Buffer) => {
    socket.pause();
    if (first[0] !== 0) return onHttp(incoming, first);
    socket.unshift(first);
    onMember(incoming);
    socket.resume();
  });
}
