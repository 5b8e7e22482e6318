/**
 * Lets nodes tell each other the ports that neither the configuration nor the log contains, such as free ports that the
 * operating system chose. A node sends its ports on each new peer connection, and again when they change.
 *
 * The same message carries the node's client URLs, if they do not follow from its address and ports. It also carries an
 * alias: the name that clients see, if that differs from the name in the log.
 */

import { type Codec, list, type NodeId, type Reader, struct, text, uint } from "@quorate/kernel";

import type { Receiver, Transport } from "../transport/transport.ts";

/** Port numbers by name. `peer` is the port for other nodes. */
export type Ports = Readonly<Record<string, number>>;

interface Entry {
  readonly name: string;
  readonly port: number;
}

interface Announcement {
  readonly ports: readonly Entry[];
  readonly clientUrls: readonly string[];
  readonly alias: string;
}

/** The id that marks announcements on the transport. Groups have lower ids, so it cannot collide with theirs. */
const CHANNEL = 1001;
const portsCodec: Codec<readonly Entry[]> = list(struct<Entry>({ name: text, port: uint }));
export const announcementCodec: Codec<Announcement> = struct<Announcement>({
  ports: portsCodec,
  clientUrls: list(text),
  alias: text,
});

export class AnnouncedPorts implements Receiver {
  readonly ports: Map<NodeId, Ports> = new Map();
  /** The client URLs that each member has announced. The list is empty if a member has no special URLs. */
  readonly clientUrls: Map<NodeId, readonly string[]> = new Map();
  /** The alias that each member has announced, or "" if it has none. */
  readonly aliases: Map<NodeId, string> = new Map();
  private own: Announcement | undefined;
  private transport: Transport | undefined;

  /** Registers with the transport. Call this before the transport connects. */
  attach(transport: Transport): void {
    this.transport = transport;
    transport.register(CHANNEL, this);
  }

  announce(self: NodeId, ports: Ports, clientUrls: readonly string[], alias: string): void {
    this.ports.set(self, ports);
    this.clientUrls.set(self, clientUrls);
    this.aliases.set(self, alias);
    const entries = Object.entries(ports).map(([name, port]) => ({ name, port }));
    this.own = { ports: entries, clientUrls, alias };
    for (const peer of this.transport?.links.keys() ?? []) this.sendTo(peer);
  }

  sendTo(peer: NodeId): void {
    if (this.own !== undefined) this.transport?.send(peer, CHANNEL, announcementCodec, this.own);
  }

  accept(from: NodeId, reader: Reader): void {
    const { ports, clientUrls, alias } = announcementCodec.read(reader);
    this.aliases.set(from, alias);
    this.clientUrls.set(from, clientUrls);
    if (ports.length === 0) return;
    this.learn(from, Object.fromEntries(ports.map(({ name, port }) => [name, port])));
  }

  learn(member: NodeId, ports: Ports): void {
    this.ports.set(member, ports);
    this.transport?.links.get(member)?.retryNow();
  }
}
