/**
 * The smallest useful state machine, for tests, simulations and examples: it stores every command, so that lost,
 * repeated and reordered ones are detected. In a long run the oldest commands are removed, at the same index on every
 * replica.
 */

import { type Codec, crc32c, list, Reader, struct, text, uint, Writer } from "@quorate/kernel";

import type { SnapshotSink, SnapshotSource, StateMachine } from "./state-machine.ts";

interface Piece {
  /** Position of the first element of `commands` in the whole journal, counted from 0. */
  readonly first: number;
  readonly commands: readonly string[];
}

const pieceCodec: Codec<Piece> = struct<Piece>({ first: uint, commands: list(text) });

/** The journal keeps at least this many of the last commands, and fewer than twice as many. */
export const REMEMBERED_COMMANDS = 8_192;

class JournalSource implements SnapshotSource {
  private readonly first: number;
  private readonly commands: readonly string[];
  private readonly perPiece: number;
  private offset = 0;

  constructor(first: number, commands: readonly string[], perPiece: number) {
    this.first = first;
    this.commands = commands;
    this.perPiece = perPiece;
  }

  next(): Uint8Array | undefined {
    const { first, offset } = this;
    if (offset >= this.commands.length) return undefined;
    this.offset += this.perPiece;
    const writer = new Writer();
    const commands = this.commands.slice(offset, this.offset);
    pieceCodec.write(writer, { first: first + offset, commands });
    return writer.finish();
  }

  close(): void {
    this.offset = this.commands.length;
  }
}

class JournalSink implements SnapshotSink {
  first: number | undefined;
  readonly commands: string[] = [];

  write(bytes: Uint8Array): void {
    const { first, commands } = pieceCodec.read(new Reader(bytes));
    this.first ??= first;
    this.commands.push(...commands);
  }
}

/** A state machine that records every command, and answers with the command's position, counted from 0. */
export class Journal implements StateMachine<number> {
  readonly results: Codec<number> = uint;
  /** Index of the oldest command that is kept. */
  first = 0;
  /** The kept commands, oldest first. */
  commands: string[] = [];
  private readonly perPiece: number;

  /** @param perPiece - Commands in each piece of a snapshot. A low number, so that short runs have several pieces. */
  constructor(perPiece: number = 3) {
    this.perPiece = perPiece;
  }

  /** Number of applied commands. */
  get length(): number {
    return this.first + this.commands.length;
  }

  /** The command at an index, if it is kept. */
  at(index: number): string | undefined {
    return this.commands[index - this.first];
  }

  apply(command: Uint8Array): number {
    this.commands.push(String.fromCharCode(...command));
    if (this.commands.length === 2 * REMEMBERED_COMMANDS) {
      this.commands = this.commands.slice(REMEMBERED_COMMANDS);
      this.first += REMEMBERED_COMMANDS;
    }
    return this.length - 1;
  }

  snapshot(): SnapshotSource {
    return new JournalSource(this.first, [...this.commands], this.perPiece);
  }

  receive(): SnapshotSink {
    return new JournalSink();
  }

  install(image: SnapshotSink): void {
    const { first = 0, commands } = image as JournalSink; // The sink was created by `receive`.
    this.first = first;
    this.commands = [...commands];
  }

  digest(): number {
    const writer = new Writer();
    pieceCodec.write(writer, this);
    return crc32c(writer.view());
  }
}

/** How many commands are shown. A longer journal shows only its last ones. */
const SHOWN = 16;

/** Formats a journal, such as `journal [x y]`. */
export function journalText(machine: StateMachine<number>): string {
  const { length, commands } = machine as Journal;
  const hidden = length - Math.min(commands.length, SHOWN);
  return `journal [${hidden > 0 ? `${hidden} more, ` : ""}${commands.slice(-SHOWN).join(" ")}]`;
}
