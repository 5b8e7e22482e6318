/**
 * The smallest state machine with large values, for tests. A command's first byte is a key, and the whole command is
 * stored as that key's value.
 */

import { type Codec, crc32c, type Reader, uint, type Writer } from "@quorate/kernel";

import { RowSnapshotSink, RowSnapshotSource } from "../replica/snapshot-format.ts";
import type { SnapshotSink, SnapshotSource, StateMachine, ValueName } from "../replica/state-machine.ts";
import type { ValueRef } from "./value-disk.ts";
import { Values } from "./values.ts";

class BlobMapState {
  readonly format = 1;
  readonly values: Values = new Values();
  readonly keys: Map<number, { readonly ref: ValueRef; readonly checksum: number }> = new Map();

  readHeader(): void {}

  readRow(_kind: number, reader: Reader): void {
    this.keys.set(uint.read(reader), { ref: uint.read(reader), checksum: uint.read(reader) });
  }

  readEnd(): void {}
}

/**
 * Answers each command with the checksum of the value that it replaces, or 0 if there was none. So each command has to
 * read a value.
 */
export class BlobMap implements StateMachine<number> {
  readonly results: Codec<number> = uint;
  private state = new BlobMapState();

  get values(): Values {
    return this.state.values;
  }

  get(key: number): Uint8Array | undefined {
    const slot = this.state.keys.get(key);
    return slot && this.values.read(slot.ref);
  }

  nameValues(refs: ReadonlySet<ValueRef>): ReadonlyMap<ValueRef, ValueName> {
    const names = new Map<ValueRef, ValueName>();
    for (const [key, { ref, checksum }] of this.state.keys) {
      if (refs.has(ref)) names.set(ref, { id: `${key} ${checksum}`, label: `key ${key}` });
    }
    return names;
  }

  copyValue(id: string): Uint8Array | undefined {
    const [key = 0, checksum] = id.split(" ").map(Number);
    return this.state.keys.get(key)?.checksum === checksum ? this.get(key) : undefined;
  }

  checkCommand(command: Uint8Array): void {
    this.get(command[0] ?? 0);
  }

  apply(command: Uint8Array): number {
    const { keys, values } = this.state;
    const key = command[0] ?? 0;
    const former = this.get(key);
    if (former !== undefined) values.release(keys.get(key)!.ref);
    keys.set(key, { ref: values.append(command), checksum: crc32c(command) });
    return former === undefined ? 0 : crc32c(former);
  }

  snapshot(): SnapshotSource {
    const rows = [...this.state.keys];
    const writeRow = (writer: Writer): number | undefined => {
      const row = rows.pop();
      if (row === undefined) return undefined;
      for (const field of [row[0], row[1].ref, row[1].checksum]) uint.write(writer, field);
      return 2;
    };
    return new RowSnapshotSource({ format: 1, writeRow, writeHeader() {}, writeEnd() {}, close() {} });
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new BlobMapState());
  }

  install(sink: SnapshotSink): void {
    this.state = (sink as RowSnapshotSink<BlobMapState>).rows; // `receive` created this sink.
  }

  digest(): number {
    return [...this.state.keys.values()].reduce((sum, { checksum }) => sum + checksum, 0);
  }
}
