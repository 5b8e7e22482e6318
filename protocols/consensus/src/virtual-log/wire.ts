/**
 * Encodes a virtual log's messages and records: the engine's own encoding, prefixed with the generation's number. The
 * first generation has no prefix, so its bytes are those of the plain engine. No two engines share a tag, so the tag
 * identifies the engine. Tags are permanent: append, never renumber.
 */

import {
  bool,
  type Codec,
  invariant,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import { type Generation, type SnapshotMeta, snapshotMetaCodec } from "../log/entry.ts";
import type { LogVocabulary } from "../log/ordered-log.ts";
import { FIRST, withoutGeneration, recordOf } from "./loglet.ts";
import type { VirtualLogMessage, VirtualLogRecord } from "./messages.ts";

/** A range of tags. */
type Tags = readonly [first: number, last: number];

/** The encoding of an engine's messages and records, and the tags that they begin with. */
export interface EngineCodec<L extends LogVocabulary = LogVocabulary> {
  readonly messages: Codec<L["Message"]>;
  readonly messageTags: Tags;
  readonly records: Codec<L["Record"]>;
  readonly recordTags: Tags;
}

export type EngineCodecs = Readonly<Record<string, EngineCodec>>;

/** The tag of the virtual log's own messages and records. */
const OWN = 254;
/** The tag for messages and records written after an engine switch. It is followed by the generation's number. */
const LATER = 255;

type At = Omit<Extract<VirtualLogMessage, { type: "at" }>, "type">;
type Begin = Pick<Generation, "number" | "engine"> & { readonly seal: SnapshotMeta };

const atCodec: Codec<At> = struct<At>({ generation: uint, asks: bool });
const beginCodec: Codec<Begin> = struct<Begin>({ number: uint, engine: text, seal: snapshotMetaCodec });

/** Codec for the messages or records of several engines, each with its own encoding. */
class EngineUnion<T> {
  private readonly codecs: Map<string, Codec<T>> = new Map();
  /**
   * Maps each tag to the engine that uses it. The engine is stored as a first-generation `Generation` object, which the
   * decoder can return as it is.
   */
  private readonly byTag: (Generation | undefined)[] = [];

  constructor(of: Iterable<readonly [engine: string, codec: Codec<T>, tags: Tags]>) {
    for (const [engine, codec, [first, last]] of of) {
      this.codecs.set(engine, codec);
      const generation = Object.freeze({ number: FIRST, engine });
      for (let tag = first; tag <= last; tag++) {
        invariant(this.byTag[tag] === undefined && tag < OWN, `tag ${tag} is used only by ${engine}`);
        this.byTag[tag] = generation;
      }
    }
  }

  write(writer: Writer, { number, engine }: Generation, value: T): void {
    const codec = this.codecs.get(engine);
    invariant(codec !== undefined, `there is an engine ${engine}`);
    if (number !== FIRST) {
      writer.byte(LATER);
      uint.write(writer, number);
    }
    codec.write(writer, value);
  }

  read(reader: Reader): { readonly generation: Generation; readonly value: T } {
    let number = FIRST;
    if (peek(reader) === LATER) {
      reader.byte();
      number = uint.read(reader);
      if (number <= FIRST) throw new MalformedInput("a prefix is used only by later generations");
    }
    const first = this.byTag[peek(reader)];
    const codec = first === undefined ? undefined : this.codecs.get(first.engine);
    if (first === undefined || codec === undefined) throw new MalformedInput("the tag belongs to an engine");
    const { engine } = first;
    const generation = number === FIRST ? first : Object.freeze({ number, engine });
    return { generation, value: codec.read(reader) };
  }
}

function peek(reader: Reader): number {
  return reader.bytes[reader.offset] ?? 0;
}

export function virtualLogMessageCodec(engines: EngineCodecs): Codec<VirtualLogMessage> {
  const union = new EngineUnion(
    Object.entries(engines).map(([name, { messages, messageTags }]) => [name, messages, messageTags] as const),
  );
  return {
    write(writer, value) {
      if (value.type === "inner") {
        return union.write(writer, value.generation, value.message);
      }
      writer.byte(OWN);
      atCodec.write(writer, value);
    },
    read(reader) {
      if (peek(reader) === OWN) {
        reader.byte();
        return { type: "at", ...atCodec.read(reader) };
      }
      const { generation, value } = union.read(reader);
      return { type: "inner", generation, message: value };
    },
  };
}

export function virtualLogRecordCodec(engines: EngineCodecs): Codec<VirtualLogRecord> {
  const union = new EngineUnion(
    Object.entries(engines).map(([name, { records, recordTags }]) => [name, records, recordTags] as const),
  );
  return {
    write(writer, value) {
      if (value.type === "inner") return union.write(writer, value.generation, value.record);
      if (value.type === "snapshot") {
        const { generation } = value.meta;
        invariant(generation !== undefined, "the snapshot of a virtual log contains its generation");
        const record = { type: "snapshot", meta: withoutGeneration(value.meta) } as const;
        return union.write(writer, generation, record);
      }
      writer.byte(OWN);
      beginCodec.write(writer, { ...value.generation, seal: value.seal });
    },
    read(reader) {
      if (peek(reader) !== OWN) {
        const { generation, value } = union.read(reader);
        return recordOf(generation, value);
      }
      reader.byte();
      const { number, engine, seal } = beginCodec.read(reader);
      return { type: "begin", generation: Object.freeze({ number, engine }), seal };
    },
  };
}
