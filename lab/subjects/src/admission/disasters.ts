/**
 * The actions by which an operator gives a whole cluster up for a new one: a restore from a backup, a recovery from one
 * survivor, and putting back snapshots of all volumes. In each of them, disks of the old cluster remain and keep
 * running.
 */

import type { EngineName, Entry } from "@quorate/consensus";
import { listedId, NO_ORIGIN } from "@quorate/consensus/admission";
import { fingerprint, type Random } from "@quorate/kernel";
import type { RunView } from "@quorate/lab";

import { LateBoot, someDelay } from "./late-boot.ts";
import type { Machine } from "./machine.ts";
import { type Site, Volume } from "./site.ts";
import type { Truth } from "./truth.ts";
import type { MachineVocabulary } from "./vocabulary.ts";

/** The interval at which the operator looks whether the next snapshot is due, and how often it does so. */
const LOOK_MS = 100;
const LOOKS = 30;

/** The operator's ordinary actions, of which a disaster consists. */
interface Operator {
  readonly mayGiveUp: boolean;
  giveUp(): void;
  restart(site: Site): void;
  empty(site: Site, isJoiner: boolean): void;
  switchOff(site: Site, forMs: number): void;
}

export class Disasters {
  /**
   * After all volumes were put back, the number of starts that each had then. It is empty once the cluster has resumed.
   */
  readonly rolledBack: Map<Volume, number> = new Map();
  /** Whether the operator has told the cluster to resume since then. */
  hasAsked = false;
  /** Checks the rest of the run, once {@link bootLate} has put its snapshots back. */
  lateBoot: LateBoot | undefined;
  private readonly run: RunView<MachineVocabulary, Machine>;
  private readonly truth: Truth;
  private readonly operator: Operator;
  private readonly engine: EngineName;
  private isTakingSnapshots = false;
  private backups = 0;

  constructor(run: RunView<MachineVocabulary, Machine>, truth: Truth, operator: Operator, engine: EngineName) {
    this.run = run;
    this.truth = truth;
    this.operator = operator;
    this.engine = engine;
  }

  /**
   * Restores a backup on the members. One of them may be left out, and run on with its old disk. Another may get the
   * wrong backup, until the operator notices that after `forMs`.
   */
  restore(random: Random, forMs: number): void {
    const { truth, operator } = this;
    if (!operator.mayGiveUp) return;
    const all = [...truth.members];
    operator.giveUp();
    if (all.length > 2 && random.chance(2, 3)) truth.members.delete(all[random.below(all.length)]![0]);
    const origin = { ...NO_ORIGIN, state: `backup-${++this.backups}` };
    const sites = [...truth.members.values()];
    const founders = [...truth.members.keys()].toSorted();
    const contacts = Array.from(truth.members, ([name, { address }]) => ({ name, address }));
    const odd = sites.length > 2 && random.chance(1, 2) ? sites[random.below(sites.length)] : undefined;
    for (const site of sites) {
      site.settings = { ...site.settings!, contacts };
      this.write(site, { origin: site === odd ? { ...origin, state: "another" } : origin, founders });
    }
    const { volume } = odd ?? {};
    this.run.after(forMs, () => odd !== undefined && odd.volume === volume && operator.empty(odd, true));
    this.run.mark("restored");
  }

  /**
   * Makes one member the only founder of a new cluster. The others run on with their old disks, and are added again.
   */
  recover(site: Site): void {
    const { truth, operator } = this;
    const { name = "" } = site.settings ?? {};
    const { cluster } = site.volume.admissionState ?? {};
    if (!operator.mayGiveUp || truth.members.get(name) !== site || cluster?.id !== truth.first) return;
    operator.giveUp();
    const replaces = [cluster.id, ...cluster.origin.replaces];
    this.write(site, { origin: { ...NO_ORIGIN, state: `survivor-${++this.backups}`, replaces }, founders: [name] });
  }

  /**
   * Takes snapshots of the members one after the other, and later puts all of them back. The last member may keep its
   * volume instead. One member stays off for `forMs`.
   */
  rollBackAll(random: Random, forMs: number): void {
    const sites = [...this.truth.members.values()];
    if (this.isTakingSnapshots || sites.length < 2 || !this.operator.mayGiveUp) return;
    const order = sites.map((site) => [random.below(100), site] as const).toSorted(([a], [b]) => a - b);
    const [absent, keepsLast] = [sites[random.below(sites.length)]!, random.chance(1, 4)];
    const snapshots = new Map<Site, Volume>();
    const look = (left: number): void => {
      const [, next] = order[snapshots.size] ?? [];
      this.isTakingSnapshots = left > 0 && next !== undefined;
      if (next === undefined) {
        const last = order.at(-1)![1];
        if (keepsLast) snapshots.set(last, last.volume.copy());
        return this.putBack(snapshots, absent, forMs);
      }
      // Each snapshot must refute all earlier ones, or else a majority of them could serve without noticing anything.
      if (next.volume.isIntact && [...snapshots.values()].every((each) => this.truth.isRefutedBy(each, next))) {
        snapshots.set(next, next.volume.copy());
        this.operator.restart(next);
      }
      if (left > 0) this.run.after(LOOK_MS, () => look(left - 1));
    };
    look(LOOKS);
  }

