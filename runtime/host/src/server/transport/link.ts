/**
 * The outgoing connection to one peer. This node dials it, reconnects when it fails, and sends its messages on it. All
 * messages from one turn of the event loop leave in a single write.
 *
 * A connection first carries only the messages of the two admission processes. It is *open* for the other processes
 * once those have accepted each other. The peer sends little in the other direction: the answer to the hello, receipts
 * for what it has read, its urgent messages (K22), and its admission process's answers.
 *
 * Messages are dropped while there is no connection, or if the peer reads too slowly. Every protocol expects loss, and
 * an unbounded queue would only hide the problem.
 */

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import { type Codec, decode, encode, type NodeId, uint, Writer } from "@quorate/kernel";
import {
  type Address,
  type Attempt,
  beginFrame,
  connectFault,
  endFrame,
  FramedConnection,
  CLOSED_WITHOUT_ANSWER,
  lengthPrefixed,
  type PeerWarnings,
  resolver,
  tlsFault,
  type Turn,
} from "@quorate/net";

import { BLOCKED_MS, Delivery } from "./delivery.ts";
import {
  type Answer,
  answerCodec,
  HANDSHAKE_MS,
  helloCodec,
  type Identity,
  MAGIC,
  NEWEST_VERSION,
  OLDEST_VERSION,
  type Refused,
  REPORT_BYTES,
} from "./handshake.ts";
import { isLogin, loginFrame, type PeerLogin, WRONG_LOGIN } from "./login.ts";
import type { SharedSetting } from "./shared-settings.ts";

export interface LinkOptions {
  readonly peer: NodeId;
  readonly own: Identity;
  readonly settings: () => readonly SharedSetting[];
  readonly login: () => PeerLogin | undefined;
  /** Whether this node and the peer's run with this id have accepted each other. */
  readonly isOpenTo: (run: string) => boolean;
  /** Whether the admission process objects to the node that it has last found at the peer's address. */
  readonly isUnwanted: () => boolean;
  readonly turn: Turn;
  readonly warnings: PeerWarnings;
  /** The addresses at which the peer may be, which are tried in turn. The port is 0 while it is unknown. */
  readonly addressesOf: () => readonly Address[];
  /** Opens a connection with the options of `attempt`. Calls `connected` when bytes can be sent. */
  readonly dial: (address: Address, attempt: Attempt, connected: () => void) => Socket;
  /**
   * An extra check after a successful TLS handshake. Returns the reason why the connection must not be used, or
   * undefined.
   */
  readonly faultOf: (socket: Socket) => string | undefined;
  /** Called when the handshake has succeeded. */
  readonly onConnected: () => void;
  /** Called when the link has become open. */
  readonly onUp: () => void;
  /** Called when the peer has received part of a backlog of data, which shows that the link is slow but alive. */
  readonly onArriving: () => void;
  /**
   * Handles a message from the peer's run with this id.
   * @throws MalformedInput
   */
  readonly onMessage: (run: string, body: Uint8Array) => void;
  /**
   * Called when the connection was lost or could not be made. `refused` means that no process listens at the address.
   */
  readonly onDown: (refused: boolean) => void;
  /** Called when the node at the peer's address has rejected this node. */
  readonly onRefused: (answer: Refused) => void;
  /** Called when the link is down for a reason that should be logged. It is called again for each failed attempt. */
  readonly onFault: (fault: string) => void;
}

/**
 * After the handshake, the first byte of each frame from the peer says whether it is a message or a receipt. The peer
 * sends a receipt at least once a second, with the number of bytes that it has read from this connection.
 */
export const RECEIPT = 0;
export const URGENT = 1;

const BLOCKED = `it answers, but has received none of the waiting data for ${BLOCKED_MS / 1000} s, so large packets may be lost on the way: check the MTU of both hosts`;

/**
 * While the link is connecting, messages are buffered up to this many bytes, for about a second. Further messages are
 * dropped.
 */
const WAITING_BYTES = 256 << 10;
/** Messages to a slow peer are dropped while more than this many bytes are unsent. */
const UNSENT_BYTES = 64 << 20;
/** Maximum size of a buffer that is kept for reuse. */
const SPARE_BYTES = 4 << 20;
/** Maximum number of send buffers that are kept for reuse. */
const SPARES = 2;
const FIRST_RETRY_MS = 10;
const LAST_RETRY_MS = 1000;
/**
 * The longest pause while nobody answers at the peer's address, as in etcd. A peer that has lost its disk must hear
 * from its cluster soon after its start, or it may found another one (admission-A1).
 */
const ABSENT_RETRY_MS = 100;
/**
 * How often a connection to a foreign node or an outdated copy is made anew. The next one may reach the member, because
 * DNS has changed or because it goes to the member's other address.
 */
