/**
 * The connections between mesh members. They use TLS 1.3 with a key derived from the shared secret, and no
 * certificates.
 *
 * A connection carries messages in one direction, and its first message is the sender's address. It is opened when
 * there is something to send and closed when idle. The protocol keeps to a few stable neighbours, so a member at rest
 * has four connections for each: at most 60 in a mesh of 16 members, and about 24 in any larger one.
 *
 * The failure detector's messages have connections of their own. TCP delivers in order, so on a shared connection a
 * ping would wait for all the data in front of it, also in the kernel's buffers, where we could not overtake it.
 */

import { connect, createSecureContext, type TLSSocket } from "node:tls";

import { type Codec, decode, demand, type NodeId, struct, text, uint, Writer } from "@quorate/kernel";
import { type MeshMessage, meshMessageCodec } from "@quorate/mesh";
import {
  type Address,
  beginFrame,
  endFrame,
  formatAddress,
  FramedConnection,
  type Incoming,
  lengthPrefixed,
  parseAddress,
  PeerWarnings,
  Port,
  resolver,
  type Turn,
} from "@quorate/net";

import type { Warning } from "./errors.ts";
import type { Key } from "./secrets.ts";

export interface TransportEvents {
  /**
   * Handles a message from another member.
   * @throws MalformedInput
   */
  onMessage(from: NodeId, message: MeshMessage): void;
  /** Called when a connection to this address has failed. */
  onUnreachable(address: NodeId): void;
  /** Called before `onUnreachable` if the host has answered that nothing listens at this address. */
  onRefused(address: NodeId): void;
  onWarning(warning: Warning): void;
}

const VERSION = 4;
const helloCodec = struct<{ version: number; address: string }>({ version: uint, address: text });

/** With a pre-shared key, OpenSSL only accepts cipher suites that use SHA-256. */
const TLS = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const;
/**
 * Matches the errors that mean a wrong key: the server's own error, and the alerts that it sends, which differ between
 * OpenSSL versions.
 */
const WRONG_KEY = /binder does not verify|ALERT_(ILLEGAL_PARAMETER|DECRYPT_ERROR)$/;

const CONNECT_MS = 10_000;
const IDLE_MS = 30_000;
/** The size limit for a message. It is large because a message may contain the whole state. */
const FRAME_BYTES = 256 << 20;
/** Messages to a slow member are dropped while more than this many bytes are unsent. Protocols tolerate that (K3). */
const UNSENT_BYTES = 32 << 20;

interface Link {
  readonly socket: TLSSocket;
  /**
   * Messages waiting to be written: those from this turn of the event loop, or all of them until the TLS handshake has
   * finished.
   */
  readonly out: Writer;
  isOpen: boolean;
}

export class Transport {
  /** Where others reach this member. Set by {@link listen}. */
  address: NodeId = "";
  /** The key with which this member connects to others. */
  private readonly key: Key;
  private readonly turn: Turn;
  private readonly events: TransportEvents;
  private readonly port: Port;
  /** Trusts no CA, so that a server which presents a certificate instead of the key is rejected. */
  private readonly secureContext = createSecureContext({ ...TLS, ca: [] });
  private readonly dataLinks = new Map<NodeId, Link>();
  private readonly urgentLinks = new Map<NodeId, Link>();
  private readonly warnings: PeerWarnings;

  constructor(keys: readonly Key[], turn: Turn, events: TransportEvents) {
    // Bun 1.5 and Deno 2.9 ignore `pskCallback`, so every member would stay alone.
    if ("bun" in process.versions || "deno" in process.versions) {
      throw new TypeError("quorate/mesh needs Node: Bun and Deno have no TLS with pre-shared keys");
    }
    this.key = keys[0]!;
    this.turn = turn;
    this.events = events;
    this.warnings = new PeerWarnings((address, reason) => this.warn(address, reason));
    this.port = new Port({
      tls: {
        ...TLS,
        // An unknown identity gets our first key. The handshake then fails with an error that both sides recognize as
        // a wrong secret.
        pskCallback: (_socket, identity) => (keys.find((key) => key.identity === identity) ?? this.key).psk,
      },
      warnings: this.warnings,
      onConnection: (incoming) => this.accept(incoming),
    });
  }

