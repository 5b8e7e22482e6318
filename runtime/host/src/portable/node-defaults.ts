/**
 * The default transport and storage under Node.js: the server's TCP transport and its write-ahead log. A member can use
 * both, or just one of them.
 */

import { scryptSync } from "node:crypto";

import { checkTls } from "@quorate/calls/node";
import { type Address, isLoopback, parseAddress, PeerWarnings, Turn } from "@quorate/net";
import { forwardingLogger } from "@quorate/net/logging";
import { DataDirectory } from "@quorate/storage";

import { HostError } from "../core/errors.ts";
import { Node } from "../server/node.ts";
import { type HostTls, type PeerTls, PRE_SHARED_KEYS } from "../server/transport/certificates.ts";
import { Transport as TcpLinks } from "../server/transport/transport.ts";
import { check, type Settings } from "./create-host.ts";
import type { OpenLog } from "./member-log.ts";
import type { Transport } from "./options.ts";
import { RAW } from "./sessions.ts";

const FRAME_BYTES = 64 << 20;
const MIN_SECRET_LENGTH = 16;
/** A `PortableNode` sends everything through one of the TCP transport's channels. */
const CHANNEL = 1;

export async function createNode(settings: Settings): Promise<Node> {
  const { name, cluster: clusterToken, dataDir = "", onFatal } = settings;
  await refuseToken(dataDir, portableToken(settings), "with a `transport`");
  const logger = forwardingLogger(settings.logger);
  return new Node({
    ...tcpOptions(settings),
    name,
    clusterToken,
    dataDir,
    ...(settings.mayFound === false && { founders: [], foundsAlone: settings.members.size === 1 }),
    // Always allow a rejoin, because instances of an application come and go, often without their disks.
    rejoin: true,
    logger,
    onFatal,
  });
}

/** Wraps the server's TCP transport in the public `Transport` interface. */
export function tcpTransport(settings: Settings): Transport {
  const { members, listen, tls } = tcpOptions(settings);
  const warnings = new PeerWarnings((peer, text) => settings.logger.warn({ peer }, text));
  let addresses: ReadonlyMap<string, Address | undefined> = members;
  let links: TcpLinks | undefined;
  return {
    async open({ name, receive }) {
      links = new TcpLinks({
        identity: { node: name, clusterToken: portableToken(settings), run: "" },
        // `PeerSessions`, the layer above, checks the sender of each frame, so every connection is open at once.
        gateOf: () => ({ run: "", isOpen: true }),
        settings: () => [],
        listen,
        tls,
        addressesOf: (peer) => [addresses.get(peer) ?? []].flat(),
        turn: new Turn(),
        frameBytes: FRAME_BYTES,
        onPeer: () => {},
        onRefused: (peer, { text }) => warnings.warn(peer, text),
        warnings,
      });
      links.register(CHANNEL, { accept: (from, reader) => receive(from, RAW.read(reader)) });
      await links.listen();
    },
    setMembers(current) {
      const peers = [...current].filter(([peer]) => peer !== settings.name);
      addresses = new Map(peers.map(([peer, address]) => [peer, parseAddress(address)]));
      links?.update([...addresses.keys()]);
    },
    send: (to, message) => links?.send(to, CHANNEL, RAW, message),
    close: () => links?.close(),
  };
}

/** The node's write-ahead log, in a data directory that is locked while it is open. */
export function diskLog(settings: Settings): OpenLog {
  return async ({ onRecord, onDurable, onFailure }) => {
    const owner = { clusterToken: portableToken(settings), nodeId: settings.name };
    await refuseToken(settings.dataDir ?? "", settings.cluster, "without a `transport`");
    const directory = await DataDirectory.open({ path: settings.dataDir ?? "", ...owner });
    const wal = await directory.openWal({ onDurable, onFailure }, onRecord).catch(async (error: unknown) => {
      await directory.close();
      throw error;
    });
    return {
      get durablePosition() {
        return wal.durablePosition;
      },
      append: (group, record, _placeholder, isHint) => wal.append(group, record, undefined, isHint),
      flush: () => wal.flush(),
      checkpoint: (group, records) => wal.checkpoint(group, records),
      async close() {
        try {
          await wal.close();
        } finally {
          await directory.close();
        }
      },
    };
  };
}

/** @throws HostError if the directory has the cluster token that the other kind of node would give it. */
async function refuseToken(dataDir: string, clusterToken: string, how: string): Promise<void> {
  // Opening the directory reports any other problem.
  const identity = await DataDirectory.identityOf(dataDir).catch(() => undefined);
  if (identity?.clusterToken !== clusterToken) return;
  const reason = `${dataDir} was created ${how}, and a cluster cannot change between TCP and a transport of your own. Open it as before, or restore a backup into a new cluster`;
  throw new HostError({ code: "unusableData", reason });
}

/**
 * Returns a portable node's cluster token. It differs from that of a `Node` with the same `cluster`, because the two
 * kinds cannot share connections or files.
 */
function portableToken({ cluster }: Settings): string {
  return `portable ${cluster}`;
}

/**
 * Parses the addresses and chooses the TLS settings for TCP.
 * @throws TypeError if an address cannot be parsed, or if members on different machines would use plain TCP without
 *   `tls: false`.
 */
export function tcpOptions(settings: Pick<Settings, "name" | "members" | "listen" | "secret" | "tls">): {
  members: ReadonlyMap<string, Address>;
  listen: Address;
  tls: PeerTls | HostTls | undefined;
} {
  const { name, secret, tls } = settings;
  const members = new Map(
    Array.from(settings.members, ([member, text]) => [member, addressOf(`the address of ${member}`, text)]),
  );
  const listen = settings.listen === undefined ? members.get(name)! : addressOf("`listen`", settings.listen);
  if (secret !== undefined) {
    check(tls === undefined, "pass either `secret` or `tls`, not both");
    check(
      typeof secret === "string" && secret.length >= MIN_SECRET_LENGTH,
      `\`secret\` needs at least ${MIN_SECRET_LENGTH} characters; \`openssl rand -hex 32\` prints a good one`,
    );
    return { members, listen, tls: sharedKeyTls(secret) };
  }
  if (tls) {
    check(Boolean(tls.cert && tls.key && tls.ca), "`tls` needs `cert`, `key` and `ca` in PEM format");
    checkTls(tls);
    return { members, listen, tls };
  }
  check(
    tls === false || [listen, ...members.values()].every(({ host }) => isLoopback(host)),
    "without TLS, anybody who reaches the port could act as a member. Pass the same `secret` to all members, or certificates in `tls`, or `tls: false` on a network that you trust",
  );
  return { members, listen, tls: undefined };
}

function addressOf(what: string, text: string): Address {
  const address = parseAddress(text);
  check(address !== undefined, `${what} must have the form host:port for TCP, but is "${text}"`);
  return address;
}

/** TLS with a pre-shared key. The key is derived slowly, which makes it expensive to guess a weak secret. */
function sharedKeyTls(secret: string): HostTls {
  const psk = scryptSync(secret, "quorate members", 32);
  return {
    ...PRE_SHARED_KEYS,
    pskCallback: () => ({ psk, identity: "member" }),
    keyOf: () => psk,
    // No certificate needs checking: the cipher uses none, and only members know the key.
    checkServerIdentity: () => undefined,
  };
}