const UNWANTED_MS = 2000;
/** The connection is closed if the peer has sent no receipt for this long. */
const SILENT_MS = 5000;
/**
 * A warning is logged once the peer has closed this many connections in a row without answering the handshake. A single
 * such connection is normal, because it happens whenever the peer is stopping.
 */
const SILENT_ENDS = 4;

/**
 * An ordinary error, such as a refused connection, is logged only once the link has been down for this long. A peer's
 * restart takes less time, and so causes no warning.
 */
const QUIET_MS = 3000;

export class Link {
  /** Counters for the node's metrics. */
  sentMessages = 0;
  sentBytes = 0;
  droppedMessages = 0;
  /** The last dialled address. */
  address: Address = { host: "", port: 0 };
  /** The peer's last answer to a hello. It is cleared when the peer appears to have stopped. */
  answer: Answer | undefined;

  private readonly options: LinkOptions;
  private readonly out = new Writer();
  /** Send buffers that can be reused. Allocating a new one in every turn costs more than copying. */
  private readonly spares: Uint8Array[] = [];
  private socket: Socket | undefined;
  /** The run that has welcomed this node on the present connection. It is undefined until then. */
  private run: string | undefined;
  /** Whether the link is open, so that all processes' messages can be sent. */
  private ready = false;
  /** How many connections have ended without being open. It selects the address for the next one. */
  private failures = 0;
  private unopened: NodeJS.Timeout | undefined;
  private closed = false;
  private flushDue = false;
  private retryMs = FIRST_RETRY_MS;
  private retry: NodeJS.Timeout | undefined;
  private silentEnds = 0;
  /** Whether a node has rejected the present attempt, or its TLS has failed. Trying again soon would not help. */
  private wasRejected = false;
  /** Why the last connection or attempt failed. */
  private lastError = "not connected yet";
  /** When the link went down, or first tried to connect, by `performance.now`. */
  private downSince: number | undefined;
  /**
   * Whether {@link lastError} already describes the current socket's failure. Only the first cause is kept, because
   * later ones follow from it.
   */
  private isExplained = false;
  /** When the peer last sent a receipt. */
  private reportedAt = 0;
  private delivery = new Delivery();
  /** Tells the resolver that the present connection has reached the member. */
  private confirm = (): void => {};
  private readonly flush = (): void => this.onTurnEnd();

  constructor(options: LinkOptions) {
    this.options = options;
  }

  get isUp(): boolean {
    return this.ready;
  }

  /** The address that the next connection would go to. */
  get nextAddress(): Address {
    const addresses = this.options.addressesOf();
    return addresses[this.failures % addresses.length]!;
  }

  /** Why the link is down, for operators; undefined while it is up. */
  get problem(): string | undefined {
    if (this.ready) return undefined;
    const staleness = resolver.staleness(this.address.host);
    return staleness === undefined ? this.lastError : `${this.lastError}; ${staleness}`;
  }

  send<M>(group: number, codec: Codec<M>, message: M): void {
    const { out } = this;
    const waiting = this.ready ? (this.socket?.writableLength ?? 0) : out.length;
    if (this.closed || waiting > (this.ready ? UNSENT_BYTES : WAITING_BYTES)) {
      this.droppedMessages++;
      return;
    }
    const start = beginFrame(out);
    uint.write(out, group);
    codec.write(out, message);
    endFrame(out, start);
    this.sentMessages++;
    if (this.flushDue || !this.ready) return;
    this.flushDue = true;
    this.options.turn.atEnd(this.flush);
  }

  /** Sends a whole frame at once, even if the link is not open. The frame is dropped if there is no connection. */
  sendFrame(frame: Uint8Array): void {
    const { socket } = this;
    if (this.run === undefined || socket === undefined || socket.writableLength > UNSENT_BYTES) return;
    if (!this.hasFallenSilent()) this.write(frame);
  }

  /** Opens or closes the link for the processes' messages, as `isOpenTo` now says. */
  applyGate(): void {
    if (this.run === undefined || this.closed || this.options.isOpenTo(this.run) === this.ready) return;
    if (this.ready) {
      this.explain("one of the two nodes no longer accepts the other");
      this.socket?.destroy();
      return;
    }
    clearInterval(this.unopened);
    this.confirm();
    this.downSince = undefined;
    this.retryMs = FIRST_RETRY_MS;
    this.ready = true;
    this.options.onUp();
    this.onTurnEnd();
  }

  /**
   * Counts an urgent message in this link's metrics. Urgent messages travel on the connection that the peer opened, so
   * the link does not see them itself.
   */
  count(bytes: number, isSent: boolean): void {
    if (isSent) {
      this.sentMessages++;
      this.sentBytes += bytes;
    } else this.droppedMessages++;
  }

