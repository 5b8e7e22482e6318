/** Observers of a simulation. Their functions are called at each event, in order. */

import {
  type NodeId,
  type Position,
  type Process,
  refuseAsync,
  type RequestId,
  type Vocabulary,
} from "@quorate/kernel";

import type { Kind } from "./sim-event.ts";

export interface Observer<V extends Vocabulary, P extends Process<V>> {
  started?(node: NodeId, process: P): void;
  /**
   * Called when a node has crashed. The first `kept` of its unsynced records reached the disk, and the remaining `lost`
   * did not.
   */
  stopped?(node: NodeId, kept: number, lost: number): void;
  wiped?(node: NodeId): void;
  persisted?(node: NodeId, record: V["Record"], position: Position): void;
  durable?(node: NodeId, position: Position): void;
  /** A checkpoint is complete: these records replace all earlier ones. */
  checkpointed?(node: NodeId, records: readonly V["Record"][]): void;
  /**
   * Called when a node sends a message. `delays` has the delay of each copy that will arrive, so it is empty if the
   * message is lost.
   */
  sent?(from: NodeId, to: NodeId, message: V["Message"], eager: boolean, delays: readonly number[]): void;
  /** Called when a timer is set to fire at the simulation time `atMs`. For a cancelled timer, `atMs` is `Infinity`. */
  armed?(node: NodeId, timer: V["Timer"], atMs: number): void;
  noted?(node: NodeId, note: V["Note"]): void;
  output?(node: NodeId, output: V["Output"]): void;
  answered?(node: NodeId, request: RequestId, response: V["Response"]): void;
  /**
   * Called before a node takes a step. `from` is the message's sender, or the unreachable node. `cause` is the number
   * of the step that caused this one.
   */
  steps?(node: NodeId, kind: Kind | "start", from: NodeId, payload: unknown, cause: number): void;
  /** Called after a step of a node, including `onIdle` if it was due. */
  stepped?(node: NodeId, process: P): void;
}

const EVENTS = [
  "started",
  "stopped",
  "wiped",
  "persisted",
  "durable",
  "checkpointed",
  "sent",
  "armed",
  "noted",
  "output",
  "answered",
  "steps",
  "stepped",
] satisfies (keyof Observer<Vocabulary, Process<Vocabulary>>)[];

interface Listeners<V extends Vocabulary, P extends Process<V>> {
  readonly observer?: Observer<V, P>;
  readonly onNote?: (node: NodeId, note: V["Note"]) => void;
  readonly onOutput?: (node: NodeId, output: V["Output"]) => void;
}

/**
 * Returns the `observer` option, or else builds an observer from `onNote` and `onOutput`, which are all that most tests
 * need.
 */
export function observerOf<V extends Vocabulary, P extends Process<V>>({
  observer,
  onNote,
  onOutput,
}: Listeners<V, P>): Observer<V, P> | undefined {
  if (observer !== undefined) refuseAsync(observer, EVENTS);
  if (observer !== undefined || (onNote === undefined && onOutput === undefined)) return observer;
  return { noted: (node, note) => onNote?.(node, note), output: (node, output) => onOutput?.(node, output) };
}
