/** Requests to the HTTP port of a node, with a timeout and a limit for the response. */

import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";

import type { HostTls } from "@quorate/host";
import { operatorHeaders } from "@quorate/http";
import { checkServerIdentity, CLOSED_WITHOUT_ANSWER, tlsFault } from "@quorate/net";
import { reasonOf } from "@quorate/service/settings";
import * as v from "valibot";

import { type NodeHistory, parseHistory } from "../status/history.ts";
import { type NodeReport, parseReport } from "../status/report-schema.ts";

/** The certificates of a client, as PEM. */
export interface RequestTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

export interface RequestOptions {
  /** From the first sent byte to the last received one. */
  readonly timeoutMs: number;
  /** Present if the nodes serve HTTPS. */
  readonly tls?: RequestTls | HostTls | undefined;
  /** The file with the operator token, if not the default one. */
  readonly tokenFile?: string | undefined;
}

export interface NoAnswer {
  readonly type: "noAnswer";
  readonly reason: string;
  /** Whether no process seems to listen at the address. */
  readonly absent: boolean;
}

export type StatusResult = { readonly type: "report"; readonly report: NodeReport } | NoAnswer;

export type OperationResult =
  | { readonly type: "done"; readonly value: unknown }
  /** `code` is for programs, `reason` for people. */
  | {
      readonly type: "refused";
      readonly status: number;
      readonly code: string;
      readonly reason: string;
    }
  /** `sent`: the node may have received and executed the request. */
  | (NoAnswer & { readonly sent: boolean });

const FOREIGN: NoAnswer = { type: "noAnswer", reason: "not a Quorate node", absent: false };
const ANSWER_BYTES = 1 << 20;
const CONNECT_MS = 3000;
/** Errors that occur before the request is sent. */
const UNSENT = new Set(["ECONNREFUSED", "ENOTFOUND", "EHOSTUNREACH", "ENETUNREACH", "EAI_AGAIN"]);

const refusalSchema = v.object({ error: v.string(), code: v.optional(v.string(), "") });

/** Gets the status of the node at `host:port`. Never throws. */
export async function fetchStatus(
  endpoint: string,
  options: RequestOptions,
): Promise<StatusResult> {
  try {
    const { value } = await exchange(endpoint, { method: "GET", path: "/status" }, options);
    const report = parseReport(value);
    if (report !== undefined) return { type: "report", report };
    const refusal = v.safeParse(refusalSchema, value);
    return refusal.success ? { ...FOREIGN, reason: refusal.output.error } : FOREIGN;
  } catch (error) {
    return noAnswer(error, options);
  }
}

/** Gets the history of the node at `host:port`; undefined without an answer. Never throws. */
export async function fetchHistory(
  endpoint: string,
  options: RequestOptions,
): Promise<NodeHistory | undefined> {
  try {
    const { value } = await exchange(endpoint, { method: "GET", path: "/history" }, options);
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
    const request = { method: "POST", path, body: JSON.stringify(body) } as const;
    const { status, value } = await exchange(endpoint, request, options);
    return status === 200 ? { type: "done", value } : refusalOf(status, value);
  } catch (error) {
    return unanswered(error, options);
  }
}

/**
 * Requests an operation with a long response, which `read` consumes. `timeoutMs` is the longest pause in it. The value
 * of the result is that of `read`. Its errors are passed on.
 */
export async function download<T>(
  endpoint: string,
  path: string,
  body: object,
  options: RequestOptions,
  read: (response: AsyncIterable<Buffer>) => Promise<T>,
): Promise<OperationResult> {
  let response: http.IncomingMessage;
  try {
    response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = { method: "POST", path, body: JSON.stringify(body) } as const;
      const sent = begin(endpoint, request, options, resolve);
      sent.setTimeout(options.timeoutMs, () => {
        sent.destroy(new Error(`no answer within ${options.timeoutMs} ms`));
      });
      sent.on("error", reject);
    });
  } catch (error) {
    // A backup changes nothing, so another node can be asked.
    return { ...noAnswer(error, options), sent: false };
  }
  if (response.statusCode === 200) return { type: "done", value: await read(response) };
  // An unknown outcome (504) does not matter either.
  const status = response.statusCode === 504 ? 503 : (response.statusCode ?? 0);
  return refusalOf(status, parseJson(await text(response)));
}

