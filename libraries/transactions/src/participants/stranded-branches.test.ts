import assert from "node:assert/strict";
import { test } from "node:test";

import { collecting } from "../services.fixture.ts";
import type { Candidate } from "./open.ts";
import { StrandedBranches } from "./stranded-branches.ts";

const PAST = (1_000_000).toString(36);

function reasonsFor(type: Candidate["type"], ...branches: readonly string[]): readonly string[] {
  const stranded = new StrandedBranches();
  stranded.onListed({ name: "stock", type, url: "", secret: "" }, branches);
  return stranded.at("stock").map(({ reason }) => reason);
}

test("a cluster's branch is stranded after its deadline, with the remedy for its type of participant", () => {
  const branch = `q.cluster1.${PAST}.abc.stock`;
  assert.match(reasonsFor("postgres", branch)[0]!, /run that cluster.*COMMIT PREPARED 'q\.cluster1\.\w+\.abc\.stock'/);
  assert.match(reasonsFor("http", branch)[0]!, /\/v1\/settle/);
  assert.deepEqual(reasonsFor("postgres", branch.replace(PAST, (Date.now() + 3_600_000).toString(36))), []);
});

test("a deciding branch that MariaDB has turned back into a prepared one is to be committed", () => {
  assert.match(
    reasonsFor("mariadb", `q.ledger001.${PAST}.abc.stock`)[0]!,
    /run XA COMMIT 'q\.ledger001\.\w+\.abc','stock'$/,
  );
});

test("ordinary branches, those of other participants and those of a later form are not stranded", () => {
  const branches = [
    `q.ledger001.${PAST}.abc.orders.stock`,
    `q.cluster1.${PAST}.abc.mail`,
    `q2.a.${PAST}.abc.stock`,
    "own",
  ];
  assert.deepEqual(reasonsFor("mariadb", ...branches), []);
});

test("a stranded branch is logged once, and forgotten when it has ended", async () => {
  const lines: object[] = [];
  const stranded = new StrandedBranches(collecting(lines));
  const branch = `q.cluster1.${PAST}.abc.stock`;
  for (const listed of [[branch], [branch], []])
    stranded.onListed({ name: "stock", type: "postgres", url: "", secret: "" }, listed);
  await Promise.resolve();
  assert.deepEqual([lines.length, stranded.at("stock")], [1, []]);
});
