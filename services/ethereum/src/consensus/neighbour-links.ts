/**
 * Connections to nodes outside the cluster, which are named by the addresses of their Ethereum ports: WebSockets at those
 * ports, with their TLS. A connection is opened for the first message, carries both directions, and ends when it is idle. So a
 * node has one to each neighbour, and few others.
 */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import { type AcceptUpgrade, refuseUpgrade } from "@quorate/http";
import { WebSocketPort } from "@quorate/http/websocket";
import { MalformedInput, type NodeId } from "@quorate/kernel";
import {
  formatAddress,
  isLoopback,
  parseAddress,
  type PortTls,
  RenewableTls,
  resolver,
} from "@quorate/net";
import { WebSocket } from "ws";

export interface LinkOptions {
  /** The hash of the first block. Nodes with another one are rejected. */
  readonly chain: string;
  /** What such a node has to change. */
  readonly remedy: string;
  /** Of the Ethereum port. Other nodes have certificates of the same authorities. */
  readonly tls: PortTls | undefined;
  /** @throws MalformedInput, which ends the connection. */
  readonly onMessage: (from: NodeId, message: Uint8Array) => void;
  /** An attempt to connect has failed. */
  readonly onUnreachable: (node: NodeId, reason: string) => void;
}

interface Link {
  readonly node: NodeId;
  /** Messages until the connection is open. */
  readonly waiting: Uint8Array[];
  isUsed: boolean;
}

/** Browsers cannot send these headers, so a web page cannot act as a node. */
const CHAIN = "quorate-chain";
const ADDRESS = "quorate-address";

const LINKS_MAX = 256;
/** More than a batch of blocks. Also the unsent bytes of a connection beyond which messages are dropped. */
const MESSAGE_BYTES = 16 << 20;
const WAITING_MAX = 64;
const HANDSHAKE_MS = 5000;
/** Longer than the interval between keep-alives of neighbours. */
const IDLE_MS = 10_000;
const REASON_LENGTH = 8192;

/** Whether a request for a WebSocket is that of a node, not of a client. */
export function isOfNode({ headers }: IncomingMessage): boolean {
  return CHAIN in headers;
}

export class NeighbourLinks {
  private readonly options: LinkOptions;
  private readonly links = new Map<WebSocket, Link>();
  /** The connection to send on. Two nodes that dial each other at the same time have two. */
  private readonly latest = new Map<NodeId, WebSocket>();
  /** The address of this node, while it is open to others. */
  private self: NodeId | undefined;
  private sweeping: NodeJS.Timeout | undefined;

  constructor(options: LinkOptions) {
    this.options = options;
  }

  open(self: NodeId): void {
    this.self = self;
    this.sweeping = setInterval(() => this.closeIdle(), IDLE_MS).unref();
  }

  /** Names of members contain no colon. */
  reaches(node: NodeId): boolean {
    return node.includes(":");
  }

  /** The message may be lost. */
  send(to: NodeId, message: Uint8Array): void {
    const socket = this.latest.get(to) ?? this.dial(to);
    const link = socket && this.links.get(socket);
    if (socket === undefined || link === undefined) return;
    link.isUsed = true;
    if (socket.readyState === WebSocket.CONNECTING) {
      if (link.waiting.length < WAITING_MAX) link.waiting.push(message);
    } else if (socket.bufferedAmount < MESSAGE_BYTES) socket.send(message);
  }

  readonly accept: AcceptUpgrade = (request, socket, head) => {
    void nameOf(request, socket).then((node) => {
      const refusal = this.refusalOf(request, node);
      if (refusal !== undefined) return refuseUpgrade(socket, "403 Forbidden", refusal);
      this.names.set(request, node);
      return this.port.accept(request, socket, head);
    });
  };

  close(): void {
    this.self = undefined;
    clearInterval(this.sweeping);
    for (const socket of this.links.keys()) socket.terminate();
  }

