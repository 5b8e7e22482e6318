/**
 * Decides who may found a cluster, who may vote in it, and who may rejoin it. PROTOCOL.md in this folder has the terms
 * and the rules.
 *
 * Consensus assumes that its members never forget a vote, and that there is only one of each. But operators wipe, copy
 * and roll back disks, and addresses sometimes lead to foreign nodes. Every node runs this process beside its groups,
 * and lets it say which of them may start, and with whom they may exchange messages.
 *
 * The process has no requests and responses between nodes. Each node sends its peers a {@link Report} of all that it
 * knows. After any input it goes through the rules in {@link Admission.onIdle}, stores what it has concluded, and
 * outputs its {@link AdmissionStatus}. Reports and outputs wait for the disk (rule K4 of protocols/kernel/PROTOCOL.md),
 * so nobody acts on what a crash could undo.
 */

import { demand, type NodeId, type Process, type RequestId } from "@quorate/kernel";

import { type Configuration, ORDINALS } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { members } from "../membership/quorum.ts";
import { givenName, includesMember, nameOf, nextId, TAG_VALUES } from "./disk-ids.ts";
import { restarted } from "./disk-progress.ts";
import { emptyState } from "./empty-disk.ts";
import { identityOf, hasDisk, isSecond, mergedView, originMismatch, outranks } from "./founding.ts";
import { type Ctx, LINGER_MS, type Peer, randomId } from "./peer.ts";
import { type ReportBody, Peers } from "./peers.ts";
import { type DiskReport, endOf, resumed, type ResumePlan, resumePlanOf } from "./resumption.ts";
import {
  addressIn,
  configurationsOf,
  firstMembership,
  foundingConfiguration,
  hasHadDisk,
  hasLeft,
  idsIn,
  listsMember,
  mergedMemberships,
  presentMembers,
  replacementIn,
} from "./memberships.ts";
import { isSame } from "./same.ts";
import { isOutdated, withPosition, withStart } from "./last-seen.ts";
import { groupsToRun, isFirstDisk, waitOf } from "./status.ts";
import { predecessorsOf } from "./successors.ts";
import { ELECTION_SAVE_MS, GRACE_MS, LEADERLESS_TICKS, RETRY_MS, SAVE_TICKS, ALONE_MS, TICK_MS } from "./timing.ts";
import { foundersMismatch, isUnrelated, mayJoin } from "./unrelated.ts";
import type {
  AdmissionConfig,
  AdmissionMessage,
  AdmissionRequest,
  AdmissionVocabulary,
  ClusterIdentity,
  Contact,
  GroupSummary,
  Knowledge,
  Mismatch,
  PersistentState,
  Report,
  LastSeen,
  AdmissionStatus,
  StopReason,
} from "./vocabulary.ts";

export class Admission implements Process<AdmissionVocabulary> {
  protected readonly config: AdmissionConfig;
  /** What this disk knows. {@link onStart} creates it on an empty disk. */
  protected state!: PersistentState;
  protected readonly peers: Peers = new Peers();
  /** The node's groups, or undefined until the host has described them. */
  private hosted: readonly GroupSummary[] | undefined;
  /** The members according to the host. */
  private contacts: readonly Contact[];
  private isToldToFound = false;
  private grace: "unused" | "running" | "over" = "unused";
  /** The plan by which the cluster could resume, while there is one (admission-A11). */
  private plan: ResumePlan | undefined;
  /** The id of the last plan that the settings, an operator or another voter have approved. */
  private approvedId = "";
  /** A stop reason that is not stored, because it may no longer hold at the node's next start. */
  private volatileStop: StopReason | undefined;
  /** When this node last counted itself as a member. */
  private memberAt = -Infinity;
  /** The time of day, in milliseconds, at which the process's own clock was 0. */
  private epochMs = 0;
  private ticks = 0;
  /** The last tick at which one of the node's groups had a leader. */
  private leaderSeenTick = 0;
  private isDirty = false;
  private isSaveDue = false;
  /** What the process has last stored and output. */
  private readonly last: { state?: PersistentState; status?: AdmissionStatus } = {};

  constructor(config: AdmissionConfig) {
    this.config = Object.freeze(config);
    this.contacts = [...config.contacts];
  }

  recover(state: PersistentState): void {
    this.state = state;
  }

  onStart(ctx: Ctx): void {
    const { run, position, isDamaged, wallMs } = this.config;
    const stored = this.state as PersistentState | undefined;
    this.state = stored ?? emptyState(ctx.self, randomId(ctx), this.config);
    // A damaged log has no position. Its start is left out, so that the disk is as good as before if it is repaired.
    if (stored !== undefined && !isDamaged) this.change(restarted(stored, run, position, wallMs));
    this.epochMs = this.config.wallMs - ctx.now;
    ctx.setTimer("tick", TICK_MS);
    ctx.setTimer("retry", RETRY_MS);
  }