  open(): void {
    if (this.closed || this.socket !== undefined) return;
    this.retry = undefined;
    this.isExplained = false;
    this.wasRejected = false;
    this.downSince ??= performance.now();
    this.address = this.nextAddress;
    if (this.address.port !== 0) return this.connect(resolver.attempt(this.address));
    this.lastError = "its port is not known yet";
    // Keep the queued messages while the peer's port is unknown. In a new cluster they are the first election's
    // messages, and dropping them would delay that election.
    this.retry = setTimeout(() => this.open(), LAST_RETRY_MS);
  }

  /** Connects now instead of after the retry delay, since the address may have changed. */
  retryNow(): void {
    if (this.retry === undefined) return;
    clearTimeout(this.retry);
    this.retryMs = FIRST_RETRY_MS;
    this.open();
  }

  /** Closes the current connection after `ms`, if it is still open then, which makes the link reconnect. */
  reconnectAfter(ms: number): void {
    const { socket } = this;
    setTimeout(() => socket?.destroy(), ms).unref();
  }

  /**
   * Closes the connection if it must not be used, for example because its certificate was revoked. Returns whether it
   * may be used.
   */
  check(): boolean {
    const fault = this.socket && this.options.faultOf(this.socket);
    if (fault === undefined) return true;
    this.wasRejected = true;
    this.explain(fault, true);
    this.socket?.destroy();
    return false;
  }

  close(): void {
    this.closed = true;
    clearTimeout(this.retry);
    clearInterval(this.unopened);
    if (this.ready) this.onTurnEnd();
    this.socket?.end();
    this.socket?.destroySoon();
  }

  /** Keeps a buffer for reuse, once the socket has finished writing it. */
  private recycle({ buffer }: Uint8Array): void {
    if (buffer.byteLength > SPARE_BYTES || this.spares.length >= SPARES) return;
    this.spares.push(new Uint8Array(buffer));
  }

  private connect(attempt: Attempt): void {
    let refused = false;
    let isGreeted = false;
    const socket = this.options.dial(this.address, attempt, () => {
      if (!this.check()) return;
      isGreeted = true;
      this.sendHello(socket);
    });
    this.socket = socket;
    socket.setNoDelay(true);
    const endLimit = attempt.limit(HANDSHAKE_MS, (slowLookup) => {
      const silence = socket.connecting
        ? `no answer within ${HANDSHAKE_MS} ms: its host is down, or a firewall drops the packets`
        : `it accepts the connection, but does not answer within ${HANDSHAKE_MS} ms`;
      this.explain(slowLookup?.message ?? silence);
      socket.destroy();
    });
    const connection = this.read(socket, () => {
      endLimit();
      // An address is worth remembering only if the member is really there.
      this.confirm = () => attempt.confirm(socket.remoteAddress);
      this.options.onConnected();
      this.applyGate();
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      refused = error.code === "ECONNREFUSED";
      const isTls = tlsFault(error) !== undefined;
      this.wasRejected ||= isTls;
      // If the peer resets the connection instead of answering the handshake, do not record the reset as the cause. The
      // `close` handler below has a better explanation for that case.
      if (isTls || !isGreeted || this.run !== undefined) this.explain(connectFault(error), isTls);
      connection.destroy();
    });
    socket.on("close", () => {
      endLimit();
      if (!this.ready) attempt.fail();
      const isUnanswered = isGreeted && this.run === undefined && !this.isExplained;
      this.silentEnds = isUnanswered ? this.silentEnds + 1 : 0;
      if (this.silentEnds < SILENT_ENDS) this.explain("it closed the connection");
      else this.explain(CLOSED_WITHOUT_ANSWER[socket instanceof TLSSocket ? "tls" : "plain"], true);
      this.onClose(socket, refused);
    });
  }

  /** Handles the frames that arrive on a socket. Calls `onWelcome` when the handshake has succeeded. */
  private read(socket: Socket, onWelcome: () => void): FramedConnection<Uint8Array> {
    const incoming = { socket, from: this.options.peer, handshakeDone: () => {} };
    let awaitedLogin = this.options.login();
    return new FramedConnection(incoming, {
      decode: lengthPrefixed,
      frameBytes: REPORT_BYTES,
      // Reading must not pause while this link's own data waits in the socket.
      unsentBytes: Infinity,
      warnings: this.options.warnings,
      onFrame: (body, done) => {
        // More frames may arrive after this node has rejected the peer's answer and destroyed the socket.
        if (socket.destroyed) return;
        if (awaitedLogin !== undefined) {
          if (!isLogin(awaitedLogin, socket, "acceptor", body)) {
            this.wasRejected = true;
            this.explain(WRONG_LOGIN, true);
            socket.destroy();
          }
          awaitedLogin = undefined;
        } else if (this.run === undefined) {
          if (this.onAnswer(socket, decode(answerCodec, body))) onWelcome();
        } else if (body[0] === URGENT) this.options.onMessage(this.run, body.subarray(1));
        else this.onReceipt(decode(uint, body.subarray(1)));
        done();
      },
    });
  }

