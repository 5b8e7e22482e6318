/**
 * A state machine made of a JSON value and a function. The log has the commands and every replica runs the function (active
 * replication, Schneider 1990), so it must be deterministic.
 */

import type { ReplicaRequest, SnapshotSink, SnapshotSource, StateMachine } from "@quorate/consensus";
import { type Codec, crc32c, jsonCopy, refuseAsync, text, utf8 } from "@quorate/kernel";

import { createDraft } from "../replicate/json/draft.ts";
import { applyEdits } from "../replicate/json/edits.ts";
import { JsonSink, JsonSource } from "../replicate/json/snapshot.ts";
import { type Container, fromJson, toJson } from "../replicate/json/stored.ts";

/** The value that `apply` returned, or the message of the error that it threw. */
export type JsonResult<Result> = { readonly value: Result } | { readonly error: string };

type Stored = {
  readonly state: Container;
  /** Checksum of all changes so far. */
  readonly digest: number;
};

/**
 * A replicated state machine defined by an initial JSON value and an `apply` function.
 *
 * The state, commands and results may contain only plain objects, arrays, strings, finite numbers, booleans and null.
 * If `apply` throws, or stores or returns anything else, the result is an `error` and the state does not change.
 * @example
 * const seats = new JsonStateMachine({}, (taken, { seat, name }) => (taken[seat] ??= name));
 */
export class JsonStateMachine<State extends object, Command, Result> implements StateMachine<JsonResult<Result>> {
  readonly results: Codec<JsonResult<Result>> = Object.freeze<Codec<JsonResult<Result>>>({
    write: (writer, result) => text.write(writer, JSON.stringify(result)),
    read: (reader) => JSON.parse(text.read(reader)),
  });
  private stored: Stored;
  /**
   * Holds the `apply` function. The model checker cannot copy functions, so we wrap it in a frozen object, which copies
   * of the machine share (kernel K2).
   */
  private readonly code: { readonly apply: (state: State, command: Command) => Result };

  /**
   * @param initial - An object or an array, the same on every replica. It is copied.
   * @param apply - Changes the state and returns the result, synchronously and without clocks or random numbers.
   * @throws TypeError if `initial` is not JSON, or `apply` is `async`.
   */
  constructor(initial: State, apply: (state: State, command: Command) => Result) {
    refuseAsync({ apply }, ["apply"]);
    if (Object(initial) !== initial) {
      throw new TypeError("initial must be an object or an array");
    }
    // The cast is safe because an object or an array is always stored as a container.
    this.stored = { state: fromJson(jsonCopy(initial, ["initial"])) as Container, digest: 0 };
    this.code = Object.freeze({ apply });
  }

  /**
   * A copy of this replica's state. It is guaranteed to include all acknowledged commands only after a linearizable
   * `read` request.
   */
  get state(): State {
    // The cast is safe because only `initial` and `apply` have shaped the state.
    return toJson(this.stored.state) as State;
  }

  apply(command: Uint8Array): JsonResult<Result> {
    const { stored } = this;
    try {
      const draft = createDraft(stored.state);
      const result = this.code.apply(draft.view as State, JSON.parse(new TextDecoder().decode(command)));
      // `jsonCopy` refuses a promise below. Handle its rejection here, so that it cannot crash the process.
      if (result instanceof Promise) result.catch(() => {});
      const value = jsonCopy(result, ["result"]);
      const changes = draft.edits(["state"]);
      const digest = crc32c(utf8(JSON.stringify([stored.digest, changes])));
      this.stored = applyEdits({ ...stored, digest }, changes);
      return { value };
    } catch (error) {
      return { error: error instanceof Error ? error.message : String(error) };
    }
  }

  snapshot(): SnapshotSource {
    return new JsonSource(this.stored);
  }

  receive(): SnapshotSink {
    return new JsonSink();
  }

  install(sink: SnapshotSink): void {
    // The cast is safe because `receive` created the sink, and it has finished.
    this.stored = (sink as JsonSink).value as Stored;
  }

  digest(): number {
    return this.stored.digest;
  }
}

/**
 * The request that submits a command to a replica of a {@link JsonStateMachine}. Any replica accepts it.
 *
 * @throws TypeError if the command is not JSON.
 * @example
 * const request = execute({ seat: "1A", name: "Ada" });
 */
export function execute(command: unknown): ReplicaRequest {
  if (command === undefined) throw new TypeError("command is undefined, which JSON does not preserve");
  const bytes = utf8(JSON.stringify(jsonCopy(command, ["command"])));
  return { type: "execute", command: bytes, timeMs: 0, once: undefined };
}
