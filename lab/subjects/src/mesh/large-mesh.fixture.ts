/** Simulates a large mesh with production settings, and measures the bytes that its members send. */

import { type NodeId, Writer } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";
import { meshMessageCodec, MeshNode, type MeshRequest, type MeshVocabulary } from "@quorate/mesh";

export class LargeMesh {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<MeshVocabulary, MeshNode>;
  /** The bytes sent so far, by message type. It is only defined while {@link measure} runs. */
  private sent: Map<string, number> | undefined;

  /** Starts `size` members within 10 s. Each joins through one of three seed nodes. */
  constructor(size: number, pruneAfterMs: number = 86_400_000) {
    const nodes = Array.from({ length: size }, (_, i) => `10.0.${100 + (i >> 7)}.${100 + (i % 128)}:7946`);
    const writer = new Writer();
    this.nodes = nodes;
    this.simulation = new Simulation<MeshVocabulary, MeshNode>({
      seed: 1,
      nodes,
      down: true,
      freeze: false,
      latencyMs: [1, 3],
      create: (name) =>
        new MeshNode({
          name,
          seeds: [nodes[nodes.indexOf(name) % 3]!, nodes[0]!],
          wallMs: 1.8e12 + this.simulation.now,
          pruneAfterMs,
          intervalMs: 1000,
          bufferBytes: 4 << 20,
          isDurable: false,
        }),
      observer: {
        sent: (_from, _to, message) => {
          if (this.sent === undefined) return;
          writer.length = 0;
          meshMessageCodec.write(writer, message);
          this.sent.set(message.type, (this.sent.get(message.type) ?? 0) + writer.length);
        },
      },
    });
    for (const node of nodes) {
      this.start(node);
      this.simulation.runFor(Math.ceil(10_000 / size));
    }
  }

  /** The members that are running. */
  get members(): readonly MeshNode[] {
    return this.nodes.flatMap((node) => this.simulation.process(node) ?? []);
  }

  start(node: NodeId): void {
    this.simulation.start(node);
    this.request(node, { type: "join" });
  }

  request(node: NodeId, request: MeshRequest): void {
    this.simulation.request(node, request, () => {});
  }

  /**
   * Runs until the condition holds for all members. Returns the time that it took. @throws Error after five minutes.
   */
  runUntil(what: string, holds: (member: MeshNode) => boolean): number {
    for (let ms = 0; ms <= 300_000; ms += 100) {
      if (this.members.every(holds)) return ms;
      this.simulation.runFor(100);
    }
    throw new Error(`not within five minutes: ${what}`);
  }

  /** Calls `run`, and returns the bytes that a member sent on average meanwhile, by message type. */
  measure(run: () => void): ReadonlyMap<string, number> {
    const sent = new Map<string, number>();
    this.sent = sent;
    run();
    this.sent = undefined;
    return new Map([...sent].map(([type, bytes]) => [type, bytes / this.nodes.length]));
  }
}
