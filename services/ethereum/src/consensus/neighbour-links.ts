/**
 * Manages connections to nodes outside the cluster. Such a node is named by the address of its Ethereum port, and is
 * reached by a WebSocket on that port, with that port's TLS settings.
 *
 * A connection is opened for the first message, carries both directions, and closes when it is idle. So a node keeps
 * one connection to each neighbour, and few others.
 */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import { type AcceptUpgrade, refuseUpgrade } from "@quorate/http";
import { WebSocketPort } from "@quorate/http/websocket";
import { MalformedInput, type NodeId } from "@quorate/kernel";
import { formatAddress, isLoopback, parseAddress, type PortTls, RenewableTls, resolver } from "@quorate/net";
import { WebSocket } from "ws";

export interface LinkOptions {
  /** The genesis block's hash. Nodes with a different one are rejected. */
  readonly chain: string;
  /** Advice to include in the error message when a node of a different chain is rejected. */
  readonly remedy: string;
  /** The Ethereum port's TLS settings. Other nodes' certificates must come from the same authorities. */
  readonly tls: PortTls | undefined;
  /**
   * Handles a message from another node.
   * @throws MalformedInput to close the connection.
   */
  readonly onMessage: (from: NodeId, message: Uint8Array) => void;
  /** Called when an attempt to connect to a node has failed. */
  readonly onUnreachable: (node: NodeId, reason: string) => void;
}

interface Link {
  readonly node: NodeId;
  /** The messages that are queued until the connection is open. */
  readonly waiting: Uint8Array[];
  isUsed: boolean;
}

/**
 * The HTTP headers with which a node introduces itself. Browsers cannot set them on a WebSocket, so a web page cannot
 * pose as a node.
 */
const CHAIN = "quorate-chain";
const ADDRESS = "quorate-address";

const LINKS_MAX = 256;
/**
 * The maximum size of a message, which is more than a batch of blocks needs. Outgoing messages are also dropped while a
 * connection has this many unsent bytes.
 */
const MESSAGE_BYTES = 16 << 20;
const WAITING_MAX = 64;
const HANDSHAKE_MS = 5000;
/**
 * A connection is closed if it stays unused for a whole interval of this length. Nodes that still need the connection
 * send keep-alives more often.
 */
const IDLE_MS = 10_000;
const REASON_LENGTH = 8192;

/** Whether a WebSocket upgrade request comes from another node rather than from a client. */
export function isOfNode({ headers }: IncomingMessage): boolean {
  return CHAIN in headers;
}

export class NeighbourLinks {
  private readonly options: LinkOptions;
  private readonly links = new Map<WebSocket, Link>();
  /**
   * For each node, the connection on which to send. Two connections to a node can exist, if both sides dialled at the
   * same time.
   */
  private readonly latest = new Map<NodeId, WebSocket>();
  /** This node's own address. It is undefined while the node neither makes nor accepts connections. */
  private self: NodeId | undefined;
  private sweeping: NodeJS.Timeout | undefined;

  constructor(options: LinkOptions) {
    this.options = options;
  }

  open(self: NodeId): void {
    this.self = self;
    this.sweeping = setInterval(() => this.closeIdle(), IDLE_MS).unref();
  }

  /**
   * Whether a node is outside the cluster, and so is reached through these links. Such a node is named `host:port`,
   * while members' names contain no colon.
   */
  reaches(node: NodeId): boolean {
    return node.includes(":");
  }

  /** Sends a message, and connects first if necessary. Delivery is not guaranteed. */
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
    return this.links.size < LINKS_MAX ? undefined : "it already has too many connections to other nodes";
  }

  private dial(node: NodeId): WebSocket | undefined {
    const { chain, tls, onUnreachable } = this.options;
    // Validate the address before dialling, because it may have come from another node.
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
    // The type annotation is safe because ws delivers messages as a `Buffer` by default.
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
 * Chooses the name (`host:port`) for a node that has connected. The node claims an address, but that is used only if
 * the connection really comes from the claimed host. Otherwise a node could misbehave under another node's name. If the
 * hosts differ, as behind NAT, the name is the connection's remote address.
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
