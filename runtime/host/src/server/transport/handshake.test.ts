import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, MalformedInput } from "@quorate/kernel";
import fc from "fast-check";

import type { Departure } from "../../core/membership.ts";
import { DisksInMemory, freshDisk } from "../members/known-disks.fixture.ts";
import {
  type Acceptor,
  answerCodec,
  type Hello,
  helloCodec,
  judge,
  MAGIC,
  NEWEST_VERSION,
  OLDEST_VERSION,
} from "./handshake.ts";

const own = { node: "n1", cluster: "c", disk: freshDisk("d1") };
const hello: Hello = {
  magic: MAGIC,
  oldest: OLDEST_VERSION,
  newest: NEWEST_VERSION,
  identity: { node: "n2", cluster: "c", disk: freshDisk("d2") },
  to: "n1",
  settings: [],
};
function acceptor(more: Partial<Acceptor> = {}): Acceptor {
  return {
    own,
    settings: [],
    members: new Set(["n2", "n3"]),
    known: new DisksInMemory(),
    departure: () => undefined,
    isProven: true,
    ...more,
  };
}

const wiped: Hello = { ...hello, identity: { ...hello.identity, disk: freshDisk("new") } };

test("a member of the same cluster is accepted, also after a restart", () => {
  const host = acceptor();
  assert.equal(judge(hello, host), undefined);
  assert.equal(judge(hello, host), undefined);
});

test("a build from before the cluster version is rejected, and a later one may extend its hello", () => {
  // An earlier release's hello has no settings at the end.
  const earlier = encode(helloCodec, { ...hello, oldest: 1, newest: 1 }).subarray(0, -1);
  assert.equal(judge(decode(helloCodec, earlier), acceptor())?.reason, "version");
  const later = Uint8Array.of(...encode(helloCodec, { ...hello, newest: 9 }), 1, 2, 3);
  assert.equal(judge(decode(helloCodec, later), acceptor()), undefined);
});

test("only another value of a fixed setting is rejected, before the disk is recorded", () => {
  const id = { name: "--chain-id", value: "1", isFixed: true };
  const limit = { name: "--max-txn-ops", value: "128", isFixed: false };
  const host = acceptor({ settings: [id, limit] });
  const refused = judge({ ...hello, settings: [{ ...id, value: "5" }] }, host);
  assert.match(refused!.text, /^--chain-id is 1 on n1, but 5 on n2/);
  assert.equal(judge({ ...wiped, settings: [{ ...limit, value: "9" }] }, host), undefined);
});

test("any other node is rejected with the reason", () => {
  const departures = new Map<string, Departure>([
    ["n7", "pending"],
    ["n8", "certain"],
  ]);
  const refusal = (change: Partial<Hello>) =>
    judge({ ...hello, ...change }, acceptor({ departure: (node) => departures.get(node) }));
  const identity = hello.identity;
  assert.equal(refusal({ oldest: NEWEST_VERSION + 1, newest: 99 })?.reason, "version");
  assert.equal(refusal({ identity: { ...identity, cluster: "other" } })?.reason, "cluster");
  assert.equal(refusal({ to: "n7" })?.reason, "wrongNode");
  assert.equal(refusal({ identity: { ...identity, node: "n9" } })?.reason, "unknownNode");
  assert.equal(refusal({ identity: { ...identity, node: "n8" } })?.reason, "removedNode");
  assert.equal(refusal({ identity: { ...identity, node: "n7" } })?.reason, "leavingNode");
});

test("a member that returns with another directory has lost its votes and is rejected", () => {
  const host = acceptor();
  assert.equal(judge(hello, host), undefined);
  const refusal = judge(wiped, host);
  assert.equal(refusal?.reason, "replacedDirectory");
  assert.match(refusal.text, /wiped or replaced/);
});

test("a directory that was found to be an older copy stays rejected when its counters have grown", () => {
  const host = acceptor();
  const on = (starts: number, position: number): Hello => {
    const disk = { ...hello.identity.disk, starts, start: `at ${position}`, position };
    return { ...hello, identity: { ...hello.identity, disk } };
  };
  assert.equal(judge(on(2, 50), host), undefined);
  assert.equal(judge(on(2, 40), host)?.reason, "outdatedDirectory");
  assert.equal(judge(on(8, 70), host)?.reason, "outdatedDirectory");
});

test("without a certificate a hello records nothing, so that it cannot keep the real member out", () => {
  const host = acceptor({ isProven: false });
  assert.equal(judge(wiped, host), undefined);
  assert.equal(judge(hello, host), undefined);
  host.known.set("n2", hello.identity.disk);
  const refusal = judge(wiped, host);
  assert.equal(refusal?.reason, "replacedDirectory");
  assert.doesNotMatch(refusal.text, /d2/);
});

test("handshakes are decoded to themselves, and malformed ones are rejected", () => {
  assert.deepEqual(decode(helloCodec, encode(helloCodec, hello)), hello);
  const refused = { type: "refused", reason: "cluster", text: "no" } as const;
  assert.deepEqual(decode(answerCodec, encode(answerCodec, refused)), refused);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      for (const codec of [helloCodec, answerCodec]) {
        try {
          decode<unknown>(codec, bytes);
        } catch (error) {
          assert.ok(error instanceof MalformedInput);
        }
      }
    }),
  );
});

test("a member of a cluster that was replaced is rejected for that reason", () => {
  const host = acceptor({ formerClusters: ["old", "older"] });
  const from = (cluster: string): Hello => ({ ...hello, identity: { ...hello.identity, cluster } });
  assert.equal(judge(from("old"), host)?.reason, "replacedCluster");
  assert.equal(judge(from("older"), host)?.reason, "replacedCluster");
  assert.equal(judge(from("other"), host)?.reason, "cluster");
  assert.equal(judge(hello, host), undefined);
});
