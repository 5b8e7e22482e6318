/** A worker thread that hosts a group with a `BlobMap` state machine. */

import { parentPort, workerData } from "node:worker_threads";

import { BlobMap } from "@quorate/consensus/conformance";
import { createLogger } from "@quorate/net/logging";

import { Channel } from "../thread/channel.ts";
import { ThreadNode } from "../thread/thread-node.ts";

export interface BlobMapMethods {
  put(command: Uint8Array): Promise<number>;
  get(key: number): Promise<Uint8Array | undefined>;
}

const channel = new Channel({ port: parentPort!, errors: [], onError: (e) => node.fail(e) });
const [dataDir, logger] = [String(workerData), createLogger("n1", "error")];
const node: ThreadNode = new ThreadNode({ name: "n1", dataDir, channel, logger });
const machine = new BlobMap();
const group = node.replicate({ id: 1, name: "blobs", machine });
channel.serve<BlobMapMethods>({
  put: (command) => group.execute(command),
  get: (key) => group.read("linearizable").then(() => machine.get(key)?.slice()),
});
