/** The private parts of the connection to a master, at which tests inject faults. */

import type { CallSocket } from "./call-socket.ts";
import type { MasterClient } from "./master-client.ts";

interface Master extends Pick<MasterClient, "call" | "close"> {
  /** Makes one attempt. */
  send: (name: string, ...rest: readonly unknown[]) => Promise<unknown>;
  readonly connections: {
    readonly failover: { endpoints: readonly string[] };
    readonly route?: { readonly connection: CallSocket };
  };
}

/**
 * Returns the private connection to the master.
 * @param owner - A client or a proxy.
 */
export function masterOf(owner: object): Master {
  return Reflect.get(owner, "master") as Master;
}

/** Cuts a client off, so that it reaches no node from now on. Returns a function that ends the outage. */
export function cutOff(client: object): () => void {
  const { failover, route } = masterOf(client).connections;
  const { endpoints } = failover;
  failover.endpoints = ["127.0.0.1:1"];
  route?.connection.close();
  return () => void (failover.endpoints = endpoints);
}