  onRequest(ctx: Ctx, id: RequestId, request: AdmissionRequest): void {
    ctx.replyEagerly(id, undefined);
    switch (request.type) {
      case "position": {
        const message = { type: "position", run: this.config.run, position: request.position } as const;
        // The position is durable already, and has nothing to do with the persistent state.
        for (const { name, isOpen } of this.peers.all) if (isOpen) ctx.sendEagerly(name, message);
        return;
      }
      case "host":
        this.hosted = request.groups;
        this.contacts = request.contacts;
        // This cannot wait for `onIdle`, because the leader may be gone by then, or the node may stop.
        if (this.hasLeader) this.change({ hasServed: true, leaderRunMs: this.state.disk.startedMs });
        if (this.hasLeader) ctx.setTimer("save", ELECTION_SAVE_MS);
        break;
      case "init":
        this.isToldToFound = true;
        break;
      case "resume":
        this.approvedId = this.plan?.id ?? "";
        break;
      case "connected":
        this.peers.get(request.peer)?.repeat();
        break;
      case "save":
        this.isSaveDue = true;
        if (this.last.state !== undefined) this.store(ctx);
    }
    this.isDirty = true;
  }

  onTimer(ctx: Ctx, timer: AdmissionVocabulary["Timer"]): void {
    this.isDirty = true;
    if (timer === "grace") this.grace = "over";
    else if (timer === "save") this.isSaveDue = true;
    else if (timer === "retry") {
      for (const peer of this.peers.all) if (!peer.isOpen) peer.repeat();
      if (this.ticks === 0) ctx.setTimer("retry", RETRY_MS);
    } else {
      for (const peer of this.peers.all) peer.tick(ctx.now);
      this.isSaveDue ||= ++this.ticks % SAVE_TICKS === 0;
      ctx.setTimer("tick", TICK_MS);
    }
  }

  onMessage(ctx: Ctx, from: NodeId, message: AdmissionMessage): void {
    // Until its first record is on its way to the disk, the node has nothing that it could answer with.
    if (this.last.state === undefined) return;
    if (message.type === "position") return this.onPosition(from, message.run, message.position);
    this.isDirty = true;
    if (message.type === "report") return this.onReport(ctx, from, message);
    // A foreign node has a name of its own, so only the challenge says at whose address it is.
    const peer = this.peers.all.find((each) => each.isChallenge(message.echo));
    if (peer === undefined) return;
    peer.hearForeignNode(ctx, message.name);
    if (this.isSuccessor(peer.name, message.replaces, ctx.now)) this.markClusterReplaced(peer.name, false);
  }

  private onReport(ctx: Ctx, from: NodeId, report: Report): void {
    demand(
      report.view.every(({ round }) => round < ORDINALS),
      "admission-A1: a founder's round leaves room for a later one",
    );
    const isAnswer = report.answers !== "";
    const isMisdirected = report.to !== ctx.self || report.clusterToken !== this.config.clusterToken;
    if (isMisdirected && !isAnswer) {
      const answer = { name: ctx.self, echo: report.challenge, answers: report.run };
      ctx.sendEagerly(from, { type: "wrongNode", ...answer, replaces: predecessorsOf(this.state) });
    }
    if (report.clusterToken !== this.config.clusterToken || givenName(report.to) !== givenName(ctx.self)) return;
    const peer = this.peers.get(from) ?? this.peers.addNonMember(ctx, from);
    if (peer === undefined || report.name !== from) return;
    peer.contactedAt = ctx.now;
    const address = report.contacts.find(({ name }) => name === from)?.address;
    // The sender wants `n1+2`, and this is `n1`, or the reverse. One of the two has missed a removal, so get in touch.
    if (isMisdirected) return void (peer.address ??= address);
    const isVerified = peer.hear(ctx, report);
    // A copy that runs elsewhere must not draw the challenges to itself while the member answers them.
    if (isVerified || peer.report === undefined) peer.address = address ?? peer.address;
    if (isAnswer) return;
    peer.echo = report.challenge;
    if (isVerified) return;
    // The sender may be a new run of the member, so challenge whoever is at its address. It may also be a copy that
    // runs elsewhere, so answer it directly too. The answer tells it whether it is outdated, but has no challenge.
    peer.repeat();
    this.peers.answer(ctx, peer, this.reportBody, report.run);
  }

  private onPosition(from: NodeId, run: string, position: number): void {
    const report = this.peers.get(from)?.report;
    if (report?.run === run) this.change({ lastSeen: withPosition(this.state.lastSeen, report, position) });
  }

