/**
 * etcd's plain HTTP endpoints. The client port serves health checks, the version, metrics and the JSON gateway, over
 * HTTP/1.1, HTTP/2 and WebSocket. The metrics ports serve the same pages without the JSON gateway.
 */

import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Socket } from "node:net";

import { type HttpRequest, type HttpResponse, Status } from "@quorate/grpc";
import { type Group, type Node } from "@quorate/host";
import { refuseUpgrade } from "@quorate/http";
import type { ClientSocket, WebSocketPort } from "@quorate/http/websocket";
import { type Address, HttpConnections, type Incoming, Port, type PortTls } from "@quorate/net";
import { type Registry } from "@prometheus-io/client";

import { ALARM } from "../state/alarms.ts";
import { type EtcdResult } from "../state/results.ts";
import { type EtcdStore } from "../state/store.ts";
import { CLUSTER_VERSION, ETCD_VERSION } from "../version.ts";
import type { Capacity } from "./capacity.ts";
import { type HealthChecks, runChecks } from "./health-checks.ts";
import { JSON_TYPE, NOSNIFF_TEXT, sendAnswer, TEXT_TYPE } from "./http-answer.ts";
import { sendJsonError } from "./json/json-call.ts";
import { GATEWAY_PREFIX, type JsonGateway, takesStream } from "./json/json-gateway.ts";
import { REQUEST_MS } from "./json/json-requests.ts";
import { exchangeOver } from "./json/json-websocket.ts";
import { allowsHost, corsHeaders, shareWithPage, type WebAccess } from "./web-access.ts";

export interface HttpServiceOptions {
  readonly node: Node;
  readonly group: Group<EtcdResult>;
  readonly store: EtcdStore;
  readonly registry: Registry;
  readonly capacity: Capacity;
  readonly gateway: JsonGateway;
  readonly access: WebAccess;
}

type Answer = (status: number, headers: OutgoingHttpHeaders, body: string) => void;

/** The first path segment of each page that answers GET. */
export const PAGES: readonly string[] = ["health", "livez", "readyz", "metrics", "version"];

const FOREIGN_HOST = "the host of the request is not in --host-whitelist";
/**
 * Without `--cors`, scripts of any web page may read these pages. Metrics and keys are not among them, unlike in etcd.
 */
const PUBLIC_PAGES: ReadonlySet<string> = new Set(["health", "livez", "readyz", "version"]);

export class HttpService {
  /** Number of answers to `/health`, by their result. */
  readonly healthChecks = { success: 0, failures: 0 };
  private readonly options: HttpServiceOptions;
  private readonly connections: HttpConnections;
  private readonly metricsConnections: HttpConnections;
  private readonly metricsPorts: Port[] = [];
  private readonly live: HealthChecks;
  private readonly ready: HealthChecks;
  private webSockets: Promise<WebSocketPort> | undefined;

  constructor(options: HttpServiceOptions) {
    this.options = options;
    const { node, group, store } = options;
    const { warnings } = node;
    this.connections = new HttpConnections({
      handler: this.onRequest.bind(this),
      onUpgrade: (request, socket, head) => void this.onUpgrade(request, socket, head),
      requestMs: REQUEST_MS,
      // As in etcd, idle connections are never closed. Otherwise a request would fail if it were sent just as its
      // connection closes.
      keepAliveMs: 0,
      warnings,
    });
    this.metricsConnections = new HttpConnections({ handler: this.servePage.bind(this), warnings });
    const corrupt = (): string => (store.alarms.has(ALARM.corrupt) ? "alarm activated: CORRUPT" : "");
    this.live = { serializable_read: () => livenessFailure(group) };
    this.ready = {
      data_corruption: corrupt,
      serializable_read: () => group.readFault || corrupt(),
      linearizable_read: () => node.confirmedFaultOf(group),
      non_learner: () => (group.status().role === "learner" ? "not supported for learner" : ""),
    };
  }

  /** Takes over a connection from which `first` has been read. */
  accept(incoming: Incoming, first: Buffer): void {
    this.connections.accept(incoming, first);
  }

  /**
   * Opens an additional port for metrics and health checks.
   * @throws ListenError if the address is not available.
   */
  listenForMetrics(address: Address, tls: PortTls | undefined): Promise<Address> {
    const onConnection = (incoming: Incoming): void => this.metricsConnections.accept(incoming);
    const port = new Port({ onConnection, tls, warnings: this.options.node.warnings });
    this.metricsPorts.push(port);
    return port.listen(address);
  }

  async close(): Promise<void> {
    this.connections.close();
    this.metricsConnections.close();
    await Promise.all(this.metricsPorts.map((port) => port.close()));
  }

  async onRequest(request: HttpRequest, response: HttpResponse): Promise<void> {
    const { gateway, access } = this.options;
    if (!allowsHost(access, request)) {
      request.resume();
      return sendAnswer(response, 421, NOSNIFF_TEXT, `${FOREIGN_HOST}\n`);
    }
    shareWithPage(access, request, response);
    const isCall = access.hasJsonGateway && request.method !== "OPTIONS" && GATEWAY_PREFIX.test(request.url ?? "");
    if (!isCall) return this.servePage(request, response);
    const method = gateway.methodAt(request.url);
    if (method !== undefined && request.method === "POST") return gateway.handle(method, request, response);
    request.resume();
    if (method === undefined) sendJsonError(response, Status.notFound, "Not Found");
    else sendJsonError(response, Status.unimplemented, "Method Not Allowed");
  }