  /** Takes snapshots at any intervals, puts all of them back, and boots the machines in any order. */
  bootLate(random: Random): void {
    const { truth, operator, run } = this;
    if (this.isTakingSnapshots || truth.members.size < 2 || !operator.mayGiveUp) return;
    this.isTakingSnapshots = true;
    const snapshots = new Map<Site, Volume>();
    // A fork needs a majority whose snapshots fit each other, and which boots first. So that is made likely.
    const { size } = truth.members;
    const [isForkLikely, offset] = [random.chance(3, 4), random.below(size)];
    const plan = Array.from(truth.members.values(), (site, i) => {
      const [takenMs, bootMs] = [someDelay(random), someDelay(random)];
      if (!isForkLikely) return { site, takenMs, bootMs };
      const isEarly = (i + offset) % size <= size / 2;
      return isEarly ? { site, takenMs: 0, bootMs: 0 } : { site, takenMs: 300 + takenMs, bootMs: 1000 + bootMs };
    });
    // Elections between the snapshots can give the later ones a higher term than the earlier ones reach after the
    // restore.
    for (const afterMs of random.chance(1, 3) ? [1, 100, 200] : []) run.after(afterMs, () => this.changeLeader());
    for (const { site, takenMs } of plan) run.after(takenMs, () => snapshots.set(site, site.volume.copy()));
    run.after(Math.max(...plan.map(({ takenMs }) => takenMs)) + 1, () => {
      this.isTakingSnapshots = false;
      if (!this.mayPutBack(snapshots) || !this.isDetectable([...snapshots.values()])) return;
      this.lateBoot = new LateBoot(run, truth, this.engine);
      operator.giveUp();
      for (const { site, bootMs } of plan) {
        site.volume = Object.assign(snapshots.get(site)!, { isCopy: false });
        site.mayMeetFork = true;
        operator.switchOff(site, bootMs);
      }
    });
  }

  private changeLeader(): void {
    for (const { address } of this.truth.members.values()) {
      const { role, configuration, leader } = this.run.process(address)?.host?.logs.get(1) ?? {};
      const to = role === "leader" ? configuration?.voters.find((id) => id !== leader) : undefined;
      if (to !== undefined) this.run.request(address, { type: "log", group: 1, request: { type: "transfer", to } });
    }
  }

  /**
   * Whether the members could detect every fork among these snapshots. Raft's and Zab's logs show one unless a term is
   * used twice. Otherwise only a member's last seen position can reveal it. Other snapshots are not put back, because
   * nothing is promised for them (admission-A11).
   */
  private isDetectable(volumes: readonly Volume[]): boolean {
    const logs = volumes.map((volume) => ({ volume, ...volume.read(this.engine) }));
    return logs.every((later) =>
      logs.every(({ volume, term, entries }) => {
        const needsSighting = later.term > term || (this.engine === "paxos" && later.entries.length > entries.length);
        return !needsSighting || this.truth.isRefutedBy(volume, later);
      }),
    );
  }

  /** Tells the cluster to resume, on some node that says that it could. */
  ask(): void {
    const site = this.truth.sites.find(
      ({ address }) => this.run.process(address)?.host?.status?.resumeSource !== undefined,
    );
    if (site === undefined || (this.rolledBack.size === 0 && this.lateBoot === undefined)) return;
    this.hasAsked = true;
    this.run.request(site.address, { type: "resume" });
  }

  private putBack(snapshots: ReadonlyMap<Site, Volume>, absent: Site, forMs: number): void {
    const { truth, operator } = this;
    const volumes = [...snapshots.values()];
    const isChain = volumes.every((volume, i) =>
      volumes.slice(0, i).every((each) => truth.isRefutedBy(each, { volume })),
    );
    if (!isChain || !this.mayPutBack(snapshots)) return;
    // With several groups, no disk need have the latest log of each.
    const committed = truth.committed.size === 1 ? truth.entries.get(1)! : [];
    const kept = committed.slice(0, Math.max(...volumes.map((volume) => this.countHeld(volume, committed))));
    operator.giveUp();
    truth.entries.set(1, kept);
    this.hasAsked = false;
    for (const [site, volume] of snapshots) {
      site.volume = Object.assign(volume, { isCopy: false });
      this.rolledBack.set(volume, volume.admissionState!.disk.runCount);
      operator.restart(site);
    }
    operator.switchOff(absent, forMs);
  }

  /** Whether the snapshots are those of the present disks, and agree on who votes. */
  private mayPutBack(snapshots: ReadonlyMap<Site, Volume>): boolean {
    const { truth } = this;
    const volumes = [...snapshots.values()];
    if (volumes.some(({ admissionState }) => admissionState === undefined)) return false;
    const isOfVoters = volumes.every(({ admissionState }) => {
      const memberships =
        admissionState?.cluster?.id === truth.first && admissionState.quarantine === undefined
          ? admissionState.memberships
          : [];
      const hasAll = memberships.every(({ configuration, isAgreed }) => {
        const { voters, learners } = configuration;
        const isSame = volumes.every(
          (each) => listedId(configuration, each.admissionState!.name) === each.admissionState!.diskId,
        );
        return isAgreed && isSame && voters.length === volumes.length && learners.length === 0;
      });
      return memberships.length > 0 && hasAll && memberships.length === truth.committed.size;
    });
    const isOfMembers = [...truth.members.values()].every(
      (site) => snapshots.get(site)?.admissionState?.name === site.settings!.name,
    );
    return this.operator.mayGiveUp && isOfVoters && isOfMembers && truth.members.size >= volumes.length;
  }

  /** Returns how many of the first group's committed entries a volume holds. */
  private countHeld(volume: Volume, committed: readonly Entry[]): number {
    const { before, entries } = volume.read(this.engine);
    const isOther = ({ kind, data }: Entry, i: number): boolean => {
      return kind !== committed[before + i]?.kind || fingerprint(data) !== fingerprint(committed[before + i]!.data);
    };
    const at = entries.findIndex(isOther);
    return before + (at < 0 ? entries.length : at);
  }

  private write(site: Site, restored: Volume["restored"]): void {
    site.volume = Object.assign(new Volume(), { restored });
    this.operator.restart(site);
  }
}
