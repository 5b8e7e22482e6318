import assert from "node:assert/strict";
import { test } from "node:test";

import { blockLog } from "./block-log.ts";
import { storageIn } from "./members.fixture.ts";

type Blocks = Map<number, Uint8Array>;

/** A record is a number, padded so that a checkpoint takes several blocks. */
function record(value: number): Uint8Array {
  return new Uint8Array(300_000).fill(value);
}

async function open(blocks: Blocks, onChange: () => void = () => {}) {
  const recovered = new Map<number, number[]>([
    [1, []],
    [2, []],
  ]);
  const inner = storageIn(blocks);
  const log = await blockLog({
    ...inner,
    write: (index, block) => (void inner.write(index, block), onChange()),
    // Delete the newest blocks first, so that a crash in between leaves a gap.
    deleteBefore(end) {
      for (const index of [...blocks.keys()].toReversed()) if (index < end && blocks.delete(index)) onChange();
    },
  })({
    onRecord: (group, bytes) => void recovered.get(group)!.push(bytes[0]!),
    onDurable: () => {},
    onFailure: (error) => assert.fail(String(error)),
  });
  return { log, first: recovered.get(1)!.join(" "), second: recovered.get(2)!.join(" ") };
}

test("a crash after any write or deletion recovers the old records or the whole checkpoint, then the later records", async () => {
  const blocks: Blocks = new Map();
  const crashes: Blocks[] = [];
  const { log } = await open(blocks, () => crashes.push(new Map(blocks)));
  for (const value of [1, 2, 3, 4, 5]) log.append(1, record(value));
  log.append(2, record(9));
  log.checkpoint(2, [record(9)]);
  await new Promise<void>((completed) => {
    function* pieces(): Generator<Uint8Array | Promise<void>> {
      for (let value = 11; value <= 18; value++) {
        if (value === 15) log.append(1, record(7));
        yield* [record(value), Promise.resolve()];
      }
    }
    log.checkpoint(1, Object.assign(pieces(), { completed }));
    log.append(1, record(6));
  });
  log.append(1, record(8));
  await log.close();
  assert.ok(!blocks.has(1) && !blocks.has(2), "the replaced blocks are deleted");

  const states = new Set<string>();
  for (const crash of crashes) {
    const restarted = await open(crash);
    const { first } = restarted;
    assert.match(first, /^(1 2 3 4( 5( 6( 7)?)?)?|11 12 13 14 15 16 17 18 6 7( 8)?)$/);
    assert.equal(restarted.second, first === "1 2 3 4" ? "" : "9");
    states.add(first);
    // The records of an interrupted checkpoint must not become part of the next checkpoint.
    await new Promise<void>((completed) => restarted.log.checkpoint(1, Object.assign([record(20)], { completed })));
    await restarted.log.close();
    assert.equal((await open(crash)).first, "20");
  }
  assert.ok(states.has("1 2 3 4 5 6 7") && states.has("11 12 13 14 15 16 17 18 6 7 8"), [...states].join());
});

test("a changed, missing or misplaced block prevents the start", async () => {
  const blocks: Blocks = new Map();
  const { log } = await open(blocks);
  for (let value = 0; value < 12; value++) log.append(1, record(value));
  await log.close();
  const without = (index: number) => new Map([...blocks].filter(([each]) => each !== index));
  await assert.rejects(open(without(1)), /block 1 is missing/);
  await assert.rejects(open(without(2)), /block 2 is missing/);
  await assert.rejects(open(new Map(blocks).set(2, blocks.get(3)!)), /block 2 cannot be read/);
  await assert.rejects(open(new Map(blocks).set(3, blocks.get(3)!.with(100, 255))), /checksum is wrong/);
});
