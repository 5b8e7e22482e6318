/** Cases for steps (K1), choices (K9), idleness (K10), immutability (K12) and notes (K15). */

import {
  choose,
  inspect,
  note,
  output,
  outputEagerly,
  persist,
  reply,
  replyEagerly,
  send,
  setTimer,
  whenDurable,
  whenIdle,
} from "./script.ts";
import { inOrderOnce, isPrefix, type Scenario } from "./test-cluster.ts";

export const stepScenarios: readonly Scenario[] = [
  {
    rule: "K1",
    title: "steps do not overlap, and time is constant within a step",
    async play(cluster) {
      const busy = [note("in"), send("a", "self", [note("echo")]), persist("r"), output("o")];
      for (let i = 0; i < 10; i++) {
        cluster.perform("a", ...busy, reply("r"), setTimer(`t${i}`, i, [...busy, note("out")]), note("out"));
      }
      await cluster.while("a");
      await cluster.settle("a");
      let [step, now] = [0, 0];
      for (const report of cluster.latestRun("a")) {
        if (report.step === 0) continue; // The outer process's reports have no step number.
        cluster.check(report.step >= step, "a step ends before the next begins");
        if (report.step === step) cluster.check(report.now === now, "time is constant within a step");
        else cluster.check(report.now >= now, "time never goes back");
        ({ step, now } = report);
      }
    },
  },
  {
    rule: "K1",
    title: "a request made from a response is handled after the step and after held effects",
    async play(cluster) {
      const again = [note("again"), output("late")];
      const ask = () => void cluster.perform("a", ...again);
      cluster.nodes.request("a", [replyEagerly("now"), note("end"), note("end")], ask);
      await cluster.until("the second request is handled", () => cluster.outputs("a").includes("late"));
      const noted = cluster.reports("a", "noted").map(({ text }) => text);
      cluster.check(isPrefix(["end", "end", "again"], noted), "a step ends before the next begins");
      const held = [persist("r"), reply("then"), output("held 1"), output("held 2")];
      cluster.nodes.request("a", held, () => void cluster.perform("a", output("later")));
      await cluster.until("the request is handled again", () => cluster.outputs("a").includes("later"));
      const order = ["held 1", "held 2", "later"];
      cluster.check(inOrderOnce(order, cluster.outputs("a")), "effects that were held longer are released first");
    },
  },
  {
    rule: "K9",
    title: "a choice is an integer in its range",
    async play(cluster) {
      const counts = [1, 1, 2, 2, 2, 3, 7, 10, 1000, 2 ** 31, 2 ** 32];
      for (let i = 0; i < 20; i++) cluster.perform("a", ...counts.map(choose));
      await cluster.answered("a");
      const chosen = cluster.reports("a", "chose");
      cluster.check(chosen.length === 20 * counts.length, "every choice occurs");
      for (const { count, value } of chosen) {
        const sound = Number.isInteger(value) && value >= 0 && value < count;
        cluster.check(sound, `${value} is in the range of ${count}`);
      }
    },
  },
  {
    rule: "K10",
    title: "onIdle is called before the driver waits, after any kind of event",
    async play(cluster) {
      const idle = async (what: string) =>
        cluster.until(`onIdle is called after ${what}`, () => cluster.outputs("a").includes(what));
      await cluster.until("onIdle is called after the start", () => cluster.reports("a", "idle").length > 0);
      cluster.perform("a", whenIdle(outputEagerly("a request")));
      await idle("a request");
      cluster.perform("a", setTimer("t", 5, [whenIdle(outputEagerly("a timer"))]));
      await idle("a timer");
      cluster.perform("a", persist("r"), whenDurable(whenIdle(outputEagerly("a write"))));
      await idle("a write");
      await cluster.connect("b", "a");
      const next = [whenIdle(outputEagerly("a message"))];
      cluster.perform("b", setTimer("m", 15, [send("a", "m", next)], 20));
      await idle("a message");
    },
  },
  {
    rule: "K10",
    title: "onIdle is called after all pending input",
    async play(cluster) {
      for (let round = 0; round < 5; round++) {
        const done = cluster.token("round");
        for (let i = 0; i < 10; i++) cluster.perform("a", note(`${done} ${i}`));
        cluster.perform("a", whenIdle(persist("r"), outputEagerly(done)));
        await cluster.until("onIdle is called", () => cluster.outputs("a").includes(done));
        const noted = cluster.reports("a", "noted").filter(({ text }) => text.startsWith(`${done} `));
        cluster.check(noted.length === 10, "earlier requests are delivered before");
      }
    },
  },
  {
    rule: "K10",
    title: "records that are persisted in onIdle become durable and are reported",
    async play(cluster) {
      cluster.perform("a", whenIdle(persist("r"), output("held"), whenDurable(output("afterwards"))));
      await cluster.until("the record is durable", () => cluster.outputs("a").includes("afterwards"));
      cluster.check(inOrderOnce(["held", "afterwards"], cluster.outputs("a")), "held effects are released, too");
    },
  },
  {
    rule: "K12",
    title: "received messages do not change",
    async play(cluster) {
      await cluster.connect("a", "b");
      const texts = Array.from({ length: 150 }, (_, i) => `message ${i}`);
      for (const [i, text] of texts.entries()) {
        cluster.perform("a", setTimer(text, 5, [send("b", text, [], (i * 97) % 3000)], 3));
      }
      await cluster.until("all arrive", () => {
        const messages = new Set(cluster.messages("b"));
        return texts.every((text) => messages.has(text));
      });
      cluster.perform("b", inspect, outputEagerly("inspected"));
      await cluster.until("the process checks its messages again", () => cluster.outputs("b").includes("inspected"));
      const { count, damaged } = cluster.reports("b", "inspected")[0]!;
      cluster.check(count >= texts.length, "the process has all messages");
      cluster.check(damaged.length === 0, "every message still has its original bytes");
    },
  },
  {
    rule: "K15",
    title: "notes are passed on in order and do not wait for the disk",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", note("1"), persist("r"), note("2"), output("o"), note("3"));
      cluster.perform("a", note("4"));
      await cluster.until("all notes arrive", () => cluster.reports("a", "noted").length >= 4);
      const noted = cluster.reports("a", "noted").map(({ text }) => text);
      cluster.check(inOrderOnce(["1", "2", "3", "4"], noted), "notes keep their order");
      cluster.nodes.releaseDisk("a");
    },
  },
];
