/** Cases for messages and hints about peers (K3), and for omitted handlers (K17). */

import type { Context, NodeId, Process } from "../process.ts";
import { note, outputEagerly, persist, send, sendEagerly, setTimer } from "./script.ts";
import type { ScriptMessage, ScriptVocabulary } from "./script.ts";
import type { Scenario } from "./test-cluster.ts";

/** A process with only the required handlers. It sends every message back. */
class Echo implements Process<ScriptVocabulary> {
  onStart(_ctx: Context<ScriptVocabulary>): void {
    // Nothing to do.
  }

  onMessage(ctx: Context<ScriptVocabulary>, from: NodeId, message: ScriptMessage): void {
    ctx.send(from, message);
  }
}

export const networkScenarios: readonly Scenario[] = [
  {
    rule: "K3",
    title: "a message to oneself arrives in a step of its own",
    async play(cluster) {
      cluster.perform("a", setTimer("t", 15, [send("a", "me"), sendEagerly("a", "eager me")], 100));
      await cluster.until("both arrive", () =>
        ["me", "eager me"].every((text) => cluster.messages("a").includes(text)),
      );
      cluster.perform("a", { type: "cancelTimer", name: "t" });
      const sent = new Set(cluster.timersFired("a", "t").map(({ step }) => step));
      for (const { step, from } of cluster.reports("a", "message")) {
        cluster.check(from === "a", "its sender is the node itself");
        cluster.check(!sent.has(step), "it does not arrive in the step that sends it");
      }
    },
  },
  {
    rule: "K3",
    title: "a message to an unknown node is lost without an effect",
    async play(cluster) {
      for (const unknown of ["unknown", "", "__proto__"]) {
        cluster.perform("a", send(unknown, "hello"), sendEagerly(unknown, "hello"), note("went on"));
      }
      await cluster.until("the step continues", () => cluster.reports("a", "noted").length === 3);
      await cluster.connect("a", "b");
      await cluster.settle("a");
    },
  },
  {
    rule: "K3",
    title: "messages arrive complete, with their true sender, in both directions",
    async play(cluster) {
      const texts = ["", "plain", "é 世界 \u{1F600}", "x".repeat(5000)];
      await cluster.connect("a", "b");
      await cluster.connect("b", "a");
      for (const [from, to] of [
        ["a", "b"],
        ["b", "a"],
      ] as const) {
        const effects = texts.map((text, i) => send(to, `${i}${text}`, [], i * 100_000));
        cluster.perform(from, setTimer("t", 15, effects, 50));
        await cluster.until("all arrive", () => texts.every((text, i) => cluster.messages(to).includes(`${i}${text}`)));
        cluster.perform(from, { type: "cancelTimer", name: "t" });
        const senders = cluster.reports(to, "message").map((report) => report.from);
        cluster.check(
          senders.every((sender) => sender === from),
          "the sender is correct",
        );
      }
    },
  },
  {
    rule: "K3",
    title: "a peer may crash and restart, with or without hints about it",
    async play(cluster) {
      await cluster.connect("a", "b");
      await cluster.nodes.crash("b");
      cluster.perform("a", setTimer("t", 10, [sendEagerly("b", "there?"), persist("r")], 8));
      await cluster.until("sending to an unknown node does not fail", () => cluster.timersFired("a", "t").length === 8);
      await cluster.nodes.start("b");
      await cluster.connect("a", "b");
      await cluster.connect("b", "a");
      for (const node of ["a", "b"] as const) {
        const hints = cluster.reports(node, "unreachable").map(({ peer }) => peer);
        cluster.check(!hints.includes(node), "no node gets a hint about itself");
        cluster.check(
          hints.every((peer) => peer === "a" || peer === "b"),
          "hints are about peers",
        );
      }
    },
  },
  {
    rule: "K17",
    title: "a process without optional handlers runs",
    custom: { node: "b", create: () => new Echo() },
    async play(cluster) {
      cluster.nodes.request("b", []);
      const there = async (text: string) => {
        cluster.perform("a", setTimer("t", 15, [send("b", text)], 200));
        await cluster.until("a message comes back", () => cluster.messages("a").includes(text));
        cluster.perform("a", { type: "cancelTimer", name: "t" });
      };
      await there("one");
      await cluster.restart("a");
      await there("two");
      await cluster.restart("b");
      await there("three");
      cluster.perform("a", outputEagerly("done"));
      await cluster.until("the process continues", () => cluster.outputs("a").includes("done"));
    },
  },
];