function refusalOf(status: number, value: unknown): OperationResult {
  const refusal = v.safeParse(refusalSchema, value);
  if (!refusal.success) return { ...FOREIGN, sent: false };
  const { error: reason, code } = refusal.output;
  return { type: "refused", status, code, reason };
}

function unanswered(error: unknown, options: RequestOptions): OperationResult {
  // A request is only sent after a complete handshake.
  const sent = !UNSENT.has(codeOf(error)) && tlsFault(error) === undefined;
  return { ...noAnswer(error, options), sent };
}

interface Request {
  readonly method: "GET" | "POST";
  readonly path: string;
  /** A JSON text. */
  readonly body?: string | undefined;
}

/** Sends a request and reads the response, which must be JSON. */
function exchange(
  endpoint: string,
  { method, path, body }: Request,
  { timeoutMs, tls, tokenFile }: RequestOptions,
): Promise<{ readonly status: number; readonly value: unknown }> {
  const signal = AbortSignal.timeout(timeoutMs);
  return new Promise((resolve, reject) => {
    const onResponse = (response: http.IncomingMessage): void => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > ANSWER_BYTES) response.destroy(new Error("the answer is too long"));
        else chunks.push(chunk);
      });
      response.on("error", reject);
      response.on("end", () => {
        const value = parseJson(Buffer.concat(chunks).toString("utf8"));
        if (value === undefined) reject(new Error(FOREIGN.reason));
        else resolve({ status: response.statusCode ?? 0, value });
      });
    };
    begin(endpoint, { method, path, body }, { tls, tokenFile, signal }, onResponse).on(
      "error",
      reject,
    );
  });
}

/** Sends a request. */
function begin(
  endpoint: string,
  { method, path, body }: Request,
  { tls, tokenFile, signal }: Omit<RequestOptions, "timeoutMs"> & { readonly signal?: AbortSignal },
  onResponse: (response: http.IncomingMessage) => void,
): http.ClientRequest {
  const url = `${tls === undefined ? "http" : "https"}://${endpoint}${path}`;
  const headers =
    body === undefined
      ? {}
      : { "Content-Type": "application/json", ...operatorHeaders(endpoint, tokenFile) };
  const options = { method, agent: false, headers, ...(signal && { signal }) };
  const request =
    tls === undefined
      ? http.request(url, options, onResponse)
      : https.request(url, { ...options, checkServerIdentity, ...tls }, onResponse);
  // A machine that is down does not answer at all. Nothing was sent to it.
  const late = setTimeout(() => {
    const error = new Error(`no connection within ${CONNECT_MS} ms`);
    request.destroy(Object.assign(error, { code: "EHOSTUNREACH" }));
  }, CONNECT_MS).unref();
  request.once("socket", (socket) => socket.once("connect", () => clearTimeout(late)));
  request.once("close", () => clearTimeout(late));
  request.end(body);
  return request;
}

/** Undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Explains the error of a connection to a node. */
export function noAnswer(error: unknown, { timeoutMs, tls }: RequestOptions): NoAnswer {
  const code = codeOf(error);
  const because = (reason: string, absent: boolean): NoAnswer => {
    return { type: "noAnswer", reason, absent };
  };
  if (code === "ABORT_ERR") return because(`no answer within ${timeoutMs} ms`, true);
  if (code === "ECONNREFUSED") return because("connection refused", true);
  if (code === "ENOTFOUND") return because("unknown host", true);
  // Also the code of a connection that was reset during the handshake.
  if (code === "ECONNRESET")
    return because(
      tls === undefined ? CLOSED_WITHOUT_ANSWER.plain : CLOSED_WITHOUT_ANSWER.tls,
      false,
    );
  return because(tlsFault(error) ?? reasonOf(error), UNSENT.has(code));
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
