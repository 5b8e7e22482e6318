/**
 * Carries a converted tree from one server to another, before their ensemble has a leader. choice.ts decides when that
 * happens. The tree travels over the election port as a snapshot in ZooKeeper's format.
 */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { json as readJson } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";

import { type PeerLogin, readAdmissionState } from "@quorate/host";
import { json, type Route } from "@quorate/http";

import type { ServerPlacement } from "../compat/place.ts";
import type { ZooConfig } from "../compat/zoo-config.ts";
import type { ConfiguredServer } from "../ensemble/configured-servers.ts";
import { requestAt } from "../ensemble/election-port.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { chooseState, compareStates, type ConvertedState } from "./choice.ts";
import { loadTree, parseState, stateIn, unconvertedFiles, writeConverted } from "./conversion.ts";
import type { ImportedTree } from "./imported-tree.ts";
import { readSnapshotFile } from "./snapshot-file.ts";
import { exportTree } from "./transfer.ts";

export const OFFER = "/zookeeper/converted";
const SIGNATURE = "quorate-signature";
/** How long the sender may be silent. It collects all nodes before it sends the first. */
const SILENCE_MS = 30_000;

/** Another server's tree that is to replace this server's. */
export interface FetchedTree {
  /** The number of the server that has sent it. */
  readonly from: number;
  readonly state: ConvertedState;
  readonly tree: ImportedTree;
  /** The id of the cluster to which this server belonged when it chose the tree, if any. */
  readonly clusterId: string | undefined;
}

/** What another server's status says about its initial state. */
export interface InitialState {
  readonly id: number;
  /** It is undefined if the server has not begun with ZooKeeper's data. */
  readonly state: ConvertedState | undefined;
  readonly hasLeader: boolean;
  /** Whether the server has the same founders and quorum groups as this one. */
  readonly isPartner: boolean;
}

/** The part of a node's status that is read here. */
interface Status {
  readonly origin: { readonly state: string; readonly terms: string };
  readonly founders: readonly string[];
  readonly groups: readonly { readonly leader: string | null }[];
}

/** Asks the other servers for their initial states. Those that do not answer are left out. */
export async function queryInitialStates(config: ZooConfig, place: ServerPlacement): Promise<readonly InitialState[]> {
  const ask = async (server: ConfiguredServer): Promise<readonly InitialState[]> => {
    // The cast is unchecked, but any other answer throws below, and is treated as no answer.
    const status = (await readJson(await requestAt(server, "GET", "/status", config.quorumTls))) as Status;
    const { origin, founders, groups } = status;
    const isPartner =
      !server.isObserver && founders.join() === place.founders.join() && origin.terms === place.foundingSettings;
    return [{ id: server.id, state: parseState(origin.state), hasLeader: groups[0]!.leader !== null, isPartner }];
  };
  const others = config.servers.filter(({ id }) => id !== config.id);
  return (await Promise.all(others.map((server) => ask(server).catch(() => [])))).flat();
}

/** Returns the route at which a server offers its converted tree, until it has had a leader. */
export function offerRoute(config: ZooConfig, store: ZooKeeperStore): Route {
  const login = config.quorumTls?.login;
  return {
    method: "POST",
    answer: (request) => {
      if (!isSigned(request, "request", login)) return json(403, { error: "this needs a server's password" });
      const isOffered = unconvertedFiles(config).length > 0 && !store.isConfigured && !store.isUnfinished;
      if (!isOffered) return json(409, { error: "the conversion from ZooKeeper is over" });
      const body = exportTree(store, { hasZxid: false, hasSessions: true });
      return { status: 200, type: "application/octet-stream", body, headers: signed(request.socket, "answer", login) };
    },
  };
}

/**
 * Asks the other participants what they have converted, and fetches the tree that this server should take in place of
 * its own. Resolves to undefined if it should keep its own.
 * @throws Error if no server that has the tree sends it.
 */
export async function fetchLaterTree(
  config: ZooConfig,
  place: ServerPlacement,
  signal: AbortSignal,
): Promise<FetchedTree | undefined> {
  const { cluster, view = [] } = readAdmissionState(place.dataDir) ?? {};
  const partners = (await queryInitialStates(config, place)).filter(({ isPartner }) => isPartner);
  const reports = new Map(partners.flatMap(({ id, state }) => (state ? [[`${id}`, state] as const] : [])));
  const state = chooseState({
    own: stateIn(place.dataDir)!,
    founders: place.founders.length,
    hasCluster: cluster !== undefined,
    partners: (cluster?.disks ?? view).map(({ name }) => name),
    reports,
  });
  if (state === undefined) return undefined;
  let failure: unknown;
  for (const server of config.servers) {
    const reported = reports.get(`${server.id}`);
    if (reported === undefined || compareStates(reported, state) !== 0) continue;
    try {
      return { from: server.id, state, tree: await fetchFrom(config, server, signal), clusterId: cluster?.id };
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/**
 * Replaces the data directory of a server, whose node must have stopped, by one with the fetched tree. Resolves to
 * false and changes nothing if the choice of that tree no longer holds.
 * @throws StorageError
 */
export async function adoptTree(config: ZooConfig, place: ServerPlacement, fetched: FetchedTree): Promise<boolean> {
  // The node kept running during the transfer. If it has stored a cluster identity since, it may have voted.
  if (readAdmissionState(place.dataDir)?.cluster?.id !== fetched.clusterId) return false;
  const converted = loadTree(fetched.tree, fetched.state);
  // The sender may have changed its own state since it reported it.
  if (converted.state.hash !== fetched.state.hash) return false;
  await writeConverted(config, place, converted, "delete");
  return true;
}

async function fetchFrom(config: ZooConfig, server: ConfiguredServer, signal: AbortSignal): Promise<ImportedTree> {
  const login = config.quorumTls?.login;
  const headersFor = login && ((socket: Socket) => signed(socket, "request", login));
  const response = await requestAt(server, "POST", OFFER, config.quorumTls, {
    timeoutMs: SILENCE_MS,
    signal,
    headersFor,
  });
  try {
    if (response.statusCode !== 200) throw new Error(`server ${server.id} answers with status ${response.statusCode}`);
    if (!isSigned(response, "answer", login)) throw new Error(`server ${server.id} does not know a server's password`);
    return await readSnapshotFile(response);
  } finally {
    response.destroy();
  }
}

type Direction = "request" | "answer";

/**
 * Returns the header that proves a server's password. Where servers need both a certificate and a password, the
 * election port checks only the certificate, which must not be enough to read the tree or to plant one.
 */
function signed(socket: Socket, direction: Direction, login: PeerLogin | undefined): Record<string, string> {
  return login ? { [SIGNATURE]: Buffer.from(login.sign(secretOf(socket, direction))).toString("hex") } : {};
}

function isSigned({ socket, headers }: IncomingMessage, direction: Direction, login: PeerLogin | undefined): boolean {
  return login?.verify(secretOf(socket, direction), Buffer.from(String(headers[SIGNATURE]), "hex")) ?? true;
}

/** Derives bytes from the TLS connection (RFC 5705), so that their signature is of no use on another connection. */
function secretOf(socket: Socket, direction: Direction): Uint8Array {
  // The cast is safe because servers have a login only together with certificates.
  return (socket as TLSSocket).exportKeyingMaterial(32, "EXPORTER-quorate-converted", Buffer.from(direction));
}
