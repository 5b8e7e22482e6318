/**
 * Snapshots of a ledger: a header, one row for each decision, and then the retained keys. These are in items of padding,
 * which earlier releases skip.
 */

import { PADDING, type RowSink, type RowSource } from "@quorate/consensus";
import {
  type Codec,
  list,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import { type Decision, decisionCodec, type Registration, registrationCodec } from "./records.ts";
import type { RetainedKey } from "./retained-keys.ts";

const FORMAT = 1;
/** The type of a row. Persisted: never renumber. */
const DECISION = 2;
/** Number of retained keys in one item. */
const KEYS = 1000;

interface Header {
  readonly name: string;
  readonly forgottenMs: number;
  readonly timeMs: number;
  readonly participants: readonly Registration[];
}

const headerCodec: Codec<Header> = struct<Header>({
  name: text,
  forgottenMs: uint,
  timeMs: uint,
  participants: list(registrationCodec),
});

interface Retained {
  readonly untilMs: number;
  readonly keys: readonly RetainedKey[];
}

const retainedCodec: Codec<Retained> = struct<Retained>({
  untilMs: uint,
  keys: list(struct<RetainedKey>({ key: text, tx: text })),
});

export interface LedgerImage {
  readonly header: Header;
  /** Finished ones first, in the order in which they were finished. */
  readonly decisions: readonly Decision[];
  readonly retained: Retained;
}

export class LedgerRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly image: LedgerImage;
  private next = 0;
  private nextKey = 0;

  constructor(image: LedgerImage) {
    this.image = image;
  }

  writeHeader(writer: Writer): void {
    headerCodec.write(writer, this.image.header);
  }

  writeRow(writer: Writer): number | undefined {
    const decision = this.image.decisions[this.next++];
    if (decision === undefined) return this.writeRetained(writer);
    decisionCodec.write(writer, decision);
    return DECISION;
  }

  writeEnd(writer: Writer): void {
    uint.write(writer, this.image.decisions.length);
  }

  close(): void {
    // The decisions are shared and never change.
  }

  /** Writes at least one item, since its time also applies to keys that are dropped later. */
  private writeRetained(writer: Writer): number | undefined {
    const { untilMs, keys } = this.image.retained;
    if (this.nextKey > keys.length) return undefined;
    retainedCodec.write(writer, { untilMs, keys: keys.slice(this.nextKey, this.nextKey + KEYS) });
    this.nextKey += KEYS;
    return PADDING;
  }
}

export class LedgerReader implements RowSink, LedgerImage {
  readonly format: number = FORMAT;
  header: Header = { name: "", forgottenMs: 0, timeMs: 0, participants: [] };
  readonly decisions: Decision[] = [];
  readonly retained: { untilMs: number; readonly keys: RetainedKey[] } = { untilMs: 0, keys: [] };

  readHeader(reader: Reader): void {
    this.header = headerCodec.read(reader);
  }

  readRow(kind: number, reader: Reader): void {
    if (kind !== DECISION) throw new MalformedInput("a row of a later release");
    this.decisions.push(decisionCodec.read(reader));
  }

  readPadding(reader: Reader): void {
    const { untilMs, keys } = retainedCodec.read(reader);
    this.retained.untilMs = untilMs;
    for (const each of keys) this.retained.keys.push(each);
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.decisions.length)
      throw new MalformedInput("decisions are missing");
  }
}