  /** Goes through the rules, stores what has changed, and tells the peers and the host. */
  onIdle(ctx: Ctx): void {
    if (!this.isDirty || this.hosted === undefined) return;
    this.isDirty = false;
    if (this.state.cluster === undefined) this.join();
    if (this.state.cluster === undefined) this.found(ctx);
    if (this.state.cluster !== undefined) this.yieldToOlder(this.state.cluster);
    if (this.state.cluster !== undefined) this.yieldToSuccessor(ctx);
    const { cluster } = this.state;
    if (cluster !== undefined) {
      this.noticeLostData();
      this.learnMemberships();
      this.updateDiskId(ctx, cluster);
      this.beginGroups();
      this.resume(ctx);
    }
    this.updatePeers(ctx);
    this.store(ctx);
    this.peers.report(ctx, this.reportBody);
    const status = this.status(ctx);
    if (!isSame(status, this.last.status)) ctx.output(status);
    this.last.status = status;
  }

  // An empty disk.

  /** Joins a cluster that lists this node, if there is one (admission-A2). */
  private join(): void {
    const { name, view } = this.state;
    const replaced = new Set(this.reports.flatMap(predecessorsOf));
    const hasRemoved = (offer: Report): boolean => hasLeft(configurationsOf(offer, this.groups), name);
    const offers = this.reports.filter((report) => {
      const { cluster, isQuarantined, contacts } = report;
      if (cluster === undefined || isQuarantined || replaced.has(cluster.id) || this.mismatchWith(report)) return false;
      // A cluster that has never served may come from a view that the other founders have since extended.
      if (!report.hasServed && !hasDisk(view, report.name, report.disk.directory)) return false;
      return hasRemoved(report) || idsIn(this.membersFor(report, contacts), name).length > 0;
    });
    const [best] = offers.toSorted((a, b) => (outranks(a.cluster!, b.cluster!) ? -1 : 1));
    if (offers.some((offer) => offer.cluster!.id === best!.cluster!.id && hasRemoved(offer))) {
      this.volatileStop = { type: "removed" };
    } else if (best !== undefined) this.adopt(best);
  }

  /** Makes this disk one of the cluster that a report describes. */
  private adopt({ cluster, memberships, hasServed }: Report): void {
    const { name, disk } = this.state;
    // Without a group, nothing could admit an added member's disk. Only the others' last seen positions guard it then.
    const isAdded = memberships.length === 0 && this.groups.length === 0 && !cluster!.founders.includes(name);
    const diskId = isAdded || hasDisk(cluster!.disks, name, disk.directory) ? name : "";
    this.change({ cluster, memberships, hasServed, diskId, isAdmitted: diskId !== "", view: [], lastSeen: [] });
  }

  /** Merges the founders' views, and founds the cluster once they agree (admission-A1). */
  private found(ctx: Ctx): void {
    const { founders, founding, origin, storedGroups, wallMs } = this.config;
    const { name, disk } = this.state;
    if (!founders.includes(name)) return;
    const others = this.reports.filter((report) => report.cluster === undefined && !this.mismatchWith(report));
    let view = mergedView(this.state.view, ...others.map((report) => report.view));
    if (!hasDisk(view, name, disk.directory)) {
      const round = (view.find((founder) => founder.name === name)?.round ?? 0) + 1;
      view = mergedView(view, [{ name, round, directory: disk.directory, sinceMs: wallMs }]);
    }
    // A founder that an earlier start has met may be missing from the settings now.
    view = view.filter((founder) => founders.includes(founder.name));
    this.change({ view });
    if (founding === "init" && !this.isToldToFound) return;
    if (this.reports.some((report) => this.forbidsFounding(report))) return;
    if (!this.haveFoundersAgreed(others) || !this.areEnoughFounders(ctx, view.length)) return;
    const cluster = identityOf(founders, view, origin);
    const groups = [...this.groups, ...storedGroups].map((id) => firstMembership(id, foundingConfiguration(cluster)));
    this.change({ cluster, memberships: mergedMemberships([], groups), diskId: name, isAdmitted: true, view: [] });
  }

  /**
   * Whether a report shows that founding would be wrong: its sender has a cluster that this disk could join, or
   * restored data.
   */
  private forbidsFounding(report: Report): boolean {
    const mismatch = this.mismatchWith(report);
    return mismatch === undefined ? report.hasServed : mismatch === "otherState" && this.config.origin.state === "";
  }

