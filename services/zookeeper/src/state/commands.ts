/**
 * The commands in the replicated log. There are two kinds: clients' requests, stored as they were received, and
 * commands that servers propose themselves, mostly about sessions and expired nodes.
 */

import { Buffer } from "node:buffer";

import { type Codec, decodes, encode, list, oneOf, Reader, struct, text, uint, union, Writer } from "@quorate/kernel";

import type { Identity } from "./acl.ts";
import type { FullRecord } from "./data-tree.ts";
import { binary, recordCodec } from "./records.ts";
import { type SessionId, sessionIdCodec } from "./session-id.ts";

/**
 * The first byte of a command says whether it is a client's request or a {@link ServerCommand}. These values are stored
 * on disk, so never renumber them.
 */
export const REQUEST = 1;
const SERVER = 2;

/** Commands that servers propose themselves. */
export type ServerCommand =
  | {
      readonly type: "open";
      readonly timeoutMs: number;
      readonly password: string;
      /** The server that the client is connected to, here and in the commands below. */
      readonly server: string;
    }
  /** A client resumes a session, perhaps at another server. */
  | {
      readonly type: "resume";
      readonly session: SessionId;
      readonly timeoutMs: number;
      readonly password: string;
      readonly server: string;
    }
  /** A local session becomes global. */
  | {
      readonly type: "upgrade";
      readonly session: SessionId;
      readonly timeoutMs: number;
      readonly password: string;
      readonly server: string;
    }
  /** Renews sessions whose clients have sent something since the last renewal. */
  | { readonly type: "renew"; readonly server: string; readonly sessions: readonly SessionId[] }
  /**
   * A server has started and has no clients yet. Sessions that expired while it was down end at
   * once: their clients have opened new ones, and would otherwise find their own old ephemeral
   * nodes.
   */
  | { readonly type: "start"; readonly server: string }
  /**
   * A server has become the leader. Once the log has one such command, every new consensus term starts a new epoch,
   * which is the upper half of the zxid.
   */
  | { readonly type: "lead" }
  /** Ends sessions that have timed out, except those that were renewed after this command was proposed. */
  | { readonly type: "expire"; readonly sessions: readonly { readonly id: SessionId; readonly renewals: number }[] }
  /** Deletes these container and TTL nodes, provided that they are still empty and expired. */
  | { readonly type: "reap"; readonly paths: readonly string[] }
  /**
   * One part of an imported tree. When the last part arrives, the import replaces the current tree, and all sessions
   * end because their clients have seen the old one.
   */
  | { readonly type: "load"; readonly part: "first" | "next" | "last"; readonly records: readonly FullRecord[] }
  /** Replaces the text of `/zookeeper/config`, provided that `version` is still the zxid of its last change. */
  | { readonly type: "reconfigure"; readonly config: string; readonly version: number }
  /** Replaces the text of `/zookeeper/config` unconditionally. */
  | { readonly type: "configure"; readonly config: string }
  /** Follows a restore or a recovery. Raises the zxid, and ends all sessions (replica-S35). */
  | { readonly type: "fence"; readonly floor: number };

export const serverCommand: Codec<ServerCommand> = union<ServerCommand>({
  open: [0, { timeoutMs: uint, password: binary, server: text }],
  resume: [1, { session: sessionIdCodec, timeoutMs: uint, password: binary, server: text }],
  renew: [2, { server: text, sessions: list(sessionIdCodec) }],
  expire: [3, { sessions: list(struct({ id: sessionIdCodec, renewals: uint })) }],
  reap: [4, { paths: list(text) }],
  configure: [5, { config: text }],
  reconfigure: [9, { config: text, version: uint }],
  start: [7, { server: text }],
  lead: [10, {}],
  fence: [11, { floor: uint }],
  upgrade: [8, { session: sessionIdCodec, timeoutMs: uint, password: binary, server: text }],
  load: [6, { part: oneOf(["first", "next", "last"]), records: list(recordCodec) }],
});

export function encodeServerCommand(command: ServerCommand): Uint8Array {
  const writer = new Writer();
  writer.byte(SERVER);
  serverCommand.write(writer, command);
  return writer.finish();
}

export function decodeServerCommand(command: Uint8Array): ServerCommand {
  const reader = new Reader(command);
  reader.byte();
  return serverCommand.read(reader);
}

/** Whether these bytes are a {@link ServerCommand} that this release can decode. */
export function isServerCommand(command: Uint8Array): boolean {
  return command[0] === SERVER && decodes(serverCommand, command.subarray(1));
}

/** The session id that the log records for requests from a local session. */
export const LOCAL_SESSION = 0;

/** Whether a command is a request that has no effect once its session has moved or ended. */
export function isFenced(command: Uint8Array): boolean {
  return command[0] === REQUEST && command[1] !== LOCAL_SESSION;
}

/** The fields that all requests of a connection have in common. */
export interface Origin {
  readonly session: SessionId;
  /** The zxid at which the connection opened or resumed the session. It identifies the connection. */
  readonly connection: number;
  readonly enforcesQuotas: boolean;
  readonly identities: readonly Identity[];
}

const identities: Codec<readonly Identity[]> = list(struct<Identity>({ scheme: text, id: text }));

/**
 * Encodes the header that precedes each of a connection's requests in the log. The connection reuses it until its
 * identities change.
 */
export function encodeOrigin(origin: Origin): Uint8Array {
  const writer = new Writer();
  writer.byte(REQUEST);
  sessionIdCodec.write(writer, origin.session);
  uint.write(writer, origin.connection);
  writer.byte(origin.enforcesQuotas ? 1 : 0);
  const encoded = encode(identities, origin.identities);
  uint.write(writer, encoded.length);
  writer.raw(encoded);
  return writer.finish();
}

/**
 * Builds the log command for a client's request: the connection's header (`origin`), the opcode, and the record that
 * the client sent.
 */
export function requestCommand(origin: Uint8Array, op: number, record: Uint8Array): Uint8Array {
  const command = Buffer.allocUnsafe(origin.length + 1 + record.length);
  command.set(origin);
  command[origin.length] = op;
  command.set(record, origin.length + 1);
  return command;
}

/** A client's request as the log holds it. */
export class LoggedRequest {
  readonly session: SessionId;
  readonly connection: number;
  readonly enforcesQuotas: boolean;
  readonly op: number;
  /** Offset of the client's own record within the command. */
  readonly offset: number;
  private readonly command: Uint8Array;
  private readonly identitiesAt: number;

  constructor(command: Uint8Array) {
    const reader = new Reader(command);
    reader.byte();
    this.command = command;
    this.session = sessionIdCodec.read(reader);
    this.connection = uint.read(reader);
    this.enforcesQuotas = reader.byte() === 1;
    const length = uint.read(reader);
    this.identitiesAt = reader.offset;
    reader.offset += length;
    this.op = reader.byte();
    this.offset = reader.offset;
  }

  /**
   * The client's identities. They are decoded on demand, because most access control lists are open and do not need
   * them.
   */
  get identities(): readonly Identity[] {
    const reader = new Reader(this.command);
    reader.offset = this.identitiesAt;
    return identities.read(reader);
  }
}
