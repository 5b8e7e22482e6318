/**
 * Compares what a program can name in each release's real package with the current one. Whatever is gone needs its
 * step in the "Upgrading" section of the changelog.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { FIRST_RELEASE, LAST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";

import { removedCommands, removedServices } from "./removed-commands.ts";
import { removedExports } from "./removed-exports.ts";
import { type Removal, UpgradeSteps } from "./upgrade-steps.ts";

testOnReleases("the changelog names each removed entry point, export, member and option", async (release) => {
  assertAnnounced(release, removedExports(release), [
    ["TransactionAborted", "quorate/transactions"],
    ["ClientTls", "quorate/transactions"],
    ["OpenFile.poison"],
    ["TransactionsOptions.endpoints"],
  ]);
});

testOnReleases("the changelog names each removed command and flag", async (release) => {
  assertAnnounced(release, await removedCommands(release), [["quorate tx add"], ["--abandon", "quorate tx resolve"]]);
});

testOnReleases("the changelog names each removed service", async (release) => {
  assertAnnounced(release, await removedServices(release), [["serf", "--services"]]);
});

test("only a sentence that says so announces a removal, and only to the users of earlier releases", () => {
  const changelog = [
    "## Upgrading",
    `### From ${FIRST_RELEASE.name}`,
    "`old` was removed from `quorate`. Use `run` of `quorate` instead.",
    "- The lock was removed from `quorate`\n- `lead` of `quorate` is faster",
    "```ts\n// `every` was removed from `quorate`.\n```",
    `### From ${LAST_RELEASE.name}`,
    "`recent` was removed\nfrom `quorate`. `open` was removed from `quorate/consensus`.",
    "## 0.1.0",
    "`elsewhere` was removed from `quorate`.",
  ].join("\n\n");
  const announced = (release: Release) => {
    const steps = new UpgradeSteps(release, changelog);
    const names = ["old", "run", "lock", "lead", "every", "recent", "open", "elsewhere"];
    return names.filter((name) => steps.announces([name, "quorate"]));
  };
  assert.deepEqual(announced(FIRST_RELEASE), ["old", "recent"]);
  assert.deepEqual(announced(LAST_RELEASE), ["recent"]);
});

/** @param known - Some removals since the first release, which show that the comparison has not gone blind. */
function assertAnnounced(release: Release, removals: readonly Removal[], known: readonly Removal[]): void {
  if (release === FIRST_RELEASE) {
    const found = new Set(removals.map(String));
    assert.deepEqual(
      known.filter((removal) => !found.has(String(removal))),
      [],
      "the comparison has missed a known removal",
    );
  }
  const steps = new UpgradeSteps(release);
  const missing = removals.filter((removal) => !steps.announces(removal));
  const lines = new Set(missing.map((names) => `  ${names.map((name) => `\`${name}\``).join(" of ")}`));
  const advice =
    `Programs for ${release.name} can use these names, which are gone. Bring them back, or give the step under ` +
    `"Upgrading" in CHANGELOG.md. Each line's code spans must stand in one sentence with the word "removed".`;
  assert.ok(missing.length === 0, [advice, ...lines].join("\n"));
}
