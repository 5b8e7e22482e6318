/**
 * The gate that calls pass before they reach their handlers. etcd's services register their methods here.
 *
 * - A client can require a leader with the metadata `hasleader: true`. Its calls then fail while this member has no
 *   leader, and its streams end after some time without one, so that it tries another member.
 * - While this member's state must not be shown, calls go to the `WaitingRoom`. A fault also ends the open streams.
 * - Requests that cannot be decoded are rejected.
 */

import { type Clock } from "@quorate/service";
import { type CallHandler, type GrpcServer, type ServerCall, Status, type UnaryHandler } from "@quorate/grpc";
import type { Group } from "@quorate/host";
import { MalformedInput } from "@quorate/kernel";

import { cancel, servesNoClient, type WaitingRoom } from "./waiting-room.ts";

/** Passes calls to the handlers of their methods. */
export type Router = Pick<GrpcServer, "unary" | "stream">;

/** A handler of a stream that the server can end. */
export interface StreamHandler extends CallHandler {
  /** Ends the stream with `unavailable`. */
  end(message: string): void;
}

/** A stream that requires a leader ends when this many consecutive checks have found the member cut off, as in etcd. */
export const MAX_CUT_OFF_TICKS = 3;

const NO_LEADER = "etcdserver: no leader";
const MAINTENANCE = "/etcdserverpb.Maintenance/";
const STOPPED = "etcdserver: server stopped";

const refused: StreamHandler = { onMessage: () => {}, onEnd: () => {}, end: () => {} };

export class LeaderGate {
  private readonly server: Router;
  private readonly group: Pick<Group<unknown>, "fault" | "isCutOff">;
  private readonly room: WaitingRoom;
  /** Number of consecutive checks that have found the member cut off. */
  private cutOffTicks = 0;
  /** The open streams and waiting calls. Those that have ended are removed at the next tick. */
  private readonly streams = new Map<ServerCall, Pick<StreamHandler, "end">>();
  private readonly stopWatching: () => void;
  private isDraining = false;

  /**
   * @param tickMs - Interval between checks for a leader. Streams that require a leader end after three ticks without
   *   one.
   */
  constructor(server: Router, group: LeaderGate["group"], room: WaitingRoom, tickMs: number, clock: Clock) {
    this.server = server;
    this.group = group;
    this.room = room;
    this.stopWatching = clock.every(tickMs, () => this.tick());
  }

  unary(path: string, handler: UnaryHandler): void {
    const serve: UnaryHandler = (call, message) => {
      if (this.refuses(call, path)) return;
      if (this.room.mustWait(false)) return this.room.hold(call, false, message.length, () => serve(call, message));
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
      this.streams.set(call, { end: (reason) => cancel(call, Status.unavailable, reason) });
      handler(call, message);
    });
  }

  stream(path: string, open: (call: ServerCall) => StreamHandler): void {
    const serve = (call: ServerCall): CallHandler => {
      if (this.isDraining) call.finish(Status.unavailable, STOPPED);
      if (this.isDraining || this.refuses(call, path)) return refused;
      if (this.room.mustWait(false)) return openLater(call, serve, this.room);
      const handler = open(call);
      this.streams.set(call, handler);
      return handler;
    };
    this.server.stream(path, serve);
  }

  /**
   * Is called when the member's role or leader changes. Without it, checks that happen to fall into separate short
   * elections, as in a rolling restart, would add up to one long outage.
   */
  onRole(): void {
    if (!this.group.isCutOff) this.cutOffTicks = 0;
  }

  /** Ends all streams, because the member has a fault and they would make no progress. */
  onFault(): void {
    this.endStreams(servesNoClient(this.group.fault));
  }

  /**
   * Prepares a graceful shutdown: ends all streams and rejects new ones, since streams never end by themselves. Calls
   * that wait for this member to recover end too. Other calls are still served.
   */
  drain(): void {
    this.isDraining = true;
    this.endStreams(STOPPED);
    this.room.clear(STOPPED);
  }

  close(): void {
    this.stopWatching();
    this.streams.clear();
    this.room.clear(STOPPED);
  }

  private endStreams(message: string): void {
    for (const [call, handler] of this.streams) if (!call.done) handler.end(message);
    this.streams.clear();
  }

  /** Ends a call whose client would rather have an error than wait, and returns whether it did. */
  private refuses(call: ServerCall, path: string): boolean {
    const { fault, isCutOff } = this.group;
    if (fault === "" && !isCutOff) return false;
    // A maintenance call is meant for this very member, and its operator should see the cause.
    if (!wantsLeader(call) && !(fault !== "" && path.startsWith(MAINTENANCE))) return false;
    call.finish(Status.unavailable, fault === "" ? NO_LEADER : servesNoClient(fault));
    return true;
  }

  private tick(): void {
    this.room.release();
    this.room.expire();
    this.cutOffTicks = this.group.isCutOff ? this.cutOffTicks + 1 : 0;
    const isCutOff = this.cutOffTicks >= MAX_CUT_OFF_TICKS;
    for (const [call, handler] of this.streams) {
      if (!call.done && (!isCutOff || !wantsLeader(call))) continue;
      this.streams.delete(call);
      if (!call.done) handler.end(NO_LEADER);
    }
  }
}

/** Whether the client has asked that its call fail if the member has no leader (`WithRequireLeader` in Go). */
function wantsLeader(call: ServerCall): boolean {
  return call.metadata("hasleader") === "true";
}

/**
 * Buffers a stream's first requests until the waiting room lets it proceed, and then opens the stream. Flow control
 * limits how much is buffered.
 */
function openLater(call: ServerCall, open: (call: ServerCall) => CallHandler, room: WaitingRoom): CallHandler {
  const messages: Buffer[] = [];
  let hasEnded = false;
  let handler: CallHandler | undefined;
  call.hold();
  room.hold(call, false, 0, () => {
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
