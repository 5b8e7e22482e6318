/**
 * Runs a command with the Node of our container image first on the PATH. The long tests, the tests with peers and the
 * benchmarks start this way, so that they show what an operator gets, and so that a peer that runs on Node has the same
 * one.
 *
 *     node tools/image-node.mjs COMMAND [ARGUMENT ...]
 *
 * If this Node has another major version, the right one is installed as a peer (see peers.sh), which needs micromamba.
 */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";

import { installPeer, peerFile } from "../testkit/dist/peers/installed.js";

const [, major] = /^FROM node:(\d+)/m.exec(readFileSync(new URL("../deploy/Dockerfile", import.meta.url), "utf8"));
const [command, ...args] = process.argv.slice(2);

const child = spawn(command, args, {
  stdio: "inherit",
  env: { ...process.env, PATH: [folderOfNode(), process.env.PATH].join(path.delimiter) },
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill(signal));
child.on("exit", (status) => process.exit(status ?? 1));

function folderOfNode() {
  if (process.versions.node.startsWith(`${major}.`)) return path.dirname(process.execPath);
  try {
    installPeer(`node-${major}`);
  } catch {
    console.error(
      `This command runs on Node ${major}, as our image does. Switch to that version, or install micromamba.`,
    );
    process.exit(1);
  }
  return peerFile(`node-${major}`, "env/bin");
}
