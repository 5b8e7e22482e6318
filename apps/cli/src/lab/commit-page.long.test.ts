/**
 * Runs the commands in protocols/commit/PROTOCOL.md, and checks that they give the results that the page states.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { type Ran } from "@quorate/testkit/programs";

import { ask } from "../harness.fixture.ts";

const PAGE = readFileSync(new URL("../../../../protocols/commit/PROTOCOL.md", import.meta.url), "utf8");
const HELD = /\nEvery invariant held: /;

function section(title: string): string {
  const found = PAGE.split("\n## ").find((text) => text.startsWith(`${title}\n`));
  return found ?? assert.fail(`the page has no section "${title}"`);
}

/** The arguments of the commands in a text. */
function commandsIn(text: string): readonly (readonly string[])[] {
  return Array.from(text.matchAll(/^quorate (.+)$/gm), ([, line]) => line!.split(" "));
}

/** Runs a command twice, and checks that both runs have the same trace. */
async function replay(argv: readonly string[]): Promise<Ran> {
  assert.equal(argv[0], "replay");
  const ran = await ask(...argv);
  assert.equal(ran.stderr, "");
  assert.deepEqual(await ask(...argv), ran);
  return ran;
}

async function assertHolds(argv: readonly string[]): Promise<void> {
  const { status, stdout } = await replay(argv);
  assert.match(stdout, HELD);
  assert.equal(status, 0);
}

test("after a crash of the coordinator, only two-phase commit blocks", async () => {
  const text = section("A crash of the coordinator after the votes");
  const commands = commandsIn(text);
  const runs = commands.map(([, run]) => run!.split("@"));
  assert.deepEqual(
    runs,
    ["two-phase", "three-phase", "paxos-commit"].map((protocol) => [protocol, runs[0]![1]]),
  );
  const [blocking, ...others] = commands;
  const { status, stdout } = await replay(blocking!);
  const verdict = /^liveness broke .+$/m.exec(stdout)?.[0];
  assert.equal(verdict, /blocks: `(.+?)`/.exec(text)![1]);
  assert.equal(status, 1);
  for (const argv of others) await assertHolds(argv);
});

test("a partition breaks atomicity only in three-phase commit without quorums", async () => {
  const text = section("A partition");
  const [check, broken, ...others] = commandsIn(text);
  assert.deepEqual(others, []);
  const found = await ask(...check!);
  assert.match(found.stdout, /^ {2}commit-AC1: /m);
  const steps = found.stdout.match(/^ +\d+ {2}/gm)?.length;
  assert.ok(text.includes(`a run of ${steps} steps`), found.stdout);

  const { status, stdout } = await replay(broken!);
  assert.match(stdout, /^commit-AC1 broke .* committed at one node and aborted at another$/m);
  assert.equal(status, 1);
  const run = broken![1]!;
  await assertHolds(["replay", run.replace("quorum=0", "quorum=1")]);
  await assertHolds(["replay", run.replace("three-phase@1,quorum=0", "paxos-commit@1")]);
});

test("each model has the result in the table", async (t) => {
  const rows = [...section("A partition").matchAll(/^\| `(\S+) (\S+)` +\| (.+?) +\|$/gm)];
  assert.equal(rows.length, 6);
  for (const [, protocol = "", model = "", result] of rows) {
    await t.test(`${protocol} ${model}`, async () => {
      const { status, stdout } = await ask("check", protocol, "--model", model, "--json");
      // The cast is safe because the tests of the `check` command verify this format.
      const { coverage, violation } = JSON.parse(stdout) as {
        readonly coverage: string;
        readonly violation: { readonly invariant: string } | null;
      };
      const holds = new Map([
        ["exhaustive", "holds"],
        ["bounded", "holds, within the bounds that the command prints"],
      ]);
      const reason = violation?.invariant.replace("commit-AC1: ", "");
      const actual = reason === undefined ? holds.get(coverage) : `**broken**: \`${reason}\``;
      assert.deepEqual([status, actual], [0, result]);
    });
  }
});
