/**
 * The operator of a simulated cluster, who does to it what the lab's own faults cannot: wipes, copies and rolls back
 * volumes, mixes up addresses, and changes members and groups.
 *
 * Each action is a client's operation to the lab, so that it can be listed in a run (`1200.ask.m1.7.wipe`) and dropped
 * by the shrinker. An action does nothing if it would go beyond what the admission process claims to survive.
 */

import { type Configuration, type EngineName, type MembershipChange, members } from "@quorate/consensus";
import { listedId, nameOf, type AdmissionStatus } from "@quorate/consensus/admission";
import type { NodeId, Random } from "@quorate/kernel";
import type { RunView } from "@quorate/lab";

import { Disasters } from "./disasters.ts";
import type { Machine } from "./machine.ts";
import { type Site, Volume } from "./site.ts";
import type { Truth } from "./truth.ts";
import type { MachineVocabulary } from "./vocabulary.ts";

export const ACTIONS = [
  "init",
  "restart",
  "switch off",
  "add group",
  "wipe",
  "damage",
  "snapshot",
  "roll back",
  "copy one",
  "copy all",
  "mislead one",
  "mislead all",
  "mix up",
  "add",
  "remove",
  "wipe founders",
  "change role",
  "restore",
  "recover",
  "roll back all",
  "boot late",
] as const;
export type ActionName = (typeof ACTIONS)[number];

/** How far the operator may go when it wipes founders. */
type Recklessness = "careful" | "foundsAgain" | "losesMajority";

const MAX_MEMBERS = 5;
/** The interval at which the operator repeats a change of members in the groups that do not have it yet. */
const CHORES_MS = 200;
const LAST_GROUP = 2;

/** The actions that touch no volume and no setting. No others are done while one cluster gives way to the next. */
const HARMLESS: ReadonlySet<ActionName> = new Set(["restart", "switch off", "mix up"]);

export interface OperatorOptions {
  readonly engine: EngineName;
  readonly resumesUnasked: boolean;
  readonly recklessness: Recklessness;
}

export class Operator {
  readonly disasters: Disasters;
  /** Set once the faults have ended, so that no action that is under way does further harm. */
  isDone = false;
  private readonly run: RunView<MachineVocabulary, Machine>;
  private readonly truth: Truth;
  private readonly options: OperatorOptions;
  /** The latest snapshot of each site's volume. */
  private readonly snapshots: Map<Site, Volume> = new Map();
  /** The only member that is ever led to a copy by itself. Over time, several could add up to a majority. */
  private misled: Site | undefined;
  /** How many addresses lead to a copy now. */
  private detoursToCopies = 0;
  private names: number;
  /** The volumes whose nodes were restarted after they had met their cluster's successor. */
  private readonly supervised: WeakSet<Volume> = new WeakSet();

  constructor(run: RunView<MachineVocabulary, Machine>, truth: Truth, options: OperatorOptions) {
    this.disasters = new Disasters(run, truth, this, options.engine);
    this.run = run;
    this.truth = truth;
    this.options = options;
    this.names = truth.members.size;
    this.doChores();
  }

  /** @param forMs - How long the action's effect lasts, if it ends. */
  perform(action: ActionName, site: Site, random: Random, forMs: number): void {
    if (this.truth.isBeyondRepair || (this.truth.isBetweenClusters && !HARMLESS.has(action))) return;
    switch (action) {
      case "init":
        return this.init(site);
      case "restart":
        return this.restart(site);
      case "switch off":
        return this.switchOff(site, forMs);
      case "add group":
        return this.addGroup(() => random.below(forMs + 1));
      case "wipe":
        return this.wipe(site);
      case "damage":
        return this.damage(site);
      case "snapshot":
        return this.snapshot(site);
      case "roll back":
        return this.rollBack(site);
      case "copy one":
        return this.startCopies([site], random);
      case "copy all":
        return this.startCopies([...this.truth.members.values()], random);
      case "mislead one":
      case "mislead all":
        return this.mislead(site, action === "mislead all", random, forMs);
      case "mix up":
        return this.mixUp(site, random, forMs);
      case "add":
        return this.add();
      case "remove":
        return this.remove(site);
      case "wipe founders":
        return this.wipeFounders(forMs);
      case "change role":
        return this.changeRole(site);
      case "restore":
        return this.disasters.restore(random, forMs);
      case "recover":
        return this.disasters.recover(site);
      case "roll back all":
        return this.disasters.rollBackAll(random, forMs);
      case "boot late":
        return this.disasters.bootLate(random);
    }
  }

