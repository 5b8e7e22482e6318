/** The state machine that an application passes to `open`. */

import { checkWholeNumber } from "@quorate/kernel";

/** A stream of bytes, such as an array, a generator, a `Readable` of Node or a `ReadableStream`. */
export type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/**
 * Your state, and the code that changes it. Every member has its own instance, and applies the same commands in the
 * same order (state machine replication, Schneider 1990). The replica calls one method at a time, and waits for the
 * promise if it returns one. Only `digest` and the functions that you pass to `read` may run side by side.
 *
 * @example
 * const counter = {
 *   total: 0,
 *   apply(amount) { return (this.total += amount); },
 *   snapshot() { return [new TextEncoder().encode(String(this.total))]; },
 *   async restore(chunks) { for await (const chunk of chunks) this.total = Number(new TextDecoder().decode(chunk)); },
 * };
 */
export interface Machine<Command, Result> {
  /**
   * Applies a committed command, and returns the result for its caller. It must be deterministic: put times and random
   * numbers into the command. `position` counts the commands of the cluster, from 1 and without gaps. `version` says
   * which of your rules hold for this command: see {@link version}.
   *
   * To reject a command, throw a {@link Refusal} and leave the state unchanged. Any other error stops this member,
   * because it may not have happened on the others (a full disk, for example). The command is applied again after the
   * restart.
   */
  apply(command: Command, position: number, version: number): Result | Promise<Result>;

  /**
   * Returns the whole state as a stream, which may be larger than memory. The replica uses snapshots to shorten its log
   * and to bring other members up to date. It copies the stream to a temporary file at full speed, and applies no
   * command until the stream has ended, unless you set {@link hasIsolatedSnapshots}. An error stops this member.
   */
  snapshot(): Chunks | Promise<Chunks>;

  /**
   * Replaces the whole state with a snapshot, which contains the commands up to `position`. The chunks are the ones
   * that `snapshot` produced, with the same boundaries. They are complete, and their checksum has been verified. An
   * error stops this member.
   */
  restore(chunks: AsyncIterable<Uint8Array>, position: number): void | Promise<void>;

  /**
   * For a machine that keeps its state on disk: the position of the last command in that state, or 0. The replica asks
   * once, at its start, and continues after that command. Store the position in the same transaction as the changes of
   * `apply` and of `restore`, and you never get a command twice. Without this method, the machine must be empty at the
   * start.
   *
   * The position counts only beside the log that it came from. A member with an empty log replaces its state by another
   * member's snapshot, and does not help to found a cluster unless its position is 0. Return 0 only for an empty state.
   * For data from before the first command, return 1, and found the cluster on a `backupOf` that data.
   *
   * @example
   * const position = () => db.prepare("SELECT position FROM applied").get().position;
   * const machine = { apply, snapshot, restore, position };
   */
  position?(): number | Promise<number>;

  /**
   * Returns a checksum of the state, which the members compare. A member that differs from the majority stops serving,
   * and restores another member's snapshot. The replica calls this about once a second, and commands wait for it, so
   * keep a running checksum if the state is large. If a release computes it differently, let that depend on `version`,
   * as in `apply`.
   *
   * @example
   * const machine = { apply, snapshot, restore, digest: () => JSON.stringify(balances) };
   */
  digest?(version: number): number | string | Promise<number | string>;

  /**
   * The latest version of the rules that this code has, a whole number. Default 1. Raise it when a release changes what
   * a command does. Once all members run that release, the cluster switches at one position, and passes the new number
   * to `apply` from there on. Earlier commands keep their version when they are replayed, and a member with older code
   * stops.
   *
   * @example
   * const apply = (amount, position, version) => amount - (version >= 2 ? 5 : 3);
   * const machine = { version: 2, apply, snapshot, restore };
   */
  readonly version?: number;

