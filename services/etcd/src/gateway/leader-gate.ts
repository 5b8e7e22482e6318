/**
 * Registers the methods of etcd's services. Clients can require a leader (metadata `hasleader:
 * true`). Then calls fail while this member has no leader, and streams end after some time without
 * one, so that clients try another member. While this member has a fault,
 * all calls fail. Malformed requests are rejected here, too.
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
  /** Why no call is served; "" if they are. */
  private fault = "";
  /** Open streams; ended ones stay until the next tick. */
  private readonly streams = new Map<ServerCall, Pick<StreamHandler, "end">>();
  private readonly stopWatching: () => void;
  private leaderless = 0;
  private isDraining = false;

  /** @param tickMs - A third of the time after which streams without a leader end. */
  constructor(server: Router, hasLeader: () => boolean, tickMs: number, clock: Clock) {
    this.server = server;
    this.hasLeader = hasLeader;
    this.stopWatching = clock.every(tickMs, () => this.tick());
  }

  unary(path: string, handler: UnaryHandler): void {
    this.server.unary(path, (call, message) => {
      if (this.refuses(call)) return;
      try {
        handler(call, message);
      } catch (error) {
        if (!(error instanceof MalformedInput)) throw error;
        call.finish(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
      }
    });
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
    this.server.stream(path, (call) => {
      if (this.isDraining) call.finish(Status.unavailable, STOPPED);
      if (this.isDraining || this.refuses(call)) return refused;
      const handler = open(call);
      this.streams.set(call, handler);
      return handler;
    });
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

function wantsLeader(call: ServerCall): boolean {
  return call.metadata("hasleader") === "true";
}