  private readonly names = new WeakMap<IncomingMessage, NodeId>();
  private readonly port = new WebSocketPort({
    pages: { origins: [], extensions: false, remedy: "only nodes may connect" },
    messageBytes: MESSAGE_BYTES,
    onConnection: ({ connection }, request) => this.add(connection, this.names.get(request)!),
  });

  private refusalOf({ headers }: IncomingMessage, node: NodeId): string | undefined {
    const { chain, remedy } = this.options;
    if (this.self === undefined) return "it runs without --accept-followers";
    if (headers[CHAIN] !== chain) return `it is on a different chain: ${remedy}`;
    if (node === this.self) return "it is this node";
    return this.links.size < LINKS_MAX
      ? undefined
      : "it already has too many connections to other nodes";
  }

  private dial(node: NodeId): WebSocket | undefined {
    const { chain, tls, onUnreachable } = this.options;
    // Other nodes have sent the address.
    const isAddress = /^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(node) && URL.canParse(`ws://${node}`);
    if (this.self === undefined || !isAddress || this.links.size >= LINKS_MAX) return undefined;
    const { cert, key, ca = cert } = (tls instanceof RenewableTls ? tls.options : tls) ?? {};
    const address = parseAddress(node);
    const attempt = address && resolver.attempt(address);
    const socket = new WebSocket(`${tls === undefined ? "ws" : "wss"}://${node}`, {
      ...attempt?.options,
      headers: { [CHAIN]: chain, [ADDRESS]: this.self },
      handshakeTimeout: HANDSHAKE_MS,
      maxPayload: MESSAGE_BYTES,
      perMessageDeflate: false,
      cert,
      key,
      ca,
    });
    const { waiting } = this.add(socket, node);
    let refusal = "";
    const onFailure = ({ message }: Error): void => onUnreachable(node, refusal.trim() || message);
    socket.once("error", onFailure).once("error", () => attempt?.fail());
    socket.once("unexpected-response", (_request, response) => {
      response.on("data", (text) => (refusal = (refusal + String(text)).slice(0, REASON_LENGTH)));
      response.once("close", () => socket.terminate());
    });
    socket.once("upgrade", (response) => {
      if (tls instanceof RenewableTls && tls.refuses(response.socket)) socket.terminate();
    });
    socket.once("open", () => {
      socket.off("error", onFailure);
      for (const message of waiting.splice(0)) socket.send(message);
    });
    return socket;
  }

  private add(socket: WebSocket, node: NodeId): Link {
    const link: Link = { node, waiting: [], isUsed: true };
    this.links.set(socket, link);
    this.latest.set(node, socket);
    socket.on("error", () => socket.terminate());
    // ws passes a Buffer by default.
    socket.on("message", (message: Buffer) => {
      link.isUsed = true;
      try {
        this.options.onMessage(node, new Uint8Array(message));
      } catch (error) {
        if (!(error instanceof MalformedInput)) throw error;
        socket.terminate();
      }
    });
    socket.once("close", () => {
      this.links.delete(socket);
      this.latest.delete(node);
      for (const [other, each] of this.links) if (each.node === node) this.latest.set(node, other);
    });
    return link;
  }

  private closeIdle(): void {
    for (const [socket, link] of this.links) {
      if (!link.isUsed) socket.terminate();
      link.isUsed = false;
    }
  }
}

/**
 * The address that a node claims, if it connects from that host: no node is blamed for the faults of another machine.
 * Otherwise, as behind NAT, the address of its connection.
 */
async function nameOf({ headers }: IncomingMessage, socket: Socket): Promise<NodeId> {
  const host = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
  const actual = { host, port: socket.remotePort ?? 0 };
  const claimed = parseAddress(String(headers[ADDRESS]));
  const found = claimed ? await resolver.addressesOf(claimed.host).catch(() => []) : [];
  const isTrue = found.some((address) => {
    return address === host || (isLoopback(address) && isLoopback(host));
  });
  return formatAddress(isTrue ? claimed! : actual);
}
