/** A Debian 12 machine for tests. It boots its own systemd in a container, and a user types commands on it over SSH. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";

import type { Hosts } from "@quorate/testkit/hosts";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program, type Ran, run } from "@quorate/testkit/programs";

import { COMMAND_MS, ROOT } from "../package/installed-package.ts";

const BOOT = path.join(ROOT, "tests/src/hosts/boot.sh");
const USER = "ada";

/**
 * Creates the user's account. All machines start from one image and so have the same SSH host key. That key also serves
 * as the user's key, which lets the user log in from any machine to any other.
 */
const CREATE_USER = `
  useradd --shell /bin/bash ${USER}
  mkdir -m 700 /home/${USER} /home/${USER}/.ssh
  cd /home/${USER}/.ssh
  cp /etc/ssh/ssh_host_ed25519_key id_ed25519
  cp /etc/ssh/ssh_host_ed25519_key.pub authorized_keys
  echo "* $(cat authorized_keys)" >known_hosts
  chown -R ${USER}: /home/${USER}`;

export class Machine {
  readonly name: string;
  readonly address: string;
  /** The path at which the test can read and write the user's home directory. */
  readonly home: string;
  private readonly root: string;
  private readonly cgroup: string;
  private readonly sshAddress: string;
  private container: Program | undefined;

  /**
   * Prepares the machine's network and disk. The disk is an overlay, so the installed image never changes.
   *
   * @param directory - Holds the disks of all machines.
   * @param cgroup - The directory of the test's own cgroup, below which the machine gets its cgroups.
   */
  constructor(hosts: Hosts, directory: string, cgroup: string, name: string, address: string) {
    this.name = name;
    this.address = address;
    this.cgroup = cgroup;
    hosts.add(name);
    this.sshAddress = hosts.clientAddress(name);
    execFileSync("ip", ["-n", name, "address", "add", `${address}/24`, "dev", "peers"]);

    const disk = path.join(directory, name);
    // The changes are kept in memory, because an overlay cannot store them on another overlay, such as /tmp in Docker.
    execFileSync("mount", ["--mkdir", "-t", "tmpfs", "none", disk]);
    for (const part of ["root", "changes", "work"]) fs.mkdirSync(path.join(disk, part));
    this.root = path.join(disk, "root");
    this.home = path.join(this.root, "home", USER);
    const layers = `lowerdir=${peerFile("debian-host", "root")},upperdir=${disk}/changes,workdir=${disk}/work`;
    execFileSync("mount", ["-t", "overlay", "-o", layers, "none", this.root]);
    fs.writeFileSync(path.join(this.root, "etc/hostname"), `${name}\n`);
    fs.writeFileSync(path.join(this.root, "etc/hosts"), `127.0.0.1 localhost\n127.0.1.1 ${name}\n`);
    execFileSync("chroot", [this.root, "sh", "-ec", CREATE_USER]);
  }

  /** Boots the machine, or reboots it if it is running. Nobody logs in, because a login starts the user's services. */
  async boot(): Promise<void> {
    await this.container?.killed();
    this.container = new Program(BOOT, [this.name, this.root, fs.mkdtempSync(path.join(this.cgroup, this.name))]);
    await this.container.prints(/Reached target .*Multi-User/, COMMAND_MS);
  }

  /** Lets the user run any command with `sudo`. Until then, the user has no way to become root. */
  allowSudo(): void {
    fs.writeFileSync(path.join(this.root, "etc/sudoers.d", USER), `${USER} ALL=(ALL) NOPASSWD: ALL\n`);
  }

  /** Logs in, runs shell commands and logs out. The guide's variables last until the next call, as in one terminal. */
  try(commands: string): Promise<Ran> {
    const session = "touch .session; . ./.session; trap 'declare -p PATH ${!CLUSTER*} > ~/.session' EXIT";
    const ssh = [`--userspec=${USER}`, this.root, "ssh", this.sshAddress];
    return run("chroot", [...ssh, `set -euo pipefail; ${session}\n${commands}`], "", COMMAND_MS);
  }

  /** Runs shell commands that must succeed, and returns their output. */
  async type(commands: string): Promise<string> {
    const { status, stdout, stderr } = await this.try(commands);
    assert.equal(status, 0, `on ${this.name}:\n${commands}\n${stdout}${stderr}`);
    return stdout;
  }
}
