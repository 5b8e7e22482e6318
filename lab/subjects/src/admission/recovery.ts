/**
 * Checks that a cluster recovers once the faults have ended. First as many members as possible are switched off, and
 * the intact majority that remains must serve. Then all are switched on, and each must vote in every group.
 */

import { members } from "@quorate/consensus";
import { nameOf } from "@quorate/consensus/admission";
import type { RunView } from "@quorate/lab";
import { utf8 } from "@quorate/kernel";

import type { Machine } from "./machine.ts";
import type { Operator } from "./operator.ts";
import type { Site } from "./site.ts";
import type { Truth } from "./truth.ts";
import type { MachineVocabulary } from "./vocabulary.ts";

/** The operator waits this long for a founding that has lost its majority, so that the rules get their chance first. */
const PATIENCE_MS = 8000;

export class Recovery {
  private readonly run: RunView<MachineVocabulary, Machine>;
  private readonly truth: Truth;
  private readonly operator: Operator;
  private readonly commitIndexOf: (group: number) => number;
  /** The members that are switched off while the majority is tested. It is undefined afterwards. */
  private minority: Site[] | undefined = [];
  /** Each group must commit an entry after this index. */
  private readonly marks: Map<number, number> = new Map();
  private patientUntil: number;

  constructor(
    run: RunView<MachineVocabulary, Machine>,
    truth: Truth,
    operator: Operator,
    commitIndexOf: (group: number) => number,
  ) {
    this.run = run;
    this.truth = truth;
    this.operator = operator;
    this.commitIndexOf = commitIndexOf;
    this.patientUntil = run.now + PATIENCE_MS;
    const [cluster] = truth.clusters;
    operator.isDone = true;
    if (truth.first === "" || truth.isBeyondRepair) return;
    if (truth.learners.size > 0 && truth.isSettled && truth.committed.size === 1 && truth.proposed.length === 0) {
      // Learners that are down must not keep a new group from beginning (admission-A7).
      this.minority = [...truth.members].filter(([name]) => truth.learners.has(name)).map(([, site]) => site);
      operator.addGroup(() => 0);
      this.marks.set(2, 0);
      run.mark("learner-off");
      return;
    }
    // The best informed members go first, because the others then have the most to find out.
    const progress = ({ volume }: Site): number => volume.log.length;
    for (const site of [...truth.members.values()].toSorted((a, b) => progress(b) - progress(a))) {
      if (truth.survives(cluster!, [...this.minority!, site])) this.minority!.push(site);
    }
    for (const group of truth.committed.keys()) this.marks.set(group, commitIndexOf(group));
  }

  /** Returns what has not happened yet. It also does what the cluster needs an operator or a client for. */
  missing(): string | undefined {
    const { truth, run, minority } = this;
    for (const site of truth.sites) this.turn(site, minority?.includes(site) !== true);
    if (truth.isBeyondRepair) return this.secondCluster();
    if (truth.isBetweenClusters) return "no cluster takes the place of the one that was given up";
    if (truth.first === "") return this.found();
    for (const { address } of truth.sites) {
      for (const [group, { role }] of run.process(address)?.host?.logs ?? []) {
        if (role === "leader")
          run.request(address, { type: "log", group, request: { type: "propose", data: utf8("x") } });
      }
    }
    for (const [group, index] of this.marks) {
      const without = minority?.map(({ settings }) => settings!.name).join(" ") || "nobody";
      if (this.commitIndexOf(group) <= index + 1) return `group ${group} does not serve, with ${without} switched off`;
    }
    if (minority !== undefined && minority.length > 0) run.mark("minority-off");
    this.minority = undefined;
    if (truth.isSettled) truth.learners.clear();
    return this.secondCluster() ?? this.absentVoter();
  }

  private turn(site: Site, isOn: boolean): void {
    if (site.isOn !== isOn) this.operator.restart(site);
    site.isOn = isOn;
  }

  /** Runs `init`, and starts over if the founders that have agreed have lost their majority before they could serve. */
  private found(): string {
    const { truth, operator, run } = this;
    const [first] = truth.sites;
    if (!first!.volume.isToldToFound && truth.clusters.length === 0) operator.init(first!);
    const isDoomed = truth.clusters.length > 0 && truth.clusters.every((cluster) => truth.isStillborn(cluster));
    if (isDoomed && run.now >= this.patientUntil) {
      for (const site of truth.members.values()) operator.empty(site, false);
      this.patientUntil = run.now + PATIENCE_MS;
    }
    return "no cluster is founded";
  }

  /** Requires that the members of a second cluster stop. The operator then lets them rejoin the first. */
  private secondCluster(): string | undefined {
    const { truth, run, operator } = this;
    for (const [name, site] of truth.members) {
      const { admissionState } = site.volume;
      if (admissionState?.cluster === undefined || admissionState.cluster.id === truth.first) continue;
      if (truth.former.has(admissionState.cluster.id)) return `${name} still belongs to a cluster that was given up`;
      if (admissionState.quarantine === undefined) return `${name} still belongs to a second cluster`;
      if (truth.isBeyondRepair) continue;
      // The second cluster may go on among removed founders, because the first one does not list them.
      operator.dismissFormerMembers();
      operator.empty(site, true);
    }
    // No write can succeed without a majority, but the lab waits for one.
    if (truth.isBeyondRepair) run.settle({ type: "served" });
    return undefined;
  }

  private absentVoter(): string | undefined {
    const { truth, run } = this;
    if (!truth.isSettled) return "a change of members is not complete";
    for (const [name, site] of truth.members) {
      // A copy that knows none of the present members cannot learn that it is outdated (admission-A5).
      const { isCopy, admissionState } = site.volume;
      const known =
        admissionState?.memberships.flatMap(({ configuration }) => members(configuration).map(nameOf)) ?? [];
      if (isCopy && !known.some((other) => other !== name && truth.members.has(other))) this.operator.empty(site, true);
    }
    for (const [name, { address, settings, volume }] of truth.members) {
      const host = run.process(address)?.host;
      for (const group of settings!.groups) {
        const { voters = [] } = truth.committed.get(group)?.configuration ?? {};
        const part = host?.volume === volume ? host.running.get(group) : undefined;
        if (part === undefined || !voters.includes(part.self)) return `${name} does not vote in group ${group}`;
        const { commitIndex } = host!.logs.get(group)!;
        if (commitIndex <= (this.marks.get(group) ?? 0)) return `${name} does not catch up in group ${group}`;
      }
    }
    return undefined;
  }
}