  /** Whether each other disk in this one's view has reported the same view. */
  protected haveFoundersAgreed(reports: readonly Report[]): boolean {
    const { view } = this.state;
    const agreeing = reports.filter((each) => hasDisk(view, each.name, each.disk.directory) && isSame(each.view, view));
    return agreeing.length === view.length - 1;
  }

  protected areEnoughFounders(ctx: Ctx, present: number): boolean {
    const { founders, founding } = this.config;
    if (founding !== "majority") return present === founders.length;
    const isSole = founders.length === 1;
    if (present === founders.length && !isSole) return true;
    if (2 * present <= founders.length) return false;
    if (this.grace === "unused") {
      this.grace = "running";
      ctx.setTimer("grace", isSole ? ALONE_MS : GRACE_MS);
    }
    // A node that has made contact but is not verified yet may belong to a cluster that lists this one.
    const isAnswerDue = this.peers.all.some((peer) => peer.hasRecentContact(ctx.now) && peer.report === undefined);
    return this.grace === "over" && !(isSole && isAnswerDue);
  }

  // A disk that belongs to a cluster.

  /** Stops if this cluster turns out to be a second one (admission-A8). */
  protected yieldToOlder(own: ClusterIdentity): void {
    const { hasServed } = this.state;
    const other = this.reports.find((report) => {
      const { cluster, isQuarantined } = report;
      if (cluster === undefined || cluster.id === own.id || !report.hasServed || isQuarantined) return false;
      // Two clusters may use the same host names, so equal addresses prove nothing. The other cluster must really reach
      // this node when it writes to its own member, instead of merely answering.
      if (report.answers !== "" || !listsMember(report, this.state.name, this.config.address)) return false;
      // Only a disk that holds the other cluster's data can speak for it.
      if (!idsIn(configurationsOf(report), report.name).includes(report.diskId)) return false;
      const removed = this.configurations.flatMap((each) => each.removed);
      const yields = !includesMember(removed, report.name) && isSecond(own, cluster, hasServed);
      if (this.state.isAdmitted) return yields && !isUnrelated(this.config, this.state.name, own.founders, report);
      return mayJoin(this.config, this.state.name, cluster, report) && (yields || outranks(cluster, own));
    });
    if (other === undefined || this.state.quarantine !== undefined) return;
    // A disk that no group has admitted holds nothing. It has merely heard from the wrong cluster first.
    if (!this.state.isAdmitted) {
      for (const peer of this.peers.all) peer.close();
      return this.adopt(other);
    }
    const evidence = { peer: other.name, clusterId: other.cluster!.id };
    // If this cluster has had another disk of that member, the operator may have given up the older cluster on purpose.
    // Then only the operator knows which cluster counts, so the node stops, but can start again once that disk is gone.
    const disks = this.configurations.flatMap(members).filter((id) => hasHadDisk(own, id));
    if (hasServed && includesMember(disks, other.name)) this.volatileStop = { type: "maybeSecondCluster", ...evidence };
    else this.change({ quarantine: { type: "secondCluster", ...evidence } });
  }

  /** Stops if a member's address leads to a cluster that has replaced this one (admission-A10). */
  protected yieldToSuccessor(ctx: Ctx): void {
    for (const report of this.reports) {
      if (!this.isSuccessor(report.name, predecessorsOf(report), ctx.now)) continue;
      // Without `answers`, the comparison is the same whether the successor has reached this node or has only answered
      // it.
      const isAwaited = listsMember(report, ctx.self, undefined) && this.hasSameAddresses({ ...report, answers: "" });
      this.markClusterReplaced(report.name, isAwaited);
      // The successor awaits this member's next disk. Keep the data until it has a leader to admit that, and really
      // reaches this node.
      const canAdmit = isAwaited && report.hasLeader && report.answers === "";
      if (canAdmit && this.state.isAdmitted) this.volatileStop = { type: "diskReplaced" };
    }
  }

  private isSuccessor(peer: NodeId, replaces: readonly string[], now: number): boolean {
    return replaces.includes(this.state.cluster?.id ?? "") && this.peers.get(peer)?.isMember(now) === true;
  }

  /**
   * Stores that the cluster of `peer` has replaced this one. Otherwise the old members would serve again whenever
   * `peer` is down.
   * @param isAwaited - Whether the successor lists this member, so that the node may stay up until it can rejoin.
   */
  private markClusterReplaced(peer: NodeId, isAwaited: boolean): void {
    const { isAdmitted, quarantine } = this.state;
    // A node that was serving until now stops in any case, because its application may still be acting as the leader.
    const isServing = this.hasLeader && !this.isQuarantined;
    if (!isAwaited || isServing) this.volatileStop = { type: "clusterReplacedMustExit", peer };
    // A disk that no group has admitted holds no data, and may still go over to the successor (admission-A2). An
    // outdated disk stores the replacement too, because the old cluster could otherwise resume from it (admission-A11).
    if (!isAdmitted || (quarantine !== undefined && quarantine.type !== "outdated")) return;
    this.change({ quarantine: { type: "clusterReplaced", peer } });
  }

