/**
 * Opens and accepts the TLS connections between the nodes of a chain, and runs the handshake on them.
 *
 * TLS never rejects a certificate here, so that no certificate authority can lock a validator out. A node without a
 * certificate creates a self-signed one. Whether a certificate is trusted only matters for followers, and the caller
 * decides that.
 */

import { randomUUID } from "node:crypto";
import { isIP } from "node:net";
import { connect, createServer, type SecureContextOptions, type Server, type TLSSocket } from "node:tls";

import type { Signer } from "@quorate/blockchain";
import { decode, demand, encode, type NodeId, Reader, uint } from "@quorate/kernel";
import {
  type Address,
  connectFault,
  formatAddress,
  type Incoming,
  isLoopback,
  networkOf,
  parseAddress,
  type PeerWarnings,
  Port,
  type PortTls,
  RenewableTls,
  resolver,
  unmapped,
} from "@quorate/net";

import { Budget } from "./budget.ts";
import { Connection } from "./connection.ts";
import {
  ANSWER,
  HANDSHAKE_BYTES,
  HELLO,
  type Hello,
  isProven,
  prove,
  type Refusal,
  REFUSALS,
  WIRE_VERSION,
} from "./handshake.ts";
import { isHostAndPort, type ListedPeer } from "./listed-peer.ts";

/** A connection whose handshake has succeeded. */
export interface Link {
  readonly connection: Connection;
  /** The `host:port` that was dialled, or under which the other node has introduced itself. */
  readonly address: NodeId;
  /** The IP address or IPv6 network of the other end. */
  readonly origin: string;
  /** The validator key that the other node has proved, if any. */
  readonly key: string | undefined;
  readonly isDialled: boolean;
  /** Until when the other node meets this node's rules for clients' certificates, in Unix milliseconds. */
  readonly certifiedUntilMs: number;
}

export type Credentials = Pick<Link, "key" | "isDialled" | "certifiedUntilMs">;

export interface PeerPortOptions {
  /** The genesis block's hash. Nodes with a different one are refused. */
  readonly chain: string;
  /** Proves this node's validator key. */
  readonly signer: Signer | undefined;
  /** The TLS settings of the node's ports for clients. */
  readonly tls: PortTls | undefined;
  readonly warnings: PeerWarnings;
  /** Decides whether the node at the other end may stay. */
  readonly refusalOf: (link: Credentials) => Refusal | undefined;
  /** Takes over a connection, in either direction. It must give the connection a new receiver, or destroy it. */
  readonly onLink: (link: Link) => void;
  /** Called when this node's certificates or revocation lists have changed. */
  readonly onRenewed: () => void;
}

const HANDSHAKE_MS = 10_000;
/** The first release had no version in its hello. It cannot read ours, and closes the connection without a refusal. */
const UNANSWERED =
  "it closed the connection without an answer, as a release with an earlier protocol between nodes does: if it runs one, upgrade all nodes of the chain together";
/** For some chains, the first release misreads our hello as one for another chain. */
const MISREAD =
  "A release with an earlier protocol between nodes can give this answer too: if it runs one, upgrade all nodes of the chain together";
/** Accepting a connection is charged as this much work, which covers TLS. That allows about 20 handshakes a second. */
const ACCEPT_MS = 3;
const HANDSHAKES = { share: 0.1, bytesPerSecond: 1 << 20 };
/**
 * The most connections from one IP address. It exceeds the number of followers that a node keeps, so that a new
 * connection from their machine still finds room.
 */
const CONNECTIONS_PER_ADDRESS = 1024;
/** The expiry date of the self-signed certificate, which nobody checks. */
const NEVER = new Date("9999-01-01");

export class PeerPort {
  /** The `host:port` that this node tells the nodes that it dials. */
  self: NodeId = "";
  private readonly options: PeerPortOptions;
  private readonly run = randomUUID();
  private readonly tls: RenewableTls;
  private readonly port: Port;
  private readonly server: Server;
  private readonly stopRenewing: () => void;
  /** The accepted connections, by the remote `host:port`, which is all that a TLS socket shares with its TCP socket. */
  private readonly accepted = new Map<string, Incoming>();
  private readonly dialled = new Set<TLSSocket>();
  /**
   * The handshakes that this node begins have their own budget, so that a flood of connections cannot keep it from its
   * peers.
   */
  private readonly budgets = { dialled: new Budget(HANDSHAKES), accepted: new Budget(HANDSHAKES) };

