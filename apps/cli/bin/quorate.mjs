#!/usr/bin/env node
import module from "node:module";

import { loadBundle } from "./bundle.mjs";

// From Node 22 on, V8's code cache is kept between runs.
module.enableCompileCache?.();

const runsNode = ["serve", "agent", "etcd", "zookeeper"].includes(process.argv[2]);
// Without a listener, SIGUSR1 would open Node's debugger port.
if (runsNode) process.on("SIGUSR1", () => {});
const bundle = loadBundle(runsNode ? "node" : "commands");
const { main, onOutputError } = bundle ?? (await import("../dist/main.js"));

process.stdout.on("error", onOutputError);
process.exitCode = await main(process.argv.slice(2));
