/**
 * The gate that calls pass before they reach their handlers. etcd's services register their methods here.
 *
 * - A client can require a leader with the metadata `hasleader: true`. Its calls then fail while this member has no
 *   leader, and its streams end after some time without one, so that it tries another member.
 * - While this member has a fault, it serves no call, and sends gRPC clients to other members: see `Isolation`.
 * - After a start, calls wait until the member has caught up.
 * - Requests that cannot be decoded are rejected.
 */

import { type Clock } from "@quorate/service";
import { type CallHandler, type GrpcServer, type ServerCall, Status, type UnaryHandler } from "@quorate/grpc";
import { MalformedInput } from "@quorate/kernel";

import type { EarlyCalls } from "./early-calls.ts";
import { type Isolation, NO_LEADER, turnAway, wantsLeader } from "./isolation.ts";

/** Passes calls to the handlers of their methods. */
export type Router = Pick<GrpcServer, "unary" | "stream">;

/** A handler of a stream that the server can end. */
export interface StreamHandler extends CallHandler {
  /** Ends the stream with `unavailable`. */
  end(message: string): void;
}

const MAINTENANCE = "/etcdserverpb.Maintenance/";
const STOPPED = "etcdserver: server stopped";

const refused: StreamHandler = { onMessage: () => {}, onEnd: () => {}, end: () => {} };

export class LeaderGate {
  private readonly server: Router;
  private readonly isolation: Isolation;
  private readonly early: EarlyCalls;
  /** The error message with which all calls are rejected while the member has a fault, or "" if it has none. */
  private fault = "";
  /** The open streams and waiting calls. Those that have ended are removed at the next tick. */
  private readonly streams = new Map<ServerCall, Pick<StreamHandler, "end">>();
  private readonly stopWatching: () => void;
  private isDraining = false;

  /**
   * @param tickMs - Interval between checks for a leader. Streams that require a leader end after three ticks without
   *   one.
   */
  constructor(server: Router, early: EarlyCalls, isolation: Isolation, tickMs: number, clock: Clock) {
    this.early = early;
    this.server = server;
    this.isolation = isolation;
    this.stopWatching = clock.every(tickMs, () => this.tick());
  }

  unary(path: string, handler: UnaryHandler): void {
    const serve: UnaryHandler = (call, message) => {
      if (this.refuses(call, path)) return;
      if (this.isolation.isBehindPostponed(call)) return this.isolation.postpone(call, () => serve(call, message));
      if (this.early.mustWait) return this.serveLater(call, message, serve);
      try {
        handler(call, message);
      } catch (error) {
        rejectMalformed(call, error);
      }
    };
    this.server.unary(path, serve);
  }

  /**
   * Registers a unary method whose calls may wait indefinitely, such as for a lock. Such calls are treated like
   * streams: they are ended on shutdown, on a fault, or when a required leader is missing.
   */
  waiting(path: string, handler: UnaryHandler): void {
    this.unary(path, (call, message) => {
      if (this.isDraining) return call.finish(Status.unavailable, STOPPED);
      const end = (reason: string): void => {
        const { onCancel } = call;
        call.finish(Status.unavailable, reason);
        onCancel?.();
      };
      this.streams.set(call, { end });
      handler(call, message);
    });
  }

  /**
   * @param needsQuorum - True if every request on this stream needs a quorum, as a lease renewal does. A member that is cut off
   *   then postpones the stream as it opens, because gRPC does not retry a call once it has the response headers.
   */
  stream(path: string, open: (call: ServerCall) => StreamHandler, needsQuorum = false): void {
    const serve = (call: ServerCall): CallHandler => {
      if (this.isDraining) call.finish(Status.unavailable, STOPPED);
      if (this.isDraining || this.refuses(call, path)) return refused;
      if (needsQuorum ? this.isolation.keepsAway(call) : this.isolation.isBehindPostponed(call)) {
        return openLater(call, serve, (proceed) => this.isolation.postpone(call, proceed));
      }
      if (this.early.mustWait) return openLater(call, serve, (proceed) => this.early.hold(call, 0, proceed));
      const handler = open(call);
      this.streams.set(call, handler);
      return handler;
    };
    this.server.stream(path, serve);
  }

  /**
   * Records a fault of the member. A fault ends all streams and rejects all calls, until this is called again with "".
   */
  onFault(fault: string): void {
    this.fault = fault && `etcdserver: this member serves no client: ${fault}`;
    if (fault !== "") this.endStreams(this.fault);
  }

  /**
   * Prepares a graceful shutdown: ends all streams and rejects new ones, since streams never end by themselves. Other
   * calls are still served.
   */
  drain(): void {
    this.isDraining = true;
    this.endStreams(STOPPED);
  }

  close(): void {
    this.stopWatching();
    this.streams.clear();
  }

  private serveLater(call: ServerCall, message: Buffer, serve: UnaryHandler): void {
    this.early.hold(call, message.length, () => serve(call, message));
  }

  private endStreams(message: string): void {
    for (const [call, handler] of this.streams) if (!call.done) handler.end(message);
    this.streams.clear();
  }

  private refuses(call: ServerCall, path: string): boolean {
    if (this.fault === "" && (this.isolation.hasLeader || !wantsLeader(call))) return false;
    // A maintenance call is meant for this very member, and its operator should see the cause.
    if (path.startsWith(MAINTENANCE)) call.finish(Status.unavailable, this.fault || NO_LEADER);
    else turnAway(call, this.fault || NO_LEADER);
    return true;
  }

  private tick(): void {
    this.isolation.check();
    const { isCutOff } = this.isolation;
    for (const [call, handler] of this.streams) {
      if (!call.done && (!isCutOff || !wantsLeader(call))) continue;
      this.streams.delete(call);
      if (!call.done) handler.end(NO_LEADER);
    }
  }
}

/**
 * Buffers a stream's first requests until `wait` lets it proceed, and then opens the stream. Flow control limits
 * how much is buffered.
 */
function openLater(
  call: ServerCall,
  open: (call: ServerCall) => CallHandler,
  wait: (proceed: () => void) => void,
): CallHandler {
  const messages: Buffer[] = [];
  let hasEnded = false;
  let handler: CallHandler | undefined;
  call.hold();
  wait(() => {
    call.release();
    const opened = open(call);
    try {
      for (const message of messages) if (!call.done) opened.onMessage(message);
      if (hasEnded && !call.done) opened.onEnd();
    } catch (error) {
      const { onCancel } = call;
      rejectMalformed(call, error);
      onCancel?.();
    }
    messages.length = 0;
    handler = opened;
  });
  return {
    onMessage: (message) => (handler ? handler.onMessage(message) : void messages.push(message)),
    onEnd: () => (handler ? handler.onEnd() : void (hasEnded = true)),
  };
}

/** Ends a call if the error means that its request could not be decoded. Any other error is rethrown. */
function rejectMalformed(call: ServerCall, error: unknown): void {
  if (!(error instanceof MalformedInput)) throw error;
  call.finish(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
}
