/** The command line of `quorate chain`. */

import type { Command } from "commander";

import { overHttp } from "../cluster/flags.ts";
import { addDefault } from "../default-command.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const load = () => import("./commands.ts");

export function addChain(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  const chain = root
    .command("chain")
    .description("show an Ethereum chain, and change its validators")
    .addHelpText(
      "after",
      `
Examples:
  quorate chain blocks
  quorate chain account 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266
  quorate chain validators
  quorate chain key n4.json --password-file n4.password
  quorate chain stake deposit 1000 --endpoints 127.0.0.1:7580
  quorate chain vote add 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --endpoints 127.0.0.1:7520`,
    );
  overHttp(addDefault(chain, "blocks").description("list the last blocks"))
    .option("--count <number>", "number of blocks", "10")
    .action(async (flags) => onEnd(await (await load()).blocks(flags, terminal)));
  overHttp(chain.command("block <block>").description("show a block, by its height or hash")).action(
    async (id, flags) => onEnd(await (await load()).block(id, flags, terminal)),
  );
  overHttp(chain.command("account <address>").description("show the balance, nonce and code of an account")).action(
    async (address, flags) => {
      onEnd(await (await load()).account(address, flags, terminal));
    },
  );
  overHttp(
    chain
      .command("proof <address>")
      .description("verify that an account is in the state of the last block; --json prints the proof"),
  ).action(async (address, flags) => onEnd(await (await load()).proof(address, flags, terminal)));
  overHttp(
    chain
      .command("validators")
      .description("list the validators, with their missed rounds, open votes and double votes"),
  ).action(async (flags) => onEnd(await (await load()).validators(flags, terminal)));
  addValidatorCommands(chain, terminal, onEnd);
  chain
    .command("move")
    .description("move a chain from the data directory of a cluster's stopped member into one of its own")
    .requiredOption("--data-dir <dir>", "the member's data directory")
    .requiredOption("--to <dir>", "a new data directory for the chain's node")
    .action(async (flags) => onEnd(await (await import("./move.ts")).move(flags, terminal)));
}

function addValidatorCommands(chain: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  chain
    .command("key <file>")
    .description("create the key of a validator, in an encrypted keystore, and print its address")
    .requiredOption("--password-file <file>", "file with a password for the keystore")
    .action(async (file, flags) => onEnd(await (await load()).key(file, flags, terminal)));
  overHttp(
    chain
      .command("stake <deposit|exit|withdraw> [ether]")
      .description("proof of stake: make one node's validator deposit a stake, exit, or withdraw its stake"),
  ).action(async (change, amount, flags) => {
    onEnd(await (await load()).stake(change, amount, flags, terminal));
  });
  overHttp(
    chain
      .command("vote <add|remove> <address>")
      .description("make one node vote to add or remove a validator; the change needs a majority"),
  ).action(async (change, address, flags) => {
    onEnd(await (await load()).vote(change, address, flags, terminal));
  });
  overHttp(
    chain
      .command("resume")
      .description("let a validator with a new disk sign at once, because the chain has stopped without it"),
  ).action(async (flags) => onEnd(await (await load()).resume(flags, terminal)));
}
