/** A simulated machine on which a user without root types commands: a network namespace and a home directory. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";

import type { Hosts } from "@quorate/testkit/hosts";
import { type Ran, run } from "@quorate/testkit/programs";

import { COMMAND_MS } from "../package/installed-package.ts";

/** The user and group id of `nobody`. */
const USER = 65_534;

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly home: string;
  /** The command line that opens a shell of the user on this machine. */
  private readonly login: readonly string[];

  /**
   * @param directory - Holds the home directories of all machines, and the programs in `stand-ins`.
   */
  constructor(hosts: Hosts, directory: string, name: string, address: string) {
    this.name = name;
    this.address = address;
    this.home = path.join(directory, address);
    hosts.add(name);
    execFileSync("ip", ["-n", name, "address", "add", `${address}/24`, "dev", "peers"]);
    fs.mkdirSync(this.home);
    fs.chownSync(this.home, USER, USER);
    const search = [path.join(directory, "stand-ins"), path.dirname(process.execPath), "/usr/bin", "/bin"];
    const asUser = ["setpriv", `--reuid=${USER}`, `--regid=${USER}`, "--clear-groups"];
    const variables = [`HOME=${this.home}`, `HOMES=${directory}`, `PATH=${search.join(":")}`];
    const environment = ["env", "-i", ...variables];
    const shell = ["bash", "--norc", "-euo", "pipefail", "-c"];
    this.login = [...hosts.runOn(name), ...asUser, ...environment, ...shell];
  }

  /** Runs shell commands in the home directory. The guide's variables last until the next call, as in one terminal. */
  try(commands: string): Promise<Ran> {
    const script = `cd; touch .session; . ./.session; trap 'declare -p PATH \${!CLUSTER*} > ~/.session' EXIT\n${commands}`;
    const [program = "", ...args] = this.login;
    return run(program, [...args, script], "", COMMAND_MS);
  }

  /** Runs shell commands that must succeed, and returns their output. */
  async type(commands: string): Promise<string> {
    const { status, stdout, stderr } = await this.try(commands);
    assert.equal(status, 0, `on ${this.name}:\n${commands}\n${stdout}${stderr}`);
    return stdout;
  }

  /** What the node on this machine has logged. */
  get journal(): string {
    const file = path.join(this.home, "journal");
    return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "";
  }
}
