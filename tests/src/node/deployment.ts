/**
 * Runs what the files in `deploy/` run, as plain processes instead of containers: their commands, variables and probes,
 * with addresses and directories of this machine in place of those in the files.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";
import { COMMAND } from "@quorate/testkit/node-process";
import { Program, type Ran, run, type Variables } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

export function readDeployment(file: string): string {
  return fs.readFileSync(fileURLToPath(new URL(`../../../deploy/${file}`, import.meta.url)), "utf8");
}

/** The process of one container, according to the deployment files. */
export interface Contained {
  readonly command: readonly string[];
  readonly environment: Variables;
  /** The host name by which the other containers connect to this one. */
  readonly hostName: string;
  /** The path at which the container's data volume is mounted. */
  readonly mount: string;
  /** A file that is mounted into the container. */
  readonly file?: { readonly path: string; readonly text: string };
}

/** Processes in place of containers, each with an address and a directory of its own. */
export class Deployment {
  private readonly directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-deployment-"));
  private readonly places = new Map<string, { readonly host: string; readonly volume: string }>();
  private readonly contained: ReadonlyMap<string, Contained>;
  private readonly processes = new Map<string, Program>();
  /** A directory on the PATH that provides the `quorate` command. */
  private readonly programs = path.join(this.directory, "bin");

  constructor(contained: ReadonlyMap<string, Contained>) {
    this.contained = contained;
    fs.mkdirSync(this.programs);
    fs.symlinkSync(COMMAND, path.join(this.programs, "quorate"));
    for (const name of contained.keys()) {
      this.places.set(name, { host: ownAddress(), volume: path.join(this.directory, name) });
    }
  }

  host(name: string): string {
    return this.places.get(name)!.host;
  }

  process(name: string): Program {
    return this.processes.get(name)!;
  }

  start(name: string): void {
    const { command, file } = this.contained.get(name)!;
    if (file !== undefined) {
      fs.writeFileSync(this.translated(name, file.path), this.translated(name, file.text));
    }
    const [program = "", ...args] = command.map((text) => this.translated(name, text));
    this.processes.set(name, new Program(program, args, this.variables(name)));
  }

  /** Runs another command, such as a health check, with a container's address, directory and variables. */
  run(name: string, [program = "", ...args]: readonly string[]): Promise<Ran> {
    const translated = args.map((text) => this.translated(name, text));
    return run(program, translated, "", undefined, this.variables(name));
  }

  async kill(name: string): Promise<void> {
    this.process(name).kill();
    await this.process(name).ended();
  }

  /** Removes the volume of a container that does not run. */
  loseVolume(name: string): void {
    fs.rmSync(this.places.get(name)!.volume, { recursive: true });
  }

  /** Restarts a process whenever it exits, as a container engine does, until `isReady` returns true. */
  async ready(name: string, isReady: () => Promise<boolean>): Promise<void> {
    await until(`${name} is ready`, async () => {
      if (this.process(name).isEnded) this.start(name);
      return isReady();
    });
  }

  async stop(): Promise<void> {
    await Promise.all([...this.processes.keys()].map((name) => this.kill(name)));
    fs.rmSync(this.directory, { recursive: true });
  }

  private variables(name: string): Variables {
    const given = Object.entries(this.contained.get(name)!.environment);
    return {
      ...Object.fromEntries(given.map(([key, text]) => [key, this.translated(name, text ?? "")])),
      // Give each container its own home directory, so that they do not share the default token stored there.
      HOME: `${this.places.get(name)!.volume}.home`,
      PATH: `${this.programs}:${process.env["PATH"] ?? ""}`,
    };
  }

  /** Replaces the addresses and directories in a text from the deployment files with those on this machine. */
  private translated(name: string, text: string): string {
    const { host, volume } = this.places.get(name)!;
    const { mount, file } = this.contained.get(name)!;
    let result = text
      .replaceAll(mount, volume)
      .replaceAll("/etc/quorate/operator-token", path.join(this.directory, "operator-token"))
      .replaceAll(file?.path ?? mount, `${volume}.file`)
      .replaceAll(/\b(0\.0\.0\.0|127\.0\.0\.1)\b/g, host);
    for (const [other, { hostName }] of this.contained) {
      result = result.replaceAll(`${hostName}:`, `${this.host(other)}:`);
    }
    return result;
  }
}
