/** The encodings of the admission process, and what it does with messages that no correct node sends. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { MalformedInput } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { examine, flag, plain, tagged } from "../wire-values.test.ts";
import { FOUNDERS, stateOf, reportOf, TestNode } from "./harness.fixture.ts";
import { identityOf } from "./founding.ts";
import { resumePlanOf } from "./resumption.ts";
import type {
  AdmissionMessage,
  ClusterIdentity,
  FoundingDisk,
  Origin,
  PersistentState,
  Report,
  GroupMembership,
} from "./vocabulary.ts";
import { admissionMessageCodec, persistentStateCodec } from "./wire.ts";

// The values come from small sets, so that they often match what the process knows, and get past its first checks.
const few = <T>(each: fc.Arbitrary<T>) => fc.array(each, { maxLength: 3 });
const number = fc.constantFrom(0, 1, 2, 3, 40, 2 ** 48 - 1, Number.MAX_SAFE_INTEGER);
const name = fc.constantFrom(...FOUNDERS, "n4", "");
const tag = fc.constantFrom("", "", "#000001aaaaaa", "#000002000000", "#ffffffffffff", "#1");
const id = fc.tuple(name, tag).map((parts) => parts.join(""));
const text = fc.constantFrom("", "disk-n1", "disk-n2", "run-n1", "now-n1", "at-n1", "at-n2", "cluster-1");
const founders = few(plain<FoundingDisk>({ name, round: number, directory: text, sinceMs: number }));
const configuration = plain<Configuration>({
  voters: few(id),
  outgoing: few(id),
  learners: few(id),
  promotable: few(id),
  removed: few(id),
  traits: few(plain({ node: id, address: text, priority: number })),
});
const origin = plain<Origin>({ state: text, replaces: few(text), settings: text });
const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
const progress = plain({ directory: text, runCount: number, run: text, startedMs: number, position: number });
const knowledge = {
  name,
  clusterToken: text,
  disk: progress,
  earlier: few(plain({ run: text, position: number })),
  view: founders,
  cluster: optional(
    plain<ClusterIdentity>({ id: text, founders: few(id), disks: founders, origin, resumedMs: optional(number) }),
  ),
  diskId: id,
  hasServed: flag,
  leaderRunMs: number,
  memberships: few(
    plain<GroupMembership>({ group: number, initial: configuration, configuration, index: number, isAgreed: flag }),
  ),
  lastSeen: few(plain({ diskId: id, progress })),
};
const reported = {
  ...knowledge,
  to: name,
  run: text,
  sequence: number,
  challenge: text,
  echo: text,
  answers: text,
  accepts: text,
  isQuarantined: flag,
  hasLeader: flag,
  founders: few(name),
  origin,
  end: optional(plain({ term: number, index: number })),
  approvedPlan: text,
  contacts: few(plain({ name, address: text })),
  address: text,
  proposedIds: few(id),
};
const message: fc.Arbitrary<AdmissionMessage> = fc.oneof(
  tagged("report", reported),
  tagged("wrongNode", { name, echo: text, answers: text, replaces: few(text) }),
  tagged("position", { run: text, position: number }),
);
const quarantine = fc.oneof(
  tagged("outdated", { peer: name }),
  tagged("clusterReplaced", { peer: name }),
  tagged("secondCluster", { peer: name, clusterId: text }),
);

examine("messages of the admission process", admissionMessageCodec, message);
examine(
  "persistent states of admission",
  persistentStateCodec,
  plain<PersistentState>({ ...knowledge, isAdmitted: flag, quarantine: optional(quarantine) }),
);

/** A correct member's report, in which some fields are replaced. */
const forged = fc
  .tuple(id, fc.record(reported), fc.subarray(Object.keys(reported) as (keyof typeof reported)[], { maxLength: 5 }))
  .map(([diskId, values, fields]): Report =>
    reportOf(diskId, Object.fromEntries(fields.map((key) => [key, values[key]]))),
  );

test("a hostile peer's messages make the process throw nothing but MalformedInput, also after a restart", async () => {
  const state = fc.constantFrom(undefined, stateOf("n1"), stateOf("n1#000001aaaaaa", { isAdmitted: false }));
  const step = fc.oneof(
    { weight: 6, arbitrary: forged },
    fc.tuple(name, message),
    fc.constantFrom("self" as const, "none" as const, "wait" as const, "restart" as const),
  );
  const property = fc.property(
    state,
    flag,
    fc.array(step, { size: "max", maxLength: 12 }),
    (stored, isDamaged, steps) => {
      let node = new TestNode(stored, { isDamaged: isDamaged && stored !== undefined });
      for (const each of steps) {
        try {
          if (each === "restart") node = new TestNode(node.state, { run: "later" });
          else if (each === "wait") node.tick(5);
          else if (typeof each === "string") node.setLeader(each);
          else if (Array.isArray(each)) node.receive(...each);
          else node.hear(each);
        } catch (error) {
          if (!(error instanceof MalformedInput)) throw error;
        }
      }
    },
  );
  await fc.assert(property, { numRuns: Math.max(200, 10 * Number(process.env["QUORATE_SEEDS"] ?? 0)) });
});

test("a founder's round that cannot be raised is malformed", () => {
  const view = [{ name: "n1", round: Number.MAX_SAFE_INTEGER, directory: "another", sinceMs: 0 }];
  const report = reportOf("n2", { cluster: undefined, hasServed: false, view });
  assert.throws(() => new TestNode(undefined).hear(report), MalformedInput);
});

test("a reported group without voters has no source", () => {
  const nobody = { voters: [], outgoing: [], learners: [], promotable: [], removed: [], traits: [] };
  const memberships = [{ group: 1, initial: nobody, configuration: nobody, index: 40, isAgreed: true }];
  assert.equal(resumePlanOf(stateOf("n1"), [1], [reportOf("n2", { isQuarantined: true, memberships })]), undefined);
});

test("founders compute the same cluster id as those of earlier releases", () => {
  const disks = [{ name: "n1", round: 1, directory: "disk", sinceMs: 5 }];
  assert.equal(
    identityOf(["n1"], disks, { state: "backup", replaces: ["old"], settings: "urls" }).id,
    "001643cc7426eaf8",
  );
});
