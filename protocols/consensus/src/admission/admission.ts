/**
 * Decides who may found a cluster, who may vote in it, and who may rejoin it. PROTOCOL.md in this folder has the rules.
 *
 * Consensus assumes that its members never forget a vote, and that there is only one of each. But operators wipe, copy
 * and roll back disks, and addresses sometimes lead to strangers. Every node runs this process beside its groups, and
 * lets it say which of them may start, and with whom they may exchange messages.
 *
 * The process has no requests and responses between nodes. Each node sends its peers a {@link Report} of all that it
 * knows. After any input it goes through the rules in {@link Admission.onIdle}, stores what it has concluded, and
 * outputs its {@link Standing}. Reports and outputs wait for the disk (K4), so nobody acts on what a crash could undo.
 */

import { demand, type NodeId, type Process, type RequestId } from "@quorate/kernel";

import { type Configuration, ORDINALS } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { members } from "../membership/quorum.ts";
import { givenName, includesMember, nameOf, nextId, TAG_VALUES } from "./disk-ids.ts";
import { restarted } from "./disk-state.ts";
import { emptyPage } from "./empty-disk.ts";
import { charterOf, fitsFirstState, hasDisk, isSecond, mergedView, objectionToOrigin, outranks } from "./founding.ts";
import { type Ctx, LINGER_MS, type Peer, randomId } from "./peer.ts";
import { type News, Peers } from "./peers.ts";
import { type Attendee, endOf, resumed, type Roll, rollOf } from "./resumption.ts";
import {
  addressIn,
  configurationsOf,
  firstRoster,
  foundingConfiguration,
  hasHadDisk,
  hasLeft,
  idsIn,
  listsMember,
  mergedRosters,
  presentMembers,
  replacementIn,
} from "./rosters.ts";
import { isSame } from "./same.ts";
import { isOutdated, withPosition, withSighting } from "./sightings.ts";
import { groupsToRun, isFirstDisk, waitOf } from "./standing.ts";
import { replacedBy } from "./successors.ts";
import type {
  AdmissionConfig,
  AdmissionMessage,
  AdmissionRequest,
  AdmissionVocabulary,
  Charter,
  Contact,
  GroupView,
  Knowledge,
  Objection,
  Page,
  Report,
  Sighting,
  Standing,
  Verdict,
} from "./vocabulary.ts";

/** Reports are repeated at this interval, because they may be lost. */
const TICK_MS = 1000;
/** In its first second, a node repeats its reports at this interval, because the transport may still be connecting. */
const RETRY_MS = 100;
/** The peers' positions are stored at every this many ticks. A disk that is rolled back by less may go unnoticed. */
const SAVE_TICKS = 5;
/**
 * The positions are also stored this long after an election, when they cover its votes. Disks that are rolled back to before an
 * election use its term again, and then the logs cannot tell that they differ.
 */
const ELECTION_SAVE_MS = 300;
/** How long a majority of the founders waits for the others, who may know that the cluster exists already. */
const GRACE_MS = 1000;
/**
 * How long a sole founder waits for the members that it may have added before it lost its disk. They dial it ten times a
 * second. The wait delays each first start of a single node, so it is no longer than etcd's first election.
 */
const SOLE_GRACE_MS = 400;
/** After this many ticks without a leader, a node believes members that it has never heard of. */
const ADRIFT_TICKS = 5;

export class Admission implements Process<AdmissionVocabulary> {
  protected readonly config: AdmissionConfig;
  /** What this disk knows. {@link onStart} creates it on an empty disk. */
  protected page!: Page;
  protected readonly peers: Peers = new Peers();
  /** The node's groups, or undefined until the host has described them. */
  private hosted: readonly GroupView[] | undefined;
  /** The members according to the host. */
  private contacts: readonly Contact[];
  private isToldToFound = false;
  private grace: "unused" | "running" | "over" = "unused";
  /** The voters' runs and logs, while the cluster could resume from them. */
  private roll: Roll | undefined;
  /** The id of the last roll from which an operator or another voter has wanted to resume. */
  private wanted = "";
  /** A verdict that is not stored, because the node's next start may find things changed. */
  private finding: Verdict | undefined;
  /** When this node last counted itself as a member. */
  private memberAt = -Infinity;
  /** The time of day, in milliseconds, at which the process's own clock was 0. */
  private epochMs = 0;
  private ticks = 0;
  /** The last tick at which one of the node's groups had a leader. */
  private ledAtTick = 0;
  private isDirty = false;
  private isSaveDue = false;
  /** What the process has last stored and output. */
  private readonly last: { page?: Page; standing?: Standing } = {};

