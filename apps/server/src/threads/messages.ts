/** What a node asks of the thread of a service. */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { TlsOptions } from "node:tls";

import { HostError } from "@quorate/host";
import type { HttpResponse, Route } from "@quorate/http";
import { type Address, ListenError } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";
import type { OperationOutcome, StateSize, ThreadHost } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

/** The errors that keep their class between the threads. */
export const ERRORS: readonly (new (...parameters: never[]) => Error)[] = [
  HostError,
  ListenError,
  ServerError,
];

/** The `workerData` of the thread. */
export interface ThreadPlan {
  readonly node: string;
  readonly logLevel: LogLevel;
  readonly service: string;
  readonly settings: object;
  readonly ports: Readonly<Record<string, Address>>;
  /** File descriptors for the connections to these ports. */
  readonly descriptors: number;
  readonly tls: PlainTls | undefined;
  readonly host: Pick<ThreadHost, "founders" | "clusterToken" | "dataDir" | "group" | "version">;
}

export interface PlainTls {
  readonly options: TlsOptions;
  /** Revocation lists in PEM. */
  readonly revoked: string | undefined;
}

/** What the status and the metrics of the node show of the service. */
export interface ThreadStats {
  readonly stats: Readonly<Record<string, number>>;
  readonly stall: string;
  readonly size: StateSize | undefined;
  /** In the text format of Prometheus. */
  readonly metrics: string;
}

interface Request {
  /** Of its route. */
  readonly path: string;
  /** Of its stream in the tunnel. */
  readonly id: number;
  readonly request: Pick<IncomingMessage, "method" | "url" | "headers">;
}

interface Upgrade extends Request {
  readonly remote: Pick<Socket, "remoteAddress" | "remotePort">;
  readonly head: Uint8Array;
}

export interface ServiceMethods {
  /** Resolves to the paths of its operations, routes and upgrades. */
  prepare(): Promise<{
    readonly operations: readonly { readonly path: string; readonly isOpen: boolean }[];
    readonly routes: readonly { readonly path: string; readonly method: Route["method"] }[];
    readonly upgrades: readonly string[];
  }>;
  listen(): Promise<Readonly<Record<string, Address>>>;
  close(graceMs: number): Promise<void>;
  stats(): Promise<ThreadStats>;
  operate(path: string, body: unknown): Promise<OperationOutcome>;
  answer(request: Request): Promise<HttpResponse>;
  upgrade(upgrade: Upgrade): void;
  renewTls(tls: PlainTls): void;
}
