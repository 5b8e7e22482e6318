import assert from "node:assert/strict";
import { test } from "node:test";

import { routeAt } from "../../page/address.ts";
import { Session } from "../../play/session.ts";
import { Layout } from "./layout.ts";
import { shownTransaction } from "./transactions.ts";

const MANUAL = "nodes=4,seed=1,scenario=manual";
/** A run whose seed makes all participants vote yes on the first transactions. */
const COMMITTED = "nodes=4,seed=2,scenario=manual,do=10.ask.n1.13";

async function sessionAt(line: string, atMs: number): Promise<Session> {
  const { display, run } = await routeAt(`#${line}`);
  const session = new Session(display, run);
  session.seek(atMs);
  return session;
}

function layoutOf({ frame }: Session): Layout {
  return new Layout(frame, shownTransaction(frame)!, 13);
}

/** Lists a node's states and sent messages in the order of its lifeline, from top to bottom. */
function lifeline(session: Session, node: string): string {
  const { boxes, arrows } = layoutOf(session);
  const states = boxes.filter((box) => box.node === node);
  const sent = arrows.filter(({ from, isNamed }) => from === node && isNamed);
  const items = [
    ...states.map(({ y, state, write = "no write" }) => ({ y, text: `[${state}, ${write}]` })),
    ...sent.map(({ y, name, count, isLost }) => {
      return { y, text: `${name}${count > 1 ? ` ×${count}` : ""}${isLost ? " (lost)" : ""}` };
    }),
  ];
  return items
    .toSorted((a, b) => a.y - b.y)
    .map(({ text }) => text)
    .join(" ");
}

test("two-phase commit has the messages and forced writes of presumed abort", async () => {
  const session = await sessionAt(`two-phase@1,${MANUAL},do=10.ask.n1.13`, 200);
  assert.equal(lifeline(session, "n1"), "[collecting, no write] prepare [committed, forced] commit [end, unforced]");
  assert.equal(lifeline(session, "n3"), "[prepared, forced] yes [committed, forced] ack");
  session.seek(33);
  assert.equal(lifeline(session, "n3"), "[prepared, unsynced]");
});

test("three-phase commit has a pre-commit between the votes and the commit", async () => {
  const session = await sessionAt(`three-phase@1,${MANUAL},do=10.ask.n1.13`, 200);
  assert.match(lifeline(session, "n1"), /prepare \[pre-committed, forced\] pre-commit \[committed/);
  assert.equal(
    lifeline(session, "n3"),
    "[prepared, forced] yes [pre-committed, forced] pre-committed [committed, forced] ack",
  );
});

test("the inquiries of a blocked participant do not lengthen the diagram", async () => {
  const session = await sessionAt(`two-phase@1,${MANUAL},do=10.ask.n1.13~45.crash.n1`, 1_000);
  assert.equal(lifeline(session, "n2"), "[prepared, forced] yes (lost) inquire ×3 (lost)");
  const { height } = layoutOf(session);
  session.seek(60_000);
  assert.equal(layoutOf(session).height, height);
});

test("a failing seed shows the transaction of its violation, with the lost write", async () => {
  const line = "two-phase@1,nodes=5,checkpointRecords=1000,bug=announces-before-durable,seed=1,scenario=crash-unsynced";
  const session = await sessionAt(line, 20_000);
  const { id, coordinator } = shownTransaction(session.frame)!;
  assert.equal(session.frame.finding?.text.split(" ")[0], id);
  assert.match(lifeline(session, coordinator), /\[committed, lost\] commit .*\[aborted/);
  assert.equal(session.display.headline(session.frame).text, `The decision on ${id} is split`);
  for (const { y, endY } of layoutOf(session).arrows) assert.ok(endY > y);
});

for (const [protocol, headline] of [
  ["two-phase", "n2, n3 and n4 are blocked"],
  ["three-phase", "Transaction n1.1.2 is aborted"],
] as const) {
  test(`${protocol}: after a crash of the coordinator at the votes, ${headline}`, async () => {
    const session = await sessionAt(`${protocol}@1,${COMMITTED}`, 300);
    const { display } = session;
    session.operate(display.operations[1]!, "n1");
    session.act({ type: "crash", node: "n1" });
    session.seek(3_000);
    assert.equal(display.headline(session.frame).text, headline);
    assert.equal(session.goalsReached, 2);
  });
}

test("the split decision, which ends the run, is the last goal of three-phase commit", async () => {
  const session = await sessionAt(`three-phase@1,quorum=0,${COMMITTED}`, 300);
  const upToTheVotes = session.display.operations[1]!;
  session.operate(upToTheVotes, "n1");
  session.act({ type: "crash", node: "n1" });
  session.seek(2_000);
  session.act({ type: "start", node: "n1" });
  session.operate(upToTheVotes, "n1");
  session.act({ type: "partition", way: "both", side: ["n3"] });
  session.seek(5_000);
  assert.equal(session.frame.finding?.invariant, "commit-AC1");
  assert.equal(session.goalsReached, 3);
});

test("after an abort, the headline names the participant that has voted no", async () => {
  const session = await sessionAt(`two-phase@1,${COMMITTED}`, 300);
  const { display } = session;
  const headline = () => display.headline(session.frame);
  for (let i = 0; i < 50 && !headline().text.endsWith("aborted"); i++) {
    session.operate(display.operations[0]!, "n1");
    session.seek(session.nowMs + 300);
  }
  assert.match(headline().explanation, /^n[234] voted no/);
});
