/** The `quorate` command as a child process. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { Program, type Ran, run } from "./programs.ts";

/** The `quorate` command of this checkout. */
export const COMMAND: string = commandIn(fileURLToPath(new URL("../../..", import.meta.url)));

/** The `quorate` command of a built checkout of this repository. */
export function commandIn(checkout: string): string {
  // The upgrade test and some benchmarks also run earlier commits, which have their command in another place.
  const places = ["dist/quorate.js", "package/build/quorate.js", "apps/cli/bin/quorate.mjs"];
  const found = places.map((place) => path.join(checkout, place)).find((file) => fs.existsSync(file));
  return found ?? assert.fail(`${checkout} is not built: run "node tools/setup.mjs" there`);
}

/** Runs a `quorate` command to its end. */
export function quorate(...args: readonly string[]): Promise<Ran> {
  return run(process.execPath, [COMMAND, ...args]);
}

export interface NodeProcessOptions {
  /** Path of the `quorate` command to run. Default: {@link COMMAND}. */
  readonly program?: string;
  readonly arguments: readonly string[];
  /** File to which standard error is appended. */
  readonly log: string;
  /**
   * A file that holds the milliseconds by which the node's clock runs ahead. By default, the node uses the machine's
   * clock.
   */
  readonly clockFile?: string | undefined;
  /** The file of a `NameTable`, in which the node looks up names that end in `.test`. */
  readonly namesFile?: string | undefined;
  /**
   * Redirects the node's outgoing connections: maps the `host:port` that it dials to the `host:port` that it really
   * reaches.
   */
  readonly redirects?: Readonly<Record<string, string>> | undefined;
  /** The directory in which the node's threads open their sockets for `memory-probe.ts`. By default, they open none. */
  readonly probeDirectory?: string | undefined;
  /** A command prefix that runs the node elsewhere, such as in a network namespace. */
  readonly runner?: readonly string[] | undefined;
}

/** What a node sends to its parent process. */
interface Message {
  readonly type: string;
  readonly addresses: Readonly<Record<string, string>>;
}

/** A process of `quorate serve`. */
export class NodeProcess extends Program {
  private addresses: Message["addresses"] | undefined;

  constructor({
    program = COMMAND,
    arguments: args,
    log,
    clockFile,
    namesFile,
    redirects,
    probeDirectory,
    runner = [],
  }: NodeProcessOptions) {
    const preload = [clockFile && "wrong-clock.js", redirects && "redirect.js", namesFile && "table-lookup.js"].flatMap(
      (file) => {
        return file ? ["--import", new URL(file, import.meta.url).href] : [];
      },
    );
    // The probe is loaded through the environment, because the threads of services do not inherit the node's arguments.
    const probe = new URL("memory-probe.js", import.meta.url).href;
    const probing =
      probeDirectory === undefined ? {} : { MEMORY_PROBES: probeDirectory, NODE_OPTIONS: `--import ${probe}` };
    const command = [...runner, process.execPath, ...preload, program, "serve", ...args];
    // The node stops when the IPC channel closes, so it does not outlive a test that is killed.
    super(
      command[0]!,
      command.slice(1),
      { WRONG_CLOCK_FILE: clockFile, NAME_TABLE_FILE: namesFile, REDIRECTS: JSON.stringify(redirects), ...probing },
      { stdio: ["ignore", "ignore", "pipe", "ipc"] },
    );
    this.child.on("message", ({ type, addresses }: Message) => {
      if (type === "serving") this.addresses = addresses;
    });
    const file = fs.openSync(log, "a");
    this.child.stderr!.on("data", (text: string) => fs.writeSync(file, text));
    this.child.once("close", () => fs.closeSync(file));
  }

  /** Messages for the operator: standard error without the JSON log lines. */
  get errorLines(): readonly string[] {
    return this.stderr.split("\n").filter((line) => line !== "" && !line.startsWith("{"));
  }

  /** Waits until the node serves. Resolves to the address of a port, by the port's name. */
  async serves(port: string): Promise<string> {
    const addresses = await this.until("the node serves", () => this.addresses);
    return addresses[port] ?? assert.fail(`no port ${port}`);
  }
}