  /**
   * Quarantines the disk if a member has seen a later state of this disk, or a leader contradicts its log
   * (admission-A5).
   */
  protected noticeLostData(): void {
    const reporters = this.trusted.filter((report) => isOutdated(this.state, report));
    // A disk that the memberships do not list may belong to a copy of the whole cluster, which has run on elsewhere.
    // But it may also have been admitted after this disk's snapshot. So it is trusted if it answers at a member's
    // address, and either another disk agrees, or this node has long been without a leader.
    const unlisted = reporters.find((report) => {
      return this.isKnown(report.name, this.configurations) && (reporters.length > 1 || this.isNewMember(report));
    });
    const diverged = this.hosted!.some(({ hasDiverged }) => hasDiverged === true) ? this.state : undefined;
    const reporter = diverged ?? reporters.find(({ diskId }) => this.isListed(diskId)) ?? unlisted;
    if (reporter === undefined || this.state.quarantine !== undefined) return;
    this.change({ quarantine: { type: "outdated", peer: reporter.name } });
  }

  /** Merges the configurations that this node's groups and its peers know to be committed. */
  private learnMemberships(): void {
    const own = this.state.memberships.map((membership) => {
      const { committed } = this.hosted!.find(({ group }) => group === membership.group) ?? {};
      // A log that has never heard of this disk is behind the membership, or has yet to be resumed.
      const listed = committed ? [...members(committed.configuration), ...committed.configuration.removed] : [];
      return listed.includes(this.state.diskId) ? { ...membership, ...committed } : membership;
    });
    this.change({ memberships: mergedMemberships(this.state.memberships, own) });
    for (const report of this.trusted) {
      if (!this.isQuarantined && isOutdated(this.state, report)) continue;
      // Only a present voter may pass on a proposal, because the others may have made another without a former one.
      const reliable = report.memberships.filter(({ isAgreed }) => isAgreed || this.voters.includes(report.diskId));
      this.change({ memberships: mergedMemberships(this.state.memberships, reliable) });
    }
  }

  /**
   * Draws an id for a disk that has not founded the cluster, and notices when a group lists it or another one
   * (admission-A3).
   */
  protected updateDiskId(ctx: Ctx, cluster: ClusterIdentity): void {
    const { name, diskId, isAdmitted, quarantine } = this.state;
    const listed = idsIn(this.configurations, name);
    const hasLaterId = listed.some((id) => id > diskId);
    if (isAdmitted) {
      if (hasLaterId && quarantine === undefined) this.change({ quarantine: { type: "outdated", peer: "" } });
    } else if (!hasLaterId) this.change({ isAdmitted: listed.includes(diskId) });
    // A quarantined disk is followed by a vacancy. If it drew an id after that, each would replace the other for ever.
    else if (this.isQuarantined) return;
    else if (!this.config.mayRejoin && listed.some((id) => hasHadDisk(cluster, id))) {
      this.volatileStop = { type: "lostDisk" };
    } else {
      const latest = idsIn(configurationsOf(this.state), name).toSorted().at(-1)!;
      this.change({ diskId: nextId(latest, 1 + ctx.choose(TAG_VALUES - 1)) });
    }
  }

  /**
   * Begins the groups that are new to the cluster, with its present members (admission-A7). That takes two rounds, in
   * each of which all voters must report the same memberships. The first shows that nobody has made another proposal,
   * and the second that everybody has this one. So the group begins only when it no longer matters which voter is
   * removed or loses its disk, and learners need not be asked.
   */
  private beginGroups(): void {
    if (this.isQuarantined || !this.voters.includes(this.state.diskId)) {
      return this.change({ memberships: this.state.memberships.filter(({ isAgreed }) => isAgreed) });
    }
    const added = this.groups.filter((id) => !this.state.memberships.some(({ group }) => group === id));
    if (added.length > 0 && this.doVotersAgree()) {
      const proposed = added.map((group) => firstMembership(group, this.membersOfNewGroup(), false));
      this.change({ memberships: mergedMemberships(this.state.memberships, proposed) });
    }
    if (this.state.memberships.every(({ isAgreed }) => isAgreed) || !this.doVotersAgree()) return;
    this.change({ memberships: this.state.memberships.map((membership) => ({ ...membership, isAgreed: true })) });
  }

