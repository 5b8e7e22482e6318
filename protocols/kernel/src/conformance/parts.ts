/** Cases for embedded processes (K8). All other cases run with embedded processes, too. */

import { FOR_WHOLE } from "./nested.ts";
import { checkpoint, output, outputEagerly, persist, setTimer } from "./script.ts";
import type { Scenario } from "./test-cluster.ts";

export const partScenarios: readonly Scenario[] = [
  {
    rule: "K8",
    title: "an outer process receives an embedded one's effects at once; only the outermost context waits for the disk",
    only: "nested",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", persist("r"), output("inside"));
      await cluster.until("the whole receives the output while the disk is held", () =>
        cluster.notes("a").some((seen) => seen.type === "partOutput" && seen.text === "inside"),
      );
      await cluster.while("a");
      cluster.check(!cluster.outputs("a").includes("inside"), "no effect is released yet");
      cluster.nodes.releaseDisk("a");
      await cluster.until("the effect is released", () => cluster.outputs("a").includes("inside"));
    },
  },
  {
    rule: "K8",
    title: "an embedded and an outer process share a log and its checkpoints",
    only: "nested",
    async play(cluster) {
      for (let round = 0; round < 3; round++) {
        cluster.perform("a", persist(`p${round}`), output(`${FOR_WHOLE}${round}`));
        cluster.perform("a", checkpoint);
        cluster.perform("a", persist(`q${round}`), output(`${FOR_WHOLE}${round}b`));
        await cluster.settle("a");
        if (round > 0) await cluster.while("a");
        await cluster.restart("a");
        const whole = cluster.reports("a", "whole").at(-1)!.texts;
        cluster.check(whole.length === 2 * (round + 1), "the whole recovers its own records");
        cluster.check(cluster.recovered("a").length === 2 * (round + 1), "the part recovers its own records");
      }
    },
  },
  {
    rule: "K8",
    title: "an embedded process has its own timers",
    only: "nested",
    async play(cluster) {
      cluster.perform("a", setTimer("t", 5, [outputEagerly("fired")], 2));
      await cluster.until("it fires twice", () => cluster.timersFired("a", "t").length === 2);
      await cluster.while("a");
      cluster.check(cluster.timersFired("a", "t").length === 2, "it does not fire again");
    },
  },
];
