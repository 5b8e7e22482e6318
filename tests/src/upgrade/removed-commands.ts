/** Compares the commands, flags and services of a release's `quorate` command with the current ones. */

import assert from "node:assert/strict";

import { CURRENT, type Release } from "@quorate/testkit/releases";

import type { Removal } from "./upgrade-steps.ts";

/** Each command, such as `quorate tx list`, with the flags and subcommands that can follow it. */
type Commands = ReadonlyMap<string, readonly string[]>;

/** Returns the removed commands and flags. It leaves out the flags and subcommands of a removed command. */
export async function removedCommands(release: Release): Promise<readonly Removal[]> {
  const [before, now] = await Promise.all([commandsOf(release), commandsOf(CURRENT)]);
  return Array.from(before).flatMap(([command, words]) => {
    const remaining = now.get(command) ?? words;
    return words
      .filter((word) => !remaining.includes(word))
      .map((word) => (word.startsWith("-") ? [word, command] : [`${command} ${word}`]));
  });
}

/** Returns the names that `--services` no longer accepts. */
export async function removedServices(release: Release): Promise<readonly Removal[]> {
  const [before, now] = await Promise.all([servicesOf(release), servicesOf(CURRENT)]);
  return before.filter((service) => !now.includes(service)).map((service) => [service, "--services"]);
}

/** Reads the script for Bash's completion, because it lists all commands at the cost of one process. */
async function commandsOf(release: Release): Promise<Commands> {
  const script = await outputOf(release, "completion", "bash");
  const commands = new Map<string, readonly string[]>();
  for (const [, place, words] of script.matchAll(/^ *"(.*)"\) choices="(.*)" ;;$/gm)) {
    commands.set(`quorate ${place}`.trim(), words!.match(/\S+/g) ?? []);
  }
  assert.ok(commands.get("quorate serve")?.includes("--data-dir"), `cannot read the completion of ${release.name}`);
  // This command parses etcd's flags itself, so only its help knows them.
  if (commands.has("quorate etcd")) {
    const help = await outputOf(release, "etcd", "--help");
    commands.set("quorate etcd", [...new Set(help.match(/--[\w-]+/g))]);
  }
  return commands;
}

async function servicesOf(release: Release): Promise<readonly string[]> {
  const help = await outputOf(release, "serve", "--help");
  const [, list] = /services to run: (.*?), or all/.exec(help.replaceAll(/\s+/g, " ")) ?? [];
  return list?.split(", ") ?? assert.fail(`cannot read the services of ${release.name} from its help`);
}

async function outputOf(release: Release, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await release.quorate(...args);
  assert.equal(status, 0, stderr);
  return stdout;
}
