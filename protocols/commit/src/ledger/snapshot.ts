/** Snapshots of a ledger: a header, and a row for each decision and each retained key. */

import type { RowSink, RowSource } from "@quorate/consensus";
import { type Codec, list, MalformedInput, type Reader, struct, text, uint, type Writer } from "@quorate/kernel";

import { type Decision, decisionCodec, type Registration, registrationCodec } from "./records.ts";
import { type RetainedKey, retainedKeyCodec } from "./retained-keys.ts";

const FORMAT = 2;
/** The row types. The numbers are stored on disk, so never change them. */
const DECISION = 2;
const KEY = 3;

interface Header {
  readonly name: string;
  readonly forgottenMs: number;
  readonly timeMs: number;
  readonly retainedUntilMs: number;
  readonly participants: readonly Registration[];
}

const headerCodec: Codec<Header> = struct<Header>({
  name: text,
  forgottenMs: uint,
  timeMs: uint,
  retainedUntilMs: uint,
  participants: list(registrationCodec),
});

export interface LedgerSnapshot {
  readonly header: Header;
  /** All decisions. The finished ones come first, in the order in which they finished. */
  readonly decisions: readonly Decision[];
  readonly retained: readonly RetainedKey[];
}

export class LedgerRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly snapshot: LedgerSnapshot;
  private next = 0;
  private nextKey = 0;

  constructor(snapshot: LedgerSnapshot) {
    this.snapshot = snapshot;
  }

  writeHeader(writer: Writer): void {
    headerCodec.write(writer, this.snapshot.header);
  }

  writeRow(writer: Writer): number | undefined {
    const decision = this.snapshot.decisions[this.next++];
    if (decision === undefined) return this.writeRetained(writer);
    decisionCodec.write(writer, decision);
    return DECISION;
  }

  writeEnd(writer: Writer): void {
    uint.write(writer, this.snapshot.decisions.length + this.snapshot.retained.length);
  }

  close(): void {
    // There is nothing to release: the decisions are immutable and shared with the ledger.
  }

  private writeRetained(writer: Writer): number | undefined {
    const key = this.snapshot.retained[this.nextKey++];
    if (key === undefined) return undefined;
    retainedKeyCodec.write(writer, key);
    return KEY;
  }
}

export class LedgerReader implements RowSink, LedgerSnapshot {
  readonly format: number = FORMAT;
  header: Header = { name: "", forgottenMs: 0, timeMs: 0, retainedUntilMs: 0, participants: [] };
  readonly decisions: Decision[] = [];
  readonly retained: RetainedKey[] = [];

  readHeader(reader: Reader): void {
    this.header = headerCodec.read(reader);
  }

  readRow(kind: number, reader: Reader): void {
    if (kind === DECISION) this.decisions.push(decisionCodec.read(reader));
    else if (kind === KEY) this.retained.push(retainedKeyCodec.read(reader));
    else throw new MalformedInput("the ledger's snapshot has a row of an unknown type");
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.decisions.length + this.retained.length)
      throw new MalformedInput("rows are missing");
  }
}