  protected doVotersAgree(): boolean {
    const { cluster, diskId, memberships } = this.state;
    const agreeing = this.trusted.filter((each) => isSame(each.memberships, memberships));
    const others = this.voters.filter((id) => id !== diskId && hasHadDisk(cluster!, id));
    return others.every((id) => agreeing.some((each) => each.diskId === id));
  }

  protected membersOfNewGroup(): Configuration {
    return presentMembers(configurationsOf(this.state));
  }

  protected get voters(): readonly NodeId[] {
    return presentMembers(configurationsOf(this.state)).voters;
  }

  /**
   * Lets the cluster go on from the latest log if all voters are present, and too many are quarantined (admission-A11).
   */
  private resume(ctx: Ctx): void {
    const reports = this.reports.filter(({ cluster }) => cluster?.id === this.state.cluster!.id);
    const plan = (this.plan = this.volatileStop ? undefined : this.planAmong([this.reportBody, ...reports]));
    if (plan === undefined) return;
    const approvers = reports.filter(({ approvedPlan }) => approvedPlan === plan.id).map(({ diskId }) => diskId);
    if (approvers.length > 0 || this.config.resumesUnasked) this.approvedId = plan.id;
    if (plan.source !== this.state.diskId || this.approvedId !== plan.id || !this.haveAllApproved(plan, approvers))
      return;
    this.change(resumed(this.state, plan, 1 + ctx.choose(TAG_VALUES - 1), Math.round(this.epochMs + ctx.now)));
    for (const peer of this.peers.all) peer.close();
    [this.plan, this.volatileStop] = [undefined, { type: "resumes" }];
  }

  protected planAmong(nodes: readonly DiskReport[]): ResumePlan | undefined {
    return resumePlanOf(this.state, this.groups, nodes);
  }

  protected haveAllApproved({ voters, source }: ResumePlan, approvers: readonly NodeId[]): boolean {
    return voters.every((id) => id === source || approvers.includes(id));
  }

  // Peers.

  /** Decides whom the transport should reach, and whose messages the groups may receive. */
  private updatePeers(ctx: Ctx): void {
    const { configurations, trusted } = this;
    const reported = trusted.flatMap(({ contacts }) => contacts);
    const listed = reported.filter(({ name }) => idsIn(configurations, name).length > 0);
    for (const { name } of [...this.contacts, ...listed]) {
      if (!hasLeft(configurations, name)) this.peers.add(ctx, name);
    }
    for (const peer of this.peers.all) {
      const { name } = peer;
      // Another member's log may be out of date, so it cannot change an address. Only the peer itself can.
      peer.address ??= listed.find((contact) => contact.name === name)?.address;
      peer.latestAddress = addressIn(configurations, name);
      if (this.isKnown(name, configurations)) peer.memberAt = ctx.now;
      if (!peer.isMember(ctx.now) && !peer.hasRecentContact(ctx.now)) this.peers.delete(name);
      else if (!peer.isMember(ctx.now) || this.isQuarantined) peer.close();
      else if (peer.report !== undefined) this.accept(peer, peer.report, trusted.includes(peer.report));
    }
    if (!hasLeft(configurations, ctx.self)) this.memberAt = ctx.now;
    // A cluster without any group never has a leader. It counts as having served once two members have accepted each
    // other, or at once if it has only one.
    const isFormed = this.config.foundsAlone || this.peers.all.some((peer) => peer.isOpen);
    if (this.hasLeader) this.leaderSeenTick = this.ticks;
    const { hasServed, lastSeen, memberships } = this.state;
    const ofAllGroups = configurationsOf(this.state);
    const isCurrent = ({ diskId, progress }: LastSeen): boolean =>
      this.isListed(diskId, ofAllGroups) || this.peers.get(nameOf(diskId))?.accepted === progress.run;
    this.change({
      hasServed: hasServed || (this.groups.length === 0 && isFormed),
      lastSeen: memberships.length > 0 ? lastSeen.filter(isCurrent) : lastSeen,
    });
  }

  /**
   * Accepts the messages of the run at a member's address, if its disk has lost nothing and has not been replaced
   * (admission-A6). A disk that waits to be admitted is accepted too. It runs no group yet, but the node's processes
   * without a log should not have to wait for a majority of the members.
   */
  protected accept(peer: Peer, report: Report, isTrusted: boolean): void {
    const { run } = report;
    if (run === peer.accepted && this.mismatchWith(report)) return peer.close();
    if (this.config.founding === "none") peer.accepted = run;
    else if (isTrusted && !isOutdated(this.state, report)) {
      peer.accepted = run;
      if (this.isListed(report.diskId)) peer.seenAt = report.address;
      this.change({ lastSeen: withStart(this.state.lastSeen, report) });
    }
    if (run === peer.accepted) peer.isOpen = report.accepts === this.config.run;
  }

