/**
 * The member list as etcd's clients see it. Ids are computed as in etcd: a member's id from its peer URLs and the
 * cluster token, and the cluster's id from its founders' ids. All other data comes from the configuration in the log.
 *
 * Ids must be unique and never change. A founder's id is a hash of strings that are the same on all nodes (see
 * founders.ts). The id of a member that was added through etcd's API is a hash of its URLs and the time, so it has to
 * be stored in the log, after the address. Any other id is a hash of the member's name, since a removed member's name
 * is never reused.
 */

import { createHash } from "node:crypto";

import { givenName, type Group, isUnstartedMember, type Member } from "@quorate/host";
import { type NodeId } from "@quorate/kernel";

/** URLs of a member. */
export interface MemberUrls {
  /** The etcd name with which the member last started, if it is known. */
  readonly alias?: string | undefined;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface KnownMember extends MemberUrls {
  readonly node: NodeId;
  /** The name that clients see. It is `""` for a member that has not started yet. */
  readonly name: string;
  /** The member's id, in lower-case hexadecimal without leading zeros like all ids. */
  readonly id: string;
  /** Whether the member stays a learner until it is promoted. */
  readonly isLearner: boolean;
}

export interface Founding {
  /** Initial URLs of the founders, from which their ids are computed. */
  readonly founders: ReadonlyMap<NodeId, MemberUrls>;
  /** The salt of the cluster's id, by which clients notice a restore or a rollback. It is "" if there was none. */
  readonly salt: string;
}

export interface MemberListOptions {
  readonly self: NodeId;
  /** Called whenever the members have changed. An empty node learns the real founders only when it has joined. */
  readonly founding: () => Founding;
  readonly token: string;
  readonly group: { readonly members: readonly Member[]; readonly log: Pick<Group<unknown>["log"], "configuration"> };
  /**
   * Returns a member's current URLs, given its address in the log. That address is `HOST:PORT`, or "" for a founder.
   */
  readonly urlsOf: (node: NodeId, address: string) => MemberUrls | undefined;
}

const NO_URLS: MemberUrls = { peerUrls: [], clientUrls: [] };
const ID_SEPARATOR = "#";

export class MemberList {
  private readonly options: MemberListOptions;
  /** The configuration from which {@link members} and {@link self} were last computed. */
  private seen: unknown;
  private known: readonly KnownMember[] = [];
  private own: KnownMember | undefined;
  private founders: Founding["founders"] = new Map();
  private id = "";

  constructor(options: MemberListOptions) {
    this.options = options;
  }

  get clusterId(): string {
    this.refresh();
    return this.id;
  }

  /** Members ordered by id. */
  get members(): readonly KnownMember[] {
    this.refresh();
    return this.known;
  }

  /** This node as a member, even before it has joined. The same object is returned until the configuration changes. */
  get self(): KnownMember {
    this.refresh();
    return this.own!;
  }

  /**
   * Returns the address to store in the log for a member. The member's id is appended to it, unless all nodes can
   * compute that id themselves.
   */
  addressOf({ node, id }: Pick<KnownMember, "node" | "id">, address: string): string {
    this.refresh();
    const isDerived = this.derivedId(node) === id;
    return isDerived ? address : address + ID_SEPARATOR + id;
  }

  private refresh(): void {
    const { group, founding, token, self } = this.options;
    const { configuration } = group.log;
    if (configuration === this.seen) return;
    this.seen = configuration;
    const { founders, salt } = founding();
    this.founders = founders;
    const ids = [...founders.values()].map((urls) => padded(foundersId(urls, token))).toSorted();
    this.id = hex(firstEightBytes(Buffer.concat([Buffer.from(ids.join(""), "hex"), Buffer.from(salt)])));
    const told = [...founders.keys()].map((node) => ({ node, part: "voter", address: "" }) as const);
    // A node that is joining has no member list yet, so it lists the founders instead.
    const listed = group.members.length === 0 ? told : group.members;
    this.known = listed
      .map((member) => this.describe(member))
      .toSorted((a, b) => (padded(a.id) < padded(b.id) ? -1 : 1));
    this.own =
      this.known.find(({ node }) => node === self) ??
      this.own ??
      this.describe({ node: self, part: "voter", address: "" });
  }

  private describe({ node, part, address }: Pick<Member, "node" | "part" | "address">): KnownMember {
    const [place = "", storedId] = address.split(ID_SEPARATOR, 2);
    const urls = (): MemberUrls => this.options.urlsOf(node, place) ?? NO_URLS;
    const vacant = isUnstartedMember(node);
    return {
      node,
      id: storedId ?? this.derivedId(node),
      isLearner: part === "learner",
      // These are getters because a member may later announce other ports or another name.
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
    const { token } = this.options;
    const urls = this.founders.get(node);
    return urls === undefined ? hex(firstEightBytes(node + token)) : foundersId(urls, token);
  }
}

/** Computes the id of a member that is added at the time `now`, which is in milliseconds since 1970. */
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
