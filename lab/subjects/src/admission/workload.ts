/**
 * Drives a simulated cluster with writes and an operator's actions, and checks the invariants of
 * `protocols/consensus/src/admission/PROTOCOL.md` against the {@link Truth}.
 */

import { type Configuration, type LogResponse, members } from "@quorate/consensus";
import { listedId, nameOf, type AdmissionStatus } from "@quorate/consensus/admission";
import {
  type BoundedMap,
  type Broken,
  fingerprint,
  type Invariant,
  type NodeId,
  plainText,
  type Random,
  utf8,
} from "@quorate/kernel";
import { type Mark, RunError, type RunView, type Settled, type Workload } from "@quorate/lab";

import type { Host } from "./host.ts";
import type { Machine } from "./machine.ts";
import { type ActionName, ACTIONS, Operator, type OperatorOptions } from "./operator.ts";
import { Recovery } from "./recovery.ts";
import type { Site, Volume } from "./site.ts";
import type { Truth } from "./truth.ts";
import type { MachineOutput, MachineRequest, MachineVocabulary } from "./vocabulary.ts";

export const INVARIANTS: readonly Invariant<unknown>[] = [
  { name: "admission-I1", sentence: "no second cluster serves, unless enough founders were empty to found one" },
  { name: "admission-I2", sentence: "no committed entry is lost while a majority keeps its disks" },
  { name: "admission-I3", sentence: "a disk acts only under an id that is committed, and that no other disk has had" },
  { name: "admission-I4", sentence: "every group begins with one configuration" },
  {
    name: "admission-I5",
    sentence: "no member accepts a foreign node, a copy that runs elsewhere, or one that it can refute",
  },
  { name: "admission-I6", sentence: "no foreign node, copy or younger cluster makes an intact member stop" },
  { name: "admission-I7", sentence: "data is set aside only after every group has committed its replacement" },
  { name: "admission-I8", sentence: "what a disk stores does not grow with the number of rejoins" },
  {
    name: "admission-I9",
    sentence: "a disk with an initial state belongs only to a cluster that began with that state",
  },
  { name: "admission-I10", sentence: "a cluster resumes once, when all voters are present and most were rolled back" },
  { name: "admission-I11", sentence: "a disk that has met its cluster's successor never takes part in a group again" },
  { name: "admission-detected-fork", sentence: "if a fork can be detected, the writes since the restore are kept" },
];

export const MARKS: readonly Mark[] = [
  { name: "wiped-while-founding", text: "a founder loses its disk before the cluster has a leader" },
  { name: "founded-by-majority", text: "a cluster is founded without one of its founders" },
  { name: "second-init", text: "an empty founder is told to found a cluster that exists" },
  { name: "rejoined", text: "a member starts a group on a disk that replaces a lost one" },
  { name: "no-founder-left", text: "all founders have been removed" },
  { name: "late-group", text: "a new group begins with other disks than those of the founders" },
  { name: "rolled-back", text: "a member starts on an older copy of its disk" },
  { name: "copy-at-address", text: "a member's address leads to a copy of its disk" },
  { name: "damage-replaced", text: "a member whose log is damaged sets its data aside" },
  { name: "second-cluster", text: "a second cluster has a leader" },
  { name: "minority-off", text: "the cluster serves again while as many members as possible are switched off" },
  { name: "learner-off", text: "a new group is added while the learners are switched off" },
  { name: "restored", text: "a backup is restored on the members" },
  { name: "rejoined-successor", text: "a wiped founder rejoins a cluster that was restored, recovered or resumed" },
  { name: "clusterReplacedMustExit", text: "a node finds that a recovered cluster has replaced its own" },
  { name: "clusterReplaced", text: "a node of a replaced cluster stays up without serving" },
  { name: "resumes", text: "a cluster resumes after all volumes were rolled back" },
  { name: "otherState", text: "a restored disk meets a node with another initial state" },
  { name: "outdated", text: "a disk finds that it is outdated" },
  { name: "diskReplaced", text: "a disk finds that every group has replaced it" },
  { name: "removed", text: "a node finds that it has been removed" },
  { name: "secondCluster", text: "a node finds that it belongs to a second cluster" },
  { name: "otherName", text: "a member's address leads to a node with another name" },
  { name: "otherToken", text: "a member's address leads to a node with another cluster token" },
  { name: "otherCluster", text: "a member's address leads to a member of another cluster" },
  { name: "otherAddresses", text: "an empty disk meets a cluster that has the same names at other addresses" },
  { name: "outdatedDisk", text: "a member's address leads to an outdated disk" },
];

/** Clients write at most this often, because the steps are better spent on more runs. */
const WRITE_MS = 60;
/** The mean interval between actions until the cluster has a leader. Founding takes only a few round trips. */
const FOUNDING_ACTION_MS = 30;
/** The longest time for which an operator's temporary action, such as switching a node off, stays in effect. */
const EFFECT_MS = 3000;
/**
 * A persistent state may mention this many disks of one member in a list: one for each of two groups, and one that
 * waits.
 */