  /** The ids to put into the groups: that of a new disk, or a vacancy in place of a quarantined disk. */
  private get proposedIds(): readonly NodeId[] {
    return this.reports.flatMap((report) => {
      const { name, diskId, cluster, isQuarantined } = report;
      if (cluster?.id !== this.state.cluster?.id) return [];
      if (nameOf(diskId) !== name || this.isAtFormerAddress(report)) return [];
      const id = isQuarantined ? nextId(diskId, 0) : diskId;
      return idsIn(this.configurations, name).some((listed) => listed < id) ? [id] : [];
    });
  }

  /** Whether a majority of a group's voters proposes the same id for a member (admission-A9). */
  protected hasMajoritySupport(id: NodeId, { voters }: Configuration): boolean {
    const supporters = [this.state, ...this.trusted.filter(({ proposedIds }) => proposedIds.includes(id))];
    return 2 * voters.filter((voter) => supporters.some(({ diskId }) => diskId === voter)).length > voters.length;
  }

  // What the reports say.

  /** The latest reports from the nodes at the peers' addresses. */
  protected get reports(): readonly Report[] {
    return this.peers.all.map(({ report }) => report).filter((report) => report !== undefined);
  }

  /** The reports that can be trusted: those from this cluster's members whose disks have lost nothing. */
  protected get trusted(): readonly Report[] {
    if (this.state.cluster === undefined) return [];
    const { configurations } = this;
    return this.reports.filter((report) => {
      if (report.cluster === undefined || this.mismatchWith(report)) return false;
      return this.isKnown(report.name, configurations) || this.isNewMember(report);
    });
  }

  /**
   * Whether a node has become a member while this one was away. Normally a leader brings that news. But if the members
   * that this node knows are gone, the majority may consist of this node and new ones, so it has to take their word for
   * it.
   */
  protected isNewMember({ name, diskId, memberships }: Report): boolean {
    if (this.ticks - this.leaderSeenTick < LEADERLESS_TICKS || hasLeft(this.configurations, name)) return false;
    return memberships.some(({ group, index, configuration }) => {
      const own = this.state.memberships.find((membership) => membership.group === group);
      return index > (own?.index ?? Infinity) && members(configuration).includes(diskId);
    });
  }

  protected mismatchWith(report: Report): Mismatch | undefined {
    const { cluster } = this.state;
    if (cluster !== undefined && report.cluster !== undefined) {
      if (cluster.origin.replaces.includes(report.cluster.id)) return "outdatedDisk";
      if (report.cluster.id !== cluster.id) return "otherCluster";
      const isReplaced = idsIn(this.configurations, report.name).some((id) => id > report.diskId);
      if (report.isQuarantined || isReplaced || isOutdated(report, this.state)) return "outdatedDisk";
      return !this.isListed(report.diskId) && this.isAtFormerAddress(report) ? "formerAddress" : undefined;
    }
    if (cluster !== undefined || this.config.founding === "none") return undefined;
    if (!this.hasSameAddresses(report)) return "otherAddresses";
    return originMismatch(this.config, this.state, report) ?? foundersMismatch(this.config, this.state.name, report);
  }

  /**
   * Whether a node lists at least one member at the address that this node's settings have for it. An empty disk knows
   * no cluster's id, so only this tells its own cluster from another one with the same names.
   */
  protected hasSameAddresses({ contacts, answers }: Report): boolean {
    const { address, contacts: own, mayTunnel } = this.config;
    // Through tunnels, the only evidence is that the node reaches this one by itself, instead of merely answering.
    if (mayTunnel === true && answers === "") return true;
    return address === undefined || contacts.some((theirs) => own.some((ours) => isSame(ours, theirs)));
  }

  /**
   * Whether a node runs where this node's settings have its member, although the member has been seen at the other
   * address that the log has. The host tries both, because the whole cluster may have moved. But a machine from which
   * the member has moved away must not be able to displace it (admission-A9).
   */
  private isAtFormerAddress({ name, address }: Report): boolean {
    const addressOf = (contacts: readonly Contact[]) => contacts.find((contact) => contact.name === name)?.address;
    const { seenAt = address } = this.peers.get(name) ?? {};
    return address !== seenAt && address === addressOf(this.config.contacts) && seenAt === addressOf(this.contacts);
  }

  // This node.

  private get groups(): readonly number[] {
    return this.hosted!.map(({ group }) => group);
  }

  private get hasLeader(): boolean {
    return this.hosted!.some(({ leader }) => leader !== "none");
  }

  private get configurations(): readonly Configuration[] {
    return this.membersFor(this.state, this.contacts);
  }

