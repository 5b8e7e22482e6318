/** Cases for timers (K6). */

import { cancelTimer, outputEagerly, setTimer } from "./script.ts";
import type { Scenario, TestCluster } from "./test-cluster.ts";

/** Whether a timer that was set at `armed` with `delayMs` may fire at `now`. */
function isDue(now: number, armed: number, delayMs: number): boolean {
  return now > armed + delayMs - 1;
}

/** Sets a timer that is due after all of the test's other timers, and waits until it fires. */
async function marker(cluster: TestCluster): Promise<void> {
  await cluster.while("a");
}

export const timerScenarios: readonly Scenario[] = [
  {
    rule: "K6",
    title: "a timer fires once, in a step of its own, and never early",
    async play(cluster) {
      const delays = [0, 1, 2, 3, 5, 10, 25, 40];
      cluster.perform("a", ...delays.map((delayMs) => setTimer(`t${delayMs}`, delayMs)));
      await cluster.until("all fire", () =>
        delays.every((delayMs) => cluster.timersFired("a", `t${delayMs}`).length > 0),
      );
      await marker(cluster);
      const armed = cluster.reports("a", "armed");
      for (const delayMs of delays) {
        const fired = cluster.timersFired("a", `t${delayMs}`);
        const { now, step } = armed.find(({ name }) => name === `t${delayMs}`)!;
        cluster.check(fired.length === 1, "a timer fires once");
        cluster.check(isDue(fired[0]!.now, now, delayMs), "a timer fires no earlier than requested");
        cluster.check(fired[0]!.step > step, "a timer does not fire in the step that sets it");
      }
    },
  },
  {
    rule: "K6",
    title: "jitter only increases the delay",
    async play(cluster) {
      const names = Array.from({ length: 30 }, (_, i) => `j${i}`);
      cluster.perform("a", ...names.map((name) => setTimer(name, 5, [], 1, 20)));
      await cluster.until("all fire", () => names.every((name) => cluster.timersFired("a", name).length > 0));
      const armedAt = cluster.reports("a", "armed")[0]!.now;
      for (const name of names) {
        const fired = cluster.timersFired("a", name);
        cluster.check(fired.length === 1, "a timer fires once");
        cluster.check(isDue(fired[0]!.now, armedAt, 5), "jitter is added to the delay");
      }
    },
  },
  {
    rule: "K6",
    title: "a timer that is set again in the same step fires once, with the last delay",
    async play(cluster) {
      cluster.perform("a", setTimer("t", 1), setTimer("t", 45), setTimer("t", 30));
      cluster.perform("a", setTimer("u", 50), setTimer("u", 2));
      await cluster.until("both fire", () => ["t", "u"].every((name) => cluster.timersFired("a", name).length > 0));
      await marker(cluster);
      const fired = cluster.timersFired("a", "t");
      cluster.check(fired.length === 1, "setting a timer again replaces it");
      const { now } = cluster.reports("a", "armed")[0]!;
      cluster.check(isDue(fired[0]!.now, now, 30), "the last setting holds");
      cluster.check(cluster.timersFired("a", "u").length === 1, "a shorter delay also replaces a longer one");
    },
  },
  {
    rule: "K6",
    title: "a timer that is set again in a later step is replaced",
    async play(cluster) {
      cluster.perform("a", setTimer("t", 40), setTimer("again", 10, [setTimer("t", 60)]));
      // On a busy machine both timers can become overdue, and then `t` may rightly fire first. So count only the
      // firings of `t` after the timer `again` has reset it.
      const firedSince = () => {
        const step = cluster.timersFired("a", "again")[0]?.step ?? Infinity;
        return cluster.timersFired("a", "t").filter((each) => each.step > step);
      };
      await cluster.until("it fires", () => firedSince().length > 0);
      await marker(cluster);
      const again = cluster.timersFired("a", "again")[0]!;
      const fired = firedSince();
      cluster.check(fired.length === 1, "a replaced timer fires once");
      cluster.check(isDue(fired[0]!.now, again.now, 60), "the delay counts from the last setting");
    },
  },
  {
    rule: "K6",
    title: "a cancelled timer does not fire, and can be set again",
    async play(cluster) {
      cluster.perform("a", setTimer("same", 1), cancelTimer("same"), cancelTimer("never set"));
      cluster.perform("a", setTimer("later", 30), setTimer("back", 20));
      cluster.perform("a", cancelTimer("later"), cancelTimer("back"), setTimer("back", 5));
      await cluster.until("the timer that was set again fires", () => cluster.timersFired("a", "back").length > 0);
      await marker(cluster);
      cluster.check(cluster.timersFired("a", "same").length === 0, "cancelled at once: never fires");
      cluster.check(cluster.timersFired("a", "later").length === 0, "cancelled later: never fires");
      cluster.check(cluster.timersFired("a", "back").length === 1, "set again: fires once");
    },
  },
  {
    rule: "K6",
    title: "a timer that is set again in its own handler fires again",
    async play(cluster) {
      cluster.perform("a", setTimer("t", 4, [], 6));
      await cluster.until("it fires six times", () => cluster.timersFired("a", "t").length >= 6);
      await marker(cluster);
      const fired = cluster.timersFired("a", "t");
      cluster.check(fired.length === 6, "it fires as often as it was set");
      cluster.check(
        fired.every(({ now }, i) => i === 0 || isDue(now, fired[i - 1]!.now, 4)),
        "each delay counts from its own setting",
      );
    },
  },
  {
    rule: "K6",
    title: "of two timers that are due together, the first to fire can cancel the other",
    async play(cluster) {
      for (let i = 0; i < 5; i++) {
        const [x, y] = [`x${i}`, `y${i}`];
        cluster.perform("a", setTimer(x, 5, [cancelTimer(y)]), setTimer(y, 5, [cancelTimer(x)]));
        const fired = () => cluster.timersFired("a", x).length + cluster.timersFired("a", y).length;
        // After a stall, Node may fire the marker's longer timer first, so the marker alone does not show that these
        // were due.
        await cluster.until("one of them fires", () => fired() > 0);
        await marker(cluster);
        cluster.check(fired() === 1, "a timer that is due but has not fired can be cancelled");
      }
    },
  },
  {
    rule: "K6",
    title: "of two timers that are due together, the first to fire can set the other again",
    async play(cluster) {
      cluster.perform("a", setTimer("x", 5, [setTimer("y", 30)]), setTimer("y", 5, [setTimer("x", 30)]));
      const fired = () => [...cluster.timersFired("a", "x"), ...cluster.timersFired("a", "y")];
      await cluster.until("both fire", () => fired().length >= 2);
      await marker(cluster);
      const times = fired().map(({ now }) => now);
      cluster.check(times.length === 2, "a timer that is due but has not fired can be set again");
      cluster.check(isDue(Math.max(...times), Math.min(...times), 30), "the delay counts from the last setting");
    },
  },
  {
    rule: "K6",
    title: "timers can have any name, and many can run at once",
    async play(cluster) {
      const names = ["", " ", "__proto__", "constructor", "toString", "é:世界", "x".repeat(500)];
      for (let i = 0; i < 300; i++) names.push(`n${i}`);
      cluster.perform("a", ...names.map((name, i) => setTimer(name, 1 + (i % 17))));
      await cluster.until("all fire", () => cluster.reports("a", "timer").length >= names.length);
      await marker(cluster);
      for (const name of names) {
        cluster.check(cluster.timersFired("a", name).length === 1, `timer ${name} fires once`);
      }
    },
  },
  {
    rule: "K6",
    title: "a crash cancels all timers",
    async play(cluster) {
      cluster.perform("a", setTimer("t", 40, [], 3), outputEagerly("armed"));
      await cluster.until("the timer is set", () => cluster.outputs("a").includes("armed"));
      await cluster.restart("a");
      await marker(cluster);
      cluster.check(
        cluster.latestReports("a", "timer").every(({ name }) => name !== "t"),
        "none fires",
      );
    },
  },
];
