/**
 * Joins an existing cluster. The node asks the members over HTTP for the cluster's settings and member list, and waits
 * until an operator has added it. Until then, it serves nothing and does not write to its disk. That only supplies
 * settings and addresses: the admission process then decides whether the node at those addresses is its cluster.
 *
 * An operator may have added a member by address only (an "unstarted member"). The node with that address then claims
 * the slot. This is the only way to join under the name of a removed member.
 *
 * With `--join-as`, the node acts as its own operator and adds itself. That is how the Helm chart grows a cluster.
 */

import os from "node:os";

import { pause } from "@quorate/calls";
import { givenName, isUnstartedMember, unusedName } from "@quorate/host";
import { formatAddress, parseAddress, resolver } from "@quorate/net";
import type { Member } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

import { catalogue, parseEngines } from "../catalogue.ts";
import { callOperation, fetchStatus, type RequestOptions } from "../http/requests.ts";
import { HTTP } from "../ports.ts";
import { type KeptSettings } from "../settings/kept-settings.ts";
import { type MemberReport, type NodeReport, STARTING } from "../status/report-schema.ts";
import { addressOf, isAnyAddress } from "./members.ts";
import type { SavedCluster } from "./saved-cluster.ts";

export interface JoinOptions {
  /** Tells the user what the node is waiting for. Called whenever the description changes. */
  readonly onWait: (waitingFor: string) => void;
  readonly signal: AbortSignal;
  /** This node, with its peer address. */
  readonly self: Member;
  /** The members to ask, each as `HOST:PEERPORT` or `http://HOST:PORT`. */
  readonly contacts: readonly string[];
  readonly request: RequestOptions;
  /**
   * The peer address at which the node adds itself to the cluster. If undefined, it waits until an operator adds it.
   */
  readonly joinAs?: string | undefined;
  /** Whether the members answer HTTP requests on their peer ports, as those inside an application do. */
  readonly sharesPeerPort?: boolean;
}

export interface JoinedCluster extends SavedCluster {
  readonly kept: KeptSettings;
}

/** Timeout for a request that changes the members. */
const CHANGE_MS = 10_000;
export const RETRY_MS = 500;

/**
 * Resolves to the cluster's description once the node is a member, or to undefined if the signal aborts first.
 * @throws ServerError if the cluster can never accept this node under its name.
 */
export async function join(options: JoinOptions): Promise<JoinedCluster | undefined> {
  const { self, onWait, signal } = options;
  for (let waitingFor = ""; !signal.aborted; await pause(RETRY_MS, { signal })) {
    const step = await attempt(options);
    if (typeof step !== "string") return clusterOf(step, self);
    if (step !== waitingFor) onWait(step);
    waitingFor = step;
  }
  return undefined;
}

/** The report of a cluster that lists this node, or else a description of what the node is waiting for. */
type Step = NodeReport | string;

async function attempt(options: JoinOptions): Promise<Step> {
  const { contacts, request } = options;
  let failure = "";
  for (const contact of contacts) {
    const http = httpOf(contact, options.sharesPeerPort);
    const asked = await fetchStatus(http, request);
    if (asked.type === "report" && canDescribeCluster(asked.report)) return proceed(asked.report, http, options);
    failure = `${http}: ${asked.type === "report" ? asked.report.reason : asked.reason}`;
  }
  return `a valid response from a member (${failure}). If those in --join are gone for good, put present members there`;
}

/**
 * Whether a node can describe its cluster. One that is still starting may not list all consensus groups yet, and one
 * without voters belongs to no cluster itself.
 */
export function canDescribeCluster({ reason, groups }: NodeReport): boolean {
  return reason !== STARTING && (groups.length === 0 || groups.some(({ voters }) => voters.length > 0));
}

/** Decides how to continue, given the report of a member at `http`. */
async function proceed(report: NodeReport, http: string, options: JoinOptions): Promise<Step> {
  const { self, request, joinAs } = options;
  const { name, port } = self;
  const refuse = (reason: string) => new ServerError({ code: "node", node: name, reason });
  const own = report.members.find((member) => givenName(member.name) === name);
  if (own !== undefined) {
    if (parseAddress(own.peer)?.port !== port) {
      throw refuse(
        `was added at ${own.peer}, but its peer port is ${port}: start it with another --port-base, or remove it and add it under another name`,
      );
    }
    // A member is added to one group after another, so an earlier request may have stopped halfway.
    const isHalfAdded = joinAs !== undefined && isMissingFromGroup(own.name, report);
    return isHalfAdded ? addSelf(http, options) : report;
  }
  const unstarted = await unstartedMemberFor(self, report.members);
  const inLog = unusedName(name, report.removed);
  if (unstarted === undefined && inLog !== name) {
    throw refuse(
      "was removed from the cluster, and names cannot be reused: choose another, or run etcdctl member add first",
    );
  }
  if (unstarted === undefined) {
    if (joinAs !== undefined) return addSelf(http, options);
    const address = isAnyAddress(self.host) ? `HOST:${port}` : formatAddress(self);
    const endpoint = options.sharesPeerPort === true ? "<the http port of a member>" : http;
    const command = `quorate members add ${name} --address ${address} --endpoints ${endpoint}`;
    return `an operator to add it: ${command}`;
  }
  const claimed = await callOperation(
    http,
    "/members/claim",
    { name: inLog, unstarted },
    { ...request, timeoutMs: CHANGE_MS },
  );
  // Wait, whether or not the request to claim the member slot succeeded. The next status report shows the outcome.
  return claimed.type === "done" ? "the cluster to accept it" : `its place in the cluster: ${http}: ${claimed.reason}`;
}