  private async onUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): Promise<void> {
    const { gateway, node, access } = this.options;
    if (!allowsHost(access, request)) return refuseUpgrade(socket, "421 Misdirected Request", FOREIGN_HOST);
    if (!access.hasJsonGateway || gateway.methodAt(request.url) === undefined) {
      return refuseUpgrade(socket, "404 Not Found", "404 page not found");
    }
    const onConnection = (client: ClientSocket, upgrade: IncomingMessage): void => {
      const method = gateway.methodAt(upgrade.url)!;
      const exchange = exchangeOver(client, upgrade, takesStream(method));
      gateway.handle(method, ...exchange).catch((error: unknown) => {
        node.warnings.warn(client.from, "a request could not be handled", error);
        client.connection.terminate();
      });
    };
    // The WebSocket library is imported on demand, because it would slow down every start. All origins are allowed
    // here, since the JSON gateway checks the origin itself.
    this.webSockets ??= import("@quorate/http/websocket").then(({ WebSocketPort }) => {
      const pages = { origins: "*", remedy: "" } as const;
      return new WebSocketPort({ pages, messageBytes: gateway.requestBytes, onConnection });
    });
    (await this.webSockets).accept(request, socket, head);
  }

  private async servePage(request: HttpRequest, response: HttpResponse): Promise<void> {
    request.resume();
    const [pathname = "", query] = (request.url ?? "").split("?", 2);
    const [, place = "", check = ""] = pathname.split("/", 3);
    const isPublic = PUBLIC_PAGES.has(place) && this.options.access.origins.length === 0;
    const cors = isPublic ? corsHeaders("*") : {};
    const answer: Answer = (status, headers, body) => sendAnswer(response, status, { ...headers, ...cors }, body);
    // Load balancers use OPTIONS for health checks. HAProxy does so by default.
    if (request.method === "OPTIONS") return answer(200, {}, "");
    const respond = PAGES.includes(place) ? this.pageAt(place, check) : undefined;
    if (respond === undefined) return answer(404, NOSNIFF_TEXT, "404 page not found\n");
    if (request.method !== "GET") {
      return answer(405, { ...NOSNIFF_TEXT, Allow: "GET" }, "Method Not Allowed\n");
    }
    await respond(answer, new URLSearchParams(query));
  }

  private pageAt(
    place: string,
    check: string,
  ): ((answer: Answer, parameters: URLSearchParams) => Promise<void>) | undefined {
    if (place === "livez" || place === "readyz") {
      const { node } = this.options;
      const ready =
        node.groups.length > 1 ? { ...this.ready, votes_in_all_services: () => voterFailure(node) } : this.ready;
      const checks = place === "livez" ? this.live : ready;
      return (answer, parameters) => probe(checks, check, answer, parameters);
    }
    if (check !== "") return undefined;
    switch (place) {
      case "health":
        return (answer, parameters) => this.health(answer, parameters);
      case "metrics":
        return async (answer) => {
          const { registry } = this.options;
          answer(200, { "Content-Type": registry.contentType }, await registry.metrics());
        };
      case "version":
        return async (answer) => {
          const versions = { etcdserver: ETCD_VERSION, etcdcluster: CLUSTER_VERSION, storage: CLUSTER_VERSION };
          answer(200, JSON_TYPE, JSON.stringify(versions));
        };
      default:
        return undefined;
    }
  }

  private async health(answer: Answer, parameters: URLSearchParams): Promise<void> {
    const { node, group, capacity } = this.options;
    const excluded = parameters.getAll("exclude");
    // Liveness probes use the serializable check, so it must pass on a member that has no leader.
    const isLocal = parameters.get("serializable") === "true";
    let reason = isLocal ? livenessFailure(group) : await node.confirmedFaultOf(group);
    const alarm = capacity.alarms.find((name) => !excluded.includes(name));
    if (alarm !== undefined) reason ||= `ALARM ${alarm}`;
    this.healthChecks[reason === "" ? "success" : "failures"]++;
    const health = JSON.stringify({ health: String(reason === ""), reason });
    if (reason === "") answer(200, TEXT_TYPE, health);
    else answer(503, NOSNIFF_TEXT, `${health}\n`);
  }
}

/**
 * Returns the reason why a member needs a restart, or "". As in etcd, a member that waits for a majority, for a
 * snapshot or for its disk is live, because a restart would only make it begin again.
 */
function livenessFailure(group: HttpServiceOptions["group"]): string {
  return group.isStopped ? `${group.name} has stopped` : "";
}

async function probe(checks: HealthChecks, check: string, answer: Answer, parameters: URLSearchParams): Promise<void> {
  const report = await runChecks(checks, check, parameters);
  if (report === undefined) answer(404, NOSNIFF_TEXT, "404 page not found\n");
  else answer(report.isHealthy ? 200 : 503, NOSNIFF_TEXT, report.text);
}

/**
 * Returns the reason why some other service could not count on this member's vote, or "". A rolling update waits for
 * `/readyz` before it stops the next member, so the check has to cover all services and not only etcd.
 */
function voterFailure({ name: self, groups }: Node): string {
  const absent = groups.filter((group) => {
    const { voters, hasCaughtUp, lastIndex } = group.status();
    // A new service has no entries until a majority has been restarted with it, so the update must not wait for those.
    return group.isStopped || !voters.includes(self) || (!hasCaughtUp && lastIndex > 0);
  });
  return absent.length === 0 ? "" : `the member does not vote in ${absent.map(({ name }) => name).join(", ")} yet`;
}
