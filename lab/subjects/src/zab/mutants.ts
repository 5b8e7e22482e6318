/** The classes for Zab's planted bugs. Each is a subclass of the production class with one change. */

import { History, Zab, type ZabVocabulary } from "@quorate/consensus/zab";
import type { Context, NodeId, Position } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

type Ctx = Context<ZabVocabulary>;
type Message<K extends ZabVocabulary["Message"]["type"]> = Extract<ZabVocabulary["Message"], { readonly type: K }>;

// Bugs in the discovery phase.

export class AcceptsEpochBeforeDurable extends Zab {
  protected override onLeaderInfo(ctx: Ctx, from: NodeId, m: Message<"leaderInfo">): void {
    super.onLeaderInfo(new EagerSends(ctx, "ackEpoch"), from, m);
  }
}

export class ProposesEpochBeforeDurable extends Zab {
  protected override onFollowerInfo(ctx: Ctx, from: NodeId, m: Message<"followerInfo">): void {
    super.onFollowerInfo(new EagerSends(ctx, "leaderInfo"), from, m);
  }
}

export class ForgetsAcceptedEpoch extends Zab {
  override recover(record: ZabVocabulary["Record"]): void {
    if (record.type !== "acceptedEpoch") super.recover(record);
  }
}

export class ForgetsCurrentEpoch extends Zab {
  override recover(record: ZabVocabulary["Record"]): void {
    if (record.type !== "currentEpoch") super.recover(record);
  }
}

class NeverOlder extends History {
  override isOlderThan(): boolean {
    return false;
  }
}

/**
 * Planted bug: a node with an outdated history can become the leader. Both the election and the discovery phase
 * normally prevent that, so this class breaks both.
 */
export class LeadsWithOlderHistory extends Zab {
  protected override onNotification(ctx: Ctx, from: NodeId, m: Message<"notification">): void {
    const own = { peerEpoch: this.log.currentEpoch, zxid: this.log.lastZxid };
    super.onNotification(ctx, from, { ...m, vote: m.vote && { ...m.vote, ...own } });
  }

  override readonly log: History = new NeverOlder(this.configuration);
}

export class HalfIsQuorum extends Zab {
  override isQuorum(holds: (node: NodeId) => boolean): boolean {
    const { voters } = this.configuration;
    return voters.filter((node) => holds(node)).length * 2 >= voters.length;
  }
}

// Bugs in the synchronisation phase.

export class AcksNewLeaderBeforeDurable extends Zab {
  override onIdle(ctx: Ctx): void {
    super.onIdle(this.phase === "broadcast" ? ctx : new EagerSends(ctx, "ack"));
  }
}

class EpochFirst extends History {
  private isEntering = false;

  override persist(ctx: Ctx): Position | undefined {
    return this.isEntering ? undefined : super.persist(ctx);
  }

  override enterEpoch(ctx: Ctx): Position | undefined {
    this.isEntering = true;
    const position = super.enterEpoch(ctx);
    this.isEntering = false;
    return this.persist(ctx) ?? position;
  }
}

/** Planted bug: persists the epoch first, and keeps the initial history only in memory until NEWLEADER arrives. */
export class EpochBeforeHistory extends Zab {
  override readonly log: History = new EpochFirst(this.configuration);

  override onIdle(ctx: Ctx): void {
    const { acceptedEpoch, currentEpoch } = this.log;
    if (this.session === undefined || currentEpoch === acceptedEpoch) super.onIdle(ctx);
  }
}

class VolatileEpoch extends History {
  override enterEpoch(ctx: Ctx): Position | undefined {
    if (this.acceptedFrom === ctx.self) return super.enterEpoch(ctx);
    this.currentEpoch = this.acceptedEpoch;
    return this.persist(ctx);
  }
}

export class EpochNotPersisted extends Zab {
  override readonly log: History = new VolatileEpoch(this.configuration);
}

export class EarlyNewLeader extends Zab {
  protected override onAckEpoch(ctx: Ctx, from: NodeId, m: Message<"ackEpoch">): void {
    super.onAckEpoch(ctx, from, m);
    const session = this.progress.get(from);
    if (session?.hasBegun === true) ctx.sendEagerly(from, session.newLeader());
  }
}

class Untruncated extends History {
  override truncate(): boolean {
    return false;
  }
}

export class IgnoresTruncation extends Zab {
  override readonly log: History = new Untruncated(this.configuration);
}

export class ReportsLastZxidOnly extends Zab {
  protected override onAckEpoch(ctx: Ctx, from: NodeId, m: Message<"ackEpoch">): void {
    super.onAckEpoch(ctx, from, { ...m, ends: m.ends.slice(-1) });
  }
}

export class EstablishedBeforeSynchronised extends Zab {
  protected override isSynced(...[ctx, leadership, node]: Parameters<Zab["isSynced"]>): boolean {
    const hasPromised = leadership.progress.get(node)?.promise !== undefined;
    return hasPromised || super.isSynced(ctx, leadership, node);
  }
}

export class CountsItselfBeforeDurable extends Zab {
  protected override isSynced(...[ctx, leadership, node]: Parameters<Zab["isSynced"]>): boolean {
    return node === ctx.self || super.isSynced(ctx, leadership, node);
  }
}

