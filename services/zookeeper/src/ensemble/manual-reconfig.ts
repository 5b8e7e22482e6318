/**
 * Supports the ways in which ZooKeeper's operators change an ensemble without `reconfig`: they edit `zoo.cfg` and
 * restart the servers one by one, or start a server with an empty disk. Each of these becomes a change to
 * `/zookeeper/config` or to the consensus group's members, so that quorums always intersect.
 *
 * A server without a leader announces itself at the others' election ports. If it is new, they add it as an observer.
 * If it has lost its disk, they remove its former member, and the `Reconciler` adds it under its next name. If it has
 * moved, they connect to its new address.
 */

import type { IncomingMessage } from "node:http";

import { unmapped } from "@quorate/net";
import { members } from "@quorate/consensus";
import { type Group, HostError, type PeerLogin } from "@quorate/host";
import { type HttpResponse, json, type Route } from "@quorate/http";
import type { NodeId } from "@quorate/kernel";
import type { ServiceHost } from "@quorate/service";

import { ZooConfigError } from "../compat/config-error.ts";
import { encodeServerCommand } from "../state/commands.ts";
import type { StoreResult } from "../state/results.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import {
  type ConfiguredServer,
  hasValidAddresses,
  hasWildcards,
  lineOf,
  parseLines,
  serversIn,
} from "./configured-servers.ts";
import { isRunning, requestAt } from "./election-port.ts";
import { byNumber, LISTING, listingOf, nextServers } from "./listed-servers.ts";
import { memberName, serverId } from "./member-names.ts";
import { recoveryAdvice } from "./recovery-advice.ts";

export interface ManualReconfigOptions {
  /**
   * The `server.N` lines of `zoo.cfg` by number. The node connects to these addresses. When a server announces that it
   * has moved, its entry is updated.
   */
  readonly lines: Map<number, ConfiguredServer>;
  /**
   * The `group.N` and `weight.N` lines of `zoo.cfg`. If there are any, only observers can be added or removed, because
   * servers with different groups refuse to connect to each other.
   */
  readonly groupLines: readonly string[];
  /** Whether `reconfig` is enabled. If it is, edits to `zoo.cfg` do not change the members. */
  readonly allowsReconfig: boolean;
  /**
   * Set if servers need a password besides their certificate. The election port checks only the certificate, so
   * announcements are then signed.
   */
  readonly login: PeerLogin | undefined;
  /** Called with an error after which the server must stop. */
  readonly onFatal: (error: Error) => void;
}

const ANNOUNCE = "/zookeeper/announce";
const STEP_MS = 500;
/**
 * A server announces itself to the others only after it has had no leader for this many times `STEP_MS`. So an ordinary
 * election causes no extra connections.
 */
const ANNOUNCE_STEPS = 4;
/** A server that `zoo.cfg` does not list is removed once it has been unreachable for this long. */
const GONE_MS = 10_000;

export class ManualReconfig {
  readonly routes: ReadonlyMap<string, Route> = new Map([
    [ANNOUNCE, { method: "POST", answer: (request) => this.onAnnouncement(request) }],
  ]);
  private readonly host: ServiceHost;
  private readonly group: Group<StoreResult>;
  private readonly store: ZooKeeperStore;
  private readonly options: ManualReconfigOptions;
  /** Since when each member has been unreachable, in milliseconds of the monotonic clock. */
  private readonly downSince = new Map<NodeId, number>();
  private isBusy = false;
  /** The last warning logged, kept so that it is not repeated. */
  private warning = "";
  private stop: (() => void) | undefined;

  constructor(host: ServiceHost, group: Group<StoreResult>, store: ZooKeeperStore, options: ManualReconfigOptions) {
    this.host = host;
    this.group = group;
    this.store = store;
    this.options = options;
  }

  start(): void {
    let leaderless = 0;
    this.stop = this.host.clock.every(STEP_MS, () => {
      leaderless = this.group.status().leader === undefined ? leaderless + 1 : 0;
      if (leaderless === 0) this.exclusively(() => this.followFiles());
      else if (leaderless % ANNOUNCE_STEPS === 0) this.announce();
      if (leaderless === ANNOUNCE_STEPS) this.checkMajority();
    });
  }

