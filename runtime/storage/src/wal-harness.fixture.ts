/**
 * A log on a simulated disk, and a model of its records, for the tests of this package. Every
 * record contains its index in the model, so recovered records can be compared byte by byte.
 */

import assert from "node:assert/strict";

import { StorageError } from "./errors.ts";
import { type SimulatedDisk } from "./simulated-disk.ts";
import { type WalOptions } from "./wal-options.ts";
import { Wal } from "./wal.ts";

export const DIRECTORY = "/wal";
const COMPACT = 0xffff_ffff;
const PLACEHOLDER = 0xffff_fffe;

/** One step that a test performs on the log, as its host would. */
export type Step =
  | { readonly type: "append"; readonly group: number; readonly bytes: number }
  | { readonly type: "flush" }
  | { readonly type: "turns"; readonly count: number }
  | { readonly type: "checkpoint"; readonly group: number; readonly compact: boolean }
  | { readonly type: "idle" };

interface Appended {
  readonly group: number;
  readonly position: number;
  readonly id: number;
  readonly bytes: number;
}

/** A random number generator with a seed (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000;
  };
}

export function payload(id: number, bytes: number): Uint8Array {
  const record = new Uint8Array(Math.max(4, bytes)).fill((id * 31 + 7) & 0xff);
  new DataView(record.buffer).setUint32(0, id);
  return record;
}

/** The placeholder of a record of the model. */
function placeholderFor(id: number): Uint8Array {
  const record = new Uint8Array(8);
  const view = new DataView(record.buffer);
  view.setUint32(0, PLACEHOLDER);
  view.setUint32(4, id);
  return record;
}

/** All appended records that may be recovered, in order. */
export class Model {
  all: Appended[] = [];
  durable = 0;
  /** The records that the last recovery found damaged, so that it could return only their placeholders. */
  lost: number[] = [];
  private nextId = 0;
  private readonly placeholders: boolean;

  /** @param placeholders - Whether its records have placeholders. */
  constructor(placeholders = false) {
    this.placeholders = placeholders;
  }

  append(wal: Wal, group: number, bytes: number): void {
    const id = this.nextId++;
    const record = payload(id, bytes);
    const position = this.placeholders ? wal.append(group, record, placeholderFor(id)) : wal.append(group, record);
    this.all.push({ group, position, id, bytes: record.length });
  }

  of(group: number): Appended[] {
    return this.all.filter((each) => each.group === group);
  }

  /**
   * Yields the records of a group's checkpoint: either the same records again, or with `compact` a single record that
   * lists their ids.
   */
  *checkpoint(group: number, compact: boolean): Generator<Uint8Array> {
    const mine = this.of(group);
    if (compact) {
      const record = new Uint8Array(8 + 4 * mine.length);
      const view = new DataView(record.buffer);
      view.setUint32(0, COMPACT);
      for (const [index, { id }] of mine.entries()) view.setUint32(8 + index * 4, id);
      yield record;
    } else for (const { id, bytes } of mine) yield payload(id, bytes);
  }

  /**
   * Checks that the recovered records are a prefix of the appended ones, and include all that were durable. Records
   * that were not recovered are then removed from the model.
   */
  accept(recovered: ReadonlyMap<number, readonly Uint8Array[]>, exact = false): void {
    const ids = new Map<number, number[]>();
    this.lost = [];
    let total = 0;
    for (const [group, records] of recovered) {
      const list = records.flatMap((record) => this.idsIn(record));
      ids.set(group, list);
      total += list.length;
    }
    const prefix = this.all.slice(0, total);
    assert.equal(prefix.length, total, "at most the appended records are recovered");
    for (const group of new Set([...ids.keys(), ...prefix.map((each) => each.group)])) {
      const expected = prefix.filter((each) => each.group === group).map((each) => each.id);
      assert.deepEqual(ids.get(group) ?? [], expected, `group ${group} is a prefix, in order`);
    }
    const durable = this.all.filter((each) => each.position <= this.durable).length;
    assert.ok(total >= durable, `${total} of ${durable} durable records were recovered`);
    if (exact) assert.equal(total, this.all.length);
    this.all = prefix;
    this.durable = prefix.at(-1)?.position ?? 0;
  }

