/**
 * The types of the conformance suite. A test sends a small program of effects to a {@link Scripted} process as a
 * request, and the process reports the events that it sees.
 *
 * A program is plain data, so messages and timers can contain one. This file also has the codecs that drivers need.
 */

import { bool, bytes, type Codec, list, struct, text, uint, union } from "../codec.ts";
import type { NodeId, Position, RequestId } from "../process.ts";

/** Effects to perform, in order, in one step. */
export type Program = readonly Effect[];

export type Effect =
  | { readonly type: "persist"; readonly text: string }
  /** Sends `text` together with `size` bytes that are derived from the text. The receiver runs the program `next`. */
  | {
      readonly type: "send";
      readonly to: NodeId;
      readonly text: string;
      readonly size: number;
      readonly eager: boolean;
      readonly next: Program;
    }
  | { readonly type: "output"; readonly text: string; readonly eager: boolean }
  /** Answers the request that contains this program. */
  | { readonly type: "reply"; readonly text: string; readonly eager: boolean }
  /** Sets a timer that runs the program `next` when it fires. The timer repeats until it has fired `times` times. */
  | {
      readonly type: "setTimer";
      readonly name: string;
      readonly delayMs: number;
      readonly jitterMs: number;
      readonly times: number;
      readonly next: Program;
    }
  | { readonly type: "cancelTimer"; readonly name: string }
  /**
   * Offers the driver a checkpoint of all texts that the process has persisted. The checkpoint has one record per text,
   * and each record is created only when the driver reads it.
   */
  | { readonly type: "checkpoint" }
  | { readonly type: "choose"; readonly count: number }
  | { readonly type: "note"; readonly text: string }
  /** Checks again that the messages and recovered records received so far are undamaged. */
  | { readonly type: "inspect" }
  /** Runs `next` from `onDurable`, once everything persisted so far is durable. */
  | { readonly type: "whenDurable"; readonly next: Program }
  /** Runs `next` at the next `onIdle`. */
  | { readonly type: "whenIdle"; readonly next: Program };

export type ScriptMessage =
  | { readonly type: "plain"; readonly text: string; readonly body: Uint8Array; readonly next: Program }
  /** A message of the embedded process, wrapped in the outer process's message type. */
  | { readonly type: "part"; readonly message: ScriptMessage };

export type ScriptRecord =
  | { readonly type: "text"; readonly text: string; readonly body: Uint8Array }
  /** One text of a checkpoint. An empty checkpoint has one record without a text. */
  | { readonly type: "image"; readonly first: boolean; readonly texts: readonly string[] }
  | { readonly type: "part"; readonly record: ScriptRecord };

/**
 * A response or an output of the scripted process. `eager` says that it was sent without waiting for the disk, so that
 * an outer process can forward it in the same way.
 */
export interface ScriptOutput {
  readonly text: string;
  readonly eager: boolean;
}

export type Report =
  /** The process has started. `records` has all recovered records in order. */
  | { readonly type: "started"; readonly records: readonly ScriptRecord[] }
  | { readonly type: "request"; readonly id: RequestId }
  | { readonly type: "message"; readonly from: NodeId; readonly text: string }
  | { readonly type: "timer"; readonly name: string }
  | { readonly type: "durable"; readonly position: Position }
  | { readonly type: "idle" }
  | { readonly type: "unreachable"; readonly peer: NodeId }
  | { readonly type: "persisted"; readonly text: string; readonly position: Position }
  | { readonly type: "armed"; readonly name: string; readonly delayMs: number }
  | { readonly type: "chose"; readonly count: number; readonly value: number }
  | { readonly type: "noted"; readonly text: string }
  /** The result of an `inspect` effect. `damaged` names the messages and records whose bytes have changed. */
  | { readonly type: "inspected"; readonly count: number; readonly damaged: readonly string[] }
  /** A handler was called while another was running. */
  | { readonly type: "overlapped" }
  /** The outer process received an output of the process that it embeds. */
  | { readonly type: "partOutput"; readonly text: string }
  /**
   * Reported by the outer process at its start. `texts` are the records that it had persisted for itself, not for the
   * embedded process.
   */
  | { readonly type: "whole"; readonly texts: readonly string[] };

