/** Sends requests to a node's HTTP port, with a timeout and a limit on the size of the response. */

import type { IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

import type { ClientTls } from "@quorate/calls";
import { JsonClient, mayBeSent, type NoAnswer, noAnswer } from "@quorate/calls/node";
import type { HostTls } from "@quorate/host";
import { operatorHeaders } from "@quorate/http";
import { isName, parseAddress, resolver } from "@quorate/net";
import * as v from "valibot";

import { type NodeHistory, parseHistory } from "../status/history.ts";
import { type NodeReport, parseReport } from "../status/report-schema.ts";

export interface RequestOptions {
  /** Time limit for the whole request, from the first byte sent to the last byte received. */
  readonly timeoutMs: number;
  /** The client's TLS settings. Present if the nodes serve HTTPS. */
  readonly tls?: ClientTls | HostTls | undefined;
  /** Path of the file that holds the operator token, if it is not in the default location. */
  readonly tokenFile?: string | undefined;
  /** Headers to send instead of the operator's token, for a request that an ordinary client makes. */
  readonly headers?: Readonly<Record<string, string>>;
}

export type StatusResult = { readonly type: "report"; readonly report: NodeReport } | NoAnswer;

export interface EndpointStatus {
  readonly endpoint: string;
  readonly result: StatusResult;
}

export type OperationResult =
  | { readonly type: "done"; readonly value: unknown }
  /** The node refused the operation. `code` is meant for programs, and `reason` for people. */
  | { readonly type: "refused"; readonly status: number; readonly code: string; readonly reason: string }
  /** The node did not answer. If `sent` is true, it may still have received and executed the request. */
  | (NoAnswer & { readonly sent: boolean });

const FOREIGN: NoAnswer = { type: "noAnswer", reason: "not the HTTP port of a Quorate node", absent: false };
/** How long to wait for the status of a member that is known to be running. */
export const SLOW_MEMBER_MS = 5000;
const ANSWER_BYTES = 1 << 20;

const refusalSchema = v.object({ error: v.string(), code: v.optional(v.string(), "") });
const membersSchema = v.object({
  members: v.array(
    v.object({ http: v.string(), report: v.optional(v.unknown()), reason: v.optional(v.string(), FOREIGN.reason) }),
  ),
});

/** Gets the status of the node at `host:port`. Never throws. */
export async function fetchStatus(endpoint: string, options: RequestOptions): Promise<StatusResult> {
  try {
    const { value } = await exchange(endpoint, "/status", undefined, options);
    const report = parseReport(value);
    if (report !== undefined) return { type: "report", report };
    const refusal = v.safeParse(refusalSchema, value);
    return refusal.success ? { ...FOREIGN, reason: refusal.output.error } : FOREIGN;
  } catch (error) {
    return noAnswer(error, options);
  }
}

/**
 * Gets the status of members, in their order. One that is down should not hold the others up, so the timeout is short.
 * But the leaders know better than a timeout who is running, so those whom they vouch for are asked again with more
 * patience.
 * @param known - The reports that the caller has already. Their members are not asked again.
 */
export async function fetchStatuses(
  members: readonly { readonly name: string; readonly http: string }[],
  known: readonly NodeReport[],
  options: RequestOptions,
): Promise<readonly EndpointStatus[]> {
  const ask = async (name: string, endpoint: string, timeoutMs: number): Promise<EndpointStatus> => {
    const report = known.find((each) => each.name === name);
    const result = report
      ? ({ type: "report", report } as const)
      : await fetchStatus(endpoint, { ...options, timeoutMs });
    return { endpoint, result };
  };
  const first = await Promise.all(members.map(({ name, http }) => ask(name, http, options.timeoutMs)));
  const reports = first.flatMap(({ result }) => (result.type === "report" ? [result.report] : []));
  const vouchedBy = ({ groups, peers }: NodeReport): readonly string[] => {
    const connected = Object.keys(peers).filter((name) => peers[name]);
    // If the leader is one of the slow ones, its followers' connections must stand in for its word.
    const isLeaderSlow = (leader: string): boolean => !reports.some(({ name }) => name === leader);
    return groups.flatMap(({ leader, followers = [] }) =>
      leader !== null && isLeaderSlow(leader) ? connected : followers,
    );
  };
  const running = new Set(reports.flatMap(vouchedBy));
  const again = members.map(async ({ name, http }, at) => {
    return first[at]!.result.type === "noAnswer" && running.has(name) ? ask(name, http, SLOW_MEMBER_MS) : first[at]!;
  });
  return Promise.all(again);
}

/**
 * Asks the node at `host:port` for the status of all members. Returns an empty list if it does not answer, and never
 * throws.
 */
export async function fetchMembers(endpoint: string, options: RequestOptions): Promise<readonly EndpointStatus[]> {
  // That node may itself have to wait for a slow member.
  const patient = { ...options, timeoutMs: 2 * SLOW_MEMBER_MS };
  const answer = await exchange(endpoint, "/cluster", undefined, patient).catch(() => undefined);
  const parsed = v.safeParse(membersSchema, answer?.value);
  return (parsed.success ? parsed.output.members : []).map(({ http, report: sent, reason }) => {
    const report = parseReport(sent);
    return { endpoint: http, result: report ? { type: "report", report } : { ...FOREIGN, reason } };
  });
}

/** Gets the history of the node at `host:port`; undefined without an answer. Never throws. */
export async function fetchHistory(endpoint: string, options: RequestOptions): Promise<NodeHistory | undefined> {
  try {
    const { value } = await exchange(endpoint, "/history", undefined, options);
    return parseHistory(value);
  } catch {
    return undefined;
  }
}

/** Requests an operation from the node at `host:port`. Never throws. */
export async function callOperation(
  endpoint: string,
  path: string,
  body: object,
  options: RequestOptions,
): Promise<OperationResult> {
  try {
    const { status, value } = await exchange(endpoint, path, body, options);
    return status === 200 ? { type: "done", value } : refusalOf(status, value);
  } catch (error) {
    return { ...noAnswer(error, options), sent: mayBeSent(error) };
  }
}

/**
 * Requests an operation that has a long response, and streams the response to `read`. Here `timeoutMs` limits each
 * pause in the stream, not the total time.
 *
 * The result's value is whatever `read` returns. If `read` throws, the error is passed on.
 */
export async function download<T>(
  endpoint: string,
  path: string,
  body: object,
  options: RequestOptions,
  read: (response: AsyncIterable<Buffer>) => Promise<T>,
): Promise<OperationResult> {
  let response: IncomingMessage;
  try {
    const headers = operatorHeaders(endpoint, options.tokenFile);
    response = await (await clientFor(endpoint, options)).open(endpoint, path, body, options.timeoutMs, headers);
  } catch (error) {
    // Report the request as not sent, even if it was. A backup changes nothing, so the caller can safely try another
    // node.
    return { ...noAnswer(error, options), sent: false };
  }
  if (response.statusCode === 200) return { type: "done", value: await read(response) };
  // A backup changes nothing, so treat an unknown outcome (504) like an unavailable node (503).
  const status = response.statusCode === 504 ? 503 : (response.statusCode ?? 0);
  return refusalOf(status, parseJson(await text(response)));
}

function refusalOf(status: number, value: unknown): OperationResult {
  const refusal = v.safeParse(refusalSchema, value);
  if (!refusal.success) return { ...FOREIGN, sent: false };
  const { error: reason, code } = refusal.output;
  return { type: "refused", status, code, reason };
}

/** Sends a request and reads the response, which must be JSON. Requests with a body are operations. */
async function exchange(
  endpoint: string,
  path: string,
  body: object | undefined,
  options: RequestOptions,
): Promise<{ readonly status: number; readonly value: unknown }> {
  const headers = options.headers ?? (body && operatorHeaders(endpoint, options.tokenFile));
  const client = await clientFor(endpoint, options);
  const response = await client.send(endpoint, path, body, options.timeoutMs, headers);
  const value = parseJson(response.text);
  if (value === undefined) throw new Error(FOREIGN.reason);
  return { status: response.status, value };
}

/**
 * Resolves the endpoint's host name, and then creates an HTTP client. The lookup comes first so that slow DNS does not
 * count against the request's timeout.
 */
async function clientFor(endpoint: string, { tls }: RequestOptions): Promise<JsonClient> {
  const host = parseAddress(endpoint)?.host;
  if (host !== undefined && isName(host)) await resolver.addressesOf(host);
  return new JsonClient(tls, { keepAlive: false, responseBytes: ANSWER_BYTES });
}

/** Parses JSON, and returns undefined if the text is not valid. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
