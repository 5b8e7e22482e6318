/**
 * Runs one node of a test cluster in its own thread. Faults are real from the node's point of view: the thread is
 * simply blocked or terminated.
 */

import { parentPort, workerData } from "node:worker_threads";

import { QuorateError } from "@quorate/calls";
import { publicError } from "@quorate/host";
import { parseAddress } from "@quorate/net";
import { type Addresses, nodeSettings, pauseServiceThreads, RunningNode } from "@quorate/server";
import { portSetting, settingTable } from "@quorate/server/settings";

import { FaultyDisk } from "./faulty-disk.ts";
import type { FromNode, NodePlan, ToNode } from "./messages.ts";

const port = parentPort!;
// The cast is safe because the cluster always passes a `NodePlan`.
const plan = workerData as NodePlan;
const disk = new FaultyDisk();

function send(message: FromNode): void {
  port.postMessage(message);
}

function fail(cause: unknown): void {
  const error = publicError(cause);
  const mistake = error.name === "TypeError" || error.name === "RangeError" ? error.name : undefined;
  send({
    type: "failed",
    reason: error.message,
    kind: error instanceof QuorateError ? error.code : (mistake ?? "unavailable"),
  });
  port.close();
  process.exit();
}

/** Returns the port settings that make the node listen on these addresses again. */
function portsOf(all: Addresses): Readonly<Record<string, number | undefined>> {
  const ports = Object.entries(all).map(([name, address]) => {
    return [portSetting(name), parseAddress(address)?.port] as const;
  });
  // Skip ports that have no setting of their own. The node derives them from its other ports.
  return Object.fromEntries(ports.filter(([name]) => name in settingTable));
}

function handle(node: RunningNode, message: ToNode): void {
  switch (message.type) {
    case "locate":
      return node.locate(message.member, message.addresses);
    case "separate":
      return void node.partitionFrom(message.members).then(() => send({ type: "done" }), fail);
    case "disk":
      disk.state = message.state;
      return send({ type: "done" });
    case "pause":
      return void pause(message.gate);
  }
}

async function pause(gate: SharedArrayBuffer): Promise<void> {
  await pauseServiceThreads(gate);
  send({ type: "paused" });
  Atomics.wait(new Int32Array(gate), 0, 1);
}

/** Runs the node until its thread ends. */
async function runNode(): Promise<void> {
  try {
    const node = new RunningNode({
      settings: nodeSettings({ flags: { ...plan.flags, ...portsOf(plan.addresses) } }),
      disk,
      onLeader: (leadership) => send({ type: "leader", ...leadership }),
      onListening: (bound) => send({ type: "listening", addresses: bound }),
      onFatal: fail,
    });
    port.on("message", (message: ToNode) => handle(node, message));
    const bound = await node.start();
    send({ type: "serving", addresses: bound, isReplicated: node.isReplicated });
  } catch (error) {
    fail(error);
  }
}

void runNode();
