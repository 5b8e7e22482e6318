/**
 * A view is a request with which the status page reads a group's data: `POST /views/GROUP/NAME` on the HTTP port. The
 * service identifies the client and applies its own permissions, for each request and for each line of a watch. A view
 * shows this node's state, so it works without a quorum but may be stale.
 */

import type { IncomingMessage } from "node:http";

import * as v from "valibot";

import { done, operation, type OperationOutcome, type Refused, refused } from "../operation.ts";
import type { LockQuery } from "./lock-page.ts";
import type { Changes, Details, Listing, LockListing } from "./responses.ts";

export type ViewClient = Pick<IncomingMessage, "socket" | "headers">;

/** A read-only request. It resembles an operation, but is for the service's clients instead of operators. */
export interface View {
  readonly path: string;
  readonly run: (body: unknown, client: ViewClient) => Promise<OperationOutcome>;
}

/**
 * What a service provides so that the status page can list its locks.
 * @typeParam Reader - A client's permissions. They are valid only until the state changes.
 */
export interface LockSource<Reader> {
  /** Calls `onReadable` at a moment between two commands. The argument is false if this node is not serving clients. */
  whenReadable(onReadable: (isReadable: boolean) => void): void;
  readerOf(client: ViewClient): Reader | Refused;
  locks(reader: Reader, query: LockQuery): LockListing;
}

export interface StoreSource<Reader> extends LockSource<Reader> {
  /**
   * Returns one page of the keys or znodes below `path`.
   * @param from - The previous page's `next`, or "" for the first page.
   */
  list(reader: Reader, path: string, from: string): Listing | Refused;
  details(reader: Reader, path: string): Details | Refused;
  value(reader: Reader, path: string): Uint8Array | Refused;
  /** Begins to collect the changes at `path` and below. */
  watch(reader: Reader, path: string): Watch<Reader> | Refused;
}

export interface Watch<Reader> {
  /** The changes since the last call. */
  take(reader: Reader): Changes;
  close?(): void;
}

/**
 * Interval between two updates of a watch. An update is sent even without changes, because only a failed write reveals
 * that the client has disconnected.
 */
const WATCH_MS = 500;
/**
 * Maximum number of status-page watches on one store. An etcd watch examines every change, and a ZooKeeper watch uses
 * memory that real clients' watches need.
 */
const WATCHES = 100;

const text = v.optional(v.string(), "");
const digits = v.pipe(text, v.regex(/^\d{0,15}$/), v.transform(Number));
const atPath = v.strictObject({ path: v.string() });
const ofValue = v.strictObject({
  path: v.string(),
  bytes: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0))),
});

/** Creates a view with a schema of its body. */
export function view<T>(
  group: string,
  name: string,
  schema: v.GenericSchema<unknown, T>,
  run: (body: T, client: ViewClient) => Promise<OperationOutcome>,
): View {
  const path = `/views/${group}/${name}`;
  return { path, run: (body, client) => operation(path, schema, (valid) => run(valid, client)).run(body) };
}

export function lockView<Reader>(group: string, source: LockSource<Reader>): View {
  return view(group, "locks", v.strictObject({ filter: text, from: digits }), (query, client) =>
    read(source, client, (reader) => source.locks(reader, query)).then(outcomeOf),
  );
}

export function storeViews<Reader>(group: string, source: StoreSource<Reader>): readonly View[] {
  const watches = new Set<Watch<Reader>>();
  const begin = (reader: Reader, path: string): Watch<Reader> | Refused => {
    if (watches.size === WATCHES) {
      return refused(503, "unavailable", `this node already serves the maximum of ${WATCHES} watches for status pages`);
    }
    const watch = source.watch(reader, path);
    if (!isRefused(watch)) watches.add(watch);
    return watch;
  };
  return [
    lockView(group, source),
    view(group, "list", v.strictObject({ path: v.string(), from: text }), (body, client) =>
      read(source, client, (reader) => source.list(reader, body.path, body.from)).then(outcomeOf),
    ),
    view(group, "details", atPath, ({ path }, client) =>
      read(source, client, (reader) => source.details(reader, path)).then(outcomeOf),
    ),
    view(group, "value", ofValue, ({ path, bytes }, client) => {
      return read(source, client, (reader) => {
        const value = source.value(reader, path);
        // Copy the value, because further commands may change it before the response is sent.
        return isRefused(value) ? value : { type: "stream" as const, body: Buffer.from(value.subarray(0, bytes)) };
      });
    }),
    view(group, "watch", atPath, async ({ path }, client) => {
      const watch = await read(source, client, (reader) => begin(reader, path));
      if (isRefused(watch)) return watch;
      return { type: "stream", body: linesOf(source, client, watch, () => watches.delete(watch)) };
    }),
  ];
}

/** Streams a watch's updates as lines of JSON, until the client disconnects or loses its permission. */
async function* linesOf<Reader>(
  source: LockSource<Reader>,
  client: ViewClient,
  watch: Watch<Reader>,
  onEnd: () => void,
): AsyncIterable<Uint8Array> {
  try {
    for (;;) {
      const changes = await read(source, client, (reader) => watch.take(reader));
      if (isRefused(changes)) return;
      yield Buffer.from(`${JSON.stringify(changes)}\n`);
      await new Promise((resolve) => setTimeout(resolve, WATCH_MS).unref());
    }
  } finally {
    watch.close?.();
    onEnd();
  }
}

/** Checks the client's permissions and reads the data in one step, so that no command can come between. */
function read<Reader, T>(
  source: LockSource<Reader>,
  client: ViewClient,
  answer: (reader: Reader) => T | Refused,
): Promise<T | Refused> {
  return new Promise((resolve, reject) => {
    source.whenReadable((isReadable) => {
      try {
        const reader = isReadable ? source.readerOf(client) : notServing();
        resolve(isRefused(reader) ? reader : answer(reader));
      } catch (error) {
        reject(error);
      }
    });
  });
}

export function notServing(): Refused {
  return refused(503, "unavailable", "this node is not serving clients right now");
}

export function isRefused(result: unknown): result is Refused {
  return result instanceof Object && "type" in result && result.type === "refused";
}

function outcomeOf(result: object): OperationOutcome {
  return isRefused(result) ? result : done(result);
}
