/**
 * The audit log (`audit.enable`), which records who has changed the tree or tried to. A request is logged by the server
 * that its client is connected to. The fields and their values are those of ZooKeeper's audit log.
 */

import { type Identity, SUPER } from "../state/acl.ts";
import { LoggedRequest } from "../state/commands.ts";
import { Code } from "../state/errors.ts";
import type { Outcome } from "../state/operations.ts";
import { CREATIONS, Op, readAclEntry, readMultiHeader, skipRecord } from "../state/requests.ts";
import { hex, type SessionId } from "../state/session-id.ts";
import { CLOSE_SESSION, CONFIG_NODE } from "../state/store.ts";
import { JuteReader } from "../wire/reader.ts";
import { isListed } from "./identification.ts";

/** The part of a logger that the audit log needs. */
export interface AuditLog {
  info(fields: Readonly<Record<string, string>>, text: string): void;
}

/** The connection that sent a request. */
interface Sender {
  readonly session: SessionId;
  /** `host:port` of the client. */
  readonly from: string;
  readonly identities: readonly Identity[];
}

/** The names of the create modes, indexed by a request's flags. */
const NODE_TYPES = [
  "persistent",
  "ephemeral",
  "persistent_sequential",
  "ephemeral_sequential",
  "container",
  "persistent_with_ttl",
  "persistent_sequential_with_ttl",
];
/** The letter of each permission bit, in the order in which ZooKeeper prints them. */
const LETTERS = [
  ["c", 4],
  ["d", 8],
  ["r", 1],
  ["w", 2],
  ["a", 16],
] as const;

export class Audit {
  private readonly log: AuditLog;
  /** The user who runs this server, to whom its own actions are attributed. */
  private readonly user: string = process.env["USER"] ?? "zookeeper";

  constructor(log: AuditLog) {
    this.log = log;
  }

  server(operation: "serverStart" | "serverStop"): void {
    const result = operation === "serverStart" ? "success" : "invoked";
    this.log.info({ user: this.user, operation, result }, "audit");
  }

  ephemeralDeleted(session: SessionId, znode: string): void {
    const operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
    const fields = { session: hex(session), user: this.user, operation, znode, result: "success" };
    this.log.info(fields, "audit");
  }

  /** @param code - Undefined if the outcome is unknown. */
  reconfig(sender: Sender, code: Code | undefined): void {
    const fields = { operation: "reconfig", znode: CONFIG_NODE, result: resultOf(code) };
    this.log.info({ ...describeSender(sender, sender.identities), ...fields }, "audit");
  }

  /**
   * Logs a write. A successful `multi` gets an entry for each change, and any other `multi` a single one.
   * @param command - A well-formed request in the form of the replicated log.
   * @param outcome - Undefined if it is unknown whether the write was applied.
   */
  write(sender: Sender, command: Uint8Array, outcome: Outcome | undefined): void {
    const request = new LoggedRequest(command);
    if (request.op === CLOSE_SESSION) return;
    const record = new JuteReader(command, request.offset);
    const by = describeSender(sender, request.identities);
    const result = resultOf(outcome?.code);
    const add = (fields: Readonly<Record<string, string>>): void =>
      this.log.info({ ...by, ...fields, result }, "audit");
    if (request.op !== Op.multi) return add(describeChange(request.op, record, outcome));
    if (outcome?.code !== Code.ok) return add({ operation: "multiOperation" });
    for (const part of outcome.parts ?? []) {
      const op = readMultiHeader(record)!;
      const change = describeChange(op, record, part);
      if (op !== Op.check) add(change);
    }
  }
}

function resultOf(code: Code | undefined): string {
  if (code === undefined) return "invoked";
  return code === Code.ok ? "success" : "failure";
}

function describeSender({ session, from }: Sender, identities: readonly Identity[]) {
  const users = identities
    .filter((identity) => identity.scheme !== SUPER && isListed(identity))
    // A digest identity ends with the hash of its password, which does not belong in a log.
    .map(({ scheme, id }) => (scheme === "digest" ? id.split(":", 1)[0]! : id));
  const ip = from.slice(0, from.lastIndexOf(":")).replace(/^\[(.*)\]$/, "$1");
  return { session: hex(session), user: users.join(","), ip };
}

/** Describes one operation, and moves `record` past it. */
function describeChange(
  op: number,
  record: JuteReader,
  outcome: Outcome | undefined,
): Readonly<Record<string, string>> {
  const own = record.slice(record.offset, record.end);
  const flags = skipRecord(op, record);
  const asked = own.text();
  // The outcome has the path of a sequential node with its number.
  const znode = outcome?.path ?? asked;
  if (CREATIONS.has(op)) {
    return { operation: "create", znode, znode_type: NODE_TYPES[flags] ?? `${flags}` };
  }
  if (op !== Op.setAcl) return { operation: op === Op.delete ? "delete" : "setData", znode };
  const entries = own.vector(readAclEntry).map(({ scheme, id, permissions }) => {
    const letters = LETTERS.map(([letter, bit]) => ((permissions & bit) === 0 ? "" : letter));
    return `${scheme}:${id}:${letters.join("")}`;
  });
  return { operation: "setAcl", znode, acl: entries.join(",") };
}
