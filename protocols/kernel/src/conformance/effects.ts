/** Cases for the write-ahead rule and its exceptions (K4, K5), and for requests (K16). */

import {
  output,
  outputEagerly,
  persist,
  reply,
  replyEagerly,
  send,
  sendEagerly,
  setTimer,
  whenDurable,
} from "./script.ts";
import { inOrderOnce, type Scenario, type TestCluster } from "./test-cluster.ts";

/** Connects node a to node b, waits until a's disk is idle, and then stalls that disk. */
async function holdConnected(cluster: TestCluster): Promise<void> {
  await cluster.connect("a", "b");
  await cluster.settle("a");
  cluster.nodes.holdDisk("a");
}

/**
 * Sends an eager message from node a and waits until node b has it. An eager message overtakes the effects that wait
 * for the disk.
 */
async function overtake(cluster: TestCluster): Promise<void> {
  cluster.perform("a", setTimer("overtake", 15, [sendEagerly("b", "eager")], 200));
  await cluster.until("an eager message does not wait for the disk", () => cluster.messages("b").includes("eager"));
  cluster.perform("a", { type: "cancelTimer", name: "overtake" });
}

export const effectScenarios: readonly Scenario[] = [
  {
    rule: "K4",
    title: "effects after a record wait until the record is durable",
    needs: "heldDisk",
    async play(cluster) {
      await holdConnected(cluster);
      cluster.perform("a", persist("r"), output("held"), reply("held"), send("b", "held"));
      await overtake(cluster);
      await cluster.while("a");
      const texts = () => [cluster.outputs("a"), cluster.replies("a"), cluster.messages("b")];
      cluster.check(!texts().flat().includes("held"), "no effect is released before the record is durable");
      cluster.nodes.releaseDisk("a");
      await cluster.until("output, response and message are released once the record is durable", () =>
        texts().every((some) => some.includes("held")),
      );
    },
  },
  {
    rule: "K4",
    title: "effects before a record do not wait for it",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", output("before"), reply("before"), persist("r"), output("after"));
      await cluster.until("effects before a record are released without it", () =>
        [cluster.outputs("a"), cluster.replies("a")].every((some) => some.includes("before")),
      );
      await cluster.while("a");
      cluster.check(!cluster.outputs("a").includes("after"), "effects after a record wait for it");
    },
  },
  {
    rule: "K4",
    title: "effects of a step without records wait for the records of earlier steps",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", persist("r"));
      const later = cluster.perform("a", output("later"), reply("later"));
      await cluster.while("a");
      const left = cluster.outputs("a").includes("later") || cluster.repliesTo("a", later).length > 0;
      cluster.check(!left, "a later step reveals nothing that depends on a record that is not durable");
      cluster.nodes.releaseDisk("a");
      await cluster.until("the effect is released in the end", () => cluster.repliesTo("a", later).length > 0);
    },
  },
  {
    rule: "K4",
    title: "held effects are released in the order in which they were made, each once",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      const order = ["1", "2", "3", "4", "5", "6"];
      cluster.perform("a", persist("r1"), output("1"), output("2"), persist("r2"), output("3"));
      cluster.perform("a", output("4"));
      cluster.perform("a", persist("r3"), output("5"), reply("6"));
      await cluster.while("a");
      cluster.nodes.releaseDisk("a");
      await cluster.until("all leave", () => cluster.replies("a").includes("6"));
      await cluster.settle("a");
      const seen = cluster.nodes.seen("a").flatMap((one) => {
        if (one.type === "output") return [one.output.text];
        return one.type === "reply" ? [one.response.text] : [];
      });
      cluster.check(inOrderOnce(order, seen), "effects are released in order");
    },
  },
  {
    rule: "K4",
    title: "effects of many steps are released in order while the disk is busy",
    async play(cluster) {
      const order = Array.from({ length: 60 }, (_, i) => `n${i}`);
      for (const text of order) cluster.perform("a", persist(text), output(text));
      await cluster.settle("a");
      cluster.check(inOrderOnce(order, cluster.outputs("a")), "every output was released once, in order");
    },
  },
  {
    rule: "K4",
    title: "effects of onDurable follow those that waited for the record",
    async play(cluster) {
      for (let i = 0; i < 10; i++) {
        const [waited, afterwards] = [`waited${i}`, `afterwards${i}`];
        cluster.perform("a", persist(waited), output(waited), whenDurable(output(afterwards)));
        await cluster.until("both leave", () => cluster.outputs("a").includes(afterwards));
        cluster.check(inOrderOnce([waited, afterwards], cluster.outputs("a")), "effects are released in order");
      }
    },
  },
  {
    rule: "K4",
    title: "a crash drops the effects that wait for the disk",
    needs: "heldDisk",
    async play(cluster) {
      await holdConnected(cluster);
      cluster.perform("a", persist("r"), output("lost"), reply("lost"), send("b", "lost"));
      await overtake(cluster);
      await cluster.nodes.crash("a");
      cluster.nodes.releaseDisk("a");
      await cluster.nodes.start("a");
      await cluster.connect("a", "b");
      await cluster.settle("a");
      await cluster.while("b");
      const texts = [...cluster.outputs("a"), ...cluster.replies("a"), ...cluster.messages("b")];
      cluster.check(!texts.includes("lost"), "held effects are never released after a crash");
    },
  },
  {
    rule: "K5",
    title: "eager effects overtake held ones, in their own order",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", persist("r"), output("held"), outputEagerly("e1"), outputEagerly("e2"));
      const asked = cluster.perform("a", reply("held"), outputEagerly("e3"));
      const eager = cluster.perform("a", replyEagerly("e4"));
      await cluster.until("an eager response does not wait for the disk", () =>
        cluster.repliesTo("a", eager).includes("e4"),
      );
      cluster.check(inOrderOnce(["e1", "e2", "e3"], cluster.outputs("a")), "eager outputs keep their order");
      cluster.check(!cluster.outputs("a").includes("held"), "the held output still waits");
      cluster.check(cluster.repliesTo("a", asked).length === 0, "the held answer still waits");
      cluster.nodes.releaseDisk("a");
      await cluster.until("the held effects are released", () => cluster.repliesTo("a", asked).length > 0);
    },
  },
  {
    rule: "K16",
    title: "every response belongs to its own request, in whatever order they come",
    async play(cluster) {
      const asked = Array.from({ length: 20 }, (_, i) => {
        const text = `answer ${i}`;
        const effects = i % 3 === 0 ? [reply(text)] : [setTimer(text, 1 + ((i * 7) % 20), [reply(text)])];
        return [text, cluster.perform("a", persist(text), ...effects)] as const;
      });
      await cluster.until("all requests are answered", () =>
        asked.every(([, id]) => cluster.repliesTo("a", id).length > 0),
      );
      await cluster.settle("a");
      for (const [text, id] of asked) {
        const answers = cluster.repliesTo("a", id);
        cluster.check(answers.length === 1 && answers[0] === text, `a request has exactly one response`);
      }
    },
  },
  {
    rule: "K16",
    title: "a request is delivered once, and not after a restart",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      const asked = cluster.perform("a", persist("r"), reply("lost"), outputEagerly("taken"));
      await cluster.until("the request is delivered", () => cluster.outputs("a").includes("taken"));
      await cluster.nodes.crash("a");
      cluster.nodes.releaseDisk("a");
      await cluster.nodes.start("a");
      await cluster.settle("a");
      await cluster.while("a");
      const taken = cluster.outputs("a").filter((text) => text === "taken");
      cluster.check(taken.length === 1, "a request is delivered once");
      cluster.check(cluster.repliesTo("a", asked).length === 0, "a restarted process does not answer it");
    },
  },
];
