/** A state machine for large commands: it keeps their bytes, without looking at them. */

import { uint } from "@quorate/kernel";

import type { SnapshotSink, SnapshotSource, StateMachine } from "./replica/state-machine.ts";

class Sink implements SnapshotSink {
  readonly blobs: Uint8Array[] = [];

  write(piece: Uint8Array): void {
    this.blobs.push(piece);
  }
}

export class Blobs implements StateMachine<number> {
  readonly results = uint;
  blobs: Uint8Array[] = [];

  apply(command: Uint8Array): number {
    return this.blobs.push(command);
  }

  snapshot(): SnapshotSource {
    const left = [...this.blobs];
    return { next: () => left.shift(), close: () => {} };
  }

  receive(): SnapshotSink {
    return new Sink();
  }

  install(state: SnapshotSink): void {
    this.blobs = (state as Sink).blobs; // `receive` created this state as a `Sink`.
  }

  digest(): number {
    return this.blobs.length;
  }
}
