/**
 * Follows docs/guides/ethereum-consortium.md from the packed package. Every command of the honest organisations comes
 * from that page.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { createPublicClient, createWalletClient, type EIP1474Methods, type Hash, http } from "viem";
import { privateKeyToAccount } from "viem/accounts";

import type { Hostility } from "../../../services/ethereum/dist/peers/hostile-validator.fixture.js";
import { InstalledPackage, ROOT } from "../package/installed-package.ts";
import { keyOf } from "./client-sessions.ts";

const GUIDE = fs.readFileSync(path.join(ROOT, "docs/guides/ethereum-consortium.md"), "utf8");
const HOST = ownAddress();
const VALIDATORS = { n1: 7500, n2: 7520, n3: 7540, n4: 7560, n5: 7580 };
const FOLLOWERS = { f1: 7600, f2: 7620, f3: 7640, f4: 7660, f5: 7680, reader: 7700 };
const PORT_BASES = { ...VALIDATORS, ...FOLLOWERS, x1: 7720, x2: 7740, x3: 7760 };
type Name = keyof typeof PORT_BASES;
/** The timeout for anything that takes several blocks. */
const CHAIN_MS = 180_000;
/** A new node skips blocks only if the chain has more than 64. */
const LONG_CHAIN = 70;
/** The funded account. In the guide, its address comes from the reader's wallet. */
const TREASURY = privateKeyToAccount(`0x${"7".repeat(64)}`);
const PAYEE = "0x00000000000000000000000000000000000000aa";