const MAX_DISKS = 3;

export interface WorkloadOptions extends OperatorOptions {
  /** The actions to choose from. Those that are listed several times are chosen more often. */
  readonly actions: readonly ActionName[];
  readonly actionMs: number;
  /** The site and the volume of each run. */
  readonly runs: BoundedMap<string, { readonly site: Site; readonly volume: Volume }>;
}

export class AdmissionWorkload implements Workload<MachineVocabulary, Machine> {
  private readonly run: RunView<MachineVocabulary, Machine>;
  private readonly truth: Truth;
  private readonly options: WorkloadOptions;
  private readonly operator: Operator;
  private readonly sites: ReadonlyMap<NodeId, Site>;
  /** The volume that has acted under each disk id. A key consists of the ids of the cluster and the disk. */
  private readonly holders: Map<string, Volume> = new Map();
  private readonly begun: WeakMap<Host, Map<number, Configuration>> = new WeakMap();
  /** The volumes with data whose nodes have met their cluster's successor. */
  private readonly ofReplacedCluster: WeakSet<Volume> = new WeakSet();
  private nextActionAt = 0;
  private nextWriteAt = 0;
  /** It exists once the faults have ended. */
  private recovery: Recovery | undefined;

  constructor(run: RunView<MachineVocabulary, Machine>, truth: Truth, options: WorkloadOptions) {
    this.run = run;
    this.truth = truth;
    this.options = options;
    this.operator = new Operator(run, truth, options);
    this.sites = new Map([...truth.sites, ...truth.twins].map((site) => [site.address, site]));
  }

  /** @param words - An action, and optionally the milliseconds for which its effect lasts. */
  ask(op: number, random: Random, node: NodeId, words?: readonly string[]): MachineRequest | undefined {
    const { now } = this.run;
    if (words !== undefined && words[0] !== "write") {
      const action = ACTIONS.find((each) => each === words[0]);
      if (action === undefined)
        throw new RunError(`an operation is write, or one of ${ACTIONS.join(", ")}, with - for a space`);
      this.operator.perform(action, this.sites.get(node)!, random, Number(words[1] ?? EFFECT_MS));
      return undefined;
    }
    if (words === undefined && this.recovery === undefined) {
      if (now >= this.nextActionAt) this.doSomething(random, node);
      if (now < this.nextWriteAt) return undefined;
    }
    this.nextWriteAt = now + WRITE_MS;
    const groups = this.ledBy(node);
    if (groups.length === 0) return undefined;
    const group = groups[random.below(groups.length)]!;
    return { type: "log", group, request: { type: "propose", data: utf8(`op${op}`) } };
  }

  private doSomething(random: Random, node: NodeId): void {
    const { actions, actionMs } = this.options;
    const { truth, operator, run } = this;
    const isFirst = this.nextActionAt === 0;
    const isFounding = truth.first === "" && run.now < (truth.clusters.length > 0 ? 5000 : 100);
    this.nextActionAt = run.now + random.below(2 * (isFounding ? FOUNDING_ACTION_MS : actionMs));
    const among = random.chance(3, 4) ? [...truth.members.values()] : [...this.sites.values()];
    const site = random.chance(1, 4) ? this.sites.get(node)! : among[random.below(among.length)]!;
    if (isFirst && random.chance(1, 3)) return operator.switchOff(site, random.below(EFFECT_MS));
    const isInitDue = truth.first === "" && random.chance(1, 3);
    if (isInitDue) for (const twin of truth.twins.slice(0, 1)) operator.init(twin);
    const action = isInitDue ? "init" : actions[random.below(actions.length)]!;
    // A member that is away for long misses several changes of members.
    const longestMs = action === "switch off" && !isFounding && random.chance(1, 4) ? 5 * EFFECT_MS : EFFECT_MS;
    operator.perform(action, site, random, random.below(random.chance(1, 2) ? 300 : longestMs));
  }

  answered(_op: number, response: LogResponse): Settled {
    return response.type === "committed" ? { type: "served" } : { type: "refused", elsewhere: undefined };
  }

  leaders(): readonly NodeId[] {
    return this.truth.sites.map(({ address }) => address).filter((node) => this.ledBy(node).length > 0);
  }

  private ledBy(node: NodeId): readonly number[] {
    const host = this.run.process(node)?.host;
    return [...(host?.running.keys() ?? [])].filter((group) => host!.logs.get(group)!.role === "leader");
  }

  missing(): string | undefined {
    this.recovery ??= new Recovery(
      this.run,
      this.truth,
      this.operator,
      (group) => this.truth.entries.get(group)?.length ?? 0,
    );
    return (this.operator.disasters.lateBoot ?? this.recovery).missing();
  }

