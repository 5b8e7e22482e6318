#!/usr/bin/env node
/** The program of the `quorate` command. */

import module from "node:module";

// From Node 22 on, V8's code cache is kept between runs. It must be enabled before the other modules are loaded.
(module as { enableCompileCache?: () => void }).enableCompileCache?.();

// Without a listener, SIGUSR1 would open the debugger port of a node.
if (["serve", "agent", "etcd", "zookeeper"].includes(process.argv[2] ?? "")) process.on("SIGUSR1", () => {});

async function run(): Promise<void> {
  const { main, onOutputError } = await import("./main.ts");
  process.stdout.on("error", onOutputError);
  process.exitCode = await main(process.argv.slice(2));
}

void run();
