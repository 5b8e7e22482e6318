/** Starts the processes of callers.ts, one for each system that a benchmark compares. */

import { fork } from "node:child_process";
import { once } from "node:events";

import { HAS_NETWORK } from "../network/network.ts";
import type { Load, Measured } from "./callers.ts";

export interface System {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly run: (load: Load) => Promise<Measured>;
  readonly stop: () => void;
}

export function startCallers(name: string, library: string, project: string, addresses: readonly string[]): System {
  const args = [library, project, addresses.join(","), ...(HAS_NETWORK ? ["spread"] : [])];
  const child = fork(new URL("callers.js", import.meta.url), args);
  const exited = new AbortController();
  child.on("exit", () => exited.abort());
  const run = async (load: Load): Promise<Measured> => {
    child.send(load);
    return (await once(child, "message", { signal: exited.signal }))[0];
  };
  return { name, addresses, run, stop: () => void child.kill() };
}
