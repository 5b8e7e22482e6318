/**
 * The return of a node that has lost its data but not its address: a pod with a new volume, or a machine with a
 * new disk. Its member has lost its votes with the data and can never take part again (kernel K21). So the node takes
 * its place as a new member: `n1-2` in place of `n1`, then `n1-3`.
 *
 * The data of each member is in a directory with its name, below the data directory of the node.
 */

import fs from "node:fs";
import path from "node:path";

import { formatAddress } from "@quorate/net";
import type { Member } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

import { callOperation, fetchStatus, type RequestOptions } from "../http/requests.ts";
import { type NodeReport, STARTING } from "../status/report-schema.ts";
import { httpOf } from "./join.ts";
import { type Attempt, persist, waiting, type WaitOptions } from "./persist.ts";

/**
 * The latest member of the node with this name, and its directory, which may not exist.
 *
 * @throws ServerError if the data is one level too high: the node would found an empty cluster beside it
 */
export function latestMember(
  name: string,
  dataDir: string,
): { readonly name: string; readonly dataDir: string } {
  const directories = fs.existsSync(dataDir) ? fs.readdirSync(dataDir) : [];
  const numbers = directories.map((directory) => numberOf(name, directory));
  const latest = memberName(name, Math.max(1, ...numbers));
  const own = path.join(dataDir, latest);
  if (directories.includes("FORMAT") && !directories.includes(latest)) {
    const reason = `${dataDir} contains the data of a node, but with --rejoin it belongs in ${own}: move all files there, or start without --rejoin`;
    throw new ServerError({ code: "settings", reason });
  }
  return { name: latest, dataDir: own };
}

/** The number is in the first part of a name with dots, so that a certificate for `*.nodes.example` covers all names. */
function memberName(node: string, number: number): string {
  return number === 1 ? node : node.replace(/^[^.]*/, `$&-${number}`);
}

/** The inverse of {@link memberName}; 0 for other names. */
function numberOf(node: string, member: string): number {
  if (member === node) return 1;
  const [first = ""] = node.split(".");
  const number = Number(/^-(\d+)/.exec(member.slice(first.length))?.[1]);
  return memberName(node, number) === member ? number : 0;
}

export interface RejoinOptions extends WaitOptions {
  /** The node, with the address at which the others know it. */
  readonly self: Member;
  /** Other members, as for `--join`. */
  readonly contacts: readonly string[];
  readonly request: RequestOptions;
}

export type Return =
  /** The cluster is new, or no member has been connected to this node yet. */
  | { readonly type: "founder" }
  /** The node joins under this name. */
  | { readonly type: "member"; readonly name: string };

const REPLACE_MS = 10_000;

/** Finds the place of a node without data. Resolves to undefined if the signal aborts before. */
export function rejoin(options: RejoinOptions): Promise<Return | undefined> {
  const { contacts, request } = options;
  const endpoints = contacts.map(httpOf);
  /** Whether a member with entries has answered. */
  let isFounded = false;
  return persist<Return>(async () => {
    const asked = await Promise.all(endpoints.map((http) => fetchStatus(http, request)));
    const all = asked.flatMap((answer) => (answer.type === "report" ? [answer.report] : []));
    // The report of a member that still reads its log is incomplete.
    const reports = all.filter(({ reason }) => reason !== STARTING);
    const hasEntries = reports.some((report) => lastIndexOf(report) > 0);
    // The last member with data may be stopped, for `quorate recover`. No empty cluster must take its place.
    if (!hasEntries && (isFounded || reports.length < all.length)) {
      return waiting("a member with the data of the cluster");
    }
    isFounded = hasEntries;
    return attempt(options, endpoints, reports);
  }, options);
}

async function attempt(
  { self, request }: RejoinOptions,
  endpoints: readonly string[],
  reports: readonly NodeReport[],
): Promise<Attempt<Return>> {
  const place = placeOf(self, reports);
  if (place.type !== "lost") {
    return place.type === "waiting" ? place : { type: "done", value: place };
  }
  const { former, name } = place;
  let reason = "";
  for (const http of endpoints) {
    const options = { ...request, timeoutMs: REPLACE_MS };
    const answer = await callOperation(http, "/members/replace", { name, former }, options);
    if (answer.type === "done") return { type: "done", value: { type: "member", name } };
    reason ||= `${http}: ${answer.reason}`;
  }
  return waiting(`the replacement of ${former}, which has lost its data: ${reason}`);
}

type RejoinOutcome = Return | Extract<Attempt<never>, { type: "waiting" }> | Lost;

/** The data of `former` is lost, and `name` is free for its successor. */
interface Lost {
  readonly type: "lost";
  readonly former: string;
  readonly name: string;
}

/** Decides by the reports of the other members which place a node without data has. */
export function placeOf(self: Member, reports: readonly NodeReport[]): RejoinOutcome {
  const [newest] = reports.toSorted((a, b) => lastIndexOf(b) - lastIndexOf(a));
  // Without a log no leader has been elected yet.
  if (newest === undefined || lastIndexOf(newest) === 0) return { type: "founder" };
  const { members, founders } = newest;
  const here = members.filter(({ peer }) => peer === formatAddress(self)).map((each) => each.name);
  const isMet = (name: string): boolean => reports.some(({ met }) => met.includes(name));
  const former = here.find(isMet) ?? here[0];
  if (former === undefined) return { type: "member", name: freeName(self.name, newest) };
  if (!isMet(former)) {
    const isFounder = founders.some(({ name }) => name === former);
    return isFounder ? { type: "founder" } : { type: "member", name: former };
  }
  if (reports.some(({ peers }) => peers[former] === true)) {
    return { type: "waiting", waitingFor: `the end of ${former}, which is still connected` };
  }
  // An interrupted replacement has added the new member to some groups. It continues under that name.
  const begun = here.find((name) => !isMet(name));
  return { type: "lost", former, name: begun ?? freeName(self.name, newest) };
}

function lastIndexOf({ groups }: NodeReport): number {
  return Math.max(0, ...groups.map((group) => group.lastIndex));
}

function freeName(name: string, { founders, members, removed }: NodeReport): string {
  const used = new Set([...founders, ...members].map((member) => member.name).concat(removed));
  let number = 1;
  while (used.has(memberName(name, number))) number++;
  return memberName(name, number);
}
