/**
 * Finds out which node is at each member's address, and keeps that node's latest report (admission-A4).
 *
 * Anybody can send a message under a member's name: a copy of its disk that was started elsewhere has even its
 * certificate. But only the real member receives what is sent to its address. So each report carries a random
 * challenge, and a run counts as *verified* only after it has echoed one. That also keeps out delayed reports of runs
 * that have ended.
 */

import type { Context, NodeId } from "@quorate/kernel";

import type { AdmissionVocabulary, Mismatch, PeerStatus, Report } from "./vocabulary.ts";

export type Ctx = Context<AdmissionVocabulary>;

/** Nodes report once a second, so one that has been silent for this long no longer counts as present. */
const SILENT_MS = 5000;
/**
 * How often in a second another run may turn up at one address. Two nodes with the same name on a broadcast transport
 * would otherwise take turns as fast as they can.
 */
const CHANGES_PER_TICK = 4;

/**
 * How long a removed member keeps its connections, so that it can hand over and learn that its removal is committed.
 */
export const LINGER_MS = 1000;

/** Returns 48 random bits in hexadecimal. */
export function randomId(ctx: Ctx): string {
  const half = (): string => ctx.choose(0x100_0000).toString(16).padStart(6, "0");
  return half() + half();
}

export class Peer {
  readonly name: NodeId;
  /** The address that the peer has reported, or else another member. */
  address: string | undefined;
  /** The member's address in the latest configuration that this node has heard of, or "". */
  latestAddress = "";
  /**
   * The address at which the member's listed disk has last run since this node's start, according to that disk's
   * settings.
   */
  seenAt: string | undefined;
  challenge: string;
  /** The peer's latest challenge to this node. */
  echo = "";
  /** The latest report of the run that was last found at the peer's address. */
  report: Report | undefined;
  /** If a node with another name or cluster token was found there instead, its name. */
  foreignName: NodeId | undefined;
  /**
   * The run whose messages this node accepts, or "". It stays while a foreign node or a copy answers at the address.
   */
  accepted = "";
  /** Whether the accepted run accepts this node's messages too. */
  isOpen = false;
  /** When a node of this name last sent something, whether or not it was verified. */
  contactedAt: number = -Infinity;
  /** When the peer was last known to be a member. */
  memberAt: number = -Infinity;
  /** The challenge, echo and accepted run of the last report to this peer. If one differs now, a new report is due. */
  sent = "";
  private heardAt = -Infinity;
  private changes = 0;

  constructor(ctx: Ctx, name: NodeId) {
    this.name = name;
    this.challenge = randomId(ctx);
  }

  /** Takes a report if it comes from the run at the peer's address, and returns whether it does. */
  hear(ctx: Ctx, report: Report): boolean {
    if (report.run !== this.report?.run) {
      if (!this.isChallenge(report.echo) || ++this.changes > CHANGES_PER_TICK) return false;
      // The run that was here before knows the old challenge, and must not be able to come back with it.
      this.challenge = randomId(ctx);
    } else if (report.sequence <= this.report.sequence) return true;
    this.report = report;
    this.foreignName = undefined;
    this.heardAt = ctx.now;
    return true;
  }

  /** Notes that a foreign node has echoed the challenge. */
  hearForeignNode(ctx: Ctx, name: NodeId): void {
    this.report = undefined;
    this.foreignName = name;
    this.heardAt = ctx.now;
  }

  /** Whether `echo` proves that its sender receives what is sent to the peer's address. */
  isChallenge(echo: string): boolean {
    return echo === this.challenge;
  }

  /** Whether the peer is a member, or was one a moment ago. */
  isMember(now: number): boolean {
    return now - this.memberAt <= LINGER_MS;
  }

  /** Whether a node of this name has sent something lately. */
  hasRecentContact(now: number): boolean {
    return now - this.contactedAt <= SILENT_MS;
  }

  /** Makes the next report due, even if it says nothing new. */
  repeat(): void {
    this.sent = "";
  }

  tick(now: number): void {
    this.changes = 0;
    this.repeat();
    if (now - this.heardAt <= SILENT_MS) return;
    this.report = undefined;
    this.foreignName = undefined;
  }

  /** @param mismatch - The mismatch that the peer's latest report shows, if any. */
  status(now: number, mismatch: Mismatch | undefined): PeerStatus {
    const { name, address = "", latestAddress, accepted: run, isOpen, foreignName } = this;
    const foreign = foreignName === name ? "otherToken" : "otherName";
    const isMember = this.isMember(now);
    return {
      name,
      address,
      latestAddress,
      isMember,
      run,
      isOpen,
      mismatch: foreignName === undefined ? mismatch : foreign,
    };
  }

  /** Stops exchanging messages with the peer. */
  close(): void {
    this.accepted = "";
    this.isOpen = false;
  }
}
