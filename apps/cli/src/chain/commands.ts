/** `quorate chain blocks | block | account | proof | validators | stake | vote | key`. */

import fs from "node:fs";

import { readTextFile } from "@quorate/net/text-file";
import { reasonOf } from "@quorate/server/settings";
import { ethereumPackageFault } from "@quorate/ethereum/service";
import * as v from "valibot";

import type { ClusterFlags } from "../cluster/endpoints.ts";
import { ask } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";

const blockSchema = v.object({
  height: v.number(),
  hash: v.string(),
  timestamp: v.number(),
  proposer: v.string(),
  transactions: v.array(v.string()),
  gasUsed: v.string(),
  isFinal: v.boolean(),
});
type Block = v.InferOutput<typeof blockSchema>;
const accountSchema = v.object({ address: v.string(), balance: v.string(), nonce: v.string(), codeBytes: v.number() });
const voteSchema = v.object({
  kind: v.string(),
  height: v.number(),
  round: v.number(),
  hash: v.string(),
  voter: v.string(),
  signature: v.string(),
});
const turnsSchema = v.object({
  proposed: v.number(),
  lastProposed: v.number(),
  missedRounds: v.number(),
  lastMissed: v.number(),
});
const validatorsSchema = v.object({
  turns: v.optional(v.record(v.string(), turnsSchema)),
  openVotes: v.optional(
    v.array(v.object({ candidate: v.string(), authorize: v.boolean(), voters: v.array(v.string()) })),
  ),
  doubleVotes: v.optional(v.array(v.object({ chain: v.string(), first: voteSchema, second: voteSchema }))),
  differing: v.optional(v.array(v.string())),
  validators: v.array(
    v.object({
      address: v.string(),
      power: v.number(),
      stake: v.optional(v.string()),
      status: v.optional(v.string()),
      releasedAt: v.optional(v.number()),
    }),
  ),
});
type Validators = v.InferOutput<typeof validatorsSchema>;
const WEI_DIGITS = 18;

/** @throws CliError if no node answers. */
export async function blocks(
  flags: ClusterFlags & { readonly count?: string },
  terminal: Terminal,
): Promise<ExitStatus> {
  const count = Number(flags.count ?? 10);
  if (!Number.isInteger(count) || count < 1) {
    throw new CliError({ code: "usage", reason: "--count must be a whole number above 0" });
  }
  const schema = v.object({ blocks: v.array(blockSchema) });
  const answer = await ask(flags, "/ethereum/blocks", { count }, schema);
  return print(flags, terminal, answer, () => blockTable(answer.blocks, terminal));
}

/** @throws CliError as {@link blocks}, or for an unknown block. */
export async function block(id: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const found = await ask(flags, "/ethereum/block", { block: id }, blockSchema);
  return print(flags, terminal, found, () => {
    return `${blockTable([found], terminal)}${found.transactions.map((tx) => `${tx}\n`).join("")}`;
  });
}

/** @throws CliError as {@link blocks}. */
export async function account(address: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const found = await ask(flags, "/ethereum/account", { address }, accountSchema);
  return print(flags, terminal, found, () => {
    const { balance, nonce, codeBytes } = found;
    const code = codeBytes === 0 ? "" : `, a contract of ${codeBytes} bytes`;
    return `${ether(balance)} ETH, ${nonce} transactions${code}\n`;
  });
}

/** @throws CliError as {@link blocks}, or if the node has not proved the account. */
export async function proof(address: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const schema = v.object({ header: v.string(), address: v.string(), nodes: v.array(v.string()) });
  const given = await ask(flags, "/ethereum/proof", { address }, schema);
  const { verifyAccount } = await loadEthereum();
  const {
    block: hash,
    height,
    balance,
    nonce,
  } = await verifyAccount(given).catch((error: unknown) => {
    throw new CliError({ code: "usage", reason: `the proof is invalid: ${reasonOf(error)}` });
  });
  return print(flags, terminal, { ...given, block: hash }, () => {
    const account = `${ether(balance.toString())} ETH, ${nonce} transactions`;
    return `${account}\nproved by ${given.nodes.length} nodes of the state's trie, for block ${height}: ${hash}\n`;
  });
}

/** @throws CliError as {@link blocks}. */
export async function validators(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const answer = await ask(flags, "/ethereum/validators", {}, validatorsSchema);
  return print(flags, terminal, answer, () => validatorTable(answer, terminal) + reportOf(answer));
}

/** @throws CliError as {@link blocks}, or with the reason why the change is refused. */
export async function stake(
  change: string,
  amount: string | undefined,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  if (change !== "deposit" && change !== "exit" && change !== "withdraw") {
    throw new CliError({ code: "usage", reason: `${change} must be deposit, exit or withdraw` });
  }
  if ((change === "deposit") !== (amount !== undefined)) {
    throw new CliError({ code: "usage", reason: "only deposit takes an amount of ether, and it requires one" });
  }
  const body = { change, wei: wei(amount ?? "0") };
  const answer = await ask(flags, "/ethereum/stake", body, v.object({ transaction: v.string() }));
  return print(flags, terminal, answer, () => `sent in transaction ${answer.transaction}\n`);
}

/** @throws CliError as {@link blocks}, or if the node cannot vote. */
export async function vote(
  change: string,
  address: string,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  if (change !== "add" && change !== "remove") {
    throw new CliError({ code: "usage", reason: `${change} must be add or remove` });
  }
  const body = { address, authorize: change === "add" };
  const schema = v.object({ votesNeeded: v.number() });
  const { votesNeeded } = await ask(flags, "/ethereum/vote", body, schema);
  return print(flags, terminal, { ...body, votesNeeded }, () => {
    const others = votesNeeded > 1 ? "; repeat this command with the --endpoints of the other validators" : "";
    return `the node votes to ${change} ${address}; votes needed: ${votesNeeded}${others}\n`;
  });
}

