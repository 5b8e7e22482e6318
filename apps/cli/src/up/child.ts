/** The process of one node that `quorate up` runs. */

import { builtFile } from "@quorate/net/built-file";
import { type ChildProcess, spawn } from "node:child_process";
import fs from "node:fs";

import type { NodeMessage, ParentMessage } from "../ipc.ts";

export interface ChildOptions {
  /** Arguments of `quorate serve`. */
  readonly arguments: readonly string[];
  /** The file that receives the node's standard error. */
  readonly log: string;
  readonly onMessage: (message: NodeMessage) => void;
  readonly onExit: (status: number | null, signal: string | null) => void;
}

/** A log that is larger than this is rotated to `<log>.old`. Its size is checked at the start, and at this interval. */
const LOG_BYTES = 16 << 20;
const ROTATE_MS = 10_000;
const COMMAND = builtFile("quorate.js");

export class Child {
  readonly pid: number;
  private readonly process: ChildProcess;

  constructor({ arguments: args, log, onMessage, onExit }: ChildOptions) {
    rotate(log);
    const descriptor = fs.openSync(log, "a");
    // Nodes inherit the options of this process, except a debugger's port, which only one process
    // can use.
    const inherited = process.execArgv.filter((argument) => !argument.startsWith("--inspect"));
    this.process = spawn(process.execPath, [...inherited, COMMAND, "serve", ...args], {
      stdio: ["ignore", "ignore", descriptor, "ipc"],
    });
    fs.closeSync(descriptor);
    this.pid = this.process.pid ?? 0;
    this.process.on("message", onMessage);
    this.process.on("error", ({ message: reason }) => {
      if (this.pid > 0) return;
      // The process could not be spawned, so there will be no exit event. Report the exit ourselves.
      onMessage({ type: "failed", reason, recoverable: true });
      onExit(1, null);
    });
    this.process.on("exit", onExit);
    const rotating = setInterval(() => rotate(log), ROTATE_MS).unref();
    this.process.on("close", () => clearInterval(rotating));
  }

  send(message: ParentMessage): void {
    if (this.process.connected) this.process.send(message, () => {});
  }

  kill(): void {
    this.process.kill("SIGKILL");
  }
}

/**
 * If the log has grown too large, replaces `<log>.old` by its content and empties it. The file is copied instead of
 * renamed, because the node keeps it open. Lines that the node writes during the copy may be lost.
 */
function rotate(log: string): void {
  try {
    if (fs.statSync(log).size <= LOG_BYTES) return;
    fs.copyFileSync(log, `${log}.old`);
    fs.truncateSync(log);
  } catch {
    // The log was deleted, or the disk is full. Neither is a reason to stop the cluster, and the next call tries again.
  }
}
