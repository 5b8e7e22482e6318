/**
 * The `Maintenance.Snapshot` call. It streams the store as a database file that etcd can restore, followed by the
 * file's SHA-256. The file is generated while it is sent, in slices between other requests.
 */

import { createHash } from "node:crypto";

import { type ServerCall, Status } from "@quorate/grpc";
import { BACKGROUND_SLICE_MS, type Group, yieldToRequests } from "@quorate/host";

import type { DatabaseWriter } from "../snapshot/etcd-buckets.ts";
import { isPause, type Pause } from "../state/walk.ts";
import { type HeaderMessage, METHODS } from "../wire/methods.ts";
import { abort } from "./long-work.ts";

/** Minimum size of one message of the stream, except for the last ones. */
const PART_BYTES = 64 << 10;
/** The stream pauses while more than this many bytes are queued for the client. */
const WAITING_BYTES = 1 << 20;
/**
 * Timeout for a client that has stopped reading. A limit is needed because the store cannot remove compacted history
 * until the snapshot ends.
 */
const STALLED_MS = 60_000;

export class SnapshotStream {
  private readonly call: ServerCall;
  private readonly group: Group<unknown>;
  private readonly database: DatabaseWriter;
  private readonly header: HeaderMessage;
  private readonly version: string;
  private readonly hash = createHash("sha256");
  private readonly steps: Generator<Uint8Array | Pause, void>;
  private parts: Uint8Array[] = [];
  private partBytes = 0;
  private sent = 0;
  /**
   * The timer that ends the call if the client reads nothing for `STALLED_MS`. It is set only while the stream waits
   * for the client.
   */
  private stalled: NodeJS.Timeout | undefined;

  constructor(
    call: ServerCall,
    group: Group<unknown>,
    database: DatabaseWriter,
    header: HeaderMessage,
    version: string,
  ) {
    this.call = call;
    this.group = group;
    this.database = database;
    this.header = header;
    this.version = version;
    this.steps = planned(database);
    call.onCancel = () => this.release();
    // Continue only if the stream is waiting for the client to read. `onDrain` also fires at other times, when sending
    // is already under way.
    call.onDrain = () => {
      if (this.stalled !== undefined) this.continue();
    };
  }

  /** Sends the snapshot for a few milliseconds, and arranges for the rest to follow as fast as the client reads. */
  continue(): void {
    clearTimeout(this.stalled);
    this.stalled = undefined;
    try {
      this.sendSlice();
    } catch (error) {
      this.release();
      abort(this.call, error);
    }
  }

  private sendSlice(): void {
    const startMs = performance.now();
    while (!this.call.done) {
      if (this.call.writableBytes() > WAITING_BYTES) return this.wait();
      const { done, value } = this.steps.next();
      if (done === true) return this.finish();
      if (!isPause(value)) this.add(value);
      else if (value !== undefined) return void value.then(() => this.continue());
      const sliceMs = performance.now() - startMs;
      if (sliceMs < BACKGROUND_SLICE_MS) continue;
      return void yieldToRequests([this.group], sliceMs).then(() => this.continue());
    }
    this.release();
  }

  /** Pauses until the client has read the queued bytes, and ends the call if that takes longer than `STALLED_MS`. */
  private wait(): void {
    this.stalled = setTimeout(() => {
      this.release();
      this.call.finish(Status.deadlineExceeded, "etcdserver: the client does not read the snapshot");
    }, STALLED_MS);
  }

  private add(part: Uint8Array): void {
    this.hash.update(part);
    this.parts.push(part);
    this.partBytes += part.length;
    if (this.partBytes >= PART_BYTES) this.flush();
  }

  private flush(): void {
    if (this.partBytes === 0) return;
    const blob = Buffer.concat(this.parts);
    this.parts = [];
    this.partBytes = 0;
    this.sent += blob.length;
    this.send(blob);
  }

  private send(blob: Uint8Array): void {
    const { header, version } = this;
    const remainingBytes = this.database.size - this.sent;
    this.call.send(METHODS.snapshot.response.toBytes({ header, remainingBytes, blob, version }));
  }

  private finish(): void {
    this.flush();
    this.send(this.hash.digest());
    this.release();
    this.call.finish(Status.ok);
  }

  private release(): void {
    clearTimeout(this.stalled);
    this.database.close();
  }
}

function* planned(database: DatabaseWriter): Generator<Uint8Array | Pause, void> {
  yield* database.plan();
  yield* database.write();
}