  stepped(node: NodeId, { host }: Machine): Broken | undefined {
    const { truth } = this;
    if (host?.status === undefined || this.sites.get(node)!.isTwin) return undefined;
    const clusterId = host.status.cluster?.id ?? "";
    if (truth.former.has(clusterId) || this.operator.disasters.lateBoot !== undefined) return undefined;
    for (const group of host.running.keys()) {
      const log = host.logs.get(group)!;
      if (log.role === "leader") truth.first ||= clusterId;
      if (clusterId === truth.first) truth.observe(group, log);
      else if (log.role === "leader" && truth.mayFoundAgain) this.run.mark("second-cluster");
      else if (log.role === "leader") return { invariant: "admission-I1", text: `${node} leads a second cluster` };
    }
    return undefined;
  }

  persisted(node: NodeId, { stored }: MachineVocabulary["Record"]): void {
    if (stored.type !== "admissionState") return;
    const { memberships, lastSeen, cluster, disk } = stored.admissionState;
    const taken = new Set([disk, ...(cluster?.disks ?? [])].map(({ directory }) => directory));
    for (const { volume } of cluster === undefined ? [] : this.truth.sites) {
      const { state } = volume.restored?.origin ?? cluster!.origin;
      if (state === cluster!.origin.state || !taken.has(volume.admissionState?.disk.directory ?? "")) continue;
      this.fail(
        "admission-I9",
        `${volume.admissionState!.name} has ${state}, but is in a cluster of ${cluster!.origin.state}`,
      );
    }
    for (const ids of [
      lastSeen.map(({ diskId }) => diskId),
      ...memberships.map(({ configuration }) => configuration.removed),
    ]) {
      const name = ids.map(nameOf).find((each, _, names) => names.filter((one) => one === each).length > MAX_DISKS);
      if (name !== undefined) this.fail("admission-I8", `${node} remembers more and more disks of ${name}`);
    }
  }

  output(node: NodeId, output: MachineOutput): void {
    const site = this.sites.get(node)!;
    const machine = this.run.process(node)!;
    const host = machine.host!;
    const { lateBoot } = this.operator.disasters;
    if (!site.isTwin) lateBoot?.onOutput(host, output);
    if (output.type === "status" && host.volume === site.volume) {
      if (!site.isTwin && lateBoot === undefined) this.checkVerdict(site, output.status);
      this.checkRetirement(site.volume, output.status);
      this.operator.onVerdict(site, output.status);
    }
    const clusterId = host.status!.cluster?.id ?? "";
    // A cluster that was given up may do anything, as long as it does no harm to its successor.
    if (site.isTwin || this.truth.former.has(clusterId) || lateBoot !== undefined) return;
    if (output.type === "status") this.checkPeers(host, output.status);
    else if (output.type === "started") this.checkStart(host, output.group, output.initial);
    else if (clusterId === (this.truth.first ||= clusterId)) this.checkCommit(host, output);
  }

  private checkVerdict(site: Site, { stopReason, cluster, diskId }: AdmissionStatus): void {
    if (stopReason === undefined) return;
    const { truth, run } = this;
    const { volume } = site;
    const { name } = site.settings!;
    const clusterId = cluster?.id ?? "";
    run.mark(stopReason.type);
    if (stopReason.type === "resumes") return this.checkResumption(name);
    if (truth.former.has(clusterId)) return;
    const yields = stopReason.type === "secondCluster" || stopReason.type === "maybeSecondCluster";
    const isOfSecondCluster =
      !truth.isBetweenClusters && clusterId !== truth.first && volume.admissionState!.isAdmitted;
    if (truth.members.get(name) !== site || (isOfSecondCluster && yields)) return;
    // A group may commit a disk that was wiped a moment ago, and whose id happens to be higher than its successor's.
    const listed = [...truth.committed.values()].map(({ configuration }) => listedId(configuration, name) ?? "");
    volume.isDisplaced ||= listed.some((id) => id > diskId && id.slice(0, -6) === diskId.slice(0, -6));
    if (volume.isIntact || yields) {
      return this.fail("admission-I6", `the intact disk of ${name} gets the stop reason ${plainText(stopReason)}`);
    }
    if (stopReason.type !== "diskReplaced") return;
    if (volume.isDamaged) run.mark("damage-replaced");
    const running = [...truth.committed].filter(([group]) =>
      volume.admissionState!.memberships.some((each) => each.group === group),
    );
    const [group] = running.find(([, { configuration }]) => listedId(configuration, name) === diskId) ?? [];
    if (group !== undefined) this.fail("admission-I7", `${diskId} is set aside, but group ${group} still lists it`);
  }