  close(): void {
    this.stop?.();
    this.stop = undefined;
  }

  /**
   * Runs `work` unless other work is running. Skipping or failing is harmless, because both the periodic checks and the
   * announcements are repeated.
   */
  private exclusively(work: () => Promise<unknown>): void {
    if (this.isBusy || this.stop === undefined) return;
    this.isBusy = true;
    work()
      .catch((error: unknown) => error instanceof HostError || this.host.fail(error))
      .finally(() => (this.isBusy = false));
  }

  private announce(): void {
    const { name } = this.host.node;
    const own = this.options.lines.get(serverId(name)!)!;
    const line = lineOf(own);
    const signed = this.options.login?.sign(announcementOf(name, line)) ?? [];
    const signature = Buffer.from(signed).toString("hex");
    const path = `${ANNOUNCE}?${new URLSearchParams({ name, line, signature }).toString()}`;
    for (const server of this.options.lines.values()) {
      if (server === own) continue;
      requestAt(server, "POST", path, this.host.requestTls()).then(
        (response) => response.resume(),
        () => {},
      );
    }
  }

  /** Explains why there is no leader if the operator has deleted half of the voters or more from `zoo.cfg`. */
  private checkMajority(): void {
    const { voters } = this.group.log.configuration;
    const listed = voters.filter((voter) => this.options.lines.get(serverId(voter)!)?.isObserver === false);
    if (listed.length === 0 || listed.length > voters.length / 2) return;
    this.host.logger.error(
      `there is no leader: the participants are ${voters.join(", ")}, and an edit of zoo.cfg takes effect only while a majority of them runs. ${recoveryAdvice(this.host)}`,
    );
  }

  private onAnnouncement({ url = "", socket }: IncomingMessage): HttpResponse {
    const parameters = new URLSearchParams(url.split("?")[1]);
    const name = parameters.get("name") ?? "";
    const text = parameters.get("line") ?? "";
    const signature = Buffer.from(parameters.get("signature") ?? "", "hex");
    if (this.options.login?.verify(announcementOf(name, text), signature) === false) {
      return json(403, { error: "an announcement must be signed with a server's password" });
    }
    const [line] = parseLines([text]) ?? [];
    if (line === undefined || !hasValidAddresses(line) || serverId(name) !== line.id) {
      return json(400, { error: "an announcement needs the name and the line of a server" });
    }
    const from = unmapped(socket.remoteAddress);
    this.exclusively(() => this.admit(name, line, from));
    return json(202, {});
  }

  /**
   * Handles a server's announcement: follows it to a new address, or adds it as an observer if it is new.
   * @param from - The host from which the server has connected.
   */
  private async admit(name: NodeId, line: ConfiguredServer, from: string): Promise<void> {
    const { group, store, host, options } = this;
    const member = memberName(line.id, members(group.log.configuration));
    if (member === host.node.name || host.node.peers.get(member ?? name) === true) return;
    this.downSince.delete(member ?? name);
    if (!options.allowsReconfig) await this.locate(line);
    if (group.status().leader === undefined) return;
    const present = serversIn(store.configuration);
    if (options.allowsReconfig || !store.isConfigured || present.some(({ id }) => id === line.id)) return;
    const guest = { ...line, isObserver: true, ...(hasWildcards([line]) && { host: from }) };
    await this.write(byNumber([...present, guest]));
  }

  /**
   * Starts to use the address that a server has announced, but only if its known address no longer answers. A different
   * address alone does not prove that the server has moved, because we may be reaching it through a proxy.
   */
  private async locate(line: ConfiguredServer): Promise<void> {
    const { lines } = this.options;
    const known = lines.get(line.id);
    if (known === undefined || hasWildcards([line])) return;
    if (known.host === line.host && known.electionPort === line.electionPort) return;
    if (await isRunning(known, this.host.requestTls())) return;
    lines.set(line.id, { ...line, isObserver: known.isObserver });
    this.host.logger.warn(`server ${line.id} has moved: write ${lineOf(line)} into zoo.cfg`);
  }

