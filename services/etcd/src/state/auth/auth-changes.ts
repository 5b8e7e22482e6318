/** Changes of users and roles, as commands in the log. Passwords are bcrypt hashes. */

import { type Codec, oneOf, struct, text, union } from "@quorate/kernel";

import { binaryCodec } from "../binary-codec.ts";
import { type KeyRange } from "./key-ranges.ts";

export interface KeyPermission extends KeyRange {
  readonly allows: "read" | "write" | "readWrite";
}

export type AuthChange =
  /** `secret` is random text that becomes the key for signing tokens. */
  | { readonly type: "enable"; readonly secret: string }
  | { readonly type: "disable" }
  | { readonly type: "addUser"; readonly name: string; readonly password: string }
  | { readonly type: "deleteUser"; readonly name: string }
  | { readonly type: "setPassword"; readonly name: string; readonly password: string }
  | { readonly type: "grantRole"; readonly name: string; readonly role: string }
  | { readonly type: "revokeRole"; readonly name: string; readonly role: string }
  | { readonly type: "addRole"; readonly name: string }
  | { readonly type: "deleteRole"; readonly name: string }
  | { readonly type: "grantPermission"; readonly name: string; readonly permission: KeyPermission }
  | { readonly type: "revokePermission"; readonly name: string; readonly range: KeyRange };

export const permissionCodec: Codec<KeyPermission> = struct<KeyPermission>({
  key: binaryCodec,
  rangeEnd: binaryCodec,
  allows: oneOf(["read", "write", "readWrite"]),
});

export const authChangeCodec: Codec<AuthChange> = union<AuthChange>({
  enable: [1, { secret: text }],
  disable: [2, {}],
  addUser: [3, { name: text, password: text }],
  deleteUser: [4, { name: text }],
  setPassword: [5, { name: text, password: text }],
  grantRole: [6, { name: text, role: text }],
  revokeRole: [7, { name: text, role: text }],
  addRole: [8, { name: text }],
  deleteRole: [9, { name: text }],
  grantPermission: [10, { name: text, permission: permissionCodec }],
  revokePermission: [11, { name: text, range: struct<KeyRange>({ key: binaryCodec, rangeEnd: binaryCodec }) }],
});
