/** A replicated state machine from one function, with a state, commands and results that can be written as JSON. */

import type { SnapshotSink, SnapshotSource, StateMachine } from "@quorate/consensus";
import { type Codec, crc32c, MalformedInput, text } from "@quorate/kernel";

/** A value that `JSON.stringify` preserves. */
export interface Machine<State, Command, Result> {
  /** The state before the first command. */
  readonly initial: State;
  /**
   * Changes the state and returns the result of a command. Every node calls it with the same commands in the same order, and
   * must come to the same state: no clock, no random numbers, nothing but the state and the command. If it throws, the
   * caller gets the error, and changes made before it stay.
   */
  readonly apply: (state: State, command: Command) => Result;
}

/** Length of a piece of a snapshot. */
const PIECE_BYTES = 1 << 20;

export type Answer<Result> = { readonly result: Result | undefined } | { readonly error: string };

export class JsonMachine<State, Command, Result> implements StateMachine<string> {
  /** An {@link Answer} as JSON. */
  readonly results: Codec<string> = text;
  state: State;
  private readonly transition: Machine<State, Command, Result>["apply"];

  constructor({ initial, apply }: Machine<State, Command, Result>) {
    this.state = copyOf(initial);
    this.transition = apply;
  }

  apply(command: Uint8Array): string {
    const encode = (answer: Answer<Result>): string => JSON.stringify(answer);
    try {
      // Commands are created by `Replicated.execute`, with the same types.
      const parsed = JSON.parse(Buffer.from(command).toString()) as Command;
      // Within the `try`: a result that is not JSON must not stop the nodes.
      return encode({ result: this.transition(this.state, parsed) });
    } catch (error) {
      return encode({ error: error instanceof Error ? error.message : String(error) });
    }
  }

  snapshot(): SnapshotSource {
    let rest: Uint8Array | undefined = this.bytes();
    return {
      next: () => {
        if (rest === undefined || rest.length === 0) return undefined;
        const piece = rest.subarray(0, PIECE_BYTES);
        rest = rest.subarray(PIECE_BYTES);
        return piece;
      },
      close: () => (rest = undefined),
    };
  }

  receive(): SnapshotSink {
    return new JsonSink();
  }

  install(state: SnapshotSink): void {
    // The sink was created by `receive`, and has finished.
    this.state = (state as JsonSink).state as State;
  }

  digest(): number {
    return crc32c(this.bytes());
  }

  private bytes(): Uint8Array {
    return Buffer.from(JSON.stringify(this.state));
  }
}

class JsonSink implements SnapshotSink {
  state: unknown;
  private readonly pieces: Uint8Array[] = [];

  write(piece: Uint8Array): void {
    // The bytes belong to the caller.
    this.pieces.push(piece.slice());
  }

  finish(): void {
    try {
      this.state = JSON.parse(Buffer.concat(this.pieces).toString());
    } catch {
      throw new MalformedInput("a snapshot that is not JSON");
    }
  }
}

function copyOf<T>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T;
}
