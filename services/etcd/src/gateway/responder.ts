/**
 * Schedules the responses that take many steps: long reads, and messages that are sent in parts. Together they get a
 * few milliseconds in each turn of the event loop, so heartbeats and other clients are not delayed. A response only
 * continues while its client reads, so it never needs much more memory than one part.
 */

import { ValueLost } from "@quorate/consensus";
import { type ServerCall, Status } from "@quorate/grpc";
import { Writer } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { Pin } from "../state/pin.ts";
import type { Pages } from "../state/selection.ts";
import { isPause, type Pause } from "../state/walk.ts";
import { abort } from "./long-work.ts";

/**
 * The work of sending one response, as a generator. It yields after about a millisecond of work. It can also yield a
 * promise to wait for, which must never reject.
 */
export type Steps = Generator<Pause, void>;

interface Response {
  readonly call: ServerCall;
  readonly pin: Pin;
  readonly steps: Steps;
  readonly onEnd: (() => void) | undefined;
  /** The call's previous `onDrain` handler, which is restored when this response ends. */
  readonly onDrain: (() => void) | undefined;
  steppedAt: number;
}

const ROUND_MS = 5;
/** A response pauses while more than this many bytes are queued for its client. */
const UNSENT_BYTES = 256 << 10;
const CHECK_MS = 1000;
/**
 * A response is aborted if its client has read nothing for this long, but only if the response still needs history that
 * compaction wants to remove.
 */
const STALLED_MS = 60_000;
/** The largest message that etcd sends. */
const MESSAGE_BYTES = 2 ** 31 - 1;
const REPLACED = "etcdserver: the state of this member was replaced";

export class Responder {
  private readonly clock: Clock;
  private readonly onError: (error: unknown) => void;
  private readonly responses = new Set<Response>();
  /** The responses that can continue, in round-robin order. */
  private readonly ready = new Set<Response>();
  private cancelRound: (() => void) | undefined;
  private stopChecking: (() => void) | undefined;

  /** @param onError - Receives errors that have ended a call. */
  constructor(clock: Clock, onError: (error: unknown) => void) {
    this.clock = clock;
    this.onError = onError;
  }

  /** Whether any response is waiting for its next step. */
  get isBusy(): boolean {
    return this.ready.size > 0;
  }

  /**
   * Schedules a response's steps, which run until they finish or the call ends. `pin` keeps the store's state readable
   * meanwhile, and is released at the end.
   * @param onEnd - Called after the pin has been released.
   */
  start(call: ServerCall, pin: Pin, steps: Steps, onEnd?: () => void): void {
    const { onDrain } = call;
    const response = { call, pin, steps, onEnd, onDrain, steppedAt: this.clock.now() };
    this.responses.add(response);
    this.stopChecking ??= this.clock.every(CHECK_MS, () => this.check());
    this.wake(response);
  }

  close(message: string): void {
    for (const response of this.responses) this.abort(response, message);
    this.cancelRound?.();
  }

  private wake(response: Response): void {
    if (!this.responses.has(response)) return;
    response.call.onDrain = undefined;
    this.ready.add(response);
    this.cancelRound ??= this.clock.soon(() => this.round());
  }

  private round(): void {
    const end = this.clock.now() + ROUND_MS;
    for (const response of this.ready) {
      this.ready.delete(response);
      try {
        this.step(response);
      } catch (error) {
        if (error instanceof ValueLost) abort(response.call, error);
        else this.onError(error);
        this.abort(response, "etcdserver: the response could not be sent");
      }
      if (this.clock.now() > end) break;
    }
    this.cancelRound = this.isBusy ? this.clock.soon(() => this.round()) : undefined;
  }

  private step(response: Response): void {
    const { call, pin } = response;
    const wake = (): void => this.wake(response);
    if (call.done || pin.isLost) return this.abort(response, REPLACED);
    if (call.writableBytes() > UNSENT_BYTES) return void (call.onDrain = wake);
    if (call.isBackedUp) return call.whenRoom(wake);
    response.steppedAt = this.clock.now();
    const { done, value } = response.steps.next();
    if (done === true) this.end(response);
    else if (value === undefined) wake();
    else void value.then(wake);
  }

  /**
   * Aborts a response in three cases: its call has ended, a snapshot has replaced the state that it reads, or its
   * client has stalled and blocks the removal of compacted history.
   */
  private check(): void {
    for (const response of this.responses) {
      const { call, pin, steppedAt } = response;
      if (call.done || pin.isLost) this.abort(response, REPLACED);
      else if (pin.blocksSweep && this.clock.now() - steppedAt > STALLED_MS) {
        this.abort(response, "etcdserver: the client does not read its response");
      }
    }
  }

  /** Ends a response with `unavailable`. If the call has already ended, the message is not sent. */
  private abort(response: Response, message: string): void {
    response.call.finish(Status.unavailable, message);
    this.end(response);
  }

  private end(response: Response): void {
    if (!this.responses.delete(response)) return;
    this.ready.delete(response);
    response.pin.release();
    response.call.onDrain = response.onDrain;
    if (this.responses.size === 0) {
      this.stopChecking?.();
      this.stopChecking = undefined;
    }
    response.onEnd?.();
  }
}

/**
 * Starts a gRPC message that will be sent in parts. If the message is too large for gRPC, this ends the call and
 * returns false.
 */
export function beginMessage(call: ServerCall, length: number): boolean {
  if (length <= MESSAGE_BYTES) call.beginMessage(length);
  else {
    const reason = `grpc: trying to send message larger than max (${length} vs. ${MESSAGE_BYTES})`;
    call.finish(Status.resourceExhausted, reason);
  }
  return !call.done;
}

/** The writer for all parts. It can be reused because sending copies the bytes. */
const writer = new Writer();

/** Sends each page of items as one part of the message that {@link beginMessage} has begun. */
export function* sendPages<T>(call: ServerCall, pages: Pages<T>, write: (writer: Writer, item: T) => void): Steps {
  for (const page of pages) {
    if (!isPause(page)) {
      writer.length = 0;
      for (const item of page) write(writer, item);
      call.sendPart(writer.view());
    }
    yield isPause(page) ? page : undefined;
  }
}
