#!/usr/bin/env node
/** The program of the `quorate` command. */

import { useCompileCache } from "@quorate/server/compile-cache";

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
