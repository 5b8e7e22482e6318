/** HashiCorp's `serf` agents and `quorate` agents in one cluster: they agree when members fail, leave or return. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { detectionBounds, lan, plainWire } from "@quorate/gossip";
import { type Kind, SerfCluster, type StartOptions } from "@quorate/testkit/peers/serf";
import { until, DEADLINE_MS } from "@quorate/testkit/wait";

/**
 * Serf's local profile, which has short suspicion timeouts. It is unsuitable for tests of events, because a broadcast
 * is transmitted only twice and may miss a member.
 */
const LOCAL = { flags: ["-profile=local"] } as const;

/** Time until a command is repeated if it has not reached all members. */
const GOSSIP_MS = 1000;

/** The protocol's time limits are multiplied by this factor, to allow for a busy machine. */
const BUSY = 2;

/**
 * Starts agents of the given kinds. With `chain`, each joins through the previous agent. Otherwise all join through the
 * first.
 */
async function startAll(
  cluster: SerfCluster,
  kinds: string,
  chain: boolean,
  options: Pick<StartOptions, "flags"> = {},
): Promise<readonly string[]> {
  const names = kinds.split("").map((kind, i) => `${kind}${i + 1}`);
  for (const [i, name] of names.entries()) {
    const join = i === 0 ? [] : [chain ? names[i - 1]! : names[0]!];
    await cluster.start(kinds[i] as Kind, name, { ...options, join });
  }
  return names;
}

interface Answers {
  readonly Acks: readonly string[];
  readonly Responses: Readonly<Record<string, string>>;
}

/** Timeout of the first query. */
const QUERY_SECONDS = 2;

/**
 * Repeats a query, each time with twice the timeout, until all expected members have responded:
 * packets may be lost, and handlers slow on a busy machine. No other member may respond.
 */
async function ask(
  cluster: SerfCluster,
  name: string,
  responders: readonly string[],
  ...flags: readonly string[]
): Promise<Answers> {
  const expected = Object.fromEntries(responders.map((each) => [each, `this is ${each}`]));
  for (let seconds = QUERY_SECONDS; ; seconds *= 2) {
    const timeout = `-timeout=${seconds}s`;
    const text = await cluster.serf(name, "query", "-format=json", timeout, ...flags, "name");
    const answers = JSON.parse(text) as Answers;
    for (const [by, response] of Object.entries(answers.Responses)) {
      assert.equal(response, expected[by], `what ${by} responds to ${name}`);
    }
    const all = Object.keys(answers.Responses).length === responders.length;
    // Responses imply acknowledgements, because a member acknowledges a query before it responds.
    if ((all && answers.Acks.length >= responders.length) || seconds * 1000 * BUSY > DEADLINE_MS) {
      assert.deepEqual(answers.Responses, expected, `responses to ${name}`);
      return answers;
    }
  }
}

