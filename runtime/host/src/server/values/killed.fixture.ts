/**
 * Run as `node killed.fixture.js DIRECTORY STEP`. The program writes, checkpoints and defragments, and prints the
 * number of each acknowledged write. It counts the steps by which it updates its log, values and checkpoint, and kills
 * itself at step number STEP.
 */

import fs from "node:fs";

import { type Disk, nodeDisk } from "@quorate/storage";

import { Database } from "./database.ts";
import { lastWrite, blobMapNode, write } from "./blob-map-node.fixture.ts";

let left = Infinity;

function step(): void {
  if (--left === 0) process.kill(process.pid, "SIGKILL");
}

const disk: Disk = { ...nodeDisk };
for (const name of ["rename", "unlink", "syncDirectory"] as const) {
  disk[name] = (...parameters: readonly unknown[]) => {
    step();
    Reflect.apply(nodeDisk[name], nodeDisk, parameters);
  };
}
for (const name of ["commit", "remove"] as const) {
  const method = Database.prototype[name];
  Database.prototype[name] = async function (...parameters: readonly unknown[]) {
    step();
    await Reflect.apply(method, this, parameters);
    step();
  };
}

const { node, blobs, group } = blobMapNode(process.argv[2]!, { disk });
await node.start();
await group.read("linearizable");
left = Number(process.argv[3]);
let n = lastWrite(blobs);
for (const finish of [() => group.checkpoint(), () => group.defragment()]) {
  for (let i = 0; i < 3; i++) {
    await group.execute(write(++n));
    fs.writeSync(1, `${n}\n`);
    step();
  }
  await finish();
}
await node.stop();
