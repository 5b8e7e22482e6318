/**
 * Runs one measurement: `node crdt-worker.js '{"library":…}'` prints one JSON line. A separate process keeps the heap
 * and the compiler free of other code.
 */

import { readFileSync, writeFileSync } from "node:fs";

import { median } from "../figures.ts";
import { formattedText, type Library, LIBRARIES, type Replica, transaction } from "./crdt-libraries.ts";
import { type Job, type Result } from "./crdt-job.ts";
import { readTrace, type Trace, type Txn } from "./crdt-traces.ts";

/** A measurement is repeated until it has used this many milliseconds of CPU time. */
const WARM_MS = 2500;

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * Creates an object and times `count` operations on it, or fewer if the time limit is reached. A fast measurement is
 * repeated, because the first run includes JIT compilation.
 */
function run<T>(count: number, capMs: number, make: () => T, one: (made: T, i: number) => void): Result {
  const times: number[] = [];
  const stop = cpuMs() + Math.min(capMs / 4, WARM_MS);
  for (let round = 0; round < 8 && (round === 0 || cpuMs() < stop); round++) {
    const made = make();
    globalThis.gc?.();
    const end = performance.now() + capMs;
    const began = cpuMs();
    let i = 0;
    for (; i < count; i++) {
      if ((i & 63) === 0 && performance.now() > end) break;
      one(made, i);
    }
    const ms = cpuMs() - began;
    if (i < count) return { done: i / count };
    times.push(ms);
  }
  return { ms: median(times), firstMs: times[0]!, done: 1 };
}

/** Times a function many times, and returns the median of the second half of the runs, when the code is warm. */
function warm(one: () => void): number {
  const times: number[] = [];
  globalThis.gc?.();
  const end = cpuMs() + WARM_MS;
  for (let i = 0; i < 80 && (i < 6 || cpuMs() < end); i++) {
    const began = cpuMs();
    one();
    times.push(cpuMs() - began);
  }
  return median(times.slice(times.length >> 1));
}

function edit(replica: Replica, txn: Txn): void {
  for (const [at, deleted, inserted] of txn.patches) {
    const from = Math.min(at, replica.length);
    replica.splice(from, Math.min(deleted, replica.length - from), inserted);
  }
}

/** Replays a concurrent trace: each author's replica first applies the preceding transactions. */
function typeConcurrently(library: Library, trace: Trace, updates: Uint8Array[]): Replica {
  const authors = new Map<number, { replica: Replica; seen: Set<number> }>();
  const made: Uint8Array[][] = trace.txns.map(() => []);
  let current = 0;
  const authorOf = (agent: number): { replica: Replica; seen: Set<number> } => {
    let author = authors.get(agent);
    if (author === undefined) {
      const replica = library.create(agent + 1, (update) => made[current]!.push(update.slice()));
      authors.set(agent, (author = { replica, seen: new Set() }));
    }
    return author;
  };
  for (const [i, txn] of trace.txns.entries()) {
    const { replica, seen } = authorOf(txn.agent ?? 0);
    const missing: number[] = [];
    const stack = [...(txn.parents ?? [])];
    for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
      if (seen.has(at)) continue;
      seen.add(at);
      missing.push(at);
      stack.push(...(trace.txns[at]!.parents ?? []));
    }
    current = i;
    for (const at of missing.toSorted((a, b) => a - b)) {
      // Iterate over a copy, because a replica also reports updates after a merge, and those are not its own edits.
      for (const update of made[at]!.slice()) replica.apply(update);
    }
    made[i]!.length = 0;
    seen.add(i);
    transaction(replica, () => {
      edit(replica, txn);
    });
  }
  for (const list of made) updates.push(...list);
  const all = library.create(0xfffe);
  all.applyAll(updates);
  return all;
}

function prepare(library: Library, trace: Trace, job: Job): Result {
  const updates: Uint8Array[] = [];
  let replica: Replica;
  let done = 1;
  if (trace.isConcurrent) replica = typeConcurrently(library, trace, updates);
  else {
    replica = library.create(1, (update) => updates.push(update.slice()));
    const end = performance.now() + job.capMs;
    let i = 0;
    for (; i < trace.txns.length && performance.now() < end; i++) {
      const txn = trace.txns[i]!;
      transaction(replica, () => {
        edit(replica, txn);
      });
    }
    done = i / trace.txns.length;
  }
  const bytes = replica.encode();
  writeFileSync(`${job.scratch}.bytes`, bytes);
  const packed = updates.map((update) => Buffer.from(update).toString("base64"));
  writeFileSync(`${job.scratch}.updates`, packed.join("\n"));
  return { bytes: bytes.length, done, chars: replica.text().length };
}

function readUpdates(job: Job): Uint8Array[] {
  const lines = readFileSync(`${job.scratch}.updates`, "utf8").split("\n");
  return lines.map((line) => new Uint8Array(Buffer.from(line, "base64")));
}

function heap(library: Library, job: Job): Result {
  const bytes = new Uint8Array(readFileSync(`${job.scratch}.bytes`));
  const copies = Math.max(1, Math.min(20, Math.floor(2_000_000 / bytes.length)));
  library.load(bytes);
  const kept: unknown[] = [];
  const before = settled();
  for (let i = 0; i < copies; i++) kept.push(library.load(bytes));
  const after = settled();
  return { bytes: (after - before) / kept.length };
}

