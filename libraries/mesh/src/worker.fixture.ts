/**
 * A primary of `node:cluster` with three workers, each of which joins a mesh with the options in the argument. A worker
 * prints why it could not join, or else its address once it has counted all three workers.
 */

import cluster from "node:cluster";

import { until } from "@quorate/testkit/wait";

import { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";

if (cluster.isPrimary) {
  for (let i = 0; i < 3; i++) cluster.fork();
} else {
  try {
    const mesh = await Mesh.join(JSON.parse(process.argv[2]!) as MeshOptions);
    console.log("joined");
    mesh.counter("workers").increment();
    await until(() => mesh.counter("workers").value === 3);
    console.log(`counted all at ${mesh.address}`);
  } catch (error) {
    console.log(String(error));
  }
}
