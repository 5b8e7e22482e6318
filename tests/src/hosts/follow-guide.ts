/**
 * Follows docs/operating/deployment.md as a reader would: it types the page's own code blocks on a workstation and four
 * hosts, and checks what the text promises. Each machine runs Debian's own systemd and OpenSSH.
 *
 * This program must run in new namespaces: see `deployment-guide.clients.test.ts`. Its arguments are an empty
 * directory and an empty cgroup.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { Hosts } from "@quorate/testkit/hosts";
import { until } from "@quorate/testkit/wait";
import { transformSync } from "esbuild";

import { blocksOf } from "../package/documented-code.ts";
import { COMMAND_MS, packInto, ROOT } from "../package/installed-package.ts";
import { LocalRegistry } from "../package/local-registry.ts";
import { Machine } from "./machine.ts";

/** The part of the output of `quorate status --json` that is checked here. */
interface Status {
  readonly groups: readonly { readonly leader?: string; readonly able: readonly string[] }[];
}

const GUIDE = fs.readFileSync(path.join(ROOT, "docs/operating/deployment.md"), "utf8");
const BLOCKS = blocksOf("docs/operating/deployment.md");

/** Returns the code blocks of a section. It fails if their number has changed, so that no new block goes untested. */
function stepsOf(heading: string, count: number): readonly string[] {
  const blocks = BLOCKS.filter((block) => block.heading === heading).map(({ code }) => code);
  assert.equal(blocks.length, count, `code blocks in "${heading}"`);
  return blocks;
}

const [INSTALL = ""] = stepsOf("1. Install Quorate", 1);
const [CREATE = "", COPY = ""] = stepsOf("2. Create the certificates", 2);
const [CONFIGURE = ""] = stepsOf("3. Configure each host", 1);
const [START = "", INIT = ""] = stepsOf("4. Start the nodes", 2);
const [STATUS = "", GREET = ""] = stepsOf("5. Check the cluster", 2);
const [KILL = "", WRITE = "", RESTART = ""] = stepsOf("6. Test a failover", 3);
const [CERTIFY = "", APPLICATION = ""] = stepsOf("7. Connect your application", 2);
const [BACKUP = ""] = stepsOf("8. Take a backup", 1);
const [COPY_N4 = "", JOIN = "", ADD = ""] = stepsOf("Add a host later", 3);
const [SYSTEM_SERVICE = ""] = stepsOf("Run it as a system service", 1);

/** Returns the first command in the guide's running text that starts with these words. */
function inlineCommand(start: string): string {
  return new RegExp(`\`(${start}[^\`]*)\``).exec(GUIDE)?.[1] ?? assert.fail(`the guide has no command "${start}"`);
}

const READ_LOG = inlineCommand("journalctl --user");
const READ_SYSTEM_LOG = inlineCommand("sudo journalctl");
const SYSTEM_INIT = inlineCommand("sudo -u quorate");

const [directory = "", cgroup = ""] = process.argv.slice(2);
const hosts = new Hosts();
await hosts.open(directory);
const registry = new LocalRegistry();
const desk = new Machine(hosts, directory, cgroup, "desk", "10.0.0.100");
const founders = [1, 2, 3].map((i) => new Machine(hosts, directory, cgroup, `n${i}`, `10.0.0.${i}`));
const n4 = new Machine(hosts, directory, cgroup, "n4", "10.0.0.4");

try {
  await deploy();
  await failOver();
  await use();
  await supervise(founders[0]!, "systemctl --user", READ_LOG);
  await refuseWrongSettings(founders[0]!);
  await grow();
  await deployAsSystemService();
  await supervise(founders[0]!, "sudo systemctl", READ_SYSTEM_LOG);
} catch (error) {
  for (const host of [...founders, n4]) {
    host.allowSudo();
    const { stdout } = await host.try("sudo journalctl | grep -i quorate");
    console.log(`log of ${host.name}:\n${stdout}`);
  }
  throw error;
}
// This is the first process of its PID namespace, so its exit also ends the machines.
process.exit(0);

async function deploy(): Promise<void> {
  const machines = [desk, ...founders, n4];
  for (const machine of machines) await machine.boot();
  const tarball = await packInto(directory);
  await registry.start(tarball, hosts.ownAddress);
  for (const machine of machines) {
    fs.copyFileSync(tarball, path.join(machine.home, path.basename(tarball)));
    await machine.type(`test "$(id -u)" != 0; echo registry=${registry.url} >.npmrc`);
    await machine.type(INSTALL);
  }
  for (const [file] of GUIDE.matchAll(/deploy\/[\w.-]+/g)) {
    await desk.type(`test -f .local/lib/node_modules/quorate/${file}`);
  }
  await desk.type(CREATE);
  await desk.type(COPY);
  for (const host of founders) {
    await configure(host);
    await host.type(START);
  }
  await founders[0]!.type(INIT);
  await eventually(desk, STATUS);
  await leaderOf(3);
  assert.match(await eventually(desk, GREET), /^hello$/m);
}

