/** The gateway of a simulated node. */

import type { NodeId } from "@quorate/kernel";
import { type GatewayHost, type Link, type LinkHandler, rethrow } from "@quorate/simulation";

import type { Connection, Handshake } from "../gateway/connection.ts";
import { DocumentGateway, type GatewayOptions } from "../gateway/gateway.ts";
import { ClusterLog } from "../log/cluster-log.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { CLOSE } from "../wire/channel.ts";
import { type Down, LinkChannel, type Up } from "./link-channel.ts";

type Host = GatewayHost<DocumentStore>;

/** The lowest random id for restores and long commands. It is above the editors' client ids. */
const FIRST_RANDOM_ID = 1000;

export function simulatedGateway(
  { group, machine, clock, turn, random }: Host,
  { nodes }: { readonly nodes: readonly NodeId[] },
  options: Pick<GatewayOptions, "authorize"> & Partial<GatewayOptions> & { readonly partBytes?: number },
): DocumentGateway {
  const common = {
    documents: machine,
    clock,
    randomId: () => FIRST_RANDOM_ID + random.below(2 ** 30),
    onError: rethrow,
  };
  return new DocumentGateway({
    ...common,
    log: options.log ?? new ClusterLog({ ...common, ...options, group, quotaBytes: Infinity }),
    rate: 500,
    hookMs: 10_000,
    changeMs: 2000,
    changeCalls: 8,
    onHookFailure: () => {},
    atEnd: (task) => turn.atEnd(task),
    nodes: () => nodes.length,
    // Nothing needs to reach other nodes, because the simulated clients have no awareness states.
    tell: () => {},
    onOutcome: () => {},
    ...options,
  });
}

/** Serves a simulated link as if it were a WebSocket. The link's first message opens the connection. */
export function acceptLink(
  host: Host,
  gateway: DocumentGateway,
  link: Link<Down>,
  onConnection?: (connection: Connection) => void,
): LinkHandler<Uint8Array | Extract<Up, { type: "open" }>> {
  const channel = new LinkChannel(link, host.clock, () => gateway.onClose(channel));
  let connection: Connection | undefined;
  const connect = (only?: Handshake["only"]): Connection => {
    connection = gateway.accept(channel, { schema: 0, headers: {}, parameters: {}, only });
    onConnection?.(connection);
    return connection;
  };
  return {
    onMessage: (up) => {
      if (up instanceof Uint8Array) channel.receive(() => (connection ?? connect()).onMessage(up));
      else connect(up);
    },
    onClose: () => channel.close(CLOSE.restart),
  };
}

/**
 * Runs `read`, and returns undefined if the disk has lost a value. The replica then fetches the state from another
 * member.
 */
export function unlessLost<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    rethrow(error);
    return undefined;
  }
}
