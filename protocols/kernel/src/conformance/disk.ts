/** Cases for checkpoints (K7), positions (K11), recovery (K13) and crashes (K14). */

import { checkpoint, output, outputEagerly, persist, setTimer, whenDurable } from "./script.ts";
import { inspect } from "./script.ts";
import { inOrderOnce, isPrefix, type Scenario, type TestCluster } from "./test-cluster.ts";

function range(from: number, to: number): readonly string[] {
  return Array.from({ length: to - from }, (_, i) => `r${from + i}`);
}

/**
 * Crashes and restarts node a. Checks that the node recovers a prefix of the records that it had persisted, and that
 * the prefix has at least `durable` records.
 */
async function recoverPrefix(cluster: TestCluster, durable: number): Promise<void> {
  const before = cluster.part("a");
  await cluster.nodes.crash("a");
  cluster.nodes.releaseDisk("a");
  await cluster.nodes.start("a");
  const recovered = cluster.recovered("a");
  cluster.check(isPrefix(recovered, before.texts), "what is lost is a suffix");
  cluster.check(recovered.length >= durable, "only a suffix is lost");
}

export const diskScenarios: readonly Scenario[] = [
  {
    rule: "K11",
    title: "durable records are not lost",
    only: "plain",
    async play(cluster) {
      for (let round = 0; round < 2; round++) {
        for (const text of range(0, 20)) cluster.perform("a", persist(text), persist(`${text}b`));
        await cluster.settle("a");
        const positions = cluster.persisted("a").map(({ position }) => position);
        cluster.check(
          positions.length === 40 && positions[0]! >= 1,
          "the position of each record in a run is one higher than the last",
        );
        const consecutive = positions.every((p, i) => i === 0 || p === positions[i - 1]! + 1);
        cluster.check(consecutive, "positions are consecutive");
        await cluster.restart("a");
      }
    },
  },
  {
    rule: "K11",
    title: "durability is reported in order, and for all records in the end",
    async play(cluster) {
      for (let round = 0; round < 3; round++) {
        for (const text of range(0, 30)) cluster.perform("a", persist(text));
        await cluster.settle("a");
        let last = 0;
        let persisted = 0;
        for (const note of cluster.latestRun("a")) {
          if (note.type === "persisted") persisted = note.position;
          if (note.type !== "durable") continue;
          cluster.check(note.position >= last, "reported positions never decrease");
          cluster.check(note.position <= persisted, "only persisted records are reported as durable");
          last = note.position;
        }
        cluster.check(last === persisted, "the last record is reported");
        await cluster.restart("a");
      }
    },
  },
  {
    rule: "K11",
    title: "no record is reported as durable too early",
    needs: "heldDisk",
    async play(cluster) {
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      const before = cluster.reports("a", "durable").length;
      cluster.perform("a", persist("r1"), whenDurable(outputEagerly("durable")));
      cluster.perform("a", persist("r2"));
      await cluster.while("a");
      cluster.check(cluster.reports("a", "durable").length === before, "a held disk reports nothing");
      cluster.nodes.releaseDisk("a");
      await cluster.until("the record is reported", () => cluster.outputs("a").includes("durable"));
      await cluster.settle("a");
    },
  },
  {
    rule: "K13",
    title: "the records are recovered in order, once, and before the start",
    async play(cluster) {
      const all: string[] = [];
      for (let round = 0; round < 4; round++) {
        const more = range(round * 10, round * 10 + 10);
        cluster.check(inOrderOnce(all, cluster.recovered("a")), "every record is recovered once");
        cluster.check(cluster.recovered("a").length === all.length, "no other records are recovered");
        for (const text of more) cluster.perform("a", persist(text));
        await cluster.settle("a");
        all.push(...more);
        await cluster.restart("a");
        cluster.check(cluster.latestRun("a")[0]?.type === "started", "a run begins with onStart");
      }
    },
  },
  {
    rule: "K13",
    title: "recovered records have the same bytes",
    async play(cluster) {
      for (const text of range(0, 200)) cluster.perform("a", persist(text));
      await cluster.settle("a");
      await cluster.restart("a");
      for (const text of range(200, 300)) cluster.perform("a", persist(text));
      await cluster.settle("a");
      cluster.perform("a", inspect, outputEagerly("inspected"));
      await cluster.until("the process inspects its records", () => cluster.outputs("a").includes("inspected"));
      const { count, damaged } = cluster.reports("a", "inspected").at(-1)!;
      cluster.check(count === 200 && damaged.length === 0, "200 records have their original content");
    },
  },
  {
    rule: "K13",
    title: "no effect waits for recovered records",
    needs: "heldDisk",
    async play(cluster) {
      cluster.perform("a", persist("r"));
      await cluster.settle("a");
      await cluster.restart("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", output("free"));
      await cluster.until("an effect without earlier new records is released", () =>
        cluster.outputs("a").includes("free"),
      );
      cluster.nodes.releaseDisk("a");
    },
  },
  {
    rule: "K14",
    title: "a crash after persisting loses only a suffix",
    needs: "heldDisk",
    async play(cluster) {
      for (let round = 0; round < 3; round++) {
        for (const text of range(0, 5)) cluster.perform("a", persist(`${round}${text}`));
        await cluster.settle("a");
        const durable = cluster.part("a").texts.length;
        cluster.nodes.holdDisk("a");
        for (const text of range(5, 10)) cluster.perform("a", persist(`${round}${text}`));
        await cluster.while("a");
        await recoverPrefix(cluster, durable);
      }
      const all = [...cluster.recovered("a")];
      await cluster.restart("a");
      cluster.check(inOrderOnce(all, cluster.recovered("a")), "a second restart recovers the same records");
    },
  },
  {
    rule: "K14",
    title: "a crash during a write loses only a suffix",
    async play(cluster) {
      for (let round = 0; round < 3; round++) {
        for (const text of range(0, 40)) cluster.perform("a", persist(`${round}${text}`), output(text));
        const before = cluster.durable("a");
        await cluster.until("some become durable", () => cluster.durable("a") > before);
        const durable = cluster.persisted("a").filter(({ position }) => position <= cluster.durable("a")).length;
        const known = cluster.recovered("a").length;
        await recoverPrefix(cluster, known + durable);
      }
    },
  },
  {
    rule: "K7",
    title: "a checkpoint recovers to the state that it replaces",
    async play(cluster) {
      const all: string[] = [];
      for (let round = 0; round < 4; round++) {
        const [before, after] = [range(round * 20, round * 20 + 10), range(round * 20 + 10, round * 20 + 20)];
        for (const text of before) cluster.perform("a", persist(text));
        if (round % 2 === 1) await cluster.settle("a");
        cluster.perform("a", checkpoint);
        for (const text of after) cluster.perform("a", persist(text));
        await cluster.settle("a");
        if (round > 1) await cluster.while("a");
        all.push(...before, ...after);
        await cluster.restart("a");
        const recovered = cluster.recovered("a");
        cluster.check(recovered.length === all.length, "no record is lost or duplicated");
        cluster.check(isPrefix(recovered, all), "all records are in order");
      }
    },
  },
  {
    rule: "K7",
    title: "a checkpoint between records of one step keeps the later ones",
    async play(cluster) {
      cluster.perform("a", persist("r0"), checkpoint, persist("r1"), checkpoint, persist("r2"));
      cluster.perform("a", checkpoint);
      await cluster.settle("a");
      for (let round = 0; round < 3; round++) {
        await cluster.restart("a");
        const recovered = cluster.recovered("a");
        cluster.check(recovered.length === 3, "three records are recovered");
        cluster.check(isPrefix(recovered, range(0, 3)), "in order");
        cluster.perform("a", checkpoint);
        await cluster.while("a");
      }
    },
  },
  {
    rule: "K7",
    title: "a crash during an unfinished checkpoint loses no durable record",
    needs: "heldDisk",
    async play(cluster) {
      for (const text of range(0, 10)) cluster.perform("a", persist(text));
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", persist("r10"), checkpoint, persist("r11"), checkpoint);
      await cluster.while("a");
      await recoverPrefix(cluster, 10);
      cluster.perform("a", checkpoint);
      cluster.perform("a", persist("x"));
      await cluster.settle("a");
      const all = [...cluster.part("a").texts];
      await cluster.restart("a");
      cluster.check(inOrderOnce(all, cluster.recovered("a")), "a later checkpoint succeeds");
    },
  },
  {
    rule: "K7",
    title: "the records of a checkpoint may be read while others are persisted",
    async play(cluster) {
      for (const text of range(0, 400)) cluster.perform("a", persist(text));
      await cluster.settle("a");
      cluster.perform("a", checkpoint);
      let next = 400;
      for (; next < 440; next += 4) {
        cluster.perform("a", ...range(next, next + 4).map(persist));
        if (next % 8 === 0) cluster.perform("a", checkpoint);
        await cluster.settle("a");
      }
      await cluster.restart("a");
      const recovered = cluster.recovered("a");
      cluster.check(recovered.length === next, "all records are recovered, once");
      cluster.check(isPrefix(recovered, range(0, next)), "the checkpoint contains only earlier records");
    },
  },
  {
    rule: "K7",
    title: "the records of a checkpoint are read completely, or their iterator is closed",
    async play(cluster) {
      for (const text of range(0, 50)) cluster.perform("a", persist(text));
      cluster.perform("a", checkpoint);
      cluster.perform("a", persist("x"), checkpoint);
      cluster.perform("a", persist("y"), checkpoint);
      await cluster.settle("a");
      const { readers } = cluster.part("a");
      cluster.perform("a", setTimer("wait", 5, [outputEagerly("wait")], 200));
      await cluster.until("every iterator is closed", () => readers.opened === readers.closed);
    },
  },
  {
    rule: "K7",
    title: "no effect waits for a checkpoint",
    needs: "heldDisk",
    async play(cluster) {
      for (const text of range(0, 10)) cluster.perform("a", persist(text));
      await cluster.settle("a");
      cluster.nodes.holdDisk("a");
      cluster.perform("a", checkpoint, output("free"));
      await cluster.until("an effect after a checkpoint is released", () => cluster.outputs("a").includes("free"));
      cluster.nodes.releaseDisk("a");
    },
  },
];
