/**
 * Registers the methods of etcd's services. Clients can require a leader (metadata `hasleader:
 * true`). Then calls fail while this member has no leader, and streams end after some time without
 * one, so that clients try another member. While this member has a fault,
 * all calls fail. Calls wait until the member has caught up after its start. Malformed requests are rejected here, too.
 */

import { type Clock } from "@quorate/service";
import {
  type CallHandler,
  type GrpcServer,
  type ServerCall,
  Status,
  type UnaryHandler,
} from "@quorate/grpc";
import { MalformedInput } from "@quorate/kernel";

import type { EarlyCalls } from "./early-calls.ts";

/** Passes calls to the handlers of their methods. */
export type Router = Pick<GrpcServer, "unary" | "stream">;

/** A handler of a stream that the server can end. */
export interface StreamHandler extends CallHandler {
  /** Ends the stream with `unavailable`. */
  end(message: string): void;
}

/** etcd's message while there is no leader. */
const NO_LEADER = "etcdserver: no leader";
const STOPPED = "etcdserver: server stopped";
/** Number of ticks without a leader after which streams end, as in etcd. */
const PATIENCE = 3;

const refused: StreamHandler = { onMessage: () => {}, onEnd: () => {}, end: () => {} };

export class LeaderGate {
  private readonly server: Router;
  private readonly hasLeader: () => boolean;
  private readonly early: EarlyCalls;
  /** Why no call is served; "" if they are. */
  private fault = "";
  /** Open streams; ended ones stay until the next tick. */
  private readonly streams = new Map<ServerCall, Pick<StreamHandler, "end">>();
  private readonly stopWatching: () => void;
  private leaderless = 0;
  private isDraining = false;

  /** @param tickMs - A third of the time after which streams without a leader end. */
  constructor(
    server: Router,
    early: EarlyCalls,
    hasLeader: () => boolean,
    tickMs: number,
    clock: Clock,
  ) {
    this.early = early;
    this.server = server;
    this.hasLeader = hasLeader;
    this.stopWatching = clock.every(tickMs, () => this.tick());
  }

  unary(path: string, handler: UnaryHandler): void {
    const serve: UnaryHandler = (call, message) => {
      if (this.refuses(call)) return;
      if (this.early.mustWait) return this.serveLater(call, message, serve);
      try {
        handler(call, message);
      } catch (error) {
        rejectMalformed(call, error);
      }
    };
    this.server.unary(path, serve);
  }

  /** Registers a call that may wait without a limit, such as for a lock. It ends when streams do. */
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

  stream(path: string, open: (call: ServerCall) => StreamHandler): void {
    const serve = (call: ServerCall): CallHandler => {
      if (this.isDraining) call.finish(Status.unavailable, STOPPED);
      if (this.isDraining || this.refuses(call)) return refused;
      if (this.early.mustWait) return this.openLater(call, serve);
      const handler = open(call);
      this.streams.set(call, handler);
      return handler;
    };
    this.server.stream(path, serve);
  }

  /** Ends all streams and rejects all calls, until `fault` is "" again. */
  onFault(fault: string): void {
    this.fault = fault && `etcdserver: this member serves no client: ${fault}`;
    if (fault !== "") this.endStreams(this.fault);
  }

  /** Ends all streams and rejects new ones, since they would outlast a planned stop. Other calls are still served. */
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

  /** Keeps the first requests of a stream until the member has caught up. Flow control limits their size. */
  private openLater(call: ServerCall, open: (call: ServerCall) => CallHandler): CallHandler {
    const messages: Buffer[] = [];
    let hasEnded = false;
    let handler: CallHandler | undefined;
    call.hold();
    this.early.hold(call, 0, () => {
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

  private endStreams(message: string): void {
    for (const [call, handler] of this.streams) if (!call.done) handler.end(message);
    this.streams.clear();
  }

  private refuses(call: ServerCall): boolean {
    if (this.fault === "" && (this.hasLeader() || !wantsLeader(call))) return false;
    call.finish(Status.unavailable, this.fault || NO_LEADER);
    return true;
  }

  private tick(): void {
    this.leaderless = this.hasLeader() ? 0 : this.leaderless + 1;
    for (const [call, handler] of this.streams) {
      if (!call.done && (this.leaderless < PATIENCE || !wantsLeader(call))) continue;
      this.streams.delete(call);
      if (!call.done) handler.end(NO_LEADER);
    }
  }
}

/** Ends a call if its request could not be decoded, and throws any other error again. */
function rejectMalformed(call: ServerCall, error: unknown): void {
  if (!(error instanceof MalformedInput)) throw error;
  call.finish(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
}

function wantsLeader(call: ServerCall): boolean {
  return call.metadata("hasleader") === "true";
}