// The tests mostly wait, so they run concurrently.
describe("serf and quorate agents in one cluster", { concurrency: 3 }, () => {
  for (const [kinds, chain] of [
    ["rqrq", true],
    ["qrrq", false],
  ] as const) {
    test(`${kinds}: serf and quorate agents agree on members, tags, events and queries`, () =>
      SerfCluster.with(async (cluster) => {
        const names = await startAll(cluster, kinds, chain);
        await cluster.allAlive();

        for (const name of names) await cluster.serf(name, "tags", "-set", `is=${name}`);
        for (const name of names) {
          await until(`${name} sees all tags`, async () => {
            const members = await cluster.members(name);
            return members.every(({ name: of, tags }) => tags["is"] === of);
          });
        }

        for (const name of names) {
          await cluster.serf(name, "event", "-coalesce=false", `from-${name}`, "payload");
        }
        const events = names.map((name) => `user from-${name} payload`).toSorted();
        for (const name of names) {
          await until(`${name} receives every event`, () => {
            const received = cluster.received(name).filter((line) => line.startsWith("user"));
            assert.deepEqual(received.toSorted(), events);
            return true;
          });
        }

        await Promise.all(
          names.map(async (name) => {
            const { Acks: acks } = await ask(cluster, name, names);
            assert.deepEqual(acks.toSorted(), names.toSorted(), `acknowledgements to ${name}`);
          }),
        );
        const [first, second, third] = names;
        await ask(cluster, first!, [second!], `-tag=is=${second}`);
        // A query's filter may match any part of a tag's value, here the digit of each name.
        await ask(cluster, first!, names, "-tag=is=[0-9]");
        await ask(cluster, first!, [second!], `-node=${second}`);
        await ask(cluster, third!, names, "-relay-factor=2");
      }));
  }

  for (const [victim, returnsBy] of [
    ["q2", "r1"],
    ["r3", "q4"],
  ] as const) {
    test(`${victim} of rqrq is killed: all members detect it within the profile's bounds, and it rejoins`, (t) =>
      SerfCluster.with(async (cluster) => {
        const names = await startAll(cluster, "rqrq", false);
        await cluster.allAlive();
        const bounds = detectionBounds(lan({ name: "q1", wire: plainWire }), names.length);
        const detectionMs = bounds.maxMs * BUSY;
        assert.ok(detectionMs < bounds.unconfirmedMs, "a suspicion without confirmations takes longer");
        // Check that the agent we are about to kill still answers. That proves that the others cannot have detected its
        // failure before this moment.
        const askedAt = performance.now();
        await cluster.members(victim);
        await cluster.kill(victim);
        const expected = names
          .toSorted()
          .map((name) => `${name} ${name === victim ? "failed" : "alive"}`)
          .join(", ");
        const tookMs = await Promise.all(
          names
            .filter((name) => name !== victim)
            .map(async (name) => {
              await cluster.agree(expected, [name], detectionMs);
              return performance.now() - askedAt;
            }),
        );
        t.diagnostic(`detected after ${tookMs.map(Math.round).join(", ")} ms`);
        assert.ok(Math.min(...tookMs) >= bounds.minMs, "not before the suspicion timeout");
        // The victim rejoins through an agent of the other implementation.
        await cluster.start(victim[0] as Kind, victim, { join: [returnsBy] });
        await cluster.allAlive();
      }));
  }

  test("an operator can turn a failed agent into one that left, or remove it", () =>
    SerfCluster.with(async (cluster) => {
      await startAll(cluster, "rqrq", false);
      await cluster.allAlive();
      await cluster.kill("q2");
      await cluster.agree("q2 failed, q4 alive, r1 alive, r3 alive", ["r1", "r3", "q4"]);
      await cluster.serf("q4", "force-leave", "q2");
      await cluster.agree("q2 left, q4 alive, r1 alive, r3 alive", ["r1", "r3", "q4"]);
      await cluster.serf("q4", "force-leave", "-prune", "q2");
      await cluster.agree("q4 alive, r1 alive, r3 alive", ["q4"], 0);
      // Retry the operator's command, because agents ignore it if its Lamport time is below that of q2's departure.
      // That can happen because HashiCorp's agents raise the departure's time with each push/pull (gossip-G44).
      await until("q2 is removed at all members", async () => {
        try {
          await cluster.agree("q4 alive, r1 alive, r3 alive", ["r1", "r3", "q4"], GOSSIP_MS);
          return true;
        } catch (error) {
          await cluster.serf("q4", "force-leave", "-prune", "q2");
          throw error;
        }
      });
    }));

  test("an agent that leaves is listed as left, and can rejoin", () =>
    SerfCluster.with(async (cluster) => {
      await startAll(cluster, "rqrq", false, LOCAL);
      await cluster.allAlive();
      assert.equal(await cluster.interrupt("q2"), 0);
      await cluster.serf("r3", "leave");
      await cluster.agree("q2 left, q4 alive, r1 alive, r3 left", ["r1", "q4"]);
      await cluster.start("q", "q2", { ...LOCAL, join: ["q4"] });
      await cluster.start("r", "r3", { ...LOCAL, join: ["q2"] });
      await cluster.allAlive();
      await cluster.serf("q4", "leave");
      await cluster.agree("q2 alive, q4 left, r1 alive, r3 alive", ["r1", "q2", "r3"]);
    }));

  test("after a -retry-join seed has left and restarted, a quorate agent is joined again, and a serf agent is not", () =>
    SerfCluster.with(async (cluster) => {
      await cluster.start("r", "r1", LOCAL);
      await cluster.start("q", "q2", LOCAL);
      const seeds = ["r1", "q2"].map((name) => `-retry-join=${cluster.address(name)}`);
      await cluster.start("q", "q3", { flags: [...LOCAL.flags, ...seeds] });
      await cluster.allAlive();
      for (const name of ["r1", "q2"]) await cluster.interrupt(name);
      await cluster.agree("q2 left, q3 alive, r1 left", ["q3"]);
      await cluster.start("r", "r1", LOCAL);
      await cluster.start("q", "q2", LOCAL);
      await cluster.agree("q2 alive, q3 alive, r1 left", ["q3"]);
      await cluster.agree("r1 alive", ["r1"]);
    }));

  test("a paused agent does not make other members fail, and returns when it continues", () =>
    SerfCluster.with(async (cluster) => {
      await startAll(cluster, "rqrq", false, LOCAL);
      await cluster.allAlive();
      cluster.pause("q2");
      await cluster.agree("q2 failed, q4 alive, r1 alive, r3 alive", ["r1", "r3", "q4"]);
      cluster.resume("q2");
      await cluster.allAlive();
      for (const name of ["r1", "q2", "r3", "q4"]) {
        await until(`${name} counts no member as failed`, async () =>
          /failed = 0/.test(await cluster.serf(name, "info")),
        );
      }
    }));
});
