/**
 * The connections between mesh members. They use TLS 1.3 with a key derived from the shared secret, and no
 * certificates.
 *
 * A connection carries messages in one direction, and its first message is the sender's address. It is opened when
 * there is something to send and closed when idle. The protocol keeps to a few stable neighbours, so a member at rest
 * has four connections for each: at most 60 in a mesh of 16 members, and about 24 in any larger one.
 *
 * The only bytes that travel back are _receipts_: a line of text for each `hello` of a joining member, which says how
 * the seed's own connection to that member is faring. Without them, a member that nobody can reach would take its seeds
 * for dead, and start without their data.
 *
 * The failure detector's messages have connections of their own. TCP delivers in order, so on a shared connection a
 * ping would wait for all the data in front of it, also in the kernel's buffers, where we could not overtake it.
 */

import { randomBytes } from "node:crypto";
import { connect, createSecureContext, type TLSSocket } from "node:tls";

import { type Codec, decode, demand, type NodeId, struct, text, uint, Writer } from "@quorate/kernel";
import { type MeshMessage, meshMessageCodec } from "@quorate/mesh";
import {
  type Address,
  beginFrame,
  connectFault,
  endFrame,
  formatAddress,
  FramedConnection,
  type Incoming,
  isLoopback,
  lengthPrefixed,
  ListenError,
  parseAddress,
  PeerWarnings,
  Port,
  resolver,
  type Turn,
  unmapped,
} from "@quorate/net";

import type { Warning } from "./errors.ts";
import { listedHost, primaryHost, provisionalHost } from "./own-address.ts";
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
  /** Called at most once, when this member has learned that its address is not the provisional one. */
  onMoved(address: NodeId): void;
  onWarning(warning: Warning): void;
}

/**
 * The version of the mesh's messages, including those of the Socket.IO adapter. Members whose versions differ by one
 * work together, as they must during a rolling deployment. So never change a message, and add one in two steps: version
 * N understands it, and only N + 1 sends it (mesh-R30).
 */
const VERSION = 6;
/** The first message of a connection. Its layout must stay the same in all versions. */
export const introductionCodec: Codec<Introduction> = struct<Introduction>({ version: uint, address: text });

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
/**
 * Messages to a member are dropped while more than this many bytes are unsent. The protocols repair that (K3). A larger
 * burst thus waits once, in the buffer of recent messages, and not in a queue for each member.
 */
const UNSENT_BYTES = 32 << 20;
/**
 * After this many receipts in a row, a seed has had enough time to connect back to a joining member. A seed that has
 * sent fewer may merely have frozen, so its silence does not show that the member is unreachable.
 */
const RECEIPTS = 5;
/** A seed replaces its older connections to a joining member at that member's third `hello`. */
const REDIAL_HELLOS = 3;

interface Introduction {
  readonly version: number;
  readonly address: string;
}

interface Link {
  readonly socket: TLSSocket;
  /**
   * Messages waiting to be written: those from this turn of the event loop, or all of them until the TLS handshake or
   * the previous write has finished.
   */
  readonly out: Writer;
  readonly dialledAt: number;
  isOpen: boolean;
  /** How often receipts have arrived on this connection, and the text of the last one. */
  receipts: number;
  receipt: string;
}

export class Transport {
  /** Where others reach this member. Set by {@link listen}. */
  address: NodeId = "";
  /** Tests change this to stand for another release. */
  version: number = VERSION;
  /** Whether {@link address} may still change. It is final before any other member lists this one. */
  private isProvisional = false;
  /** The text of the next receipt for each member that has joined through this one and is still connected. */
  private readonly receipts = new Map<NodeId, string>();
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

  constructor(accepted: readonly Key[], turn: Turn, events: TransportEvents) {
    // Bun 1.5 and Deno 2.9 ignore `pskCallback`, so every member would stay alone.
    if ("bun" in process.versions || "deno" in process.versions) {
      throw new TypeError("quorate/mesh needs Node: Bun and Deno have no TLS with pre-shared keys");
    }
    this.key = accepted[0]!;
    this.turn = turn;
    this.events = events;
    this.warnings = new PeerWarnings((address, reason) => this.warn(address, reason));
    this.port = new Port({
      tls: {
        ...TLS,
        // An unknown identity gets a random key. The handshake then fails with an error that both sides recognize as
        // a wrong secret.
        pskCallback: (_socket, identity) => accepted.find((key) => key.identity === identity)?.psk ?? randomBytes(32),
      },
      warnings: this.warnings,
      onConnection: (incoming) => this.accept(incoming),
    });
  }

  /** @throws ListenError */
  async listen(listen: Address, advertise: Address | undefined): Promise<void> {
    const { host, port } = await this.port.listen(listen).catch((error: unknown) => {
      // `::` stands for all interfaces, also on a machine that has no IPv6.
      if (listen.host !== "::" || (error instanceof ListenError && error.inUse)) throw error;
      return this.port.listen({ ...listen, host: "0.0.0.0" });
    });
    this.isProvisional = advertise === undefined;
    this.address = formatAddress({ host: advertise?.host ?? provisionalHost(host), port: advertise?.port || port });
  }

  /** Takes the address of this machine that the resolved seeds list, unless the member's address is final. */
  learnFromSeeds(seeds: readonly string[]): void {
    const host = this.isProvisional ? listedHost(seeds) : undefined;
    if (host !== undefined) this.learn(host);
  }

