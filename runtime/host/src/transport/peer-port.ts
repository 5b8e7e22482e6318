/** The port at which a node accepts the other members. */

import type { Incoming, Listener, RenewableOptions } from "@quorate/net";

export interface PeerPort {
  /** Where it listens. The others may reach it at another address, as through a proxy. */
  readonly listeners: readonly Listener[];
  /** Its certificates and rules, in place of those with which the node dials. Names of members are not checked then. */
  readonly tls?: RenewableOptions | undefined;
  /** Takes over the connections that begin with a request of HTTP. `first` has been read. */
  readonly onHttp?: ((incoming: Incoming, first: Buffer) => void) | undefined;
}

/** Calls `onMember` or `onHttp` by the first byte of a connection: that of a hello is 0, from its length. */
export function dispatch(
  incoming: Incoming,
  onMember: (incoming: Incoming) => void,
  onHttp: PeerPort["onHttp"],
): void {
  if (onHttp === undefined) return onMember(incoming);
  const { socket } = incoming;
  socket.once("data", (first) => {
    socket.pause();
    if (first[0] !== 0) return onHttp(incoming, first);
    socket.unshift(first);
    onMember(incoming);
    socket.resume();
  });
}