  constructor(options: PeerPortOptions) {
    const { tls = {}, warnings } = options;
    this.options = options;
    this.tls = tls instanceof RenewableTls ? tls : new RenewableTls(tls);
    this.port = new Port({
      onConnection: (incoming) => this.onConnection(incoming),
      limits: { handshakeMs: HANDSHAKE_MS, connectionsPerAddress: CONNECTIONS_PER_ADDRESS },
      warnings,
    });
    const secure = { ...this.context, requestCert: true, rejectUnauthorized: false };
    this.server = createServer(secure, (socket) => this.onSecure(socket));
    this.server.on("tlsClientError", (_error, socket) => socket.destroy());
    this.stopRenewing = this.tls.onRenewed(() => {
      this.server.setSecureContext(this.context);
      options.onRenewed();
    });
  }

  /**
   * Call this before {@link dial}, because it also creates the self-signed certificate if one is needed. @throws
   * ListenError
   */
  async listen(address: Address): Promise<Address> {
    if (this.options.tls === undefined) {
      const { selfSigned } = await import("@quorate/net/x509");
      this.tls.renew(selfSigned("Quorate", [], NEVER));
    }
    return this.port.listen(address);
  }

  /** Connects to a node. Resolves to "" once `onLink` has the connection, or else to the reason for the failure. */
  dial({ address, key }: ListedPeer): Promise<string> {
    const { host, port } = parseAddress(address)!;
    const attempt = resolver.attempt({ host, port });
    const socket = connect({
      ...this.context,
      ...attempt.options,
      ...(isIP(host) === 0 && { servername: host }),
      host,
      port,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    socket.setNoDelay(true);
    this.dialled.add(socket);
    return new Promise((resolve) => {
      const cancel = attempt.limit(HANDSHAKE_MS, (slow) => socket.destroy(slow ?? new Error("no answer")));
      let reason = "it closed the connection";
      const onWelcome = (): void => {
        cancel();
        resolve("");
      };
      socket.on("error", (error: Error) => (reason = connectFault(error)));
      socket.once("secureConnect", () => {
        reason = UNANSWERED;
        this.greet(socket, { address, key }, onWelcome);
      });
      socket.once("close", () => {
        this.dialled.delete(socket);
        cancel();
        attempt.fail();
        resolve(reason);
      });
    });
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    this.stopRenewing();
    for (const socket of this.dialled) socket.destroy();
    await this.port.close();
  }

  private get context(): SecureContextOptions {
    const { cert, key, ca } = this.tls.options;
    return { cert, key, ca, minVersion: "TLSv1.3" };
  }

  private greet(socket: TLSSocket, { address, key }: ListedPeer, onWelcome: () => void): void {
    const { chain, signer, onLink } = this.options;
    const expected = key ?? "";
    const origin = networkOf(socket.remoteAddress);
    const connection: Connection = new Connection(socket, origin, {
      messageBytes: HANDSHAKE_BYTES,
      budget: this.budgets.dialled,
      onMessage: (message) => {
        const answer = decode(ANSWER, message);
        if (answer.type === "chain") throw new Error(`${REFUSALS.chain}. ${MISREAD}`);
        if (answer.type !== "welcome") throw new Error(REFUSALS[answer.type]);
        const claim = { chain, expected, side: "accepts" } as const;
        if (key !== undefined && !isProven(socket, claim, key, answer.signature)) throw new Error(REFUSALS.proof);
        const certifiedUntilMs = this.certifiedUntilMs(socket);
        const link = { connection, address, origin, key, isDialled: true, certifiedUntilMs };
        if (this.options.refusalOf(link) === "certificate") {
          throw new Error("this node runs with --client-cert-auth, and does not trust its certificate");
        }
        onLink(link);
        onWelcome();
      },
    });
    // Stay anonymous unless the operator has named the key at this address. Other addresses may come from an attacker.
    const own = key === undefined ? undefined : signer;
    const signature = own === undefined ? "" : prove(socket, { chain, expected, side: "dials" }, own);
    const hello = {
      version: WIRE_VERSION,
      chain,
      run: this.run,
      address: this.self,
      expected,
      key: own?.address ?? "",
      signature,
    };
    connection.send(encode(HELLO, hello));
  }

  private onConnection(incoming: Incoming): void {
    const { socket } = incoming;
    const [remote, origin] = [remoteOf(socket), networkOf(socket.remoteAddress)];
    const budget = this.budgets.accepted;
    const begin = (): boolean => {
      budget.charge(ACCEPT_MS);
      if (!socket.destroyed) this.server.emit("connection", socket);
      return false;
    };
    this.accepted.set(remote, incoming);
    socket.once("close", () => {
      if (this.accepted.get(remote) === incoming) this.accepted.delete(remote);
      budget.cancel(origin, begin);
    });
    budget.run(origin, begin);
  }

  private onSecure(socket: TLSSocket): void {
    socket.on("error", () => socket.destroy());
    const origin = networkOf(socket.remoteAddress);
    let hasHello = false;
    const connection: Connection = new Connection(socket, origin, {
      messageBytes: HANDSHAKE_BYTES,
      budget: this.budgets.accepted,
      onMessage: (message) => {
        demand(!hasHello, "a node waits for the answer to its hello");
        hasHello = true;
        // Read the version alone, because the rest of another version's hello may have any format.
        if (uint.read(new Reader(message)) !== WIRE_VERSION) return this.refuse(connection, "version");
        this.answer(connection, socket, decode(HELLO, message)).catch(() => socket.destroy());
      },
    });
  }

  private async answer(connection: Connection, socket: TLSSocket, hello: Hello): Promise<void> {
    const { chain, signer, refusalOf, onLink } = this.options;
    const { expected } = hello;
    const remote = remoteOf(socket);
    const credentials = {
      key: hello.key || undefined,
      isDialled: false,
      certifiedUntilMs: this.certifiedUntilMs(socket),
    };
    const refusal = this.faultOf(socket, hello) ?? refusalOf(credentials);
    if (refusal !== undefined) return this.refuse(connection, refusal);
    const signature = expected === "" ? "" : prove(socket, { chain, expected, side: "accepts" }, signer!);
    const address = await nameOf(hello.address, socket);
    if (socket.destroyed) return;
    this.accepted.get(remote)?.handshakeDone();
    connection.send(encode(ANSWER, { type: "welcome", signature }));
    onLink({ ...credentials, connection, address, origin: networkOf(socket.remoteAddress) });
  }

  private refuse(connection: Connection, refusal: Refusal): void {
    const { socket } = connection;
    this.options.warnings.warn(
      remoteOf(socket),
      `a node was refused, and was told about this one: ${REFUSALS[refusal]}`,
    );
    connection.send(encode(ANSWER, { type: refusal }));
    socket.end();
  }

  private faultOf(socket: TLSSocket, { chain, run, expected, key, signature }: Hello): Refusal | undefined {
    if (chain !== this.options.chain) return "chain";
    if (run === this.run) return "self";
    if (expected === "" && key === "") return undefined;
    if (expected !== this.options.signer?.address) return "key";
    return key === "" || isProven(socket, { chain, expected, side: "dials" }, key, signature) ? undefined : "proof";
  }

  private certifiedUntilMs(socket: TLSSocket): number {
    const { requestCert, rejectUnauthorized } = this.tls.options;
    if (requestCert !== true || rejectUnauthorized === false) return Infinity;
    const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
    return certificate === undefined || this.tls.isRevoked(certificate) ? 0 : Date.parse(certificate.validTo);
  }
}

export function remoteOf({ remoteAddress, remotePort = 0 }: Incoming["socket"]): NodeId {
  return formatAddress({ host: unmapped(remoteAddress), port: remotePort });
}

/**
 * Chooses the name (`host:port`) for a node that has connected. The node claims an address, but that is used only if
 * the connection really comes from the claimed host. Otherwise a node could misbehave under another node's name. If the
 * hosts differ, as behind NAT, the name is the connection's remote address.
 */
async function nameOf(claimed: string, socket: TLSSocket): Promise<NodeId> {
  const [remote, host] = [remoteOf(socket), unmapped(socket.remoteAddress)];
  if (!isHostAndPort(claimed)) return remote;
  const found = await resolver.addressesOf(parseAddress(claimed)!.host).catch(() => []);
  return found.some((each) => each === host || (isLoopback(each) && isLoopback(host))) ? claimed : remote;
}