function isMissingFromGroup(name: string, { groups }: NodeReport): boolean {
  return groups.some(({ voters, learners, promotable }) => {
    return voters.length > 0 && ![...voters, ...learners, ...promotable].includes(name);
  });
}

/**
 * Asks the member at `http` to add this node, as `quorate members add` does. The node begins as a learner, and the
 * leader makes it a voter once it has caught up. The next status report shows whether the request succeeded.
 */
async function addSelf(http: string, { self, joinAs, request }: JoinOptions): Promise<Step> {
  const body = { name: self.name, address: joinAs };
  const added = await callOperation(http, "/members/add", body, { ...request, timeoutMs: CHANGE_MS });
  const failure = added.type === "done" ? "" : ` (${http}: ${added.reason})`;
  return `the cluster to add it${failure}`;
}

/**
 * An operator can add a member by address only, before the node has started. Returns the name of such a placeholder
 * member if one has this node's address.
 */
async function unstartedMemberFor(self: Member, members: readonly MemberReport[]): Promise<string | undefined> {
  for (const { name, peer } of members) {
    const address = isUnstartedMember(name) ? parseAddress(peer) : undefined;
    if (address?.port !== self.port) continue;
    if (address.host === self.host || (await reaches(address.host, self.host))) return name;
  }
  return undefined;
}

/** Whether a connection to `host` would arrive at a server on this machine that listens on the address `listen`. */
async function reaches(host: string, listen: string): Promise<boolean> {
  const addresses = await resolver.addressesOf(host).catch((): readonly string[] => []);
  if (addresses.includes(listen)) return true;
  if (!isAnyAddress(listen)) return false;
  const own = Object.values(os.networkInterfaces()).flatMap((each) => each ?? []);
  return own.some((each) => addresses.includes(each.address));
}

/**
 * Extracts the cluster's description from a member's status report.
 * @throws ServerError if this release does not support the cluster's protocols.
 */
export function clusterOf(report: NodeReport, self: Pick<Member, "name">): JoinedCluster {
  const engines = report.groups
    .filter(({ name, engine }) => engine !== "" && catalogue.some((service) => service.name === name))
    .map(({ name, engine }) => `${name}=${engine}`)
    .join(",");
  const consensus = engines === "" ? new Map() : parseEngines(engines);
  if (consensus === undefined) {
    const reason = `${report.name} uses ${engines}, which this release does not support`;
    throw new ServerError({ code: "node", node: self.name, reason });
  }
  const own = report.members.find(({ name }) => givenName(name) === self.name);
  // The cluster runs a service if the status report lists the service's consensus group or one of its ports.
  const services = catalogue.filter(({ name, ports }) => {
    const hasGroup = report.groups.some((group) => group.name === name);
    return hasGroup || ports.some((port) => own?.services[port.name] !== undefined);
  });
  return {
    clusterToken: report.clusterToken,
    founders: report.founders,
    members: report.members.filter(({ name }) => !isUnstartedMember(name)).map((member) => memberOf(member, report)),
    services: services.map(({ name }) => name),
    consensus,
    kept: { accessFlags: report.accessFlags },
  };
}

function memberOf({ name, peer }: MemberReport, report: NodeReport): Member {
  const address = parseAddress(peer);
  if (address !== undefined) return { name, ...address };
  const reason = `${report.name} reports the address ${peer} for ${name}, which is not HOST:PORT`;
  throw new ServerError({ code: "settings", reason });
}

/**
 * Returns the HTTP address of a contact. A URL is used as it is; for `HOST:PEERPORT`, the HTTP port is derived from the
 * peer port, unless that port answers HTTP requests itself.
 */
function httpOf(contact: string, sharesPeerPort: boolean = false): string {
  const address = parseAddress(contact);
  if (address === undefined) return contact.replace(/^https?:\/\//, "");
  return sharesPeerPort ? contact : addressOf({ name: "", ...address }, HTTP);
}