async function failOver(): Promise<void> {
  const leader = await leaderOf(3);
  await leader.type(KILL);
  await eventually(desk, WRITE);
  assert.notEqual(await leaderOf(2), leader);
  await leader.type(RESTART);
  await leaderOf(3);
  await hasGreeting(leader);
}

async function use(): Promise<void> {
  await desk.type(CERTIFY);
  fs.writeFileSync(path.join(desk.home, "app.mjs"), transformSync(APPLICATION, { loader: "ts" }).code);
  await desk.type("ln -s .local/lib/node_modules .");
  assert.equal(await eventually(desk, "node app.mjs"), "still here\n");
  assert.match(await eventually(desk, BACKUP), /first\.backup: saved by n\d/);

  await eventually(desk, "quorate kv get greeting ${CLUSTER//operator/billing}");
  const asClient = await desk.try("quorate backup stolen ${CLUSTER//operator/billing}");
  assert.match(asClient.stderr, /only with a certificate for DNS:operator/);
  const anonymous = await desk.try("quorate status --endpoints 10.0.0.1:7500 --cacert certs/n1/ca.pem");
  assert.notEqual(anonymous.status, 0, "a client without a certificate is served");
}

/** Checks that a unit reloads its node, stops it cleanly, and starts it again after a crash and after a reboot. */
async function supervise(host: Machine, systemctl: string, readLog: string): Promise<void> {
  await hasGreeting(host);
  await host.type(`${systemctl} reload quorate`);
  await eventually(host, `${readLog} | grep "were reloaded"`);

  await host.type(`${systemctl} stop quorate`);
  assert.equal(await host.type(`${systemctl} show -P Result quorate`), "success\n");
  await host.type(`${systemctl} start quorate`);
  await hasGreeting(host);

  await host.type(`${systemctl} kill --signal=KILL quorate`);
  await hasGreeting(host);
  assert.equal(await host.type(`${systemctl} show -P NRestarts quorate`), "1\n");

  // This reload reaches the node before the node has installed its handler for SIGHUP.
  await host.type(`${systemctl} restart quorate; ${systemctl} reload quorate`);
  await hasGreeting(host);

  await host.boot();
  await hasGreeting(host);
  await leaderOf(3);
}

/** Checks that systemd does not keep restarting a node whose settings are wrong, and that the log names the mistake. */
async function refuseWrongSettings(host: Machine): Promise<void> {
  await host.type("sed -i.good s/rejoin/rejion/ quorate/node.json; systemctl --user restart quorate");
  await eventually(host, `systemctl --user is-failed quorate; ${READ_LOG} | grep rejion`);
  await host.type("mv quorate/node.json.good quorate/node.json; systemctl --user start quorate");
  await leaderOf(3);
}

/** Adds a host. Before that, it checks the guide's claim that a node rejoins by itself after it has lost its disk. */
async function grow(): Promise<void> {
  const n2 = founders[1]!;
  await n2.type("systemctl --user stop quorate; rm -r quorate/data; systemctl --user start quorate");
  await hasGreeting(n2);
  await leaderOf(3);

  await desk.type(COPY_N4);
  await configure(n4);
  await n4.type(JOIN);
  await n4.type(START);
  // An election on a busy machine can interrupt the command, so it is repeated until the member is listed.
  await eventually(desk, `${ADD.trim()} || quorate members $CLUSTER | grep n4`);
  await hasGreeting(n4);
  await leaderOf(4);
}

/** Takes the hosts back to the end of step 3, and founds a new cluster with the system unit. */
async function deployAsSystemService(): Promise<void> {
  for (const host of [...founders, n4]) await host.type("systemctl --user disable --now quorate; rm -r quorate/data");
  for (const host of founders) {
    host.allowSudo();
    await host.type("sudo cp .npmrc /root");
    await host.type(SYSTEM_SERVICE);
  }
  await founders[0]!.type(SYSTEM_INIT);
  await leaderOf(3);
  await eventually(desk, WRITE);
}

function configure(host: Machine): Promise<string> {
  return host.type(CONFIGURE.replace("=n1", `=${host.name}`).replace("=10.0.0.1", `=${host.address}`));
}

/** Repeats commands until they succeed, because they may meet an election. Returns their output. */
function eventually(machine: Machine, commands: string): Promise<string> {
  return until(commands, () => machine.type(commands), COMMAND_MS);
}

/** Waits until this host's own replica has the value that was written during the failover. */
async function hasGreeting({ address }: Machine): Promise<void> {
  const get = `quorate kv get greeting --serializable $CLUSTER --endpoints ${address}:7502`;
  await eventually(desk, `test "$(${get})" = "still here"`);
}

/** Waits until exactly `count` voters answer, and returns the machine of their leader. */
function leaderOf(count: number): Promise<Machine> {
  const attempt = async (): Promise<Machine | undefined> => {
    const { stdout } = await desk.try("quorate status --json $CLUSTER");
    const { leader, able } = (JSON.parse(stdout) as Status).groups[0]!;
    assert.equal(able.length, count, stdout);
    return [...founders, n4].find(({ name }) => name === leader);
  };
  return until(`${count} voters have a leader`, attempt, COMMAND_MS);
}
