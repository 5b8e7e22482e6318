/** Tests what a member does about the damage that it finds at a start. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { Journal } from "@quorate/consensus/conformance";
import { until } from "@quorate/testkit/wait";

import { readSurvivor } from "../stopped-node.ts";
import { ADMISSION_FILES } from "../members/admission-file.ts";
import { Members } from "./members.fixture.ts";

const DAMAGED_FILES = { log: ["wal/segment-0000000000000001.wal"], admissionFiles: ADMISSION_FILES };

/** Empties some files of a member, and returns a function that puts their content back. */
function damage(members: Members, name: string, names: readonly string[]): () => void {
  const files = names.map((each) => members.file(name, each));
  const contents = files.map((file) => fs.readFileSync(file));
  for (const file of files) fs.truncateSync(file);
  return () => files.forEach((file, at) => fs.writeFileSync(file, contents[at]!));
}

for (const [part, files] of Object.entries(DAMAGED_FILES)) {
  test(`members with a damaged ${part} keep their data until a majority has gone on without it`, async (t) => {
    const members = new Members(t);
    await members.found();
    await members.stop(...members.names);
    const repair = damage(members, "n2", files);
    damage(members, "n3", files);
    const intact = await members.start("n1");
    const damaged = [await members.start("n2"), await members.start("n3")];
    await until("the damaged members have heard from n1", () => {
      return damaged.every(({ node }) => node.clusterId === intact.node.clusterId);
    });
    for (const { node, group, warnings } of damaged) {
      assert.match(node.faultOf(group), /takes no part.* keeps its data until a majority goes on without it/);
      assert.doesNotMatch(warnings.join(), /--rejoin/);
    }
    await members.stop("n2");
    assert.ok(!members.hasGivenUp("n2") && !members.hasGivenUp("n3"));

    repair();
    await members.start("n2");
    await until("n3 stops", () => members.member("n3").fatal.length > 0);
    assert.ok(members.hasGivenUp("n3"));
    await members.stop("n3");
    await members.start("n3");
    await members.serves("n3", "first");
  });

  test(`a member with a damaged ${part} that cannot rejoin is told what helps, and keeps its data`, async (t) => {
    const [one, two] = [new Members(t, ["n1"]), new Members(t, ["n1", "n2"])];
    for (const members of [one, two]) {
      await members.found();
      await members.stop(...members.names);
      damage(members, "n1", files);
    }
    await assert.rejects(one.start("n1"), /^(?!.*rejoin).*(restore a backup|run quorate recover)$/);
    await assert.rejects(two.start("n1", { rejoin: false }), /Start the node with --rejoin/);
    assert.ok(!one.hasGivenUp("n1") && !two.hasGivenUp("n1"));
  });
}

/**
 * Founds a cluster whose members all have a checkpoint with the command "first", stops it, and damages some of those.
 */
async function withDamagedStates(members: Members, ...names: readonly string[]): Promise<void> {
  await members.found();
  for (const name of members.names) {
    await members.member(name).group.checkpoint();
    await until("the checkpoint is complete", () => members.member(name).node.metrics.log!.checkpoints > 0);
  }
  await members.stop(...members.names);
  for (const name of names) {
    const checkpoint = fs.readdirSync(members.file(name, "wal")).find((each) => each.endsWith(".ckpt"))!;
    damage(members, name, [`wal/${checkpoint}`]);
  }
}

test("a majority with damaged checkpoints keeps its votes, and fetches the state without --rejoin", async (t) => {
  const members = new Members(t);
  await withDamagedStates(members, "n1", "n2");
  for (const name of members.names) await members.start(name, { rejoin: false });
  for (const name of members.names) await members.serves(name, "first");
});

test("a single member with a damaged checkpoint neither starts nor is recovered with an empty state", async (t) => {
  const members = new Members(t, ["n1"]);
  await withDamagedStates(members, "n1");
  await assert.rejects(members.start("n1"), /the state of journal is damaged in \S+\.ckpt.* restore a backup$/);
  const kindOf = () => ({ name: "journal", machine: new Journal() });
  await assert.rejects(readSurvivor(members.file("n1"), kindOf), /is damaged on this member: use another member/);
});