  private checkRetirement(volume: Volume, { stopReason, groups, diskId }: AdmissionStatus): void {
    const hasMet = stopReason?.type === "clusterReplaced" || stopReason?.type === "clusterReplacedMustExit";
    if (hasMet && volume.admissionState!.isAdmitted) this.ofReplacedCluster.add(volume);
    if (this.ofReplacedCluster.has(volume) && groups.length > 0) {
      this.fail("admission-I11", `${diskId} runs a group, although it has met its cluster's successor`);
    }
  }

  private checkResumption(resumeSource: NodeId): void {
    const { rolledBack, hasAsked } = this.operator.disasters;
    const [absent] = [...rolledBack].find(([volume, starts]) => volume.admissionState!.disk.runCount === starts) ?? [];
    if (rolledBack.size === 0)
      this.fail("admission-I10", `${resumeSource} resumes a cluster that has a majority, or has resumed`);
    else if (absent !== undefined)
      this.fail("admission-I10", `${resumeSource} resumes without ${absent.admissionState!.name}`);
    else if (!hasAsked && !this.options.resumesUnasked) this.fail("admission-I10", `${resumeSource} resumes unasked`);
    rolledBack.clear();
  }

  private checkPeers({ settings: { name } }: Host, { peers, cluster: own }: AdmissionStatus): void {
    for (const peer of peers) {
      if (peer.mismatch !== undefined) this.run.mark(peer.mismatch);
      const other = this.options.runs.get(peer.run);
      if (other === undefined) continue;
      const { site, volume } = other;
      const { cluster, diskId = "", isAdmitted } = volume.admissionState ?? {};
      // A disk that has not been admitted may just have gone over to another cluster.
      if (site.isTwin || volume.isCopy || (isAdmitted && cluster?.id !== own?.id)) {
        const what = volume.isCopy ? "a copy" : "a foreign node";
        this.fail("admission-I5", `${name} accepts ${what} on ${site.address} as ${diskId || peer.name}`);
      }
    }
  }

  private checkStart(host: Host, group: number, initial: Configuration | undefined): void {
    const { truth, run } = this;
    const { volume, status } = host;
    const { diskId, isFirstDisk } = status!;
    const { id: clusterId, founders, disks, resumedMs } = status!.cluster!;
    if (volume.isCopy) return;
    const key = `${clusterId} ${diskId}`;
    if ((this.holders.get(key) ?? volume) !== volume) this.fail("admission-I3", `a second disk acts as ${diskId}`);
    this.holders.set(key, volume);
    if (initial !== undefined) this.begun.set(host, new Map(this.begun.get(host)).set(group, initial));
    const isHeir = resumedMs !== undefined && initial?.voters.join() === diskId;
    const isFounder = isHeir || disks.some(({ directory }) => directory === volume.admissionState!.disk.directory);
    const isCommitted = [...truth.committed.values()].some(({ configuration }) => {
      return [...members(configuration), ...configuration.removed].some(
        (id) => nameOf(id) === nameOf(diskId) && id >= diskId,
      );
    });
    if (clusterId === truth.first && !isFounder && (diskId === nameOf(diskId) || !isCommitted)) {
      this.fail("admission-I3", `${diskId} starts group ${group}, but no group has admitted this disk`);
    }
    if (isFirstDisk === false) run.mark("rejoined");
    if (truth.former.size > 0 && !isFounder && !volume.isJoiner && !volume.restored) run.mark("rejoined-successor");
    if (disks.length < founders.length) run.mark("founded-by-majority");
    if (initial?.voters.some((id) => id !== nameOf(id)) === true) run.mark("late-group");
    if (founders.every((name) => !truth.members.has(name))) run.mark("no-founder-left");
  }

  private checkCommit(host: Host, { group, index, entries }: Extract<MachineOutput, { type: "committed" }>): void {
    const { diskId } = host.status!;
    const initial = this.begun.get(host)?.get(group);
    if (initial !== undefined && !this.truth.beginnings.has(group)) this.truth.beginnings.set(group, initial);
    if (initial !== undefined && fingerprint(initial) !== fingerprint(this.truth.beginnings.get(group))) {
      this.fail("admission-I4", `${diskId} begins group ${group} with other members: ${initial.voters.join(" ")}`);
    }
    this.begun.get(host)?.delete(group);
    const known = this.truth.entries.get(group) ?? [];
    this.truth.entries.set(group, known);
    for (const [i, entry] of entries.entries()) {
      const { kind, data } = (known[index + i - 1] ??= entry);
      if (kind === entry.kind && (data === entry.data || fingerprint(data) === fingerprint(entry.data))) continue;
      this.fail("admission-I2", `${diskId} commits another entry at index ${index + i} of group ${group}`);
    }
  }

  private fail(invariant: string, text: string): void {
    this.run.settle({ type: "broken", broken: { invariant, text } });
  }
}
