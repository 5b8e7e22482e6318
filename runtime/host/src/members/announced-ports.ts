/**
 * The ports that nodes announce to each other: those that neither the configuration nor the log contains, such as
 * free ports chosen by the system. A node sends its own ports on each new connection to a peer, and again when they
 * change. The same message has its URLs for clients, if they do not follow from its address and ports, and its alias:
 * the name for clients, if it is not that in the log.
 */

import { type Codec, list, type NodeId, type Reader, struct, text, uint } from "@quorate/kernel";

import type { Receiver, Transport } from "../transport/transport.ts";

/** Port numbers by purpose; `peer` is the one for other nodes. */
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

/** Groups have ids from 1. */
const CHANNEL = 0;
const portsCodec: Codec<readonly Entry[]> = list(struct<Entry>({ name: text, port: uint }));
const announcementCodec = struct<Announcement>({
  ports: portsCodec,
  clientUrls: list(text),
  alias: text,
});

export class AnnouncedPorts implements Receiver {
  readonly ports: Map<NodeId, Ports> = new Map();
  /** Empty for a member without URLs of its own. */
  readonly clientUrls: Map<NodeId, readonly string[]> = new Map();
  /** "" for a member without one. */
  readonly aliases: Map<NodeId, string> = new Map();
  private own: Announcement | undefined;
  private transport: Transport | undefined;

  /** Called before the transport connects. */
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