export class CountsAcksOfAnyEpoch extends Zab {
  protected override onAck(ctx: Ctx, from: NodeId, m: Message<"ack">): void {
    const epoch = this.leadership?.epoch ?? 0;
    const session = this.progress.get(from)?.id ?? 0;
    super.onAck(ctx, from, { ...m, epoch, session });
  }
}

export class CommitsBeforeEstablished extends Zab {
  protected override checkPromises(...[ctx, leadership]: Parameters<Zab["checkPromises"]>): void {
    super.checkPromises(ctx, leadership);
    if (leadership.phase === "synchronisation") this.commitTo(ctx, leadership.initialEnd);
  }
}

export class CommitsLogAtRestart extends Zab {
  override onStart(ctx: Ctx): void {
    this.commitTo(ctx, this.lastIndex);
    super.onStart(ctx);
  }
}

export class TruncatesAtRestart extends Zab {
  override onStart(ctx: Ctx): void {
    this.truncate(ctx, this.commitIndex);
    super.onStart(ctx);
  }
}

// Bugs in the broadcast phase.

export class AcksBeforeDurable extends Zab {
  override onIdle(ctx: Ctx): void {
    super.onIdle(this.phase === "broadcast" ? new EagerSends(ctx, "ack") : ctx);
  }
}

export class PongsBeforeDurable extends Zab {
  protected override onPing(ctx: Ctx, from: NodeId, m: Message<"ping">): void {
    super.onPing(new EagerSends(ctx, "pong"), from, m);
  }
}

export class CommitsBeforeOwnDisk extends Zab {
  protected override heldBy(ctx: Ctx, node: NodeId): number {
    return node === ctx.self ? this.lastIndex : super.heldBy(ctx, node);
  }
}

export class CountsUnsynchronised extends Zab {
  protected override heldBy(ctx: Ctx, node: NodeId): number {
    return this.progress.get(node)?.match ?? super.heldBy(ctx, node);
  }
}

export class DeliversOnReceipt extends Zab {
  override onIdle(ctx: Ctx): void {
    if (this.session?.phase === "broadcast") this.commitTo(ctx, this.lastIndex);
    super.onIdle(ctx);
  }
}

export class IgnoresMissingMessages extends Zab {
  protected override onPing(ctx: Ctx, from: NodeId, m: Message<"ping">): void {
    super.onPing(ctx, from, { ...m, sent: 0 });
  }
}

export class LeadsWithoutQuorum extends Zab {
  protected override onQuorumTimeout(ctx: Ctx): void {
    ctx.setTimer("quorum", this.config.electionMs);
  }
}

export class NeverLeavesLeader extends Zab {
  protected override onElectionTimeout(ctx: Ctx): void {
    if (this.phase === "broadcast") this.resetElectionTimer(ctx);
    else super.onElectionTimeout(ctx);
  }
}

// Bugs in reads.

export class ReadsWithoutQuorum extends Zab {
  protected override onRead(...[ctx, id, level]: Parameters<Zab["onRead"]>): void {
    if (this.isReady) ctx.replyEagerly(id, { type: "readable", index: this.commitIndex });
    else super.onRead(ctx, id, level);
  }
}

export class LongLease extends Zab {
  protected override onPong(ctx: Ctx, from: NodeId, m: Message<"pong">): void {
    const reads = this.leadership?.reads;
    const before = reads?.leaseUntil ?? 0;
    super.onPong(ctx, from, m);
    if (reads === undefined || reads.leaseUntil <= before) return;
    // The bug: the lease starts only when the answer arrives, and lasts longer than the longest election timeout.
    reads.leaseUntil = ctx.now + 3 * this.config.electionMs;
  }
}

export class VotesUnderLeaseAfterRestart extends Zab {
  override onStart(ctx: Ctx): void {
    super.onStart(ctx);
    this.leaderContactAt = -Infinity;
  }
}

export class VotesUnderLease extends Zab {
  protected override hasRecentLeader(): boolean {
    return this.role === "leader";
  }
}

// Bugs in the handling of entries that a disk has lost.

/** Planted bug: treats its history as ending at the first entry that the disk has lost. */
export class LostIsAbsent extends Zab {
  private isSkipping = false;

  override recover(record: ZabVocabulary["Record"]): void {
    if (record.type === "damaged") this.isSkipping = true;
    const isEpoch = record.type === "acceptedEpoch" || record.type === "currentEpoch";
    if (!this.isSkipping || isEpoch) super.recover(record);
  }
}

class AlwaysIntact extends History {
  override get isIntact(): boolean {
    return true;
  }
}

export class LeadsWithLostEntries extends Zab {
  override readonly log: History = new AlwaysIntact(this.configuration);
}

export class TruncatesAfterLostEntry extends Zab {
  protected override onLeaderInfo(ctx: Ctx, from: NodeId, m: Message<"leaderInfo">): void {
    if (!this.log.isIntact) this.truncate(ctx, this.log.knownIndex);
    super.onLeaderInfo(ctx, from, m);
  }
}

export class BelievesOneNode extends Zab {
  protected override onAbsent(ctx: Ctx): void {
    if (!this.log.isIntact) this.truncate(ctx, this.log.knownIndex);
  }
}