  constructor(config: AdmissionConfig) {
    this.config = Object.freeze(config);
    this.contacts = [...config.contacts];
  }

  recover(page: Page): void {
    this.page = page;
  }

  onStart(ctx: Ctx): void {
    const { run, position, isDamaged, wallMs } = this.config;
    const stored = this.page as Page | undefined;
    this.page = stored ?? emptyPage(ctx.self, randomId(ctx), this.config);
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
        // The position is durable already, and has nothing to do with the page.
        for (const { name, isOpen } of this.peers.all) if (isOpen) ctx.sendEagerly(name, message);
        return;
      }
      case "host":
        this.hosted = request.groups;
        this.contacts = request.contacts;
        // This cannot wait for `onIdle`, because the leader may be gone by then, or the node may stop.
        if (this.hasLeader) this.change({ hasServed: true, ledRunMs: this.page.disk.startedMs });
        if (this.hasLeader) ctx.setTimer("save", ELECTION_SAVE_MS);
        break;
      case "init":
        this.isToldToFound = true;
        break;
      case "resume":
        this.wanted = this.roll?.id ?? "";
        break;
      case "connected":
        this.peers.get(request.peer)?.repeat();
        break;
      case "save":
        this.isSaveDue = true;
        if (this.last.page !== undefined) this.store(ctx);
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
    // Until the first page is on its way to the disk, the node has nothing that it could answer with.
    if (this.last.page === undefined) return;
    if (message.type === "position")
      return this.onPosition(this.peers.get(from)?.report, message.run, message.position);
    this.isDirty = true;
    if (message.type === "report") return this.onReport(ctx, from, message);
    // A stranger has a name of its own, so only the challenge says at whose address it is.
    const peer = this.peers.all.find((each) => each.meets(message.echo));
    if (peer === undefined) return;
    peer.hearStranger(ctx, message.name);
    if (this.isSuccessor(peer.name, message.replaces, ctx.now)) this.retire(peer.name, false);
  }

  private onReport(ctx: Ctx, from: NodeId, report: Report): void {
    demand(
      report.view.every(({ round }) => round < ORDINALS),
      "admission-A1: a founder's round leaves room for a later one",
    );
    const isAnswer = report.answers !== "";
    const isStranger = report.to !== ctx.self || report.seed !== this.config.seed;
    if (isStranger && !isAnswer) {
      const answer = { name: ctx.self, echo: report.challenge, answers: report.run, replaces: replacedBy(this.page) };
      ctx.sendEagerly(from, { type: "stranger", ...answer });
    }
    if (report.seed !== this.config.seed || givenName(report.to) !== givenName(ctx.self)) return;
    const peer = this.peers.get(from) ?? this.peers.addGuest(ctx, from);
    if (peer === undefined || report.name !== from) return;
    peer.knockedAt = ctx.now;
    const address = report.contacts.find(({ name }) => name === from)?.address;
    // The sender wants `n1+2`, and this is `n1`, or the reverse. One of the two has missed a removal, so get in touch.
    if (isStranger) return void (peer.address ??= address);
    const isBelieved = peer.hear(ctx, report);
    // A copy that runs elsewhere must not draw the challenges to itself while the member answers them.
    if (isBelieved || peer.report === undefined) peer.address = address ?? peer.address;
    if (isAnswer) return;
    peer.echo = report.challenge;
    if (isBelieved) return;
    // The sender may be a new run of the member, so challenge whoever is at its address. It may also be a copy that runs
    // elsewhere, so answer it directly too. That tells it where it stands, but not the challenge.
    peer.repeat();
    this.peers.answer(ctx, peer, this.news, report.run);
  }

  private onPosition(report: Report | undefined, run: string, position: number): void {
    if (report?.run !== run) return;
    this.change({ sightings: withPosition(this.page.sightings, report, position) });
  }

  /** Goes through the rules, stores what has changed, and tells the peers and the host. */
  onIdle(ctx: Ctx): void {
    if (!this.isDirty || this.hosted === undefined) return;
    this.isDirty = false;
    if (this.page.charter === undefined) this.join();
    if (this.page.charter === undefined) this.found(ctx);
    if (this.page.charter !== undefined) this.yieldToOlder(this.page.charter);
    if (this.page.charter !== undefined) this.yieldToSuccessor(ctx);
    const { charter } = this.page;
    if (charter !== undefined) {
      this.noticeLostData();
      this.learnRosters();
      this.enter(ctx, charter);
      this.beginGroups();
      this.resume(ctx);
    }
    this.updatePeers(ctx);
    this.store(ctx);
    this.peers.report(ctx, this.news);
    const standing = this.standing(ctx);
    if (!isSame(standing, this.last.standing)) ctx.output(standing);
    this.last.standing = standing;
  }

  // An empty disk.

  /** Joins a cluster that lists this node, if there is one (admission-A2). */
  private join(): void {
    const { name, view } = this.page;
    const replaced = new Set(this.reports.flatMap(replacedBy));
    const hasRemoved = (offer: Report): boolean => hasLeft(configurationsOf(offer, this.groups), name);
    const offers = this.reports.filter((report) => {
      const { charter, abstains, contacts } = report;
      if (charter === undefined || abstains || replaced.has(charter.id) || this.objectionTo(report)) return false;
      // A cluster that has never served may be the result of a view that the other founders have left behind.
      if (!report.hasServed && !hasDisk(view, report.name, report.disk.directory)) return false;
      return hasRemoved(report) || idsIn(this.configurationsOf(report, contacts), name).length > 0;
    });
    const [best] = offers.toSorted((a, b) => (outranks(a.charter!, b.charter!) ? -1 : 1));
    if (offers.some((offer) => offer.charter!.id === best!.charter!.id && hasRemoved(offer))) {
      this.finding = { type: "removed" };
    } else if (best !== undefined) this.takeOver(best);
  }

  /** Makes this disk one of the cluster that a report describes. */
  private takeOver({ charter, rosters, hasServed }: Report): void {
    const { name, disk } = this.page;
    // Without a group, nothing could enter an added member's disk. Only the others' sightings guard it then.
    const isAdded = rosters.length === 0 && this.groups.length === 0 && !charter!.founders.includes(name);
    const diskId = isAdded || hasDisk(charter!.disks, name, disk.directory) ? name : "";
    this.change({ charter, rosters, hasServed, diskId, isEntered: diskId !== "", view: [], sightings: [] });
  }

  /** Merges the founders' views, and founds the cluster once they agree (admission-A1). */
  private found(ctx: Ctx): void {
    const { founders, founding, origin, storedGroups, wallMs } = this.config;
    const { name, disk } = this.page;
    if (!founders.includes(name)) return;
    const others = this.reports.filter((report) => report.charter === undefined && !this.objectionTo(report));
    let view = mergedView(this.page.view, ...others.map((report) => report.view));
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
    const charter = charterOf(founders, view, origin);
    const groups = [...this.groups, ...storedGroups].map((id) => firstRoster(id, foundingConfiguration(charter)));
    this.change({ charter, rosters: mergedRosters([], groups), diskId: name, isEntered: true, view: [] });
  }

  /** Whether a report shows that founding would be wrong: its sender has a cluster that this disk could join, or restored data. */
  protected forbidsFounding(report: Report): boolean {
    const objection = this.objectionTo(report);
    return objection === undefined ? report.hasServed : objection === "otherState" && this.config.origin.state === "";
  }

  /** Whether each other disk in this one's view has reported the same view. */
  protected haveFoundersAgreed(reports: readonly Report[]): boolean {
    const { view } = this.page;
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
      ctx.setTimer("grace", isSole ? SOLE_GRACE_MS : GRACE_MS);
    }
    // A node that has only just knocked has not been believed yet, and may be a member of this node's cluster.
    const isAnswerDue = this.peers.all.some((peer) => peer.isKnocking(ctx.now) && peer.report === undefined);
    return this.grace === "over" && !(isSole && isAnswerDue);
  }

  // A disk that belongs to a cluster.

  /** Stops if this cluster turns out to be a second one (admission-A8). */
  protected yieldToOlder(own: Charter): void {
    const rival = this.reports.find((report) => {
      const { charter, hasServed, abstains } = report;
      if (charter === undefined || charter.id === own.id || !hasServed || abstains) return false;
      // Two clusters may use the same host names, so equal addresses prove nothing. The other cluster must really reach
      // this node when it writes to its own member, instead of merely answering.
      if (report.answers !== "" || !listsMember(report, this.page.name, this.config.address)) return false;
      // Only a disk that holds the other cluster's data can speak for it.
      if (!idsIn(configurationsOf(report), report.name).includes(report.diskId)) return false;
      const removed = this.configurations.flatMap((each) => each.removed);
      const yields = !includesMember(removed, report.name) && isSecond(own, charter, this.page.hasServed);
      if (this.page.isEntered) return yields;
      return fitsFirstState(this.config, charter) && (yields || outranks(charter, own));
    });
    if (rival === undefined || this.page.ban !== undefined) return;
    // A disk that no group has entered holds nothing. It has merely heard from the wrong cluster first.
    if (!this.page.isEntered) {
      for (const peer of this.peers.all) peer.close();
      return this.takeOver(rival);
    }
    const witness = { peer: rival.name, cluster: rival.charter!.id };
    // If this cluster has had another disk of the witness, the operator may have retired the older one on purpose. Then only
    // the operator knows which cluster counts, so the node stops, but can start again once the witness is gone.
    const disks = this.configurations.flatMap(members).filter((id) => hasHadDisk(own, id));
    if (this.page.hasServed && includesMember(disks, rival.name)) this.finding = { type: "contested", ...witness };
    else this.change({ ban: { type: "superseded", ...witness } });
  }

  /** Stops if a member's address leads to a cluster that has replaced this one (admission-A10). */
  protected yieldToSuccessor(ctx: Ctx): void {
    for (const report of this.reports) {
      if (!this.isSuccessor(report.name, replacedBy(report), ctx.now)) continue;
      const isAwaited = listsMember(report, ctx.self, undefined) && this.hasSameAddresses({ ...report, answers: "" });
      this.retire(report.name, isAwaited);
      // The successor awaits this member's next disk. Keep the data until it has a leader to enter that, and really reaches this node.
      const canEnter = isAwaited && report.hasLeader && report.answers === "";
      if (canEnter && this.page.isEntered) this.finding = { type: "replaced" };
    }
  }

  private isSuccessor(peer: NodeId, replaces: readonly string[], now: number): boolean {
    return replaces.includes(this.page.charter?.id ?? "") && this.peers.get(peer)?.isMember(now) === true;
  }

  /**
   * Stores that the cluster of `peer` has replaced this one. Otherwise the old members would serve again whenever `peer` is down.
   * @param isAwaited - Whether the successor lists this member, so that the node may stay up until it can rejoin.
   */
  private retire(peer: NodeId, isAwaited: boolean): void {
    const { isEntered, ban } = this.page;
    // A node that was serving until now stops in any case, because its application may still be acting as the leader.
    if (!isAwaited || (this.hasLeader && !this.abstains)) this.finding = { type: "recovered", peer };
    // A disk that no group has entered holds no data, and may still go over to the successor (admission-A2). An outdated disk
    // is retired too, because the old cluster could otherwise resume from it (admission-A11).
    if (isEntered && (ban === undefined || ban.type === "outdated")) this.change({ ban: { type: "retired", peer } });
  }

  /** Abstains for good if a member has seen a later state of this disk, or a leader contradicts its log (admission-A5). */
  protected noticeLostData(): void {
    const witnesses = this.fellows.filter((report) => isOutdated(this.page, report));
    // A disk that the rosters do not list may belong to a copy of the whole cluster, which has run on elsewhere. But it may also
    // have been entered after this disk's snapshot. So it is believed if it answers at a member's address, and either another
    // witness agrees, or this node has long been without a leader.
    const known = witnesses.find((report) => {
      return this.isMember(report.name, this.configurations) && (witnesses.length > 1 || this.isNewMember(report));
    });
    const own = this.hosted!.some(({ hasDiverged }) => hasDiverged === true) ? this.page : undefined;
    const witness = own ?? witnesses.find(({ diskId }) => this.isListed(diskId)) ?? known;
    if (witness === undefined || this.page.ban !== undefined) return;
    this.change({ ban: { type: "outdated", peer: witness.name } });
  }

  /** Merges the configurations that this node's groups and its peers know to be committed. */
  private learnRosters(): void {
    const own = this.page.rosters.map((roster) => {
      const { committed } = this.hosted!.find(({ group }) => group === roster.group) ?? {};
      // A log that has never heard of this disk is behind the roster, or has yet to be resumed.
      const listed = committed ? [...members(committed.configuration), ...committed.configuration.removed] : [];
      return listed.includes(this.page.diskId) ? { ...roster, ...committed } : roster;
    });
    this.change({ rosters: mergedRosters(this.page.rosters, own) });
    for (const report of this.fellows) {
      if (!this.abstains && isOutdated(this.page, report)) continue;
      // Only a present voter can vouch for a proposal, because the others may have made another without a former one.
      const credible = report.rosters.filter(({ isCertain }) => isCertain || this.voters.includes(report.diskId));
      this.change({ rosters: mergedRosters(this.page.rosters, credible) });
    }
  }

  /** Draws an id for a disk that has not founded the cluster, and notices when a group lists it or another one (admission-A3). */
  protected enter(ctx: Ctx, charter: Charter): void {
    const { name, diskId, isEntered, ban } = this.page;
    const listed = idsIn(this.configurations, name);
    const isOvertaken = listed.some((id) => id > diskId);
    if (isEntered) {
      if (isOvertaken && ban === undefined) this.change({ ban: { type: "outdated", peer: "" } });
    } else if (!isOvertaken) this.change({ isEntered: listed.includes(diskId) });
    // A disk that abstains is followed by a vacancy. If it drew an id after that, the two would chase each other for ever.
    else if (this.abstains) return;
    else if (!this.config.mayRejoin && listed.some((id) => hasHadDisk(charter, id))) {
      this.finding = { type: "lostDisk" };
    } else {
      const latest = idsIn(configurationsOf(this.page), name).toSorted().at(-1)!;
      this.change({ diskId: nextId(latest, 1 + ctx.choose(TAG_VALUES - 1)) });
    }
  }

  /**
   * Begins the groups that are new to the cluster, with its present members (admission-A7). That takes two rounds, in each of
   * which all voters must report the same rosters. The first shows that nobody has made another proposal, and the second that
   * everybody has this one. So the group begins only when it no longer matters who loses the vote, and learners need not be asked.
   */
  private beginGroups(): void {
    if (this.abstains || !this.voters.includes(this.page.diskId)) {
      return this.change({ rosters: this.page.rosters.filter(({ isCertain }) => isCertain) });
    }
    const added = this.groups.filter((id) => !this.page.rosters.some(({ group }) => group === id));
    if (added.length > 0 && this.haveVotersSameRosters()) {
      const proposed = added.map((group) => firstRoster(group, this.membersOfNewGroup(), false));
      this.change({ rosters: mergedRosters(this.page.rosters, proposed) });
    }
    if (this.page.rosters.every(({ isCertain }) => isCertain) || !this.haveVotersSameRosters()) return;
    this.change({ rosters: this.page.rosters.map((roster) => ({ ...roster, isCertain: true })) });
  }

  protected haveVotersSameRosters(): boolean {
    const { charter, diskId, rosters } = this.page;
    const agreeing = new Set(this.fellows.filter((each) => isSame(each.rosters, rosters)).map((each) => each.diskId));
    return this.voters.every((id) => id === diskId || !hasHadDisk(charter!, id) || agreeing.has(id));
  }

  protected membersOfNewGroup(): Configuration {
    return presentMembers(configurationsOf(this.page));
  }

  protected get voters(): readonly NodeId[] {
    return presentMembers(configurationsOf(this.page)).voters;
  }

  /** Lets the cluster go on from the latest log if all voters are present, and too many abstain (admission-A11). */
  private resume(ctx: Ctx): void {
    const reports = this.reports.filter(({ charter }) => charter?.id === this.page.charter!.id);
    const roll = (this.roll = this.finding === undefined ? this.rollAmong([this.news, ...reports]) : undefined);
    if (roll === undefined) return;
    const willing = reports.filter(({ vote }) => vote === roll.id).map(({ diskId }) => diskId);
    if (willing.length > 0 || this.config.resumesUnasked) this.wanted = roll.id;
    if (roll.heir !== this.page.diskId || this.wanted !== roll.id || !this.haveAllVoted(roll, willing)) return;
    this.change(resumed(this.page, roll, 1 + ctx.choose(TAG_VALUES - 1), Math.round(this.epochMs + ctx.now)));
    for (const peer of this.peers.all) peer.close();
    [this.roll, this.finding] = [undefined, { type: "resumes" }];
  }

  protected rollAmong(nodes: readonly Attendee[]): Roll | undefined {
    return rollOf(this.page, this.groups, nodes);
  }

  protected haveAllVoted({ voters, heir }: Roll, willing: readonly NodeId[]): boolean {
    return voters.every((id) => id === heir || willing.includes(id));
  }

  // Peers.

  /** Decides whom the transport should reach, and whose messages the groups may receive. */
  private updatePeers(ctx: Ctx): void {
    const { configurations, fellows } = this;
    const reported = fellows.flatMap(({ contacts }) => contacts);
    const listed = reported.filter(({ name }) => idsIn(configurations, name).length > 0);
    for (const { name } of [...this.contacts, ...listed]) {
      if (!hasLeft(configurations, name)) this.peers.add(ctx, name);
    }
    for (const peer of this.peers.all) {
      const { name } = peer;
      // Another member's log may be out of date, so it cannot change an address. Only the peer itself can.
      peer.address ??= listed.find((contact) => contact.name === name)?.address;
      peer.latestAddress = addressIn(configurations, name);
      if (this.isMember(name, configurations)) peer.memberAt = ctx.now;
      if (!peer.isMember(ctx.now) && !peer.isKnocking(ctx.now)) this.peers.delete(name);
      else if (!peer.isMember(ctx.now) || this.abstains) peer.close();
      else if (peer.report !== undefined) this.accept(peer, peer.report, fellows.includes(peer.report));
    }
    if (!hasLeft(configurations, ctx.self)) this.memberAt = ctx.now;
    // A cluster without any group never has a leader. It is at work once two members have accepted each other, or
    // at once if it has only one.
    const isAtWork = this.config.foundsAlone || this.peers.all.some((peer) => peer.isOpen);
    if (this.hasLeader) this.ledAtTick = this.ticks;
    const { hasServed, sightings, rosters } = this.page;
    const isCurrent = ({ diskId, state }: Sighting): boolean => {
      return (
        this.isListed(diskId, configurationsOf(this.page)) || this.peers.get(nameOf(diskId))?.accepted === state.start
      );
    };
    this.change({
      hasServed: hasServed || (this.groups.length === 0 && isAtWork),
      sightings: rosters.length > 0 ? sightings.filter(isCurrent) : sightings,
    });
  }

  /**
   * Accepts the messages of the run at a member's address, if its disk has lost nothing and has not been replaced
   * (admission-A6). A disk that waits to be entered is accepted too. It runs no group yet, and the other processes, such as
   * a blockchain's, should not have to wait for a majority of the members.
   */
  protected accept(peer: Peer, report: Report, isFellow: boolean): void {
    const { run } = report;
    if (run === peer.accepted && this.objectionTo(report)) return peer.close();
    if (this.config.founding === "none") peer.accepted = run;
    else if (isFellow && !isOutdated(this.page, report)) {
      peer.accepted = run;
      if (this.isListed(report.diskId)) peer.seenAt = report.address;
      this.change({ sightings: withSighting(this.page.sightings, report) });
    }
    if (run !== peer.accepted) return;
    peer.isOpen = report.accepts === this.config.run;
  }

  /** The ids to put into the groups: that of a new disk, or a vacancy in place of a disk that abstains. */
  private get entrants(): readonly NodeId[] {
    return this.reports.flatMap((report) => {
      const { name, diskId, charter, abstains } = report;
      if (charter?.id !== this.page.charter?.id || nameOf(diskId) !== name || this.isAtFormerAddress(report)) return [];
      const id = abstains ? nextId(diskId, 0) : diskId;
      return idsIn(this.configurations, name).some((listed) => listed < id) ? [id] : [];
    });
  }

  /** Whether a majority of a group's voters finds the same entrant at its member's address (admission-A9). */
  protected isSeconded(id: NodeId, { voters }: Configuration): boolean {
    const seconders = new Set(this.fellows.filter(({ entrants }) => entrants.includes(id)).map(({ diskId }) => diskId));
    return 2 * voters.filter((voter) => voter === this.page.diskId || seconders.has(voter)).length > voters.length;
  }

  // What the reports say.

  /** The latest reports from the nodes at the peers' addresses. */
  protected get reports(): readonly Report[] {
    return this.peers.all.map(({ report }) => report).filter((report) => report !== undefined);
  }

  /** The reports that can be believed: those from this cluster's members whose disks have lost nothing. */
  protected get fellows(): readonly Report[] {
    if (this.page.charter === undefined) return [];
    const { configurations } = this;
    return this.reports.filter((report) => {
      if (report.charter === undefined || this.objectionTo(report)) return false;
      return this.isMember(report.name, configurations) || this.isNewMember(report);
    });
  }

  /**
   * Whether a node has become a member while this one was away. Normally a leader brings that news. But if the members that
   * this node knows are gone, the majority may consist of this node and new ones, so it has to take their word for it.
   */
  protected isNewMember({ name, diskId, rosters }: Report): boolean {
    if (this.ticks - this.ledAtTick < ADRIFT_TICKS || hasLeft(this.configurations, name)) return false;
    return rosters.some(({ group, index, configuration }) => {
      const own = this.page.rosters.find((roster) => roster.group === group);
      return index > (own?.index ?? Infinity) && members(configuration).includes(diskId);
    });
  }

  protected objectionTo(report: Report): Objection | undefined {
    const { charter } = this.page;
    if (charter !== undefined && report.charter !== undefined) {
      if (charter.origin.replaces.includes(report.charter.id)) return "outdatedDisk";
      if (report.charter.id !== charter.id) return "otherCluster";
      const isReplaced = idsIn(this.configurations, report.name).some((id) => id > report.diskId);
      if (report.abstains || isReplaced || isOutdated(report, this.page)) return "outdatedDisk";
      return !this.isListed(report.diskId) && this.isAtFormerAddress(report) ? "formerAddress" : undefined;
    }
    if (charter !== undefined || this.config.founding === "none") return undefined;
    if (!this.hasSameAddresses(report)) return "otherAddresses";
    return objectionToOrigin(this.config, this.page, report);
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
   * Whether a node runs where this node's settings have its member, although the member has been seen at the other address
   * that the log has. The host tries both, because the whole cluster may have moved. But a machine from which the member has
   * moved away must not be able to displace it (admission-A9).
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
    return this.configurationsOf(this.page, this.contacts);
  }

  /** Returns who the members are, according to a node. In a cluster without any group, only the settings say that. */
  private configurationsOf(knowledge: Knowledge, contacts: readonly Contact[]): readonly Configuration[] {
    const isLogged = knowledge.charter === undefined || knowledge.rosters.length > 0 || this.groups.length > 0;
    if (isLogged) return configurationsOf(knowledge, this.groups);
    return [initialConfiguration({ voters: contacts.map(({ name }) => name) })];
  }

  /** Whether a roster or the host lists a member. A removed one still has its certificate, but is believed no more. */
  private isMember(name: NodeId, configurations: readonly Configuration[]): boolean {
    if (idsIn(configurations, name).length > 0) return true;
    return this.contacts.some((contact) => contact.name === name) && !hasLeft(configurations, name);
  }

  private isListed(diskId: NodeId, configurations: readonly Configuration[] = this.configurations): boolean {
    return configurations.some((configuration) => members(configuration).includes(diskId));
  }

  protected get abstains(): boolean {
    return this.page.ban !== undefined || this.config.isDamaged;
  }

  protected change(changes: Partial<Page>): void {
    this.page = { ...this.page, ...changes };
  }

  /** Stores the page if it has changed. If only the peers' positions have, that waits until a save is due. */
  private store(ctx: Ctx): void {
    if (!isSame(this.page, this.last.page, this.isSaveDue ? undefined : "position")) {
      ctx.persist((this.last.page = this.page));
    }
    this.isSaveDue = false;
  }

  private get news(): News {
    const { isEntered: _isEntered, ban, ...knowledge } = this.page;
    const { abstains, hasLeader, contacts, entrants } = this;
    const { origin } = this.page.charter ?? this.config;
    const { run, founders, address = "", isDamaged } = this.config;
    const isStranded = !isDamaged && (abstains ? ban?.type === "outdated" : !hasLeader);
    const end = isStranded ? endOf(this.hosted!) : undefined;
    const vote = this.wanted === this.roll?.id ? this.wanted : "";
    const own = { run, abstains, hasLeader, founders, origin, end, vote, address, contacts, entrants };
    return Object.assign(knowledge, own);
  }

  private standing(ctx: Ctx): Standing {
    const { charter, diskId, hasServed, sightings } = this.page;
    const verdict = this.verdict(ctx);
    const mayRun = verdict === undefined && !this.abstains;
    const welcome = charter === undefined ? this.reports.filter((report) => !this.objectionTo(report)) : [];
    const situation = { groups: this.groups, welcome, isToldToFound: this.isToldToFound };
    return {
      charter,
      diskId,
      isFirstDisk: isFirstDisk(this.page),
      hasServed,
      groups: mayRun ? groupsToRun(this.page, this.groups) : [],
      peers: this.peers.all.map((peer) => peer.standing(ctx.now, peer.report && this.objectionTo(peer.report))),
      met: [...new Set(sightings.map((sighting) => nameOf(sighting.diskId)))].toSorted(),
      replacements: this.replacements(),
      heir: this.roll && nameOf(this.roll.heir),
      wait: mayRun ? waitOf(this.page, this.config, situation) : undefined,
      verdict,
    };
  }

  private replacements(): Standing["replacements"] {
    const { entrants } = this;
    return this.page.rosters.flatMap(({ group, configuration }) => {
      if (!this.hosted!.some((each) => each.group === group && each.leader === "self")) return [];
      return entrants
        .filter((id) => replacementIn(configuration, id).length > 0 && this.isSeconded(id, configuration))
        .map((diskId) => ({ group, diskId }));
    });
  }

  protected verdict(ctx: Ctx): Verdict | undefined {
    const { name, diskId, ban } = this.page;
    const { configurations } = this;
    if (ban?.type === "superseded") return ban;
    if (this.finding !== undefined) return this.finding;
    if (ban?.type === "retired") return ban;
    if (ctx.now - this.memberAt > LINGER_MS) return { type: "removed" };
    if (this.abstains) {
      const listed = idsIn(configurations, name);
      return listed.length > 0 && listed.every((id) => id > diskId) ? { type: "replaced" } : ban;
    }
    const hasOthers = configurations.some((each) => members(each).some((id) => nameOf(id) !== name));
    return this.config.foundsAlone && hasOthers ? { type: "foundsAlone" } : undefined;
  }
}
