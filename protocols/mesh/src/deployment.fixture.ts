import assert from "node:assert/strict";

import { decode, encode, type NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { meshMessageCodec } from "./codec.ts";
import { MeshNode, type MeshParts } from "./mesh-node.ts";
import type { StateHeader } from "./causal-replica.ts";
import type { MeshMessage, MeshOutput, MeshRequest, MeshResponse, MeshVocabulary } from "./vocabulary.ts";

/**
 * Simulated members with production settings, whose seeds are the running members, as behind a DNS name. It checks
 * every join: when one succeeds, the member must have what each seed held when it answered in time (mesh-I6).
 */
export class Deployment {
  readonly simulation: Simulation<MeshVocabulary, MeshNode>;
  readonly running: NodeId[] = [];
  /** The messages that each node has delivered since its join, with an entry such as `missed 3` for each gap. */
  readonly received = new Map<NodeId, string[]>();
  /** The answer to each node's latest `join` or `handOver` request. */
  readonly responses = new Map<NodeId, MeshResponse["type"]>();
  /** The response to each node's join. */
  readonly joins = new Map<NodeId, MeshResponse>();
  /** Decides whether a message makes its sender hear that the receiver is unreachable, as a refused connection does. */
  refuses = (_from: NodeId, _to: NodeId): boolean => false;
  pruneAfterMs = 86_400_000;
  isDurable = false;
  /** How many messages of each type have been sent. */
  readonly sent = new Map<MeshMessage["type"], number>();
  /** How many payloads the broadcast tree has sent. */
  payloads = 0;
  /** How far each node's time of day is ahead, and what the nodes have reported about their clocks. */
  readonly aheadMs = new Map<NodeId, number>();
  readonly clockReports: string[] = [];
  parts = (): MeshParts => ({});
  onMessage = (_node: NodeId, _text: string): void => {};
  onSent = (_from: NodeId, _to: NodeId, _message: MeshMessage): void => {};
  /** For each joining node, what its seeds have first told it that they hold. */
  private readonly welcomes = new Map<NodeId, Map<NodeId, StateHeader>>();

  constructor(nodes: readonly NodeId[], seed = 1, latencyMs: [number, number] = [1, 20]) {
    this.simulation = new Simulation<MeshVocabulary, MeshNode>({
      seed,
      nodes,
      down: true,
      latencyMs,
      create: (name) => {
        const wallMs = 1e9 + this.simulation.now + (this.aheadMs.get(name) ?? 0);
        const { pruneAfterMs, isDurable } = this;
        const config = { pruneAfterMs, isDurable, intervalMs: 1000, bufferBytes: 1 << 20 };
        return new MeshNode({ name, seeds: [...this.running], wallMs, ...config }, this.parts());
      },
      observer: {
        output: (node, output) => this.onOutput(node, output),
        sent: (from, to, message) => {
          this.sent.set(message.type, (this.sent.get(message.type) ?? 0) + 1);
          this.onSent(from, to, message);
          const { simulation } = this;
          if (this.refuses(from, to)) simulation.schedule(5, "unreachable", simulation["host"](from), to, undefined, 0);
          if (message.type === "tree" && message.message.type === "gossip") this.payloads++;
          const welcomes = this.welcomes.get(to);
          if (message.type === "welcome" && welcomes?.has(from) === false) welcomes.set(from, message.held);
          if (!["resent", "cursors", "welcome", "handoverRequest", "handoverReply", "direct"].includes(message.type))
            return;
          assert.deepEqual(decode(meshMessageCodec, encode(meshMessageCodec, message)), message);
        },
      },
    });
  }

  at(node: NodeId): MeshNode {
    return this.simulation.process(node)!;
  }

  /** Starts members at the same moment, and does not wait for their joins. */
  start(...nodes: readonly NodeId[]): void {
    this.running.push(...nodes);
    for (const node of nodes) {
      this.simulation.start(node);
      this.welcomes.set(node, new Map());
      this.simulation.request(node, { type: "join" }, (response) => {
        this.responses.set(node, response.type);
        this.joins.set(node, response);
        this.received.set(node, []);
      });
    }
  }

  /** Starts members at the same moment, and runs until they have joined. */
  join(...nodes: readonly NodeId[]): void {
    this.start(...nodes);
    this.awaitJoins(...nodes);
  }

  awaitJoins(...nodes: readonly NodeId[]): void {
    const waiting = new Set(nodes);
    this.runUntil("all have joined", () => {
      for (const node of waiting) {
        if (!this.received.has(node)) continue;
        waiting.delete(node);
        for (const [seed, held] of this.welcomes.get(node)!) {
          assert.ok(this.at(node).replica.includes(held), `mesh-I6: ${node} has joined without the data of ${seed}`);
        }
      }
      return waiting.size === 0;
    });
  }

  kill(node: NodeId): void {
    this.running.splice(this.running.indexOf(node), 1);
    this.simulation.crash(node);
  }

  /** Lets members leave as the host does: each hands its data over for up to 4 s, and exits once it has left. */
  leave(nodes: readonly NodeId[]): void {
    const { simulation } = this;
    const [staying, left, deadline] = [new Set(nodes), [] as NodeId[], simulation.now + 4000];
    for (const node of nodes) {
      this.responses.set(node, "timeout");
      simulation.request(node, { type: "handOver" }, ({ type }) => staying.has(node) && this.responses.set(node, type));
    }
    this.runUntil("all have left", () => {
      for (const node of staying) {
        if (this.responses.get(node) === "timeout" && simulation.now < deadline) continue;
        staying.delete(node);
        simulation.request(node, { type: "leave" }, () => left.push(node));
      }
      for (const node of left.splice(0)) this.kill(node);
      return !nodes.some((node) => simulation.isUp(node));
    });
  }

  request(node: NodeId, request: MeshRequest): void {
    this.simulation.request(node, request, () => {});
  }

  publish(node: NodeId, data: string): void {
    this.request(node, { type: "publish", topic: "news", data });
    this.simulation.runFor(5);
  }

  runUntil(what: string, holds: () => boolean): void {
    const deadline = this.simulation.now + 60_000;
    while (!holds()) {
      assert.ok(this.simulation.now < deadline, `not within a minute: ${what}`);
      this.simulation.runFor(1);
    }
  }

  private onOutput(node: NodeId, output: MeshOutput): void {
    if (output.type === "clock") this.clockReports.push(`${node} ${Math.round(output.aheadMs / 1000)} s`);
    if (output.type === "direct") this.received.get(node)?.push(String(output.data));
    if (output.type === "missed") this.received.get(node)?.push(`missed ${output.count}`);
    for (const { data } of output.type === "messages" ? output.batch.messages : []) {
      this.received.get(node)?.push(String(data));
      this.onMessage(node, String(data));
    }
  }
}

/** Starts a mesh of these nodes, and lets it settle. The nodes `late` and `later` can join afterwards. */
export function started(...nodes: readonly NodeId[]): Deployment {
  const deployment = new Deployment([...nodes, "late", "later"]);
  for (const node of nodes) deployment.join(node);
  deployment.simulation.runFor(3000);
  return deployment;
}
