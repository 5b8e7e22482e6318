import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import {
  engines,
  initialConfiguration,
  replicaRecordCodec,
  type ReplicaVocabulary,
  virtualLogRecordCodec,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { encode } from "@quorate/kernel";
import { type Address } from "@quorate/net";
import { DataDirectory } from "@quorate/storage";

import { faultOf } from "./group-health.ts";
import { markFounder } from "../members/marker-files.ts";
import { Node } from "../node.ts";

const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

type Record = ReplicaVocabulary<VirtualLogVocabulary, number>["Record"];

/**
 * Writes a data directory whose group can execute no more commands. Its log has an empty entry, and then an entry that
 * ends the current consensus protocol without naming a successor.
 */
async function writeSealedLog(dataDir: string): Promise<void> {
  const codec = replicaRecordCodec<VirtualLogVocabulary>(virtualLogRecordCodec(engines));
  const generation = { number: 1, engine: "raft" };
  const inner = (record: { readonly type: string }): Record => {
    return { type: "log", record: { type: "inner", generation, record } };
  };
  const entries = [
    { term: 1, kind: "noop", data: new Uint8Array(0) },
    { term: 1, kind: "seal", data: Uint8Array.of(0xff, 0xff) },
  ];
  const state = { type: "state", term: 1, votedFor: "n1" };
  const directory = await DataDirectory.open({ path: dataDir, clusterToken: "", nodeId: "n1" });
  const wal = await directory.openWal({ onDurable: () => {}, onFailure: assert.fail }, () => {});
  const seal = {
    index: 0,
    term: 0,
    configuration: initialConfiguration({ voters: ["n1"] }),
    configurationIndex: 0,
    sealed: false,
  };
  wal.append(1, encode(codec, { type: "log", record: { type: "begin", generation, seal } }));
  for (const record of [state, { type: "entries", index: 1, entries }]) {
    wal.append(1, encode(codec, inner(record)));
  }
  await directory.close();
  markFounder(dataDir);
}

test("a log that was sealed without a successor is unhealthy, even if reads still work", async (t) => {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-sealed-"));
  t.after(() => rm(directory, { recursive: true }));
  const dataDir = path.join(directory, "n1");
  const members = new Map([["n1", ANY_PORT]]);
  const onFatal = (error: unknown): void => assert.fail(String(error));
  const node = new Node({ name: "n1", members, dataDir, onFatal });
  const group = node.replicate({ id: 1, name: "journal", machine: new Journal() });
  await writeSealedLog(dataDir);
  await node.start();
  await group.read("linearizable");
  const ended = "the log of journal was sealed without a successor, and accepts no writes";
  assert.equal(node.faultOf(group), ended);
  assert.equal(await node.confirmedFaultOf(group), ended);
  await assert.rejects(group.execute(new Uint8Array(1)), /sealed/);
  await node.stop();
});

test("a node with a disk that hangs is unhealthy, and the disk is named", () => {
  const group = {
    name: "journal",
    members: [{ node: "n1", part: "voter", address: "", priority: 1 }],
    hasEnded: false,
    status: () => assert.fail("the disk decides"),
  } as const;
  const fault = faultOf({ name: "n1", dataDir: "/data/n1", stalledMs: 12_345, admissionFault: "" }, group);
  assert.equal(fault, "the disk of /data/n1 has not completed a write for 12 s");
});