/** An event that the scripted process reports, with the number of the step and the local time at which it happened. */
export type TimedReport = Report & { readonly step: number; readonly now: number };

export interface ScriptVocabulary {
  Message: ScriptMessage;
  Timer: string;
  Record: ScriptRecord;
  Request: Program;
  Response: ScriptOutput;
  Output: ScriptOutput;
  Note: TimedReport;
}

/** Returns `size` bytes that are derived from `text`, so that a receiver can detect damage. */
export function bodyOf(text: string, size: number): Uint8Array {
  const body = new Uint8Array(size);
  let state = 1 + size;
  for (let i = 0; i < text.length; i++) state = Math.imul(state, 31) + text.charCodeAt(i);
  for (let i = 0; i < size; i++) {
    state = Math.imul(state ^ i, 0x01000193);
    body[i] = state >>> 13;
  }
  return body;
}

/** Whether `body` still equals {@link bodyOf} of `text`. */
export function isBodyOf(text: string, body: Uint8Array): boolean {
  const expected = bodyOf(text, body.length);
  return body.every((byte, i) => byte === expected[i]);
}

function recursive<T>(codec: () => Codec<T>): Codec<T> {
  return { write: (writer, value) => codec().write(writer, value), read: (reader) => codec().read(reader) };
}

const program: Codec<Program> = recursive(() => list(effect));

const effect: Codec<Effect> = union<Effect>({
  persist: [1, { text }],
  send: [2, { to: text, text, size: uint, eager: bool, next: program }],
  output: [3, { text, eager: bool }],
  reply: [4, { text, eager: bool }],
  setTimer: [5, { name: text, delayMs: uint, jitterMs: uint, times: uint, next: program }],
  cancelTimer: [6, { name: text }],
  checkpoint: [7, {}],
  choose: [8, { count: uint }],
  note: [9, { text }],
  inspect: [10, {}],
  whenDurable: [11, { next: program }],
  whenIdle: [12, { next: program }],
});

export const messageCodec: Codec<ScriptMessage> = union<ScriptMessage>({
  plain: [1, { text, body: bytes, next: program }],
  part: [2, { message: recursive(() => messageCodec) }],
});

export const recordCodec: Codec<ScriptRecord> = union<ScriptRecord>({
  text: [1, { text, body: bytes }],
  image: [2, { first: bool, texts: list(text) }],
  part: [3, { record: recursive(() => recordCodec) }],
});

/**
 * Encodes a program. A driver needs this, and the codec for outputs, only if it transfers requests, responses or
 * outputs as bytes.
 */
export const programCodec: Codec<Program> = program;
export const outputCodec: Codec<ScriptOutput> = struct<ScriptOutput>({ text, eager: bool });

// Short functions that create programs.

export const persist = (text: string): Effect => ({ type: "persist", text });
export const output = (text: string): Effect => ({ type: "output", text, eager: false });
export const outputEagerly = (text: string): Effect => ({ type: "output", text, eager: true });
export const reply = (text: string): Effect => ({ type: "reply", text, eager: false });
export const replyEagerly = (text: string): Effect => ({ type: "reply", text, eager: true });
export const note = (text: string): Effect => ({ type: "note", text });
export const choose = (count: number): Effect => ({ type: "choose", count });
export const cancelTimer = (name: string): Effect => ({ type: "cancelTimer", name });
export const whenDurable = (...next: Program): Effect => ({ type: "whenDurable", next });
export const whenIdle = (...next: Program): Effect => ({ type: "whenIdle", next });
export const checkpoint: Effect = { type: "checkpoint" };
export const inspect: Effect = { type: "inspect" };

export function send(to: NodeId, text: string, next: Program = [], size: number = 8): Effect {
  return { type: "send", to, text, size, eager: false, next };
}

export function sendEagerly(to: NodeId, text: string, next: Program = [], size: number = 8): Effect {
  return { type: "send", to, text, size, eager: true, next };
}

export function setTimer(
  name: string,
  delayMs: number,
  next: Program = [],
  times: number = 1,
  jitterMs: number = 0,
): Effect {
  return { type: "setTimer", name, delayMs, jitterMs, times, next };
}
