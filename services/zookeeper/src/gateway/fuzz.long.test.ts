/**
 * Fuzzes the request handlers with mutated requests from a fixed seed. It calls them directly, which allows many more
 * requests than a socket would.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput, Random } from "@quorate/kernel";

import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { classifyWrite, Op } from "../state/requests.ts";
import {
  check,
  create,
  multi,
  type Operation,
  remove,
  setAcl,
  setData,
  TestClient,
} from "../state/requests.fixture.ts";
import { readHandshake } from "./handshake.ts";
import { Read } from "./opcodes.ts";
import { Reads } from "./reads.ts";
import { Watches } from "./watches.ts";

const SEED = 11;
const REQUESTS = 150_000;
/** Number of valid requests from which the mutated ones are derived. */
const SAMPLES = 1000;
const WRITES = Object.values(Op);
const READS = Object.values(Read);
/** Lengths and versions at the borders of their range. */
const NUMBERS = [-1, 0, 1, 0x7fff_ffff, -0x8000_0000, 0xffff, 3];
const ACL = [{ permissions: 31, scheme: "digest", id: "a:b" }];
const PATHS = ["/a", "/a/b", "/", "/zookeeper/quota/a/zookeeper_limits", "/a/../b", "a", "/é"];

// Turn off stack traces, because capturing them for the expected errors would take most of the time.
Error.stackTraceLimit = 0;

/** A valid request on random paths. */
function valid(random: Random): Operation {
  const path = PATHS[random.below(PATHS.length)]!;
  const flags = random.below(7);
  const operations = [
    () => create(path, { data: "count=1,bytes=1", flags }),
    () => create(path, { flags: 5, ttlMs: random.below(1000) }),
    () => create(path, { acl: ACL }),
    () => remove(path),
    () => setData(path, random.below(2) === 0 ? undefined : "x".repeat(random.below(100))),
    () => setAcl(path, ACL),
    () => check(path, random.below(3)),
    () => multi(create(path, { flags }), setData(path, "y"), check(path, 1), remove(path)),
  ];
  return operations[random.below(operations.length)]!();
}

const samples = Array.from({ length: SAMPLES }, (_, seed) => valid(new Random(seed)));

/** Changes some bytes or a number, or cuts the record short. */
function altered(random: Random, record: Uint8Array): Uint8Array {
  const bytes = Buffer.from(record);
  for (let change = random.below(3); change > 0; change--) {
    if (random.below(2) === 0) bytes[random.below(bytes.length)] = random.below(256);
    else if (bytes.length >= 4) {
      bytes.writeInt32BE(NUMBERS[random.below(NUMBERS.length)]!, random.below(bytes.length - 3));
    }
  }
  return random.below(4) === 0 ? bytes.subarray(0, random.below(bytes.length + 1)) : bytes;
}

test("an altered request is either malformed or executed with the same result by all replicas", () => {
  const random = new Random(SEED);
  const [client, twin] = [new TestClient(), new TestClient()];
  const counts = { malformed: 0, done: 0, refused: 0 };
  for (let number = 0; number < REQUESTS; number++) {
    const { op, record } = samples[random.below(SAMPLES)]!;
    const bytes = altered(random, record);
    const type = random.below(8) === 0 ? WRITES[random.below(WRITES.length)]! : op;
    if (classifyWrite(type, new JuteReader(bytes)) === "malformed") {
      counts.malformed++;
      continue;
    }
    const result = client.do({ op: type, record: bytes });
    assert.equal(twin.do({ op: type, record: bytes }).code, result.code);
    if (result.code === 0) counts.done++;
    else counts.refused++;
  }
  assert.equal(client.store.digest(), twin.store.digest());
  // Each outcome must be common, or else the mutations leave too little valid input to test.
  for (const count of Object.values(counts)) assert.ok(count > REQUESTS / 100);
});

test("an altered read or handshake has an answer or is malformed", () => {
  const random = new Random(SEED);
  const { store, session } = new TestClient();
  const reads = new Reads(store, new Watches(2 ** 30, () => {}));
  const reader = { session, identities: [], notify: () => {} };
  const out = new JuteWriter();
  let malformed = 0;
  const attempt = (run: () => unknown): void => {
    try {
      run();
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      malformed++;
    }
  };
  for (let number = 0; number < REQUESTS; number++) {
    const bytes = altered(random, samples[random.below(SAMPLES)]!.record);
    const type = READS[random.below(READS.length)]!;
    attempt(() => reads.answer(type, new JuteReader(bytes), out, reader));
    attempt(() => readHandshake(bytes));
    out.take();
  }
  assert.ok(malformed > 0 && malformed < 2 * REQUESTS);
});