  /** Whether the cluster is in good enough order for the truth to tell what its successor must be like. */
  get mayGiveUp(): boolean {
    const { truth } = this;
    const foundsAlone = truth.sites.some(
      ({ settings }) => settings?.founding === "all" && settings.founders.length === 1,
    );
    const isInOrder = truth.committed.size > 0 && truth.isSettled && this.hasEverybodyServed && !this.hasCopyAtAddress;
    return isInOrder && !this.isDone && !truth.mayFoundAgain && !foundsAlone;
  }

  /** Gives the cluster up. Its members are about to get other volumes, or to be replaced. */
  giveUp(): void {
    this.dismissFormerMembers();
    this.snapshots.clear();
    for (const twin of this.truth.twins.filter(({ volume }) => volume.isCopy)) {
      twin.settings = undefined;
      this.empty(twin, true);
    }
    this.truth.giveUp();
  }

  restart(site: Site): void {
    this.run.request(site.address, { type: "restart" });
  }

  /** Gives a site an empty volume, without asking whether the cluster survives that. */
  empty(site: Site, isJoiner: boolean): void {
    site.volume = Object.assign(new Volume(), { isJoiner });
    // A new disk has seen no state of the other disks, so it could not refuse a copy.
    if (this.detoursToCopies > 0) site.detours.clear();
    this.restart(site);
  }

  /** Uninstalls the nodes that have been removed from the cluster. */
  dismissFormerMembers(): void {
    for (const former of this.truth.sites.filter((site) => site.settings !== undefined && !this.isMember(site))) {
      former.settings = undefined;
      this.empty(former, true);
    }
  }

  init(site: Site): void {
    const isFirstInit = site.isTwin || this.truth.clusters.length === 0;
    if (site.settings === undefined || (!isFirstInit && !this.mayRisk(undefined))) return;
    if (!isFirstInit && site.volume.admissionState?.cluster === undefined) this.run.mark("second-init");
    site.volume.isToldToFound = true;
    this.run.request(site.address, { type: "init" });
  }

  switchOff(site: Site, forMs: number): void {
    const turn = (isOn: boolean): void => {
      if (site.isOn !== isOn) this.restart(site);
      site.isOn = isOn;
    };
    turn(false);
    this.run.after(forMs, () => turn(true));
  }

  /**
   * Does what a server and its supervisor do after a stop reason: a volume that the cluster does not need is set aside.
   */
  onVerdict(site: Site, { stopReason, hasServed, cluster }: AdmissionStatus): void {
    if (stopReason?.type === "resumes") this.restart(site);
    // A supervisor restarts a node that has stopped for its successor, before the operator gets round to emptying its
    // volume.
    if (stopReason?.type === "clusterReplacedMustExit" && !this.supervised.has(site.volume)) {
      this.supervised.add(site.volume);
      return this.restart(site);
    }
    // A node of a cluster that was given up may stop for any reason. If its member is still wanted, it gets an empty
    // volume.
    const isGivenUp = this.truth.former.has(cluster?.id ?? "") && this.isMember(site);
    const hasStopped =
      stopReason !== undefined && stopReason.type !== "outdated" && stopReason.type !== "clusterReplaced";
    const isUnneeded =
      stopReason?.type === "diskReplaced" ||
      (stopReason?.type === "secondCluster" && !hasServed) ||
      (isGivenUp && hasStopped);
    if (isUnneeded && !(site.isTwin && site.volume.isCopy)) this.empty(site, true);
  }