  private async followFiles(): Promise<void> {
    const { group, store, options } = this;
    const listed = [...options.lines.values()];
    this.checkOtherEnsemble(listed);
    if (options.allowsReconfig || !store.isConfigured) return;
    const listing = listingOf(listed);
    const { voters } = group.log.configuration;
    const agreeing = voters.filter((voter) => this.listingAt(voter) === this.listingAt(this.host.node.name));
    const isAgreed = agreeing.length > voters.length / 2;
    const gone = this.findGone();
    const present = serversIn(store.configuration);
    const isGone = (id: number): boolean => memberName(id, gone) !== undefined;
    const next = nextServers(present, listed, { isAgreed, isLeader: group.isLeader, isGone });
    if (next.map(lineOf).join() !== byNumber(present).map(lineOf).join()) await this.write(next);
    else if (!isAgreed && listing !== listingOf(present)) this.warnOfList(listing, present);
  }

  /**
   * Stops this server if most participants in its `zoo.cfg` belong to a different ensemble. That can happen when
   * several new servers start and reach no existing member. If they form a majority of the servers in their `zoo.cfg`,
   * they create a second ensemble. Admission does not stop that one (admission-A8), because this ensemble does not list
   * its servers yet.
   */
  private checkOtherEnsemble(listed: readonly ConfiguredServer[]): void {
    const participants = listed.filter(({ isObserver }) => !isObserver);
    const others = (this.host.node.admissionStatus?.peers ?? []).filter(({ mismatch }) => mismatch === "otherCluster");
    const foreign = participants.map(({ id }) => id).filter((id) => others.some(({ name }) => serverId(name) === id));
    if (foreign.length <= participants.length / 2) return;
    const reason = `the servers ${foreign.join(", ")} have formed a different ensemble. If that was an accident, stop them, move their "quorate" directories away, and start them after this server. If theirs is the ensemble that you want, leave this server off: a new ensemble on reused machines needs its own QUORATE_CLUSTER_TOKEN`;
    this.options.onFatal(new ZooConfigError(reason));
  }

  /** Returns the list of servers in another member's `zoo.cfg`, as that member reported it when it last connected. */
  private listingAt(member: NodeId): string | undefined {
    const { name, settings, metrics } = this.host.node;
    const answer = metrics.traffic?.links.get(member)?.answer;
    const shared = member === name ? settings : answer?.type === "welcome" ? answer.settings : [];
    return shared.find((setting) => setting.name === LISTING)?.value;
  }

  private findGone(): readonly NodeId[] {
    const now = this.host.clock.now();
    for (const [peer, isUp] of this.host.node.peers) {
      if (isUp) this.downSince.delete(peer);
      else if (!this.downSince.has(peer)) this.downSince.set(peer, now);
    }
    const { learners } = this.group.log.configuration;
    return learners.filter((peer) => now - (this.downSince.get(peer) ?? now) >= GONE_MS);
  }

  /**
   * Writes a new list to `/zookeeper/config`. The write has no effect if another server has changed the list meanwhile.
   */
  private async write(servers: readonly ConfiguredServer[]): Promise<void> {
    const config = [...servers.map(lineOf), ...this.options.groupLines].join("\n");
    const version = this.store.configurationVersion;
    await this.group.execute(encodeServerCommand({ type: "reconfigure", config, version }));
  }

  private warnOfList(listing: string, present: readonly ConfiguredServer[]): void {
    const remedy = "the list takes effect when a majority of the participants runs with it";
    const warning = `zoo.cfg lists the servers ${listing}, but the members are ${listingOf(present)}: ${remedy}`;
    if (warning !== this.warning) this.host.logger.warn(warning);
    this.warning = warning;
  }
}

/** The bytes that a server signs to announce itself. */
function announcementOf(name: NodeId, line: string): Uint8Array {
  return Buffer.from(JSON.stringify([ANNOUNCE, name, line]));
}
