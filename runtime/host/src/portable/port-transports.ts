/** Transports on `postMessage`, for members in workers, frames and tabs. They work in browsers and in Node. */

import { refuseOptions } from "@quorate/kernel";

import type { Endpoint, Transport } from "./options.ts";

/** A `MessagePort`, or anything else with its methods: a browser's `Worker`, or `self` inside one. */
export type Port = {
  postMessage(message: Uint8Array): void;
  addEventListener(type: "message", listener: (event: object) => void): void;
  removeEventListener(type: "message", listener: (event: object) => void): void;
  start?(): void;
};

/**
 * Connects members through message ports: one `MessageChannel` for each pair of members.
 *
 * The ports stay open when the member closes, so that it can be opened on them again.
 *
 * @param ports - The port that leads to each other member. To add a member or replace a port later, change this object
 * or map: the transport picks it up when it next sends to that member, which it does every second.
 * @example
 * const { port1, port2 } = new MessageChannel();
 * const ofA = messagePortTransport({ b: port1 });
 * const ofB = messagePortTransport({ a: port2 });
 */
export function messagePortTransport(
  ports: Readonly<Record<string, Port>> | ReadonlyMap<string, Port>,
  ...more: never[]
): Transport {
  refuseOptions(more, "it needs only the ports");
  if (Object(ports) !== ports || "postMessage" in ports) {
    throw new TypeError("messagePortTransport needs a port for each other member: { b: port, … }");
  }
  const attached = new Map<string, { readonly port: Port; readonly detach: () => void }>();
  let endpoint: Endpoint | undefined;
  // The casts are needed because `instanceof Map` does not narrow a `ReadonlyMap`.
  const record = ports as Readonly<Record<string, Port>>;
  const map = ports instanceof Map ? (ports as ReadonlyMap<string, Port>) : undefined;
  const attach = (peer: string): Port | undefined => {
    const port = map ? map.get(peer) : Object.hasOwn(record, peer) ? record[peer] : undefined;
    const before = attached.get(peer);
    if (port === undefined || port === before?.port) return port;
    before?.detach();
    const listener = (event: object): void => {
      // The application may send messages of its own through the same port.
      if ("data" in event && isBytes(event.data)) endpoint?.receive(peer, event.data);
    };
    port.addEventListener("message", listener);
    port.start?.();
    attached.set(peer, { port, detach: () => port.removeEventListener("message", listener) });
    return port;
  };
  return {
    open(own) {
      endpoint = own;
      for (const peer of map?.keys() ?? Object.keys(record)) attach(peer);
    },
    send(to, message) {
      if (endpoint !== undefined) attach(to)?.postMessage(message);
    },
    close() {
      endpoint = undefined;
      for (const { detach } of attached.values()) detach();
      attached.clear();
    },
  };
}

/**
 * Connects the tabs and workers of one origin, or the threads of one Node process, without any setup. Every member
 * receives a copy of every message and ignores those for others, so it suits small clusters.
 *
 * @param name - The name of the `BroadcastChannel`. It is the same for all members.
 * @example
 * const transport = broadcastChannelTransport("notes");
 */
export function broadcastChannelTransport(name: string, ...more: never[]): Transport {
  refuseOptions(more, "it needs only the name of a channel");
  if (typeof name !== "string") throw new TypeError("broadcastChannelTransport needs a name that all members share");
  let channel: InstanceType<typeof BroadcastChannel> | undefined;
  let self = "";
  return {
    open(endpoint) {
      self = endpoint.name;
      channel = new BroadcastChannel(name);
      channel.addEventListener("message", (event) => {
        const data: readonly unknown[] = "data" in event && Array.isArray(event.data) ? event.data : [];
        const [from, to, message] = data;
        if (to !== self || typeof from !== "string" || !isBytes(message)) return;
        endpoint.receive(from, message);
      });
    },
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- Only a window takes an origin.
    send: (to, message) => channel?.postMessage([self, to, message]),
    close() {
      channel?.close();
      channel = undefined;
    },
  };
}

/**
 * Checks for a `Uint8Array` without `instanceof`, which would reject an array from another realm, such as a frame or
 * Jest's sandbox.
 */
function isBytes(value: unknown): value is Uint8Array {
  return Object.prototype.toString.call(value) === "[object Uint8Array]";
}