  // Volumes.

  private wipe(site: Site): void {
    if (site.settings === undefined || (site.isTwin && site.volume.isCopy)) return;
    if (!site.isTwin) {
      const { volume, settings } = site;
      const needsInit = settings.founding === "init" && this.truth.sites.every((each) => !isWaitingFounder(each));
      if (!this.mayLose(site) || (!needsInit && !this.mayRisk(site))) return;
      if (this.truth.first === "" && volume.admissionState !== undefined) this.run.mark("wiped-while-founding");
    }
    this.empty(site, false);
  }

  private damage(site: Site): void {
    // A server whose disk has never met another member does not start with a damaged log.
    if (site.isTwin || !site.volume.admissionState?.lastSeen.length || !this.mayLose(site)) return;
    site.volume.isDamaged = true;
    this.restart(site);
  }

  private snapshot(site: Site): void {
    if (site.volume.isIntact && site.volume.admissionState?.cluster?.id === this.truth.first) {
      this.snapshots.set(site, site.volume.copy());
    }
  }

  private rollBack(site: Site): void {
    const snapshot = this.snapshots.get(site);
    if (snapshot === undefined || !this.isMember(site) || snapshot.admissionState!.name !== site.settings!.name) return;
    // A copy from a time when its member was the only voter needs nobody to accept it.
    if (snapshot.admissionState!.memberships.some(({ configuration }) => configuration.voters.length === 1)) return;
    const isRefuted = this.othersOf(site).every((other) => this.truth.isRefutedBy(snapshot, other));
    if (!this.truth.isSettled || !this.mayLose(site) || !isRefuted) return;
    // A removed member may not have seen the later state, so it has to go.
    this.dismissFormerMembers();
    this.run.mark("rolled-back");
    site.volume = snapshot.copy();
    this.restart(site);
  }

  /**
   * Starts copies of members' volumes on other machines. Several copies reach each other instead of their originals.
   */
  private startCopies(originals: readonly Site[], random: Random): void {
    const { twins, first } = this.truth;
    if (this.detoursToCopies > 0 || twins.some(({ settings, volume }) => settings && !volume.isCopy)) return;
    const copied = originals.filter(
      (site) => site.volume.isIntact && site.volume.admissionState?.cluster?.id === first,
    );
    const offset = random.below(Math.max(1, twins.length));
    const pairs = copied.slice(0, twins.length).map((site, i) => [site, twins[(offset + i) % twins.length]!] as const);
    for (const [site, twin] of pairs) {
      twin.settings = site.settings;
      twin.volume = site.volume.copy();
      this.snapshots.set(twin, site.volume.copy());
      twin.detours.clear();
      if (random.chance(3, 4)) for (const [from, to] of pairs) twin.detours.set(from.address, to.address);
      this.restart(twin);
    }
  }

  /** Wipes as many founders as a second cluster needs, and cuts them off from the others for a while. */
  private wipeFounders(forMs: number): void {
    const { truth } = this;
    const [cluster] = truth.clusters;
    if (this.options.recklessness === "careful" || cluster === undefined || !this.hasEverybodyServed) return;
    const all = truth.sites.filter(({ settings }) => settings?.founders.includes(settings.name) === true);
    const { founders = [], founding } = all[0]?.settings ?? {};
    const wiped = founding === "majority" ? all.slice(0, (founders.length >> 1) + 1) : all;
    const others = [...truth.members.values()].filter((site) => !wiped.includes(site));
    if (!truth.isSettled || this.hasCopyAtAddress || !others.some(({ volume }) => volume.isIntact)) return;
    if (!truth.survives(cluster, wiped)) {
      if (this.options.recklessness !== "losesMajority") return;
      truth.isBeyondRepair = true;
    }
    truth.mayFoundAgain = true;
    for (const site of wiped) {
      this.empty(site, false);
      site.volume.isToldToFound = true;
      for (const other of others) {
        this.detour(site, other.address, "", forMs + 1000);
        this.detour(other, site.address, "", forMs + 1000);
      }
    }
  }