  /**
   * Returns why a seed cannot connect back to this member, if it has sent enough receipts to show that it is running.
   */
  connectBackFault(seed: NodeId): string | undefined {
    const link = this.dataLinks.get(seed);
    return link !== undefined && link.receipts >= RECEIPTS ? link.receipt : undefined;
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

  /**
   * Fixes this member's address, given a `host` at which others reach it. A loopback address would be of no use to
   * other machines.
   */
  private learn(host: string): void {
    if (!this.isProvisional || host === "" || isLoopback(host)) return;
    this.isProvisional = false;
    const address = formatAddress({ host: primaryHost(host), port: parseAddress(this.address)!.port });
    if (address === this.address) return;
    this.address = address;
    // Drop the unsent messages, because they may name the provisional address.
    for (const { out } of [...this.dataLinks.values(), ...this.urgentLinks.values()]) out.length = 0;
    this.events.onMoved(address);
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
    const link: Link = {
      socket,
      out: new Writer(),
      dialledAt: performance.now(),
      isOpen: false,
      receipts: 0,
      receipt: "",
    };
    links.set(to, link);
    let isIdle = false;
    socket.setNoDelay().on("data", (lines: Buffer) => {
      link.receipts++;
      link.receipt = lines.toString().trim().split("\n").at(-1)!;
    });
    socket.once("secureConnect", () => {
      endLimit();
      attempt.confirm(socket.remoteAddress);
      this.learn(unmapped(socket.localAddress));
      const queued = link.out.detach();
      frame(link.out, introductionCodec, { version: this.version, address: this.address });
      link.out.raw(queued);
      link.isOpen = true;
      socket.setTimeout(IDLE_MS);
      flush(link);
    });
    socket.once("timeout", () => {
      isIdle = socket.writableLength === 0;
      socket.destroy();
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      const { code = "" } = error;
      if (this.receipts.has(to))
        this.receipts.set(to, WRONG_KEY.test(code) ? "the seed's first secret was refused" : connectFault(error));
      if (code === "ECONNREFUSED") this.events.onRefused(to);
      if (WRONG_KEY.test(code)) this.warnings.warn(to, code);
    });
    socket.once("close", () => {
      endLimit();
      if (!link.isOpen) attempt.fail();
      if (links.get(to) !== link) return;
      links.delete(to);
      if (!isIdle) this.events.onUnreachable(to);
    });
    return link;
  }

  private accept(incoming: Incoming): void {
    let from: NodeId | undefined;
    let hellos = 0;
    const acceptedAt = performance.now();
    const connection = new FramedConnection(incoming, {
      decode: lengthPrefixed,
      frameBytes: FRAME_BYTES,
      frameMs: 300_000,
      warnings: this.warnings,
      onFrame: (body, done) => {
        if (from === undefined) from = this.introduce(incoming, body);
        else {
          // Copy the bytes, because the protocol keeps parts of the message and they must not change (K12).
          const message = decode(meshMessageCodec, new Uint8Array(body));
          if (message.type === "hello") {
            connection.send(this.receiptFor(from));
            if (++hellos === REDIAL_HELLOS) this.dropLinks(from, acceptedAt);
          }
          this.events.onMessage(from, message);
        }
        done();
      },
      onClose: () => this.receipts.delete(from ?? ""),
    });
    incoming.onDrain = () => connection.destroy();
  }

  /** Handles the first message of a connection, and returns the sender's address. */
  private introduce({ socket }: Incoming, body: Uint8Array): NodeId {
    const { version, address } = decode(introductionCodec, body);
    demand(
      Math.abs(version - this.version) <= 1,
      `it has version ${version} of the mesh's protocol, and this member ${this.version}: upgrade one release at a time`,
    );
    this.learn(unmapped(socket.localAddress));
    // Once another member has connected, our address is final, because that member will pass it on to others. This also
    // holds after a connection over loopback, which `learn` ignores: the provisional address then becomes the final
    // one.
    if (address !== this.address) this.isProvisional = false;
    return address;
  }

  /**
   * Closes the connections to an address that were dialled before a time. They may lead to a machine that has rebooted,
   * and TCP can take longer to notice that than a join waits.
   */
  private dropLinks(to: NodeId, before: number): void {
    for (const links of [this.dataLinks, this.urgentLinks]) {
      const link = links.get(to);
      if (link === undefined || link.dialledAt >= before) continue;
      links.delete(to);
      link.socket.destroy();
    }
  }

  private receiptFor(from: NodeId): Uint8Array {
    let receipt = this.receipts.get(from) ?? "no answer";
    if (from === this.address) receipt = "the seed has that address itself";
    else if (this.dataLinks.get(from)?.isOpen === true) receipt = "that address leads to another member";
    this.receipts.set(from, receipt);
    return Buffer.from(`${receipt}\n`);
  }

  private warn(address: string, reason: string): void {
    // An early close deserves no warning, because health checks and stopping members do that all the time.
    if (reason.startsWith("it closed the connection")) return;
    if (!WRONG_KEY.test(reason))
      return this.events.onWarning({
        reason: "unreachable",
        message: `a connection from ${address} failed: ${reason}`,
      });
    const message = `${address} has a different secret or cluster: each member must accept the first secret and the first cluster name of every other. If it belongs to another application, give each one its own ports`;
    this.events.onWarning({ reason: "wrongSecret", address, message });
  }
}

function frame<M>(out: Writer, codec: Codec<M>, message: M): void {
  const start = beginFrame(out);
  codec.write(out, message);
  endFrame(out, start);
}

/** Writes the waiting messages. While the link is busy they stay in one buffer, which takes less memory than many. */
function flush(link: Link): void {
  const { socket, out } = link;
  if (out.length === 0 || !socket.writable || socket.writableLength > 0) return;
  socket.write(out.detach(new Uint8Array(256)), () => flush(link));
}
