/**
 * The contract between a protocol and its drivers, the code that runs it.
 *
 * A protocol is a class: its fields are its state and its handlers are its only entry points. It owns no clock, socket,
 * disk or random source. Instead, every call of a handler (a "step") gets a {@link Context}. The driver decides what
 * the context's methods do: they may use a TCP socket, a simulated network or a branch of a state-space search.
 *
 * The rules for both sides are numbered in `protocols/kernel/PROTOCOL.md`. The numbers (K1, K2, …) appear in comments
 * and in the driver conformance suite.
 */

/** The name of a node. Stable across restarts, ordered as a string. */
export type NodeId = string;

/**
 * The number of a persisted record. Increases by one with each record, and is only valid until the
 * process restarts.
 */
export type Position = number;

/** Identifies a local request and its response. Chosen by the driver. */
export type RequestId = number;

/** The seven types of values that a protocol exchanges with its driver. */
export interface Vocabulary {
  /** The messages that nodes send to each other. */
  Message: unknown;
  /** Names of timers. Setting a timer again replaces it. */
  Timer: string;
  /** The records that a process writes to stable storage, and recovers in order after a restart. */
  Record: unknown;
  /** Requests of the node's local user. */
  Request: unknown;
  /** Responses to requests. */
  Response: unknown;
  /** The values that a process passes to the layer above, such as a committed entry or a membership change. */
  Output: unknown;
  /** Facts for logs, metrics, timelines and coverage. */
  Note: unknown;
}

/** A complete vocabulary, in which the types missing in `V` are `never`. */
export type VocabularyOf<V extends Partial<Vocabulary>> = {
  [Word in keyof Vocabulary]: Word extends keyof V ? (V[Word] extends Vocabulary[Word] ? V[Word] : never) : never;
};

/** The records of a checkpoint. */
export interface Checkpoint<Record> extends Iterable<Record> {
  /**
   * Called once the checkpoint has permanently replaced the earlier records, possibly outside of a step. Use it to free
   * resources that only those records needed. It must have no other effect (K7).
   */
  completed?(): void;
}

/**
 * The functions that a handler may use during one step. A reference to the context must not be kept
 * after the handler has returned.
 *
 * `send`, `reply` and `output` obey the write-ahead rule: they take effect once everything that
 * this process has persisted before them is durable, so that no other process learns of a state
 * that a crash could revert (K4). Their `Eagerly` forms take effect at once (K5).
 *
 * @example
 * ctx.persist({ votedFor: "b" });
 * ctx.send("b", { type: "vote" }); // ctx.reply and ctx.output wait for the record, too
 * ctx.sendEagerly("c", { type: "ping" }); // ctx.replyEagerly and ctx.outputEagerly do not wait either
 * ctx.checkpoint([{ votedFor: "b" }]);
 * ctx.cancelTimer("election");
 * ctx.setTimer("retry", 100 + ctx.choose(50));
 * ctx.note({ type: "voted" });
 */
export interface Context<V extends Vocabulary> {
  readonly self: NodeId;

  /** Local time in milliseconds. Monotonic, constant within a step, unrelated to other nodes'. */
  readonly now: number;

  /** Sends a message. It may be lost, duplicated, reordered or delayed without a limit (K3). */
  send(to: NodeId, message: V["Message"]): void;

  /** Sends without waiting for the disk, for data that may be lost in a crash. */
  sendEagerly(to: NodeId, message: V["Message"]): void;

  /** Appends to stable storage. {@link Process.onDurable} reports completion. */
  persist(record: V["Record"]): Position;

  /**
   * Offers `records` as a replacement for all records persisted so far. The driver may complete the replacement at any
   * time, or never, so recovery must give the same state from the old records and from the new ones (K7).
   *
   * The driver may read `records` lazily, over many steps. Changes that the process makes in the meantime must not
   * affect them.
   */
  checkpoint(records: Checkpoint<V["Record"]>): void;

  /** Sets `timer` to fire after `delayMs` plus up to `jitterMs`, chosen by the driver. */
  setTimer(timer: V["Timer"], delayMs: number, jitterMs?: number): void;

  cancelTimer(timer: V["Timer"]): void;

  /** Answers a local request. Allowed once per request. */
  reply(request: RequestId, response: V["Response"]): void;

  /**
   * Answers without waiting for the local disk. Use it when the data is already durable elsewhere, such as on a quorum.
   */
  replyEagerly(request: RequestId, response: V["Response"]): void;

  /** Passes a value to the layer above. */
  output(value: V["Output"]): void;

  /** Passes a value to the layer above without waiting for the disk. */
  outputEagerly(value: V["Output"]): void;

  /** Reports a fact for logs, metrics or diagrams. Never influences the protocol. */
  note(observation: V["Note"]): void;

  /** Chooses an integer in `[0, count)`. A model checker explores every choice. */
  choose(count: number): number;
}

/**
 * A deterministic protocol.
 *
 * Fields hold plain data only: primitives, arrays, `Map`s, `Set`s,
 * `Uint8Array`s, plain objects, and instances of classes that do the same
 * (K2). Frozen values are shared between copies; everything else is copied.
 *
 * @example
 * class Highest {
 *   value = 0;
 *   recover(record) { this.value = record; }
 *   onStart() {}
 *   onMessage(ctx, from, value) { if (value > this.value) ctx.persist((this.value = value)); }
 *   urgent(message) { return message; }
 * }
 */
export interface Process<V extends Vocabulary> {
  /** Rebuilds state from one record. Called in order before {@link onStart}. */
  recover?(record: V["Record"]): void;

  onStart(ctx: Context<V>): void;

  onMessage(ctx: Context<V>, from: NodeId, message: V["Message"]): void;

  onTimer?(ctx: Context<V>, timer: V["Timer"]): void;

  onRequest?(ctx: Context<V>, id: RequestId, request: V["Request"]): void;

  /** Every record up to and including `position` has reached stable storage. */
  onDurable?(ctx: Context<V>, position: Position): void;

  /** Called when the driver has no more pending input. This is the place to send batches. */
  onIdle?(ctx: Context<V>): void;

  /** A hint that a peer is unreachable. It may be wrong, late, or never come (K3). */
  onUnreachable?(ctx: Context<V>, peer: NodeId): void;

  /**
   * Decides whether a message may overtake data that is queued on a slow link (K22). Return the message itself to let
   * it overtake, or `undefined` to keep it in order.
   *
   * Some messages say that earlier ones should have arrived, which is wrong if they overtake. For those, return a copy
   * without that claim. The copy then overtakes, and the original is still sent in order.
   */
  urgent?(message: V["Message"]): V["Message"] | undefined;
}
