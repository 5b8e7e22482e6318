/** The types of the messages between a node's main thread and a service's worker thread. */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { TlsOptions } from "node:tls";

import { HostError } from "@quorate/host";
import type { HttpResponse, Route } from "@quorate/http";
import { type Address, ListenError } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";
import type { OperationOutcome, OwnBackup, StateSize, ThreadHost } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

/** The error classes that are preserved when an error crosses from one thread to the other. */
export const ERRORS: readonly (new (...parameters: never[]) => Error)[] = [HostError, ListenError, ServerError];

/** Everything that the worker thread needs to start. It is passed as `workerData`. */
export interface ThreadPlan {
  readonly node: string;
  readonly logLevel: LogLevel;
  readonly service: string;
  readonly settings: object;
  readonly ports: Readonly<Record<string, Address>>;
  /** How many file descriptors the thread may use for connections to its ports. */
  readonly descriptors: number;
  readonly tls: PlainTls | undefined;
  readonly host: Pick<ThreadHost, "members" | "dataDir" | "group" | "version">;
}

export interface PlainTls {
  readonly options: TlsOptions;
  /** Revocation lists in PEM. */
  readonly revoked: string | undefined;
}

/** The service's stats, which the node includes in its status and its metrics. */
export interface ThreadStats {
  readonly stats: Readonly<Record<string, number>>;
  readonly stall: string;
  readonly linkProblems: Readonly<Record<string, string>>;
  readonly size: StateSize | undefined;
  /** The thread's metrics in the Prometheus text format. */
  readonly metrics: string;
}

interface Request {
  /** The path of the route that matched the request. */
  readonly path: string;
  /** The id of the byte stream that carries the request's data between the two threads. */
  readonly id: number;
  readonly request: Pick<IncomingMessage, "method" | "url" | "headers">;
}

interface Upgrade extends Request {
  readonly remote: Pick<Socket, "remoteAddress" | "remotePort">;
  readonly head: Uint8Array;
}

export interface ServiceMethods {
  /** Creates the service, and resolves to the paths of its operations, routes and WebSocket upgrades. */
  prepare(): Promise<{
    readonly operations: readonly { readonly path: string; readonly isOpen: boolean }[];
    readonly routes: readonly { readonly path: string; readonly method: Route["method"] }[];
    readonly upgrades: readonly string[];
    readonly hasBackup: boolean;
  }>;
  listen(): Promise<Readonly<Record<string, Address>>>;
  close(graceMs: number): Promise<void>;
  stats(): Promise<ThreadStats>;
  partitionFrom(addresses: readonly string[]): Promise<void>;
  operate(path: string, body: unknown): Promise<OperationOutcome>;
  /** Opens the service's own data for a backup. A node writes one backup at a time, so the calls below need no id. */
  openBackup(mayBeStale: boolean): Promise<Omit<OwnBackup, "pieces"> | string>;
  nextPiece(): Promise<IteratorResult<Uint8Array>>;
  closeBackup(): Promise<void>;
  answer(request: Request): Promise<HttpResponse>;
  upgrade(upgrade: Upgrade): void;
  renewTls(tls: PlainTls): void;
}
