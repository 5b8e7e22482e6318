/**
 * Generates the messages of a hostile cluster member: a correct handshake, followed by arbitrary frames for the etcd
 * service's consensus group.
 *
 * The consensus protocols tolerate only crashes, so forged protocol messages may stop the cluster or lose its data.
 * Tests that expect other clients to be served during the attack therefore leave those messages out.
 */

import { decode, encode, InvariantViolation, MalformedInput, Random } from "../../../protocols/kernel/dist/index.js";
import { Distortion } from "../../../lab/simulator/dist/hostile/distortion.js";
import { Simulation } from "../../../lab/simulator/dist/index.js";
import { Journal } from "../../../protocols/consensus/dist/conformance/index.js";
import {
  engines,
  Replica,
  REPLICA_DEFAULTS,
  replicaMessageCodec,
  virtualLog,
  virtualLogMessageCodec,
} from "../../../protocols/consensus/dist/index.js";
import { readAdmissionState } from "../../../runtime/host/dist/index.js";
import { helloCodec, MAGIC, NEWEST_VERSION } from "../../../runtime/host/dist/server/transport/handshake.js";
import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { NAMES } from "@quorate/testkit/cluster";
import { damagedChunk, type Session } from "./bytes.ts";

const ETCD_GROUP = 1;
const codec = replicaMessageCodec(virtualLogMessageCodec(engines));
type Message = ReturnType<(typeof codec)["read"]>;

export class HostileMember {
  private readonly cluster: Cluster;
  private readonly distortion: Distortion;
  private readonly sendsLog: boolean;

  /** @param sendsLog - Whether it also sends messages of the consensus protocol. */
  constructor(cluster: Cluster, seed: number, { sendsLog }: { readonly sendsLog: boolean }) {
    this.cluster = cluster;
    this.sendsLog = sendsLog;
    this.distortion = new Distortion(new Random(seed));
    for (const message of honestMessages(cluster.engine)) {
      if (sendsLog || message.type !== "log") this.distortion.observe(message);
    }
  }

  /**
   * Generates the frames for one connection to the node `to`, on which the attacker poses as the member `from`. The
   * real `from` has connected to that node before.
   */
  session(random: Random, from: NodeName, to: NodeName): Session {
    const { clusterToken, lastSeen } = readAdmissionState(this.cluster.dataDir(to))!;
    const identity = { node: from, clusterToken, run: lastSeen.find(({ diskId }) => diskId === from)!.progress.run };
    const hello = encode(helloCodec, {
      magic: MAGIC,
      oldest: NEWEST_VERSION,
      newest: NEWEST_VERSION,
      identity,
      to,
      settings: [],
    });
    return [framed(hello), ...Array.from({ length: 1 + random.below(20) }, () => this.frame(random))];
  }

  private message(): Uint8Array {
    for (;;) {
      try {
        return encode(codec, this.distortion.next() as Message);
      } catch (error) {
        // Skip a message that cannot be encoded because a distorted value is out of its field's range.
        if (!(error instanceof InvariantViolation)) throw error;
      }
    }
  }

  private frame(random: Random): Uint8Array {
    const group = random.chance(1, 30) ? random.below(128) : ETCD_GROUP;
    const body = Buffer.concat([Uint8Array.of(group), this.message()]);
    const sent = random.chance(1, 3) ? damagedChunk(random, body) : body;
    return this.sendsLog || !isOfLog(sent) ? framed(sent) : framed(Uint8Array.of(ETCD_GROUP));
  }
}

/** Whether the damaged frame is a message of the consensus protocol. */
function isOfLog(frame: Uint8Array): boolean {
  try {
    return decode(codec, frame.subarray(1)).type === "log";
  } catch (error) {
    if (error instanceof MalformedInput) return false;
    throw error;
  }
}

function framed(body: Uint8Array): Uint8Array {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length);
  return Buffer.concat([length, body]);
}

/**
 * Records the messages of three replicas during some seconds of virtual time, with crashes, snapshots and membership
 * changes.
 */
function honestMessages(engine: "raft" | "paxos" | "zab"): readonly Message[] {
  const messages: Message[] = [];
  const voters = [...NAMES];
  const simulation = new Simulation({
    seed: 1,
    nodes: voters,
    create: () =>
      new Replica(virtualLog(engine, { voters }, {}), new Journal(), {
        ...REPLICA_DEFAULTS,
        checkpointBytes: 2_000,
        keepBytes: 500,
      }),
    observer: { sent: (_from, _to, message) => void messages.push(message) },
  });
  for (let i = 0; i < 400; i++) {
    const node = voters[i % 3]!;
    const command = new Uint8Array(40).fill(i);
    if (i % 70 === 0 && simulation.isUp("n3")) simulation.crash("n3");
    if (i % 70 === 60 && !simulation.isUp("n3")) simulation.start("n3");
    if (simulation.isUp(node)) {
      simulation.request(node, { type: "execute", command, timeMs: i, once: undefined });
      if (i % 9 === 0) simulation.request(node, { type: "read", level: "linearizable" });
      if (i % 50 === 0) simulation.request(node, { type: "seal", data: Uint8Array.of(0xff, i) });
    }
    simulation.runFor(20);
  }
  return messages;
}
