/** Users and roles in etcd's database. */

import { demand } from "@quorate/kernel";

import type { KeyPermission } from "../state/auth/auth-changes.ts";
import type { AuthState } from "../state/auth/auth-table.ts";
import { binaryOf, bytesOf } from "../wire/binary.ts";
import { codecOf } from "../wire/codec.ts";
import { RoleSchema, UserSchema } from "../wire/generated/accounts_pb.ts";
import type { PermissionMessage } from "../wire/methods.ts";
import type { BoltReader } from "./bolt-reader.ts";
import type { BucketRows, Row } from "./bolt-writer.ts";

const userMessage = codecOf(UserSchema);
const roleMessage = codecOf(RoleSchema);

/** The kinds of permission, indexed by `Permission.permType`. */
const ALLOWS = ["read", "write", "readWrite"] as const;
const ENABLED = "authEnabled";
const REVISION = "authRevision";

/** Builds the buckets for users and roles. They are empty if `state` is undefined. */
export function authBuckets(state: AuthState | undefined): readonly BucketRows[] {
  const { enabled = false, revision = 1, users = [], roles = [] } = state ?? {};
  const shown = Buffer.alloc(8);
  shown.writeBigUInt64BE(BigInt(revision));
  const settings: readonly Row[] = [
    { key: Buffer.from(ENABLED), value: Uint8Array.of(Number(enabled)) },
    { key: Buffer.from(REVISION), value: shown },
  ];
  const userRows = users.map(({ name, password, roles: granted }): Row => {
    const key = Buffer.from(name);
    const options = { noPassword: password === "" };
    const user = { name: key, password: Buffer.from(password), roles: granted, options };
    return { key, value: userMessage.toBytes(user) };
  });
  const roleRows = roles.map(({ name, permissions }): Row => {
    const key = Buffer.from(name);
    return { key, value: roleMessage.toBytes({ name: key, keyPermission: permissions.map(written) }) };
  });
  return [
    { name: "auth", rows: () => (state === undefined ? [] : settings) },
    { name: "authRoles", rows: () => sorted(roleRows) },
    { name: "authUsers", rows: () => sorted(userRows) },
  ];
}

function sorted(rows: readonly Row[]): readonly Row[] {
  return rows.toSorted((a, b) => Buffer.compare(a.key, b.key));
}

function written({ key, rangeEnd, allows }: KeyPermission): PermissionMessage {
  const permType = ALLOWS.indexOf(allows);
  return { permType, key: bytesOf(key), rangeEnd: bytesOf(rangeEnd) };
}

/** Reads the users and roles from a database. Returns undefined if it has none and authentication is disabled. */
export function readAuth(database: BoltReader, secret: string): AuthState | undefined {
  const settings = new Map<string, Uint8Array>();
  for (const { key, value } of database.rows("auth")) {
    settings.set(Buffer.from(key).toString(), value.slice());
  }
  const revision = revisionIn(settings.get(REVISION));
  const users = Array.from(database.rows("authUsers"), ({ value }) => {
    const { name, password, roles } = userMessage.decode(value);
    const hash = Buffer.from(password).toString();
    return { name: textOf(name), password: hash, roles: roles.toSorted(), since: revision };
  });
  const roles = Array.from(database.rows("authRoles"), ({ value }) => {
    const { name, keyPermission } = roleMessage.decode(value);
    return { name: textOf(name), permissions: keyPermission.map(permissionOf) };
  });
  const enabled = settings.get(ENABLED)?.[0] === 1;
  if (!enabled && users.length + roles.length === 0) return undefined;
  return { enabled, revision, secret, users, roles };
}

function revisionIn(value: Uint8Array | undefined): number {
  if (value === undefined) return 1;
  demand(value.length === 8, "a revision must have eight bytes");
  return Math.max(1, Number(Buffer.from(value).readBigUInt64BE()));
}

function permissionOf({ permType, key, rangeEnd }: PermissionMessage): KeyPermission {
  const allows = ALLOWS[permType];
  demand(allows !== undefined, "a permission must be read, write or both");
  return { key: binaryOf(key), rangeEnd: binaryOf(rangeEnd), allows };
}

function textOf(name: Uint8Array): string {
  return Buffer.from(name).toString();
}