  /**
   * Set this if the stream that `snapshot` returns is not affected by later commands, as with an immutable state or a
   * read transaction. Commands are then applied while the stream is copied. Capture the state in an ordinary function,
   * because the body of a generator function starts only when the stream is first read.
   */
  readonly hasIsolatedSnapshots?: boolean;

  /**
   * Turns commands into bytes and back. By default they are JSON. Results need no codec, because they never leave their
   * member.
   */
  readonly codec?: CommandCodec<Command>;
}

/**
 * The encoding of commands in the log. The replica keeps the bytes, so neither method may change them later.
 *
 * @example
 * const codec = {
 *   encode: (line) => new TextEncoder().encode(line),
 *   decode: (bytes) => new TextDecoder().decode(bytes),
 * };
 */
export interface CommandCodec<Command> {
  encode(command: Command): Uint8Array;
  decode(bytes: Uint8Array): Command;
}

/** A machine with any type of command. */
export type SomeMachine = Omit<Machine<never, unknown>, "codec"> & Pick<Machine<unknown, unknown>, "codec">;
export type CommandOf<M extends SomeMachine> = Parameters<M["apply"]>[0];
export type ResultOf<M extends SomeMachine> = Awaited<ReturnType<M["apply"]>>;

/**
 * Throw this from `apply` to reject a command that every member will reject alike. `execute` then rejects with the same
 * error, and the member goes on with the next command.
 *
 * @example
 * const withdraw = (balance, amount) => {
 *   if (amount > balance) throw new Refusal("the balance is too low");
 * };
 */
export class Refusal extends Error {
  override readonly name: string = "Refusal";
}

/** @throws TypeError that names the missing method. */
export function checkMachine(machine: SomeMachine | undefined): void {
  for (const method of ["apply", "snapshot", "restore"] as const) {
    if (typeof machine?.[method] !== "function") {
      throw new TypeError(`machine.${method} must be a function: a machine needs apply, snapshot and restore`);
    }
  }
  if (machine?.position !== undefined && typeof machine.position !== "function") {
    throw new TypeError("machine.position must be a function that returns the last applied position");
  }
  if (machine?.digest !== undefined && typeof machine.digest !== "function") {
    throw new TypeError("machine.digest must be a function that returns a checksum of the state");
  }
  checkWholeNumber("machine.version", machine?.version, 1);
  // Check the codec now. A missing `decode` would otherwise show only after the first command is committed, and would
  // then stop every member.
  const codec = machine?.codec;
  if (codec && (typeof codec.encode !== "function" || typeof codec.decode !== "function")) {
    throw new TypeError("machine.codec must have the functions encode and decode");
  }
}

/**
 * Resolves to the position of a machine's stored state, or to 0 if it stores none. @throws TypeError for an invalid
 * position.
 */
export async function positionOf(machine: SomeMachine): Promise<number> {
  const position = machine.position === undefined ? 0 : await machine.position();
  if (Number.isSafeInteger(position) && position >= 0) return position;
  throw new TypeError(`position() returned ${position}, but must return a whole number: 0 for an empty state`);
}

/** Whether a value is a stream. A `Uint8Array` is iterable too, but yields numbers. */
export function isChunks(value: unknown): boolean {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return false;
  return Symbol.iterator in value || Symbol.asyncIterator in value;
}

const WRONG_SNAPSHOT = "snapshot() must return a stream of Uint8Array, such as [bytes]";

/** Returns the result of a machine's `snapshot`. @throws TypeError if it is no stream. */
export function checkedSnapshot(chunks: Chunks): Chunks {
  if (!isChunks(chunks)) throw new TypeError(WRONG_SNAPSHOT);
  return chunks;
}

/**
 * Returns the bytes in a chunk of a machine's snapshot. @throws TypeError if the chunk is something else, such as a
 * string.
 */
export function checkedChunk(chunk: Uint8Array): Uint8Array {
  if (!ArrayBuffer.isView(chunk)) throw new TypeError(WRONG_SNAPSHOT);
  return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength);
}
