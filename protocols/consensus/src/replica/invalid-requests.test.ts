/** Invalid requests from a member have no effect, on any engine. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Context, encode, type RequestId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { type EngineName, engines, virtualLog } from "../engines.ts";
import type { VirtualLogVocabulary } from "../virtual-log/messages.ts";
import { batchCodec } from "./batch.ts";
import { REPLICA_DEFAULTS } from "./config.ts";
import { Journal } from "./journal.ts";
import type { ReplicaPeerMessage, ReplicaRequest, ReplicaVocabulary } from "./messages.ts";
import { Replica } from "./replica.ts";

type TestVocabulary = ReplicaVocabulary<VirtualLogVocabulary, number>;

const NODES = ["a", "b", "c"];
const item = { session: "", sequence: 0, command: new Uint8Array([1]) };
const batch = encode(batchCodec, {
  client: "a",
  incarnation: 1,
  sequence: 1,
  acknowledged: 0,
  timeMs: 0,
  items: [item],
});

/** A replica that reacts to a `checkpoint` request by sending `messages` to all nodes. */
class Misbehaving extends Replica<VirtualLogVocabulary, number> {
  messages: readonly ReplicaPeerMessage[] = [];

  override onRequest(ctx: Context<TestVocabulary>, id: RequestId, request: ReplicaRequest): void {
    if (request.type !== "checkpoint") return super.onRequest(ctx, id, request);
    for (const node of NODES) for (const message of this.messages) ctx.sendEagerly(node, message);
  }
}

class Cluster {
  readonly notes: string[] = [];
  readonly simulation: Simulation<TestVocabulary, Misbehaving>;

  constructor(engine: EngineName) {
    this.simulation = new Simulation<TestVocabulary, Misbehaving>({
      seed: 1,
      nodes: NODES,
      create: () => new Misbehaving(virtualLog(engine, { voters: NODES }, {}), new Journal(), REPLICA_DEFAULTS),
      observer: { noted: (_node, { type }) => void this.notes.push(type) },
    });
    this.simulation.runFor(5_000);
  }

  /** One node sends `messages` to all. */
  misbehave(messages: readonly ReplicaPeerMessage[]): void {
    this.simulation.process("a")!.messages = messages;
    this.simulation.request("a", { type: "checkpoint" });
    this.simulation.runFor(2_000);
  }

  /** Every node executes a command. */
  assertServing(): void {
    const answers: string[] = [];
    for (const node of NODES) {
      const request = { type: "execute", command: new Uint8Array([120]), timeMs: 0 } as const;
      this.simulation.request(node, { ...request, once: undefined }, ({ type }) => answers.push(type));
    }
    this.simulation.runFor(2_000);
    assert.deepEqual(answers, ["executed", "executed", "executed"]);
  }
}

for (const engine of Object.keys(engines) as EngineName[]) {
  test(`${engine}: forwarded bytes that are not a batch are rejected`, () => {
    const cluster = new Cluster(engine);
    const invalid = [new Uint8Array(0), batch.subarray(0, -1), new Uint8Array([...batch, 0])];
    cluster.misbehave(invalid.map((bytes) => ({ type: "forward", batch: bytes })));
    const rejected = cluster.notes.filter((type) => type === "batchRejected");
    assert.equal(rejected.length, invalid.length * NODES.length);
    cluster.assertServing();
  });

  test(`${engine}: a seal without a valid successor is rejected`, () => {
    const cluster = new Cluster(engine);
    const data = new Uint8Array([255, 255]);
    cluster.misbehave([{ type: "leaderRequest", incarnation: 1, number: 1, request: { type: "seal", data } }]);
    const responses: unknown[] = [];
    cluster.simulation.request("b", { type: "seal", data }, (response) => responses.push(response));
    cluster.assertServing();
    const refused = { type: "changeRefused", problem: "unknownEngine", node: undefined };
    assert.deepEqual(responses, [refused]);
  });
}
