#!/usr/bin/env node
/** The program of the `quorate` command. */

import { useCompileCache } from "@quorate/server/compile-cache";

// Package managers only warn of an older Node, on which a command could fail at any moment. Bun and Deno have their own
// versions.
if (Number.parseInt(process.versions.node, 10) < 26 && !("bun" in process.versions || "deno" in process.versions)) {
  process.stderr.write(`Quorate needs Node 26 or newer; this is ${process.versions.node}.\n`);
  process.exit(1);
}

// This has to come before the other modules are loaded.
useCompileCache();

// Without a listener, SIGUSR1 would open the debugger port of a node.
if (["serve", "agent", "etcd", "zookeeper"].includes(process.argv[2] ?? "")) process.on("SIGUSR1", () => {});

async function run(): Promise<void> {
  const { main, onOutputError } = await import("./main.ts");
  process.stdout.on("error", onOutputError);
  process.exitCode = await main(process.argv.slice(2));
}

void run();