  private sendHello(socket: Socket): void {
    const { own, peer } = this.options;
    const login = this.options.login();
    if (login !== undefined) socket.write(loginFrame(login, socket, "dialler"));
    const writer = new Writer();
    const start = beginFrame(writer);
    const hello = encode(helloCodec, {
      magic: MAGIC,
      oldest: OLDEST_VERSION,
      newest: NEWEST_VERSION,
      identity: own,
      to: peer,
      settings: this.options.settings(),
    });
    writer.raw(hello);
    endFrame(writer, start);
    socket.write(writer.finish());
  }

  /** Returns whether the answer is a welcome. */
  private onAnswer(socket: Socket, answer: Answer): boolean {
    if (this.closed) return false;
    this.answer = answer;
    if (answer.type === "refused") {
      this.retryMs = LAST_RETRY_MS;
      this.wasRejected = true;
      if (answer.reason !== "wrongNode") this.explain(`it rejects this node: ${answer.text}`);
      else this.explain(`another node answers at ${socket.remoteAddress ?? "its address"}: ${answer.text}`, true);
      this.options.onRefused(answer);
      socket.destroy();
      return false;
    }
    this.run = answer.identity.run;
    this.lastError = "it answers, but the two nodes have not accepted each other's disks";
    this.delivery = new Delivery();
    this.reportedAt = performance.now();
    this.unopened = setInterval(() => {
      // The admission process cannot object to a node that has dialled itself, because it never hears from that node.
      if (answer.identity.node === this.options.peer && !this.options.isUnwanted()) return;
      // The admission process says why, so nothing is logged here.
      this.isExplained = true;
      this.retryMs = FIRST_RETRY_MS;
      this.out.length = 0;
      socket.destroy();
    }, UNWANTED_MS);
    return true;
  }

  private onReceipt(readBytes: number): void {
    this.reportedAt = performance.now();
    const state = this.delivery.onReport(readBytes, this.reportedAt);
    if (state === "arriving") this.options.onArriving();
    if (state !== "blocked") return;
    // The peer is reachable but none of our data arrives, so drop the connection. TCP would retransmit the lost packet
    // for 15 minutes, and block all messages behind it.
    this.explain(BLOCKED, true);
    this.socket?.destroy();
  }

  private onTurnEnd(): void {
    this.flushDue = false;
    if (!this.ready || this.out.length === 0) return;
    if (this.hasFallenSilent()) return;
    const bytes = this.out.detach(this.spares.pop());
    this.write(bytes, () => this.recycle(bytes));
  }

  private write(bytes: Uint8Array, onWritten?: () => void): void {
    this.sentBytes += bytes.length;
    this.delivery.onSent(bytes.length);
    this.socket?.write(bytes, onWritten);
  }

  /**
   * Drops the connection if the peer has gone silent, and returns whether it has. Reconnecting is faster than waiting
   * for TCP, whose retransmissions can be two minutes apart.
   */
  private hasFallenSilent(): boolean {
    if (performance.now() - this.reportedAt <= SILENT_MS) return false;
    this.explain(`nothing has arrived from it for ${SILENT_MS} ms`);
    this.socket?.destroy();
    return true;
  }

  /**
   * Records why the current socket has failed.
   * @param isMisconfigured - Whether to log the cause at once, because waiting is unlikely to fix it.
   */
  private explain(cause: string, isMisconfigured = false): void {
    if (this.isExplained) return;
    this.isExplained = true;
    this.lastError = cause;
    this.downSince ??= performance.now();
    const isLasting = performance.now() - this.downSince >= QUIET_MS;
    if (this.closed || !(isMisconfigured || isLasting)) return;
    this.options.onFault(this.problem ?? cause);
  }

  private onClose(socket: Socket, refused: boolean): void {
    if (this.socket !== socket) return;
    const wasUp = this.ready;
    this.socket = undefined;
    this.run = undefined;
    this.ready = false;
    clearInterval(this.unopened);
    if (!wasUp) this.failures++;
    if (wasUp || refused) this.answer = undefined;
    // Keep the queued messages during the first few retries. In a new cluster, the first votes then go out as soon as
    // the peer listens, instead of being resent after a timeout.
    if (wasUp || this.retryMs === LAST_RETRY_MS) this.out.length = 0;
    if (this.closed) return;
    // After losing a connection, redial at once to find out whether the peer is still listening.
    const delay = wasUp ? 0 : Math.min(this.retryMs, this.wasRejected ? Infinity : ABSENT_RETRY_MS);
    if (!wasUp) this.retryMs = Math.min(LAST_RETRY_MS, this.retryMs * 2);
    this.retry = setTimeout(() => this.open(), delay);
    this.options.onDown(refused);
  }
}
