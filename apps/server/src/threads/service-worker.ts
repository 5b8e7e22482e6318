/**
 * The entry point of the worker thread in which a service with `hasThread` runs. `service-thread.ts` is its counterpart
 * in the main thread.
 */

import type { IncomingMessage } from "node:http";
import { parentPort, workerData } from "node:worker_threads";

import { Channel, ThreadNode } from "@quorate/host";
import { type RenewableOptions, RenewableTls, useLentDescriptors } from "@quorate/net";
import { createLogger } from "@quorate/net/logging";
import { RevocationLists } from "@quorate/net/revocation-lists";
import type { ServiceHost, ThreadHost, ThreadService } from "@quorate/service";

import { load, servicesNamed } from "../catalogue.ts";
import { saveCompileCache, useCompileCache } from "../compile-cache.ts";
import { ERRORS, type PlainTls, type ServiceMethods, type ThreadPlan } from "./messages.ts";
import { Tunnel } from "./tunnel.ts";

// The cast is safe because the node always passes a `ThreadPlan`.
const plan = workerData as ThreadPlan;
const channel = new Channel({ port: parentPort!, errors: ERRORS, onError: (e) => node.fail(e) });
const logger = createLogger(plan.node, plan.logLevel);
const { dataDir } = plan.host;
const node: ThreadNode = new ThreadNode({ name: plan.node, dataDir, channel, logger });
const tunnel = new Tunnel(channel);
const tls = plan.tls && new RenewableTls(tlsOf(plan.tls));
let service: ThreadService;
let backupPieces: AsyncIterator<Uint8Array>;

useCompileCache();
useLentDescriptors(plan.descriptors);
channel.serve<ServiceMethods>({
  prepare: async () => {
    const host: ThreadHost = {
      ...plan.host,
      node,
      logger: logger.child({ service: plan.service }),
      listenAt: (port) => plan.ports[port]!,
      tls,
      fail: node.fail,
    };
    const { prepare } = await load(servicesNamed([plan.service])[0]!);
    // The cast is safe because a service with `hasThread` only uses the `ThreadHost` part of its host.
    service = await prepare(host as unknown as ServiceHost, plan.settings);
    saveCompileCache();
    const { operations = [], routes, upgrades } = service;
    return {
      operations: operations.map(({ path, isOpen = false }) => ({ path, isOpen })),
      routes: Array.from(routes ?? [], ([path, { method }]) => ({ path, method })),
      upgrades: [...(upgrades?.keys() ?? [])],
      hasBackup: service.openBackup !== undefined,
    };
  },
  listen: () => service.listen(),
  close: (graceMs) => service.close(graceMs),
  stats: async () => ({
    stats: service.stats(),
    stall: service.stall?.() ?? "",
    linkProblems: service.linkProblems?.() ?? {},
    size: service.size?.(),
    metrics: await node.metrics.registry.metrics(),
  }),
  partitionFrom: async (addresses) => service.partitionFrom?.(addresses),
  operate: (path, body) => service.operations!.find((each) => each.path === path)!.run(body),
  openBackup: async (mayBeStale) => {
    const opened = await service.openBackup!(mayBeStale);
    if (typeof opened === "string") return opened;
    backupPieces = opened.pieces;
    return { index: opened.index, timeMs: opened.timeMs };
  },
  nextPiece: () => backupPieces.next(),
  closeBackup: async () => void (await backupPieces.return?.()),
  answer: async ({ path, id, request }) => {
    // This is not a real `IncomingMessage`, but routes only read the method, the URL, the headers and the body.
    const incoming = Object.assign(tunnel.open(id), request) as unknown as IncomingMessage;
    return service.routes!.get(path)!.answer(incoming);
  },
  upgrade: ({ path, id, request, remote, head }) => {
    const socket = tunnel.socket(id, remote);
    try {
      // The cast is safe because WebSocket servers only read the method, the URL and the headers.
      service.upgrades!.get(path)!(request as IncomingMessage, socket, Buffer.from(head));
      socket.resume();
    } catch (error) {
      node.warnings.warn(remote.remoteAddress ?? "", "a request could not be handled", error);
      socket.destroy();
    }
  },
  renewTls: (renewed) => tls?.renew(tlsOf(renewed)),
});

function tlsOf({ options, revoked }: PlainTls): RenewableOptions {
  return { ...options, revoked: revoked === undefined ? undefined : new RevocationLists(revoked) };
}