  private idsIn(record: Uint8Array): number[] {
    const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
    const id = view.getUint32(0);
    if (this.placeholders && id === PLACEHOLDER && record.length === 8) {
      const lost = view.getUint32(4);
      this.lost.push(lost);
      return [lost];
    }
    if (id !== COMPACT) {
      const known = this.all.find((each) => each.id === id);
      assert.ok(known !== undefined, "every recovered record was appended");
      assert.deepEqual(Buffer.from(record), Buffer.from(payload(id, known.bytes)));
      return [id];
    }
    const ids: number[] = [];
    for (let at = 8; at < record.length; at += 4) ids.push(view.getUint32(at));
    return ids;
  }
}

/** An opened log and its callbacks. */
export interface Opened {
  readonly wal: Wal;
  readonly recovered: Map<number, Uint8Array[]>;
  readonly failures: StorageError[];
  /** Fires the log's idle timer. */
  readonly idle: () => void;
}

export async function open(
  disk: SimulatedDisk,
  model: Model = new Model(),
  options: Partial<WalOptions> = {},
): Promise<Opened> {
  const recovered = new Map<number, Uint8Array[]>();
  const failures: StorageError[] = [];
  let timer: (() => void) | undefined;
  const wal = await Wal.open(
    {
      directory: DIRECTORY,
      disk,
      segmentBytes: 2048,
      batchBytes: 1024,
      sliceBytes: 256,
      slicePauseMs: 0,
      idleMarkMs: 0,
      startTimer: (_, callback) => {
        timer = callback;
        return () => {
          timer = undefined;
        };
      },
      onDurable: (position) => {
        assert.ok(position > model.durable, "positions only grow");
        model.durable = position;
      },
      onFailure: (error) => failures.push(error),
      ...options,
    },
    (group, record) => void recovered.getOrInsert(group, []).push(record.slice()),
  );
  return { wal, recovered, failures, idle: () => timer?.() };
}

export async function turns(count: number): Promise<void> {
  for (let left = count; left > 0; left--) {
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
  }
}

/** Waits until no operation is pending. */
export async function settle(wal: Wal): Promise<void> {
  for (let left = 1000; wal.pendingBytes > 0; left--) {
    assert.ok(left > 0, "pending bytes become durable");
    wal.flush();
    await turns(1);
  }
  await turns(4);
}

export async function play(opened: Opened, model: Model, steps: readonly Step[], disk?: SimulatedDisk): Promise<void> {
  const { wal } = opened;
  for (const step of steps) {
    // After a crash, no callback runs.
    if (disk?.crashed === true) return new Promise(() => undefined);
    if (step.type === "append") model.append(wal, step.group, step.bytes);
    else if (step.type === "flush") wal.flush();
    else if (step.type === "turns") await turns(step.count);
    else if (step.type === "idle") opened.idle();
    else wal.checkpoint(step.group, [...model.checkpoint(step.group, step.compact)]);
  }
}

/** Runs `work` until it ends or the disk crashes at operation `at`. Returns which of the two happened. */
export async function crashAt(disk: SimulatedDisk, at: number, work: () => Promise<void>): Promise<"done" | "crashed"> {
  disk.fault = ({ index }) => (index === at ? "crash" : undefined);
  const crashed = new Promise<"crashed">((resolve) => {
    disk.onCrash = () => resolve("crashed");
  });
  return Promise.race([work().then(() => "done" as const), crashed]);
}

export async function fault(work: () => Promise<unknown>): Promise<StorageError> {
  try {
    await work();
  } catch (error) {
    if (error instanceof StorageError) return error;
    throw error;
  }
  throw new assert.AssertionError({ message: "expected a StorageError" });
}