  /** @throws ListenError */
  async listen(listen: Address, advertise: Address): Promise<void> {
    const { port } = await this.port.listen(listen);
    this.address = formatAddress({ host: advertise.host, port: advertise.port || port });
  }

  send<M>(to: NodeId, _group: number, codec: Codec<M>, message: M, isUrgent = false): void {
    const links = isUrgent ? this.urgentLinks : this.dataLinks;
    const link = links.get(to) ?? this.open(to, links);
    if (link === undefined || link.out.length + link.socket.writableLength > UNSENT_BYTES) return;
    if (link.isOpen && link.out.length === 0) this.turn.atEnd(() => flush(link));
    frame(link.out, codec, message);
  }

  async close(): Promise<void> {
    for (const { socket } of [...this.dataLinks.values(), ...this.urgentLinks.values()]) socket.destroy();
    await this.port.close();
  }

  private open(to: NodeId, links: Map<NodeId, Link>): Link | undefined {
    const address = parseAddress(to);
    if (address === undefined) return undefined;
    const attempt = resolver.attempt(address);
    const socket = connect({
      ...address,
      ...attempt.options,
      secureContext: this.secureContext,
      pskCallback: () => this.key,
      // Skip the host name check. The pre-shared key authenticates the other member, and no certificate is involved.
      checkServerIdentity: () => undefined,
    });
    const endLimit = attempt.limit(CONNECT_MS, () => socket.destroy());
    const link: Link = { socket, out: new Writer(), isOpen: false };
    links.set(to, link);
    frame(link.out, helloCodec, { version: VERSION, address: this.address });
    let isIdle = false;
    socket.setNoDelay().resume();
    socket.once("secureConnect", () => {
      endLimit();
      attempt.confirm(socket.remoteAddress);
      link.isOpen = true;
      socket.setTimeout(IDLE_MS);
      flush(link);
    });
    socket.once("timeout", () => {
      isIdle = socket.writableLength === 0;
      socket.destroy();
    });
    socket.on("error", ({ code = "" }: NodeJS.ErrnoException) => {
      if (code === "ECONNREFUSED") this.events.onRefused(to);
      if (WRONG_KEY.test(code)) this.warnings.warn(to, code);
    });
    socket.once("close", () => {
      endLimit();
      if (!link.isOpen) attempt.fail();
      links.delete(to);
      if (!isIdle) this.events.onUnreachable(to);
    });
    return link;
  }

  private accept(incoming: Incoming): void {
    let from: NodeId | undefined;
    const connection = new FramedConnection(incoming, {
      decode: lengthPrefixed,
      frameBytes: FRAME_BYTES,
      frameMs: 300_000,
      warnings: this.warnings,
      onFrame: (body, done) => {
        // Copy the bytes, because the protocol keeps parts of the message and they must not change (K12).
        if (from !== undefined) this.events.onMessage(from, decode(meshMessageCodec, new Uint8Array(body)));
        else {
          const { version, address } = decode(helloCodec, body);
          demand(version === VERSION, `it has version ${version} of the mesh's protocol, not ${VERSION}`);
          from = address;
        }
        done();
      },
    });
    incoming.onDrain = () => connection.destroy();
  }

  private warn(address: string, reason: string): void {
    // An early close deserves no warning, because health checks and stopping members do that all the time.
    if (reason.startsWith("it closed the connection")) return;
    this.events.onWarning(
      WRONG_KEY.test(reason)
        ? {
            reason: "wrongSecret",
            address,
            message: `${address} has a different secret: each member must accept the first secret of every other`,
          }
        : { reason: "unreachable", message: `a connection from ${address} failed: ${reason}` },
    );
  }
}

function frame<M>(out: Writer, codec: Codec<M>, message: M): void {
  const start = beginFrame(out);
  codec.write(out, message);
  endFrame(out, start);
}

function flush({ socket, out }: Link): void {
  if (socket.writable) socket.write(out.detach(new Uint8Array(256)));
}