  /** Whether the cluster keeps its majority without a site's volume. */
  private mayLose(site: Site): boolean {
    const { truth } = this;
    // A new disk has seen no state of the other disks, so it could not refuse an outdated one.
    if (this.hasCopyAtAddress) return false;
    return truth.clusters.every((cluster) => truth.survives(cluster, [site]) || truth.isStillborn(cluster));
  }

  /** Whether the founders may be left as empty as they are, with that at `wiped` too. It notes a risk that it takes. */
  private mayRisk(wiped: Site | undefined): boolean {
    const { truth } = this;
    if (truth.clusters.length === 0 || !truth.couldFound(wiped)) return true;
    if (this.options.recklessness === "careful" || !this.hasEverybodyServed) return false;
    return (truth.mayFoundAgain = true);
  }

  /** A member that has never seen a leader in its cluster would yield to a second one (admission-A8). */
  private get hasEverybodyServed(): boolean {
    const { members, first } = this.truth;
    const pages = [...members.values()].map(({ volume }) => volume.admissionState);
    return (
      first !== "" &&
      pages.every(
        (admissionState) =>
          admissionState?.cluster?.id === first && admissionState.hasServed && admissionState.isAdmitted,
      )
    );
  }

  /** Whether an outdated copy that does not know it yet may answer at a member's address. */
  private get hasCopyAtAddress(): boolean {
    return (
      this.detoursToCopies > 0 ||
      this.truth.sites.some(({ volume }) => volume.isCopy && !volume.admissionState!.quarantine)
    );
  }

  /** Whether the cluster might resume if it had fewer voters, because a copy answers in place of one of them. */
  private get needsEveryVoter(): boolean {
    return this.options.resumesUnasked && this.detoursToCopies > 0;
  }

  // Addresses.

  /**
   * Lets a member's address lead to the copy or the foreign node that has its name, for one other member or for all.
   */
  private mislead(site: Site, isForAll: boolean, random: Random, forMs: number): void {
    const { truth } = this;
    const twin = truth.twins.find(({ settings }) => settings !== undefined && settings.name === site.settings?.name);
    const others = this.othersOf(site);
    if (twin === undefined || !this.isMember(site) || others.length === 0) return;
    const one = others[random.below(others.length)]!;
    if (!twin.volume.isCopy) {
      for (const other of isForAll ? others : [one]) this.detour(other, site.address, twin.address, forMs);
      // The foreign nodes may have a wrong address for this cluster's member, too.
      if (random.chance(1, 2)) for (const each of truth.twins) this.detour(each, twin.address, site.address, forMs);
      return;
    }
    const misled = isForAll ? others : others.filter((other) => other === (this.misled ??= one));
    if (!misled.every((other) => truth.isRefutedBy(this.snapshots.get(twin)!, other))) return;
    // If the copy reaches the misled member in turn, those two cannot tell it from a rolled-back disk, and might
    // resume.
    const mayResume = this.options.resumesUnasked && !twin.detours.has(one.address);
    if ((isForAll || mayResume) && !this.mayLose(site)) return;
    site.volume.isDisplaced ||= isForAll;
    for (const other of misled) this.detour(other, site.address, twin.address, forMs);
    if (misled.length > 0) this.run.mark("copy-at-address");
    this.detoursToCopies++;
    this.run.after(forMs, () => this.detoursToCopies--);
  }

  /** Lets one of the addresses that a site uses lead to another member. */
  private mixUp(site: Site, random: Random, forMs: number): void {
    const [meant, reached] = [0, 1].map(() => this.truth.sites[random.below(this.truth.sites.length)]!.address);
    if (!site.isTwin) this.detour(site, meant!, reached!, forMs);
  }

  private detour(from: Site, address: string, to: NodeId, forMs: number): void {
    from.detours.set(address, to);
    this.run.after(forMs, () => from.detours.delete(address));
  }

