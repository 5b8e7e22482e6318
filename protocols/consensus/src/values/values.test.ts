import assert from "node:assert/strict";
import { test } from "node:test";

import { InvariantViolation, MalformedInput } from "@quorate/kernel";

import type { SnapshotSource } from "../replica/state-machine.ts";
import { BlobMap } from "./blob-map.ts";
import { Values } from "./values.ts";
import { copyState, receiveWithValues, snapshotWithValues } from "./whole-state.ts";

const value = (key: number, length: number): Uint8Array => new Uint8Array(length).map((_, at) => key + at * 7);

function piecesOf(source: SnapshotSource): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece);
  source.close();
  return pieces;
}

test("a value is copied, and released only once", () => {
  const [values, bytes] = [new Values(), value(1, 300)];
  const ref = values.append(bytes);
  bytes.fill(0);
  assert.deepEqual(values.read(ref), value(1, 300));
  values.release(ref);
  assert.deepEqual([values.count, values.sizes().memoryBytes], [0, 0]);
  assert.throws(() => values.release(ref), InvariantViolation);
});

test("a hold delays the deletion of only those values that are released after it began", () => {
  const values = new Values();
  const [a, b] = [values.append(value(1, 100)), values.append(value(2, 10))];
  const first = values.hold();
  values.release(a);
  const second = values.hold();
  values.release(b);
  assert.deepEqual(values.read(a), value(1, 100));
  first.end();
  assert.equal(values.sizes().memoryBytes, 10);
  second.end();
  assert.equal(values.sizes().memoryBytes, 0);
});

test("a snapshot has the values of its state, of any length, in pieces of at most 1 MiB", () => {
  const [from, to] = [new BlobMap(), new BlobMap()];
  const lengths = [1, 300, (1 << 20) + 9, 5, (256 << 10) - 20, 256 << 10];
  lengths.forEach((length, key) => from.apply(value(key, length)));
  const source = snapshotWithValues(from);
  lengths.forEach((_, key) => from.apply(value(key, 2)));
  const sink = receiveWithValues(to);
  for (const piece of piecesOf(source)) {
    assert.ok(piece.length <= 1 << 20);
    sink.write(piece);
  }
  sink.finish();
  to.install(sink.machine);
  lengths.forEach((length, key) => assert.deepEqual(to.get(key), value(key, length)));
  assert.equal(from.values.sizes().memoryBytes, 2 * lengths.length);
  copyState(from, to);
  to.apply(value(9, 9));
  assert.deepEqual([to.get(0), to.values.count], [value(0, 2), lengths.length + 1]);
});

test("a snapshot that lacks a value is rejected", () => {
  const from = new BlobMap();
  from.apply(value(1, 300));
  const sink = receiveWithValues(new BlobMap());
  const pieces = piecesOf(snapshotWithValues(from)).slice(1);
  assert.throws(() => pieces.forEach((piece) => sink.write(piece)), MalformedInput);
});