/** Returns one of the shell blocks in a section of the guide, adapted to the test's own address. */
function commands(heading: string, index: number = 0): string {
  const section = GUIDE.split(/^#+ /m).find((each) => each.startsWith(`${heading}\n`)) ?? "";
  const block = [...section.matchAll(/```sh\n(.*?)```/gs)][index]?.[1];
  assert.ok(block !== undefined, `the guide has block ${index} under "${heading}"`);
  return block.replaceAll("127.0.0.1", HOST);
}

/**
 * Turns a command for n1 or f1 into that of the organisation whose validator is `name`, as the guide tells its readers
 * to.
 */
function asOther(command: string, name: Name): string {
  const renamed = command.replaceAll(/\bn1\b/g, name).replaceAll(/\bf1\b/g, `f${name.slice(1)}`);
  return renamed.replaceAll(/\b7[56]0[04]\b/g, (port) => String(Number(port) + PORT_BASES[name] - PORT_BASES.n1));
}

function transportOf(name: Name) {
  return http(`http://${HOST}:${PORT_BASES[name] + 7}`, { retryCount: 0 });
}

function clientOf(name: Name) {
  return createPublicClient({ transport: transportOf(name), cacheTime: 0 });
}

async function statsOf(name: Name): Promise<Readonly<Record<string, number>>> {
  const response = await fetch(`http://${HOST}:${PORT_BASES[name]}/status`);
  // The cast is safe because the tests of the `status` command check the format.
  return ((await response.json()) as { stats: { ethereum: Record<string, number> } }).stats.ethereum;
}

/** Sends one transfer after another through f1, each after the last one has its receipt. */
class Transfers {
  readonly confirmed: Hash[] = [];
  private isStopped = false;
  private running = this.run();

  /** Waits until a transfer that was sent after this call is confirmed. */
  async goOn(): Promise<void> {
    const goal = this.confirmed.length + 2;
    const reached = until("transfers go on", () => this.confirmed.length >= goal, CHAIN_MS);
    await Promise.race([reached, this.running]);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  async whilePaused(work: () => Promise<void>): Promise<void> {
    await this.stop();
    await work();
    this.isStopped = false;
    this.running = this.run();
  }

  private async run(): Promise<void> {
    const wallet = createWalletClient({ account: TREASURY, transport: transportOf("f1") });
    while (!this.isStopped) {
      const hash = await wallet.sendTransaction({ to: PAYEE, value: 1n, gas: 21_000n, chain: null });
      const waiting = { hash, pollingInterval: 200, timeout: CHAIN_MS, checkReplacement: false };
      assert.equal((await clientOf("f1").waitForTransactionReceipt(waiting)).status, "success");
      this.confirmed.push(hash);
    }
  }
}

class Consortium {
  readonly installed = new InstalledPackage();
  readonly nodes = new Map<Name, Program>();

  async install(): Promise<void> {
    await this.installed.install();
    // Link the packages that the guide has its readers install, because the test has no registry.
    for (const name of ["@ethereumjs", "classic-level", "secp256k1"]) {
      const target = path.join(this.installed.directory, "node_modules", name);
      fs.symlinkSync(path.join(ROOT, "node_modules", name), target);
    }
  }

  /** Runs commands and returns their output. It calls the installed command directly, because `npx` is slow. */
  run(script: string): Promise<string> {
    return this.installed.succeeds(`set -e\n${script.replaceAll("npx ", "node_modules/.bin/")}`);
  }

  launch(name: Name, command: string): Program {
    const node = this.installed.start(command);
    this.nodes.set(name, node);
    return node;
  }

  /** Starts a node, and waits until it serves clients. */
  async start(name: Name, command: string): Promise<void> {
    this.launch(name, command);
    await this.serves(name);
  }

  async serves(name: Name): Promise<void> {
    const node = this.nodes.get(name)!;
    await node.until(`${name} serves`, async () => (await clientOf(name).getChainId()) === 4242, CHAIN_MS);
  }

  async kill(...names: readonly Name[]): Promise<void> {
    for (const name of names) await this.nodes.get(name)!.killed();
  }

  /** Waits until these validators sign, and each is connected to all others. */
  async allSign(...names: readonly Name[]): Promise<void> {
    for (const name of names) {
      const signs = async () => {
        const { ownPower, unlinkedValidators } = await statsOf(name);
        return ownPower === 1 && unlinkedValidators === 0;
      };
      await until(`${name} signs`, signs, CHAIN_MS);
    }
  }

  /** Runs a command that must fail, and returns its error message. */
  async refusalOf(command: string): Promise<string> {
    const { status, stdout, stderr } = await this.installed.shell(`node_modules/.bin/quorate ${command}`);
    assert.notEqual(status, 0, `${command}: ${stdout}`);
    return stderr;
  }

  async hasValidators(...names: readonly Name[]): Promise<void> {
    const expected = await this.run(`cat ${names.map((name) => `${name}.address`).join(" ")}`);
    const sorted = (text: string) =>
      text
        .match(/0x\w{40}/g)!
        .toSorted()
        .join();
    const listing = commands("Check the network").split("\n")[1]!;
    const isListed = async () => sorted((await this.run(listing)).split("\n\n")[0]!) === sorted(expected);
    await until(`the validators are ${names.join()}`, isListed, CHAIN_MS);
  }
}

/** Waits until a node has every one of these transfers, and checks the payee's balance after the first. */
async function hasHistory(name: Name, transfers: readonly Hash[]): Promise<void> {
  const client = clientOf(name);
  const receipts = () => Promise.all(transfers.map((hash) => client.getTransactionReceipt({ hash })));
  const [first] = await until(`${name} has all receipts`, receipts, CHAIN_MS);
  assert.equal(await client.getBalance({ address: PAYEE, blockNumber: first!.blockNumber }), 1n);
}

/** The hostile organisation has an operator token of its own, as it would on its own machine. */
const HOSTILE = "--operator-token-file n4.token";

/** n4 tries every operator command at its own node and at n3's, and then stops its node. */
async function attack(network: Consortium, transfers: Transfers): Promise<void> {
  const at = (name: Name): string => `--endpoints ${HOST}:${PORT_BASES[name]} ${HOSTILE}`;
  const address = `--address ${HOST}:7561`;
  const ofMembers = ["remove n3", `update n3 ${address}`, `add n9 ${address}`, "promote n4", "step-down n3"];
  for (const command of ["", ...ofMembers]) {
    assert.match(
      await network.refusalOf(`members ${command} ${at("n4")}`),
      /belongs to no cluster, so it has no members/,
    );
  }
  const votes = ["n1", "n2", "n3"].map((name) => `chain vote remove $(cat ${name}.address)`);
  const ofChain = [...votes, "chain resume", "backup n4.backup"];
  for (const command of ofChain) await network.run(`npx quorate ${command} ${at("n4")}`);
  for (const command of [...ofMembers.map((each) => `members ${each}`), ...ofChain.slice(2), "chain stake exit"]) {
    assert.match(await network.refusalOf(`${command.replace("n4.backup", "n3.backup")} ${at("n3")}`), /operator token/);
  }
  for (const name of ["n3", "n4"] as const) {
    assert.match(await network.refusalOf(`consensus move members --to paxos ${at(name)}`), /does not serve/);
    // The port on which the members of a cluster trust each other is not even open.
    await assert.rejects(once(net.connect(PORT_BASES[name] + 1, HOST), "connect"), /ECONNREFUSED/);
  }
  await transfers.goOn();

  // It goes back to its backup, and signs again. Then it wipes its disk, and tells the others that the chain is new.
  const start = `${asOther(commands("Start the validators"), "n4").trimEnd()} ${HOSTILE}`;
  await network.kill("n4");
  assert.match(await network.refusalOf("recover --data-dir n4 --as n4 --force"), /recover cannot take over/);
  assert.match(await network.refusalOf(`${start.replace("npx quorate ", "")} --join ${HOST}:7541`), /remove --join/);
  await network.run("rm -r n4\nnpx quorate restore n4.backup --name n4 --data-dir n4 --force");
  await network.start("n4", start);
  await network.allSign("n4");
  await transfers.goOn();
  await network.kill("n4");
  await transfers.goOn();
  const missing = /connected to 2 of 3 other validators\n(.*\n)*n1 cannot connect to 0x\w+@.*:7564: connection refused/;
  await until("status names n4", async () => missing.test(await network.run(commands("Check the network"))), CHAIN_MS);
  await network.run("rm -r n4\nnpx quorate init --data-dir n4");
  await network.start("n4", start);
  await transfers.goOn();
  await network.hasValidators("n1", "n2", "n3", "n4");
  const seen = await network.run(commands("Watch the other validators"));
  assert.match(seen, /MISSED ROUNDS(.*\n)*Open vote to remove 0x\w+\n {2}voted: +0x\w+\n {2}not voted: 0x/);
  const metrics = await (await fetch(`http://${HOST}:7500/metrics`)).text();
  assert.match(metrics, /^quorate_ethereum_open_votes\{change="remove".*\} 1$/m);
  assert.match(metrics, /^quorate_ethereum_missed_rounds_total\{.*\} \d+$/m);
}

/** n2 and n5 are gone for good. The other two replace the validators, and permit only one sender from then on. */
async function loseKeys(network: Consortium, restart: string): Promise<void> {
  const heading = "If more than a third of the keys are lost";
  await network.kill("n5");
  const height = async (name: Name) => (await statsOf(name))["height"]!;
  const isStopped = async () => (await statsOf("n1"))["secondsSinceBlock"]! > 3;
  await until("the chain has stopped", isStopped, CHAIN_MS);
  await network.run(commands(heading));
  const block = 1 + Math.max(await height("n1"), await height("n3"));
  await network.kill("n1", "n3", "f1");
  const validators = (await network.run("cat n1.address n3.address")).trim().split("\n");
  await addTransition(network, { block, validators });
  network.launch("f1", commands("Start the followers"));
  await network.run(commands("Permit only known senders"));
  const flag = "--permissions-accounts-config-file permissions.toml";
  await Promise.all(
    (["n1", "n3"] as const).map((name) => network.start(name, `${asOther(restart, name).trimEnd()} ${flag}`)),
  );
  await network.serves("f1");
  const transfers = new Transfers();
  await transfers.goOn();
  await transfers.stop();
  await network.hasValidators("n1", "n3");
  const outsider = createWalletClient({ account: privateKeyToAccount(keyOf(1)), transport: transportOf("n1") });
  await assert.rejects(outsider.sendTransaction({ to: PAYEE, gas: 21_000n, chain: null }), /not authorized/);
  // The packed package can load the WebAssembly for the curves: an empty pairing check of BN254 gives 1.
  const { data } = await clientOf("n1").call({ to: `0x${"8".padStart(40, "0")}` });
  assert.equal(Number(data), 1);
}

type Syncing = Extract<EIP1474Methods[number], { Method: "eth_syncing" }>;

const ATTACKER = path.join(ROOT, "services/ethereum/dist/peers/hostile-validator.fixture.js");

/** Replaces n4's node with a program that has its key and attacks the others. */
async function turnHostile(network: Consortium, kind: Hostility["attack"]): Promise<Program> {
  const { directory: cwd } = network.installed;
  // The cast is safe because the guide's configuration file has these settings.
  const shared = JSON.parse(await network.run("cat consortium.json")) as Pick<Hostility, "validators">;
  const peers = (await network.run("cat validators.peers")).trim();
  const own = { validatorKeyFile: "n4.key", validatorPasswordFile: "n4.password", dataDir: `n4-${kind}` };
  const hostility: Hostility = { ...shared, ...own, peers, follower: peerAddressOf("f2"), attack: kind };
  await network.kill("n4");
  const attacker = new Program(process.execPath, [ATTACKER, JSON.stringify(hostility)], {}, { cwd });
  network.nodes.set("n4", attacker);
  await attacker.prints(/attacking/, CHAIN_MS);
  return attacker;
}

/** n4 sends what no correct node would, first with its key and then also as a follower. */
async function attackLinks(network: Consortium, transfers: Transfers): Promise<void> {
  const honest = ["n1", "n2", "n3"] as const;
  await turnHostile(network, "oversized-votes");
  for (const name of honest) {
    const node = network.nodes.get(name)!;
    await until(`${name} refuses the votes`, () => /disconnected: .*text/.test(node.stderr), CHAIN_MS);
  }
  await transfers.goOn();

  const before = await clientOf("n1").getBlockNumber();
  await turnHostile(network, "padded-headers");
  for (const name of honest) {
    await until(`${name} refuses a header`, async () => (await statsOf(name))["blocksRejected"], CHAIN_MS);
  }
  await transfers.goOn();
  const hostile = await addressOf(network, "n4");
  for (let blockNumber = await clientOf("n1").getBlockNumber(); blockNumber > before; blockNumber--) {
    assert.notEqual((await clientOf("n1").getBlock({ blockNumber })).miner, hostile);
  }

  const flooding = await turnHostile(network, "relayed-gossip");
  await until("the chain outlasts the flood", () => flooding.stdout.split("flooded").length > 12, CHAIN_MS);
  await transfers.goOn();

  await (await turnHostile(network, "false-heights")).prints(/flooded/, CHAIN_MS);
  await transfers.goOn();
  // Only while the attacker runs can a node hear its claims, but they must not outlast it either.
  for (const isGone of [false, true]) {
    if (isGone) await network.kill("n4");
    const syncing = await clientOf("n1").request<Syncing>({ method: "eth_syncing" });
    assert.ok(syncing === false || Number(syncing.highestBlock) < 1000, JSON.stringify(syncing));
    await network.run(commands("Back up").replace("chain.backup", `${isGone}.backup`));
  }
}

async function addTransition(network: Consortium, entry: object): Promise<void> {
  const file = JSON.parse(await network.run("cat genesis.json")) as { config: { transitions?: { qbft: object[] } } };
  const config = { ...file.config, transitions: { qbft: [...(file.config.transitions?.qbft ?? []), entry] } };
  network.installed.write("genesis.json", JSON.stringify({ ...file, config }));
}

async function addressOf(network: Consortium, name: Name): Promise<string> {
  return (await network.run(`cat ${name}.address`)).trim().toLowerCase();
}

/**
 * Signs a second history with three founders' keys, in which the payee has 777 wei. The node x1 goes on offering it.
 */
async function forgeHistory(network: Consortium): Promise<void> {
  const forgers = [
    ["x1", "n4"],
    ["x2", "n2"],
    ["x3", "n3"],
  ] as const;
  const peers: string[] = [];
  for (const [name, founder] of forgers) peers.push(`${await addressOf(network, founder)}@${peerAddressOf(name)}`);
  const startOf = (name: Name) =>
    asOther(commands("Start the validators"), name).replace(/--peers .*/, `--peers ${peers.join()}`);
  const starting = forgers.map(async ([name, founder]) => {
    await network.run(`cp ${founder}.key ${name}.key\ncp ${founder}.password ${name}.password`);
    await network.run(asOther(commands("Start the validators", 1), name));
    await network.start(name, startOf(name));
  });
  await Promise.all(starting);
  const wallet = createWalletClient({ account: TREASURY, transport: transportOf("x1") });
  await wallet.sendTransaction({ to: PAYEE, value: 777n, gas: 21_000n, chain: null });
  const isForged = async () => (await clientOf("x1").getBalance({ address: PAYEE, blockTag: "finalized" })) === 777n;
  await until("the second history is final", isForged, CHAIN_MS);
  await network.kill("x1", "x2", "x3");
  await network.start("x1", startOf("x1").replace(/--validator-key-file.*\.password/, "--accept-followers"));
}

function peerAddressOf(name: Name): string {
  return `${HOST}:${PORT_BASES[name] + 4}`;
}

/** Waits until the follower's `/health` gives this reason, and checks that it answers no client. */
async function followerRefuses(reason: RegExp): Promise<void> {
  const says = async (url: string, request?: RequestInit): Promise<boolean> => {
    const response = await fetch(url, request);
    const text = await response.text();
    assert.equal(response.status, 503, text);
    return reason.test(text);
  };
  const call = { method: "POST", body: '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}' };
  await until(
    `reader refuses clients with ${reason}`,
    () => says(`http://${HOST}:${PORT_BASES.reader + 7}`, call),
    CHAIN_MS,
  );
  await until(`reader is unhealthy with ${reason}`, () => says(`http://${HOST}:${PORT_BASES.reader}/health`), CHAIN_MS);
}

/** A new follower hears only the forger at first. It serves neither history until it has a trusted block. */
async function misleadFollower(network: Consortium): Promise<void> {
  await forgeHistory(network);
  const honest = ["f1", "f2", "f3"] as const;
  const peers = (["x1", ...honest] as const).map(peerAddressOf).join();
  const start = commands("Add a follower").replace(/--peers \S+/, `--peers ${peers}`);
  for (const name of honest) network.nodes.get(name)!.pause();
  network.launch("reader", start);
  await until("reader has the forged blocks", async () => (await statsOf("reader"))["blocksDownloaded"]! > 0, CHAIN_MS);
  await followerRefuses(/has no state of the Ethereum chain yet/);
  const status = await network.installed.shell(
    `node_modules/.bin/quorate status --endpoints ${HOST}:${PORT_BASES.reader}`,
  );
  assert.notEqual(status.status, 0);
  assert.match(status.stdout, /has no state of the Ethereum chain yet(.*\n)*ethereum is not served/);
  for (const name of honest) network.nodes.get(name)!.resume();
  await followerRefuses(/has proven another Ethereum block \d+ .*--trusted-block/);

  await network.kill("reader");
  const { number, hash } = await clientOf("n1").getBlock();
  await network.start("reader", `${start.trimEnd()} --trusted-block ${number}:${hash}`);
  assert.equal((await clientOf("reader").getBlock({ blockNumber: number })).hash, hash);
  await network.kill("reader", "x1");
  await network.run("rm -r reader");
}

async function changeValidators(network: Consortium, transfers: Transfers): Promise<void> {
  await network.run(commands("Expel a validator"));
  await network.hasValidators("n1", "n2", "n3");
  await transfers.goOn();
  await network.kill("n4");

  await network.run(commands("Admit a validator"));
  const { number, hash } = await clientOf("f1").getBlock();
  network.launch("f5", commands("Admit a validator", 1));
  await network.start("n5", commands("Admit a validator", 2).replace("HEIGHT:HASH", `${number}:${hash}`));
  await hasHistory("n5", transfers.confirmed);
  await network.run(commands("Admit a validator", 3));
  await network.hasValidators("n1", "n2", "n3", "n5");
  await network.allSign("n1", "n2", "n3", "n5");
  await network.kill("f5");
  await transfers.goOn();
}

async function replaceDisk(network: Consortium, transfers: Transfers): Promise<void> {
  await network.kill("n3");
  await network.run("rm -r n3");
  // The chain needs the new validator's votes from here on.
  do await transfers.goOn();
  while ((await clientOf("n1").getBlockNumber()) < LONG_CHAIN);

  // Without n2 the others have no quorum, so n3 cannot learn that signing is safe, however long it waits.
  await network.kill("n2");
  // A start script may still contain `init`, which must not let n3 sign either.
  await network.run(asOther(commands("Start the validators", 1), "n3"));
  await network.start("n3", commands("Replace a lost disk"));
  await until("n3 abstains", async () => (await statsOf("n3"))["abstainingPower"] === 1, CHAIN_MS);
  assert.match(network.nodes.get("n3")!.stderr, /starts from the verified state of block/);
  await network.start("n2", asOther(commands("Start the validators"), "n2"));
  await until("n3 signs", async () => (await statsOf("n3"))["ownPower"] === 1, CHAIN_MS);
  await hasHistory("n3", transfers.confirmed);
  await network.kill("n2");
  await transfers.goOn();
}

async function addFollower(network: Consortium, transfers: Transfers): Promise<void> {
  await network.start("reader", commands("Add a follower"));
  const follower = clientOf("reader");
  const hash = transfers.confirmed.at(-1)!;
  await until("it has the latest transfer", () => follower.getTransactionReceipt({ hash }), CHAIN_MS);
  await assert.rejects(follower.getLogs({ fromBlock: 0n }), /has not executed blocks 1 to/);
  await network.kill("reader");
}

async function found(network: Consortium): Promise<void> {
  network.installed.write("treasury.address", TREASURY.address);
  await network.run(commands("Create the keys") + commands("Agree on the settings"));
  const founders = ["n1", "n2", "n3", "n4"] as const;
  const start = commands("Start the validators");
  const init = (name: Name) => network.run(asOther(commands("Start the validators", 1), name));
  await Promise.all([init("n1"), init("n4")]);
  for (const name of founders)
    network.launch(name, `${asOther(start, name).trimEnd()} ${name === "n4" ? HOSTILE : ""}`);
  const followers = ["f1", "f2", "f3", "f4"] as const;
  for (const [i, name] of followers.entries())
    network.launch(name, asOther(commands("Start the followers"), founders[i]!));
  const isUnfounded = async () => {
    const { stdout } = await network.installed.shell(`node_modules/.bin/quorate status --endpoints ${HOST}:7500`);
    return stdout.includes("must run quorate init") && stdout;
  };
  assert.doesNotMatch(await until("status asks for init", isUnfounded, CHAIN_MS), /ethereum works/);
  await Promise.all([init("n2"), init("n3")]);
  await network.allSign(...founders);
  for (const name of [...founders, ...followers]) await network.serves(name);
  await network.kill("f4");
}

/**
 * A client of a follower sends a transaction that would take each validator many seconds, and then deploys the largest
 * contract.
 */
async function sendSlow(): Promise<void> {
  const wallet = createWalletClient({ account: TREASURY, transport: transportOf("f1") });
  // This code calls the precompiled contract for SHA-256 until its gas is used up.
  const hash = await wallet.sendTransaction({ data: "0x5b5f5f5f5f60025afa505f56", gas: 16_000_000n, chain: null });
  type Asked = { Parameters: [Hash]; ReturnType: { reason: string } | null };
  const dropAt = (name: Name) => clientOf(name).request<Asked>({ method: "txpool_dropReason", params: [hash] });
  for (const name of ["f1", "n1"] as const) {
    assert.equal(await until(`${name} drops it`, async () => (await dropAt(name))?.reason, CHAIN_MS), "slow");
  }
  const deployment = await wallet.sendTransaction({
    data: `0x6160005f5f396160005ff3${"5b".repeat(24_576)}`,
    chain: null,
  });
  const waiting = { hash: deployment, pollingInterval: 200, timeout: CHAIN_MS, checkReplacement: false };
  assert.equal((await clientOf("f1").waitForTransactionReceipt(waiting)).status, "success");
}

test("four organisations found a network, withstand and expel a hostile validator, admit another, replace a disk and restore a backup", async (t) => {
  const network = new Consortium();
  t.after(async () => {
    await network.kill(...network.nodes.keys());
    network.installed.remove();
  });
  await network.install();
  await found(network);
  const transfers = new Transfers();
  await transfers.goOn();
  assert.match(
    await network.run(commands("Check the network")),
    /ethereum works.*\nn1 is connected to 3 of 3 other validators/,
  );

  await attack(network, transfers);
  await attackLinks(network, transfers);
  // The transfers stop meanwhile, because their node is paused for longer than a client waits.
  await transfers.whilePaused(() => misleadFollower(network));
  await changeValidators(network, transfers);
  await replaceDisk(network, transfers);
  await addFollower(network, transfers);

  const saved = [...transfers.confirmed];
  const block = 1 + Number(/ethereum up to block (\d+)/.exec(await network.run(commands("Back up")))![1]);
  await transfers.goOn();
  await transfers.stop();
  await network.kill("n1", "n3", "n5", "f1", "f2", "f3");
  const members = ["n1", "n2", "n3", "n5"] as const;
  const printed = await network.run(commands("Restore a backup"));
  assert.match(printed, /needs --chain bft --chain-id 4242 --validators 0x.*--genesis-file/);
  const entry = JSON.parse(/\{ "block".*?\}/.exec(printed)![0]);
  assert.equal(entry.block, block);
  const restart = commands("Restore a backup", 1);
  await network.start("n1", restart);
  assert.match(await network.refusalOf(`chain resume --endpoints ${HOST}:7500`), /was restored from a backup/);
  const trusted = `--trusted-block ${block - 1}:${(await clientOf("n1").getBlock()).hash}`;
  await network.kill("n1");
  await addTransition(network, entry);
  await addTransition(network, { block: block + 1, gaslimit: 20_000_000, requesttimeoutseconds: 1 });
  await Promise.all(members.map((name) => network.start(name, `${asOther(restart, name).trim()} ${trusted}`)));
  for (const name of members) await hasHistory(name, saved);
  await network.hasValidators(...members);
  for (const name of members) {
    assert.equal((await statsOf(name))["abstainingPower"], 1);
  }
  for (const name of members) await network.run(asOther(commands("Restore a backup", 2), name));
  await network.run("rm -r f1");
  await network.start("f1", commands("Start the followers"));
  const later = new Transfers();
  await later.goOn();
  assert.equal((await clientOf("f1").getBlock()).gasLimit, 20_000_000n);
  await later.whilePaused(sendSlow);
  await later.goOn();

  // With n2 down, the chain cannot continue without n3, so after another lost disk it takes an operator to resume it.
  await network.kill("n2", "n3");
  await network.run("rm -r n3-restored");
  await network.start("n3", asOther(restart, "n3"));
  const isWaiting = async () => {
    const [own, other] = [await statsOf("n3"), await statsOf("n1")];
    return own["abstainingPower"] === 1 && own["height"] === other["height"];
  };
  await until("n3 has caught up and abstains", isWaiting, CHAIN_MS);
  await network.run(commands("If the chain has stopped without that validator"));
  await later.goOn();
  await later.stop();
  await loseKeys(network, restart);
});
