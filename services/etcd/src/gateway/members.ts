/**
 * The member list for etcd's clients. Ids are computed like etcd's: a member's from its peer URLs
 * and the cluster token, the cluster's from those of its founders. All other data comes from the
 * configuration in the log.
 *
 * Ids must be unique and never change. A founder's id is a hash of texts that are the
 * same on all nodes: see founders.ts. The id of a member added through etcd's API is a hash of its
 * URLs and the time, so it is stored in the log after the address. Any other id is a hash of the
 * member's name, since names are never reused.
 */

import { createHash } from "node:crypto";

import { givenName, type Group, isUnstartedMember, type Member } from "@quorate/host";
import { type NodeId } from "@quorate/kernel";

/** URLs of a member. */
export interface MemberUrls {
  /** The name with which it has last started, if that is known. */
  readonly alias?: string | undefined;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface KnownMember extends MemberUrls {
  readonly node: NodeId;
  /** `""` for an unstarted member. */
  readonly name: string;
  /** Lower-case hexadecimal without leading zeros, like all ids. */
  readonly id: string;
  /** Whether the member stays a learner until it is promoted. */
  readonly isLearner: boolean;
}

export interface MemberListOptions {
  readonly self: NodeId;
  /** Initial URLs of the founders, from which their ids are computed. */
  readonly founders: ReadonlyMap<NodeId, MemberUrls>;
  readonly token: string;
  readonly group: {
    readonly members: readonly Member[];
    readonly log: Pick<Group<unknown>["log"], "configuration">;
  };
  /** Current URLs of a member, by its address in the log: `HOST:PORT`, or "" for founders. */
  readonly urlsOf: (node: NodeId, address: string) => MemberUrls | undefined;
}

const NOWHERE: MemberUrls = { peerUrls: [], clientUrls: [] };
const NOTE = "#";

export class MemberList {
  readonly clusterId: string;
  private readonly options: MemberListOptions;
  /** The inputs from which {@link members} and {@link self} were computed. */
  private seen: unknown;
  private known: readonly KnownMember[] = [];
  private own: KnownMember;

  constructor(options: MemberListOptions) {
    this.options = options;
    const { founders, token, self } = options;
    const ids = [...founders.values()].map((urls) => padded(foundersId(urls, token))).toSorted();
    this.clusterId = hex(firstEightBytes(Buffer.from(ids.join(""), "hex")));
    this.own = this.describe({ node: self, part: "voter", address: "" });
  }

  /** Members ordered by id. */
  get members(): readonly KnownMember[] {
    this.look();
    return this.known;
  }

  /** This node, also before it is a member. Returns the same object until something changes. */
  get self(): KnownMember {
    this.look();
    return this.own;
  }

  /** The address for the log, with the id if it must be stored. */
  addressOf({ node, id }: Pick<KnownMember, "node" | "id">, address: string): string {
    const isDerived = this.derivedId(node) === id;
    return isDerived ? address : address + NOTE + id;
  }

  private look(): void {
    const { group, founders, self } = this.options;
    const { configuration } = group.log;
    if (configuration === this.seen) return;
    this.seen = configuration;
    const told = [...founders.keys()].map(
      (node) => ({ node, part: "voter", address: "" }) as const,
    );
    // A node that joins has no member list yet.
    const listed = group.members.length === 0 ? told : group.members;
    this.known = listed
      .map((member) => this.describe(member))
      .toSorted((a, b) => (padded(a.id) < padded(b.id) ? -1 : 1));
    this.own = this.known.find(({ node }) => node === self) ?? this.own;
  }

  private describe({
    node,
    part,
    address,
  }: Pick<Member, "node" | "part" | "address">): KnownMember {
    const [place = "", note] = address.split(NOTE, 2);
    const urls = (): MemberUrls => this.options.urlsOf(node, place) ?? NOWHERE;
    const vacant = isUnstartedMember(node);
    return {
      node,
      id: note ?? this.derivedId(node),
      isLearner: part === "learner",
      // Read each time, since a member may announce other ports, or another name.
      get name() {
        return vacant ? "" : (urls().alias ?? givenName(node));
      },
      get peerUrls() {
        return urls().peerUrls;
      },
      get clientUrls() {
        return vacant ? [] : urls().clientUrls;
      },
    };
  }

  private derivedId(node: NodeId): string {
    const { founders, token } = this.options;
    const urls = founders.get(node);
    return urls === undefined ? hex(firstEightBytes(node + token)) : foundersId(urls, token);
  }
}

/** The id of a member that is added at this time, in milliseconds since 1970. */
export function newId(peerUrls: readonly string[], token: string, now: number): string {
  return hex(firstEightBytes([...peerUrls.toSorted(), token, String(now)].join("")));
}

function foundersId({ peerUrls }: MemberUrls, token: string): string {
  return hex(firstEightBytes([...peerUrls.toSorted(), token].join("")));
}

function firstEightBytes(data: string | Buffer): Buffer {
  return createHash("sha1").update(data).digest().subarray(0, 8);
}

function hex(id: Buffer): string {
  return id.toString("hex").replace(/^0+(?=.)/, "");
}

function padded(id: string): string {
  return id.padStart(16, "0");
}