function settled(): number {
  for (let i = 0; i < 4; i++) globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** 2,000 keystrokes in a document to which 3,000 other clients have contributed. */
function pastClients(library: Library, job: Job): Result {
  const updates: Uint8Array[] = [];
  for (let client = 10; client < 3010; client++) {
    const other = library.create(client, (update) => updates.push(update.slice()));
    transaction(other, () => {
      other.splice(0, 0, "x");
    });
  }
  const make = (): Replica => {
    const replica = library.create(1);
    replica.applyAll(updates);
    return replica;
  };
  const keys = "the quick brown fox ";
  return run(2000, job.capMs, make, (replica, i) => {
    replica.splice(1500 + i, 0, keys.charAt(i % keys.length));
    replica.commit();
  });
}

const FORMATTED_WORDS = 32_000;
/** Number of edits to the formatted text. It is small enough that the text's length hardly changes. */
const FORMATTED_EDITS = 500;

/** Typing, or formatting, near the end of a text with 32,000 formatted runs. */
function formatted(library: Library, job: Job, isTyping: boolean): Result {
  const bytes = formattedText(FORMATTED_WORDS);
  const make = (): Replica => {
    const replica = library.create(1);
    replica.apply(bytes);
    return replica;
  };
  return run(FORMATTED_EDITS, job.capMs, make, (replica, i) => {
    // Vary the position, because a position next to the previous edit is faster to find.
    const at = replica.length - 10 - 5 * (i % 40);
    if (isTyping) replica.splice(at, 0, "x");
    else replica.format!(at, 2, i % 80 < 40);
    replica.commit();
  });
}

/** Measures applying formatting changes to a long formatted text when they arrive from another replica. */
function remoteFormatting(library: Library, job: Job): Result {
  const bytes = formattedText(FORMATTED_WORDS);
  const updates: Uint8Array[] = [];
  const author = LIBRARIES.find(({ name }) => name === "quorate")!.create(2, (update) => updates.push(update));
  author.apply(bytes);
  updates.length = 0;
  for (let i = 0; i < FORMATTED_EDITS; i++) author.format!(author.length - 10 - 5 * (i % 40), 2, i % 80 < 40);
  const make = (): Replica => {
    const replica = library.create(1);
    replica.apply(bytes);
    return replica;
  };
  return run(updates.length, job.capMs, make, (replica, i) => {
    replica.apply(updates[i]!);
  });
}

function measureFormatted(library: Library, job: Job): Result | undefined {
  if (job.measure === "remoteFormatting") return remoteFormatting(library, job);
  if (job.measure === "formatting") return formatted(library, job, false);
  return job.measure === "formattedTyping" ? formatted(library, job, true) : undefined;
}

function stored(library: Library, job: Job): Result {
  const form = library.stored;
  if (form === undefined) return {};
  const bytes = form.save(new Uint8Array(readFileSync(`${job.scratch}.bytes`)));
  const ms = warm(() => form.load(bytes).text());
  const touchMs = warm(() => {
    form.load(bytes).touch();
  });
  return { ms, touchMs, bytes: bytes.length };
}

function measure(job: Job): Result {
  const library = LIBRARIES.find(({ name }) => name === job.library)!;
  const result = measureFormatted(library, job);
  if (result !== undefined) return result;
  const trace = readTrace(job.directory, job.trace);
  const { txns } = trace;
  switch (job.measure) {
    case "prepare":
      return prepare(library, trace, job);
    case "local": {
      const make = (): Replica => library.create(1);
      return run(txns.length, job.capMs, make, (replica, i) => {
        for (const patch of txns[i]!.patches) replica.splice(...patch);
        replica.commit();
      });
    }
    case "localTx": {
      const make = (): Replica => library.create(1, () => {});
      return run(txns.length, job.capMs, make, (replica, i) => {
        transaction(replica, () => {
          for (const patch of txns[i]!.patches) replica.splice(...patch);
        });
      });
    }
    case "remote": {
      const updates = readUpdates(job);
      const make = (): Replica => library.create(0xfffe);
      return run(updates.length, job.capMs, make, (replica, i) => {
        replica.apply(updates[i]!);
      });
    }
    case "batch": {
      const updates = readUpdates(job);
      const make = (): Replica => library.create(0xfffe);
      return run(1, job.capMs, make, (replica) => {
        replica.applyAll(updates);
      });
    }
    case "encode": {
      const replica = library.create(0xfffe);
      const bytes = new Uint8Array(readFileSync(`${job.scratch}.bytes`));
      replica.apply(bytes);
      return { ms: warm(() => replica.encode()) };
    }
    case "load": {
      const bytes = new Uint8Array(readFileSync(`${job.scratch}.bytes`));
      return { ms: warm(() => library.load(bytes)) };
    }
    case "stored":
      return stored(library, job);
    case "heap":
      return heap(library, job);
    default:
      return pastClients(library, job);
  }
}

console.log(JSON.stringify(measure(JSON.parse(process.argv[2]!) as Job)));