  /** Returns who the members are, according to a node. In a cluster without any group, only the settings say that. */
  private membersFor(knowledge: Knowledge, contacts: readonly Contact[]): readonly Configuration[] {
    const isLogged = knowledge.cluster === undefined || knowledge.memberships.length > 0 || this.groups.length > 0;
    if (isLogged) return configurationsOf(knowledge, this.groups);
    return [initialConfiguration({ voters: contacts.map(({ name }) => name) })];
  }

  /**
   * Whether a membership or the host lists a member. A removed one still has its certificate, but is no longer trusted.
   */
  private isKnown(name: NodeId, configurations: readonly Configuration[]): boolean {
    if (idsIn(configurations, name).length > 0) return true;
    return this.contacts.some((contact) => contact.name === name) && !hasLeft(configurations, name);
  }

  private isListed(diskId: NodeId, configurations: readonly Configuration[] = this.configurations): boolean {
    return configurations.some((configuration) => members(configuration).includes(diskId));
  }

  protected get isQuarantined(): boolean {
    return this.state.quarantine !== undefined || this.config.isDamaged;
  }

  protected change(changes: Partial<PersistentState>): void {
    this.state = { ...this.state, ...changes };
  }

  /**
   * Stores the persistent state if it has changed. If only the peers' positions have, that waits until a save is due.
   */
  private store(ctx: Ctx): void {
    const ignored = this.isSaveDue ? undefined : "position";
    if (!isSame(this.state, this.last.state, ignored)) ctx.persist((this.last.state = this.state));
    this.isSaveDue = false;
  }

  private get reportBody(): ReportBody {
    const { isAdmitted: _isAdmitted, quarantine, ...knowledge } = this.state;
    const { isQuarantined, hasLeader, contacts, proposedIds } = this;
    const { origin } = this.state.cluster ?? this.config;
    const { run, founders, address = "", isDamaged } = this.config;
    const mayResume = !isDamaged && (isQuarantined ? quarantine?.type === "outdated" : !hasLeader);
    const end = mayResume ? endOf(this.hosted!) : undefined;
    const approvedPlan = this.approvedId === this.plan?.id ? this.approvedId : "";
    const own = { run, isQuarantined, hasLeader, founders, origin, end, address, contacts, proposedIds };
    return Object.assign(knowledge, own, { approvedPlan });
  }

  private status(ctx: Ctx): AdmissionStatus {
    const { cluster, diskId, hasServed, lastSeen } = this.state;
    const stopReason = this.stopReason(ctx);
    const mayRun = stopReason === undefined && !this.isQuarantined;
    const compatible = cluster === undefined ? this.reports.filter((report) => !this.mismatchWith(report)) : [];
    const situation = { groups: this.groups, compatible, isToldToFound: this.isToldToFound };
    return {
      cluster,
      diskId,
      isFirstDisk: isFirstDisk(this.state),
      hasServed,
      groups: mayRun ? groupsToRun(this.state, this.groups) : [],
      peers: this.peers.all.map((peer) => peer.status(ctx.now, peer.report && this.mismatchWith(peer.report))),
      met: [...new Set(lastSeen.map((seen) => nameOf(seen.diskId)))].toSorted(),
      replacements: this.replacements(),
      resumeSource: this.plan && nameOf(this.plan.source),
      wait: mayRun ? waitOf(this.state, this.config, situation) : undefined,
      stopReason,
    };
  }

  private replacements(): AdmissionStatus["replacements"] {
    const { proposedIds } = this;
    return this.state.memberships.flatMap(({ group, configuration }) => {
      if (!this.hosted!.some((each) => each.group === group && each.leader === "self")) return [];
      return proposedIds
        .filter((id) => replacementIn(configuration, id).length > 0 && this.hasMajoritySupport(id, configuration))
        .map((diskId) => ({ group, diskId }));
    });
  }

  protected stopReason(ctx: Ctx): StopReason | undefined {
    const { name, diskId, quarantine } = this.state;
    const { configurations } = this;
    if (quarantine?.type === "secondCluster") return quarantine;
    if (this.volatileStop !== undefined) return this.volatileStop;
    if (quarantine?.type === "clusterReplaced") return quarantine;
    if (ctx.now - this.memberAt > LINGER_MS) return { type: "removed" };
    if (this.isQuarantined) {
      const listed = idsIn(configurations, name);
      return listed.length > 0 && listed.every((id) => id > diskId) ? { type: "diskReplaced" } : quarantine;
    }
    const hasOthers = configurations.some((each) => members(each).some((id) => nameOf(id) !== name));
    return this.config.foundsAlone && hasOthers ? { type: "foundsAlone" } : undefined;
  }
}