export async function resume(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const answer = await ask(flags, "/ethereum/resume", {}, v.object({ wasAbstaining: v.boolean() }));
  return print(flags, terminal, answer, () => {
    return answer.wasAbstaining
      ? "the node signs from now on\n"
      : "nothing has changed, because the node was not waiting to sign\n";
  });
}

/** @throws CliError if the file exists, or if the password cannot be read. */
export async function key(
  file: string,
  { passwordFile }: { readonly passwordFile: string },
  terminal: Terminal,
): Promise<ExitStatus> {
  const { addressOf, newKey, writeKeystore } = await loadEthereum();
  const secret = newKey();
  try {
    const password = readTextFile(passwordFile).trimEnd();
    if (password === "")
      throw new Error(`${passwordFile} is empty, so the key would be unprotected: write a password into it`);
    fs.writeFileSync(file, await writeKeystore(secret, password), { flag: "wx", mode: 0o600 });
  } catch (error) {
    throw new CliError({ code: "usage", reason: reasonOf(error) });
  }
  terminal.write(`${addressOf(secret)}\n`);
  return EXIT.fine;
}

function print(flags: ClusterFlags, terminal: Terminal, value: unknown, text: () => string): ExitStatus {
  terminal.write(flags.json === true ? `${JSON.stringify(value)}\n` : text());
  return EXIT.fine;
}

function blockTable(all: readonly Block[], { paint }: Terminal): string {
  const titles = ["HEIGHT", "TIME", "TXS", "GAS", "PROPOSER", "HASH", ""];
  const columns = titles.map((title, i) => {
    return { title, align: i === 0 || i === 2 || i === 3 ? "right" : "left" } as const;
  });
  const rows = all.map((each) => [
    String(each.height),
    new Date(each.timestamp * 1000).toISOString().slice(0, 19).replace("T", " "),
    String(each.transactions.length),
    each.gasUsed,
    each.proposer,
    `${each.hash.slice(0, 18)}…`,
    each.isFinal ? ({ text: "final", colour: "green" } as const) : "",
  ]);
  return table(columns, rows, paint);
}

function validatorTable({ validators: all, turns }: Validators, { paint }: Terminal): string {
  // Only proof of stake has stakes, and only Byzantine consensus has rounds.
  const hasStakes = all.some(({ stake }) => stake !== undefined);
  const numbers = ["POWER", ...(turns ? ["PROPOSED", "LAST", "MISSED ROUNDS", "LAST"] : [])];
  const columns = [
    { title: "VALIDATOR" },
    ...[...numbers, ...(hasStakes ? ["STAKE (ETH)"] : [])].map((title) => ({ title, align: "right" }) as const),
    ...(hasStakes ? [{ title: "STATUS" }] : []),
  ];
  const rows = all.map(({ address, power, stake = "0", status = "", releasedAt = 0 }) => {
    const { proposed = 0, lastProposed = 0, missedRounds = 0, lastMissed = 0 } = turns?.[address] ?? {};
    const counts = [power, proposed, lastProposed || "", missedRounds, lastMissed || ""].slice(0, numbers.length);
    const lock = releasedAt === 0 ? "" : `, stake locked until ${new Date(releasedAt * 1000).toISOString()}`;
    return [address].concat(counts.map(String), hasStakes ? [ether(stake), status + lock] : []);
  });
  return table(columns, rows, paint);
}

function reportOf({ validators: all, openVotes = [], doubleVotes = [], differing = [] }: Validators): string {
  const votes = openVotes.map(({ candidate, authorize, voters }) => {
    const others = all.filter(({ address, power }) => power > 0 && !voters.includes(address));
    const rest = others.map(({ address }) => address).join(", ");
    return `Open vote to ${authorize ? "add" : "remove"} ${candidate}\n  voted:     ${voters.join(", ")}\n  not voted: ${rest}`;
  });
  const offences = doubleVotes.map(({ first: { voter, height, round } }) => {
    return `${voter} has voted twice in round ${round} of block ${height}; --json prints both signed votes`;
  });
  const files = differing.map((peer) => `${peer} has other transitions or another osakaTime in its genesis file`);
  return [...votes, ...offences, ...files].map((text) => `\n${text}\n`).join("");
}

/** Formats an amount of wei as a decimal number of ether. */
function ether(wei: string): string {
  const digits = wei.padStart(WEI_DIGITS + 1, "0");
  const fraction = digits.slice(-WEI_DIGITS).replace(/0+$/, "");
  return digits.slice(0, -WEI_DIGITS) + (fraction === "" ? "" : `.${fraction}`);
}

/**
 * Converts a decimal number of ether to wei.
 * @throws CliError if the amount is malformed.
 */
function wei(amount: string): string {
  const [, whole, fraction = ""] = /^(\d{1,20})(?:\.(\d{1,18}))?$/.exec(amount) ?? [];
  if (whole !== undefined) return BigInt(whole + fraction.padEnd(WEI_DIGITS, "0")).toString();
  throw new CliError({ code: "usage", reason: `${amount} must be an amount of ether, such as 1000` });
}

/** @throws CliError if Ethereum's optional packages are missing, or have versions that do not work. */
function loadEthereum() {
  const fault = ethereumPackageFault();
  if (fault === undefined) return import("@quorate/ethereum");
  throw new CliError({ code: "usage", reason: `this command needs other packages: ${fault}` });
}