  // Members and groups.

  addGroup(delayMs: () => number): void {
    for (const site of this.truth.sites) {
      const { settings } = site;
      if (settings === undefined || settings.groups.includes(LAST_GROUP)) continue;
      site.settings = { ...settings, groups: [...settings.groups, LAST_GROUP] };
      this.run.after(delayMs(), () => this.restart(site));
    }
  }

  private add(): void {
    const { sites, members, first, isSettled } = this.truth;
    const free = sites.filter((site) => !this.isMember(site));
    const site = free.find(({ settings }) => settings === undefined) ?? free[0];
    const settings = [...members.values()][0]!.settings!;
    const foundsAlone = settings.founding === "all" && settings.founders.length === 1;
    if (first === "" || !isSettled || site === undefined || foundsAlone) return;
    if (members.size >= MAX_MEMBERS || this.hasCopyAtAddress) return;
    const name = `n${++this.names}`;
    members.set(name, site);
    const contacts = Array.from(members, ([each, { address }]) => ({ name: each, address }));
    site.settings = { ...settings, name, contacts, founders: [] };
    this.empty(site, true);
  }

  private remove(site: Site): void {
    const { truth } = this;
    if (truth.first === "" || !truth.isSettled || !this.isMember(site) || truth.members.size <= 2) return;
    if (this.needsEveryVoter) return;
    const { name } = site.settings!;
    truth.members.delete(name);
    if (!truth.clusters.every((cluster) => truth.survives(cluster, []))) truth.members.set(name, site);
  }

  /** Makes a voter a learner, or the reverse. */
  private changeRole(site: Site): void {
    const { truth } = this;
    if (truth.committed.size === 0 || !truth.isSettled || !this.isMember(site) || this.needsEveryVoter) return;
    const { name } = site.settings!;
    const toggle = (): unknown => truth.learners.delete(name) || truth.learners.add(name);
    toggle();
    if (!truth.clusters.every((cluster) => truth.survives(cluster, []))) toggle();
  }

  /** Asks each group's leader for the next change that the group lacks. */
  private doChores(): void {
    this.run.after(CHORES_MS, () => this.doChores());
    this.disasters.ask();
    if (this.truth.isSettled) return;
    for (const { address } of this.truth.sites) {
      const host = this.run.process(address)?.host;
      if (host?.status?.cluster?.id !== this.truth.first) continue;
      for (const [group, { role, configuration }] of host.logs) {
        const changes = role === "leader" ? this.changesOf(configuration).slice(0, 1) : [];
        const request = { type: "reconfigure", changes, basedOn: undefined } as const;
        if (changes.length > 0) this.run.request(address, { type: "log", group, request });
      }
    }
  }

  private changesOf(configuration: Configuration): readonly MembershipChange[] {
    const wanted = this.truth.members;
    const added = [...wanted].filter(([name]) => listedId(configuration, name) === undefined);
    const removed = members(configuration).filter((id) => !wanted.has(nameOf(id)));
    const { voters, learners, promotable } = configuration;
    const isLearner = (id: NodeId): boolean => this.truth.learners.has(nameOf(id));
    const promoted = learners.filter((id) => !isLearner(id) && !promotable.includes(id));
    return [
      ...added.map(([node, { address }]) => ({ type: "add", node, as: "voter", address }) as const),
      ...removed.map((node) => ({ type: "remove", node }) as const),
      ...voters.filter(isLearner).map((node) => ({ type: "demote", node }) as const),
      ...promoted.map((node) => ({ type: "promote", node }) as const),
    ];
  }

  private isMember(site: Site): boolean {
    return this.truth.members.get(site.settings?.name ?? "") === site;
  }

  private othersOf(site: Site): readonly Site[] {
    return [...this.truth.members.values()].filter((other) => other !== site);
  }
}

function isWaitingFounder({ volume }: Site): boolean {
  return volume.isToldToFound && volume.admissionState?.cluster === undefined;
}
