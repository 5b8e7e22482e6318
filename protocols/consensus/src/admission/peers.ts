/**
 * Holds the nodes with which the admission process talks, and sends each of them the reports that it does not have yet.
 */

import type { NodeId } from "@quorate/kernel";

import { type Ctx, Peer } from "./peer.ts";
import { isSame } from "./same.ts";
import type { Report } from "./vocabulary.ts";

/** How many nodes that are not members are answered at a time. */
const MAX_NON_MEMBERS = 16;

/** The part of a report that is the same for all peers. */
export type ReportBody = Omit<Report, "type" | "to" | "sequence" | "challenge" | "echo" | "answers" | "accepts">;

export class Peers {
  private readonly byName: Map<NodeId, Peer> = new Map();
  private sequence = 0;
  private lastBody: ReportBody | undefined;

  get all(): readonly Peer[] {
    return [...this.byName.values()];
  }

  get(name: NodeId): Peer | undefined {
    return this.byName.get(name);
  }

  /** Adds a peer, unless it is known already or is this node itself. */
  add(ctx: Ctx, name: NodeId): void {
    if (name !== ctx.self && !this.byName.has(name)) this.byName.set(name, new Peer(ctx, name));
  }

  /** Adds a node that has sent a report without being a member, if there is room for it. */
  addNonMember(ctx: Ctx, name: NodeId): Peer | undefined {
    if (this.all.filter((peer) => !peer.isMember(ctx.now)).length < MAX_NON_MEMBERS) this.add(ctx, name);
    return this.get(name);
  }

  delete(name: NodeId): void {
    this.byName.delete(name);
  }

  /** Sends a report to each peer that does not have the present one. Later positions alone are no reason for that. */
  report(ctx: Ctx, reportBody: ReportBody): void {
    const hasChanged = !isSame(reportBody, this.lastBody, "position");
    for (const peer of this.byName.values()) {
      const envelope = [peer.challenge, peer.echo, peer.accepted].join();
      if (hasChanged || envelope !== peer.sent) ctx.send(peer.name, this.reportTo(peer, reportBody));
      peer.sent = envelope;
    }
    this.lastBody = reportBody;
  }

  /** Sends a report to one run of a peer, wherever that is. So the report must not contain the challenge. */
  answer(ctx: Ctx, peer: Peer, reportBody: ReportBody, run: string): void {
    ctx.send(peer.name, { ...this.reportTo(peer, reportBody), challenge: "", answers: run });
  }

  private reportTo({ name: to, challenge, echo, accepted: accepts }: Peer, reportBody: ReportBody): Report {
    return { type: "report", ...reportBody, to, sequence: ++this.sequence, challenge, echo, answers: "", accepts };
  }
}
