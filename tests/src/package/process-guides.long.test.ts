/** The programs in the guides to processes, transports and storage, as real processes on the workspace's package. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";

import { exampleOf } from "./documented-code.ts";
import { COMMAND_MS, ROOT } from "./installed-package.ts";

const PROCESSES = "docs/guides/processes.md";

/** Saves a program in an empty folder, and returns a function that starts it. */
function save(t: TestContext, code: string): (name: string) => Program {
  const cwd = temporaryDirectory(t);
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(cwd, "node_modules"));
  fs.writeFileSync(path.join(cwd, "member.mts"), code.replaceAll("127.0.0.1", ownAddress()));
  return (name) => {
    const program = new Program(process.execPath, ["member.mts", name], {}, { cwd });
    atEnd(t, () => program.killed());
    return program;
  };
}

describe("the guide's example works", { concurrency: 2 }, () => {
  test("gossip", async (t) => {
    const start = save(t, exampleOf("Gossip", PROCESSES));
    const a = start("a");
    await a.prints(/a join/);
    const b = start("b");
    await a.prints(/b join/);
    await b.killed();
    await a.prints(/b failed/, COMMAND_MS);
  });

  test("a Serf agent", async (t) => {
    const start = save(t, exampleOf("Join a Serf cluster from your program", "docs/guides/serf-agent.md"));
    const a = start("7946");
    await a.prints(/hello from web-7946/);
    const b = start("7947");
    await b.prints(/members: 2/);
    await a.prints(/web-7947 join[^]*hello from web-7947/);
    await b.interrupt();
    assert.equal(await b.ended(), 0);
    await a.prints(/web-7947 leave/);
  });

  test("membership only", async (t) => {
    const start = save(t, exampleOf("Membership only", PROCESSES));
    const [a, b] = ["a", "b"].map(start) as [Program, Program];
    await b.prints(/a join/);
    await a.killed();
    await start("a").prints(/b join/);
  });

  test("broadcast", async (t) => {
    const start = save(t, exampleOf("Broadcast", PROCESSES));
    const [a, b] = ["a", "b"].map(start) as [Program, Program];
    // A broadcast reaches only those who have joined, and the example does not say when that is.
    const typing = setInterval(() => b.write("hello\n"), 100);
    atEnd(t, () => clearInterval(typing));
    await a.prints(/hello/);
    await a.killed();
    // Stay away until b has given up on this neighbour, so that only its own join can bring it back.
    await delay(3000);
    await start("a").prints(/hello/);
  });

  test("two-phase commit", async (t) => {
    // Raise the vote timeout, because on a busy machine the members may start further apart than the default allows.
    const code = exampleOf("Two-phase commit", PROCESSES).replace(
      "TwoPhaseCommit()",
      "TwoPhaseCommit({ voteMs: 60000 })",
    );
    const members = ["a", "b", "c"].map(save(t, code));
    members[1]!.write("\n");
    for (const member of members) await member.prints(/ committed\n/);
  });

  test("one value", async (t) => {
    const start = save(t, exampleOf("Agree on one value", PROCESSES));
    const members = ["a", "b", "c"].map(start);
    const chosenBy = async (member: Program) => (await member.prints(/chosen: (\w)/))[1];
    const chosen = await Promise.all(members.map(chosenBy));
    for (const member of members) await member.killed();
    chosen.push(...(await Promise.all(["b", "c"].map(start).map(chosenBy))));
    assert.equal(new Set(chosen).size, 1);
  });

  test("a blockchain", async (t) => {
    const start = save(t, exampleOf("A blockchain", PROCESSES));
    const [a, ...others] = ["a", "b", "c", "d"].map(start) as [Program, ...Program[]];
    a.write("first\n");
    for (const member of [a, ...others]) await member.prints(/a: first/, COMMAND_MS);
    await a.killed();
    others[0]!.write("second\n");
    for (const member of [...others, start("a")]) await member.prints(/^a: first\nb: second\n$/, COMMAND_MS);
  });

  test("a process of one's own", async (t) => {
    const start = save(t, exampleOf("Your own process", PROCESSES));
    const members = ["a", "b", "c"].map(start);
    members[0]!.write("7\n");
    for (const member of members) await member.prints(/highest: 7/);
    for (const member of members) await member.killed();
    await start("c").prints(/^highest: 7/);
  });

  test("a transport and a storage of one's own pass the suites", async (t) => {
    const headings = ["Write your own transport", "Write your own storage", "Test your own"];
    const code = headings.map((heading) => exampleOf(heading, "docs/guides/transports-and-storage.md"));
    const { status, stdout, stderr } = await save(t, code.join("\n"))("").complete("", COMMAND_MS);
    assert.equal(status, 0, stdout + stderr);
    assert.match(stdout, /pass \d\d/);
  });
});
