/** Atomic commit and gossip across real processes, over TLS and on the write-ahead log, while one of them is killed. */

import assert from "node:assert/strict";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";

const FIXTURE = fileURLToPath(new URL("member.fixture.js", import.meta.url));

class Member extends Program {
  ask(request: object): void {
    this.write(`${JSON.stringify(request)}\n`);
  }

  /** Repeats a request until `observer` prints a match, because gossip promises no delivery. */
  async insists(request: object, observer: Member, pattern: RegExp): Promise<void> {
    const repeating = setInterval(() => this.ask(request), 1000);
    this.ask(request);
    await observer.prints(pattern).finally(() => clearInterval(repeating));
  }

  /** Resolves to the outcome that this member's resource is told to apply. */
  async settles(tx: string): Promise<string> {
    const line = await this.until("it settles", () =>
      this.lines.find((each) => each.includes('"settle"') && each.includes(JSON.stringify(tx))),
    );
    return /"outcome":"(\w+)"/.exec(line)![1]!;
  }
}

async function startAll(t: TestContext, protocol: string) {
  const [host, directory] = [ownAddress(), temporaryDirectory(t)];
  const start = async (name: string): Promise<Member> => {
    const member = new Member(process.execPath, [FIXTURE, protocol, name, host, path.join(directory, name)]);
    atEnd(t, () => member.killed());
    await member.prints(/started/);
    return member;
  };
  const [a, b, c] = await Promise.all([start("a"), start("b"), start("c")]);
  return { a, b, c, start };
}

/** Resolves to a new transaction when both participants have been asked to prepare it. */
async function prepare(coordinator: Member, participants: readonly Member[]): Promise<string> {
  for (const each of [coordinator, ...participants]) each.stdout = "";
  coordinator.ask({ type: "begin" });
  const [, tx = ""] = await coordinator.prints(/"begun","tx":"(.*?)"/);
  coordinator.ask({ type: "commit", tx, participants: ["b", "c"] });
  for (const each of participants) await each.prints(/"prepare"/);
  return tx;
}

describe("across processes", { concurrency: 2 }, () => {
  for (const protocol of ["TwoPhaseCommit", "ThreePhaseCommit", "PaxosCommit"]) {
    test(`${protocol} survives a killed participant and a killed coordinator`, async (t) => {
      const { a, b, c, start } = await startAll(t, protocol);
      const first = await prepare(a, [b, c]);
      for (const each of [b, c]) each.ask({ type: "vote", tx: first, vote: "yes" });
      for (const each of [b, c]) assert.equal(await each.settles(first), "committed");
      await c.killed();
      const restarted = await start("c");
      assert.equal(await restarted.settles(first), "committed");

      const participants = [b, restarted];
      const second = await prepare(a, participants);
      await a.killed();
      for (const each of participants) each.ask({ type: "vote", tx: second, vote: "yes" });
      // Only two-phase commit blocks until its coordinator is back.
      if (protocol === "TwoPhaseCommit") await start("a");
      assert.equal(await b.settles(second), await restarted.settles(second));
    });
  }

  for (const [protocol, change] of [
    ["Swim", "leave"],
    ["Serf", "failed"],
  ] as const) {
    test(`${protocol} detects a killed member, which comes back without a disk`, async (t) => {
      const { a, b, c, start } = await startAll(t, protocol);
      const join = { type: "join", addresses: ["a"], replay: false };
      const report = (kind: string) => new RegExp(`"change":"${kind}".*"name":"c"`);
      await c.insists(join, a, report("join"));
      await b.insists(join, b, report("join"));
      await c.killed();
      for (const each of [a, b]) await each.prints(report(change));
      b.stdout = "";
      const restarted = await start("c");
      await restarted.insists(join, b, report("join"));
      if (protocol === "Swim") return;
      await b.insists({ type: "userEvent", name: "deploy", payload: "", coalesce: false }, a, /"userEvent".*"deploy"/);
      const query = {
        type: "query",
        name: "load",
        payload: "",
        filters: [{ type: "nodes", names: ["b"] }],
        ack: true,
        relayFactor: 1,
        timeoutMs: 30_000,
      };
      await a.insists(query, a, /"queryAck".*"from":"b"/);
    });
  }

  test("Plumtree delivers a broadcast after the member that all have joined through is killed", async (t) => {
    const { a, b, c } = await startAll(t, "Plumtree");
    let sent = 0;
    const reaches = (from: Member, to: Member, round: string) => {
      return to.until("a broadcast arrives", () => {
        for (const each of a.isEnded ? [] : [b, c]) each.ask({ type: "join", contact: "a" });
        from.ask({ type: "broadcast", id: `${round} ${sent++}`, payload: "" });
        return to.stdout.includes(`"delivered","id":"${round} `);
      });
    };
    await reaches(b, c, "before");
    await a.killed();
    await reaches(c, b, "after");
  });
});
