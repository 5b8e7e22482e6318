/** The Auth service: users, roles and tokens. */

import { randomBytes } from "node:crypto";

import { type ServerCall, Status, type UnaryHandler } from "@quorate/grpc";

import { type AuthChange, type KeyPermission } from "../../state/auth/auth-changes.ts";
import { authCommand } from "../../state/commands.ts";
import { FAILURES } from "../../state/errors.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type HeaderMessage, METHODS, type PermissionMessage } from "../../wire/methods.ts";
import { binaryOf, bytesOf } from "../../wire/binary.ts";
import { type Calls, fail } from "../calls.ts";
import { type Headers } from "../headers.ts";
import { type LeaderGate } from "../leader-gate.ts";
import type { OperatorGate } from "../operator-gate.ts";
import { type AccessCheck, needsRoot } from "./callers.ts";
import { logIn } from "./log-in.ts";
import { type Passwords } from "./passwords.ts";
import { type Tokens } from "./tokens.ts";

/** The kinds of permission, indexed by `PermissionMessage.permType`. */
const ALLOWS = ["read", "write", "readWrite"] as const;

export class AuthService {
  private readonly store: EtcdStore;
  private readonly calls: Calls;
  private readonly headers: Headers;
  private readonly tokens: Tokens;
  private readonly passwords: Passwords;

  constructor(store: EtcdStore, calls: Calls, headers: Headers, tokens: Tokens, passwords: Passwords) {
    this.store = store;
    this.calls = calls;
    this.headers = headers;
    this.tokens = tokens;
    this.passwords = passwords;
  }

  register(gate: LeaderGate, operators: OperatorGate): void {
    const on = (method: string, handler: UnaryHandler): void => gate.unary(`/etcdserverpb.Auth/${method}`, handler);
    const operation = (method: string, handler: UnaryHandler): void =>
      operators.unary(`/etcdserverpb.Auth/${method}`, handler);
    const changes = (method: string, changeIn: (message: Buffer) => AuthChange): void =>
      operation(method, (call, message) => this.change(call, changeIn(message)));
    on("Authenticate", (call, message) => this.authenticate(call, message));
    on("AuthStatus", (call) => this.status(call));
    changes("AuthEnable", () => ({ type: "enable", secret: randomBytes(32).toString("base64url") }));
    changes("AuthDisable", () => ({ type: "disable" }));
    operation("UserAdd", (call, message) => this.addUser(call, message));
    on("UserGet", (call, message) => this.getUser(call, message));
    on("UserList", (call) => this.listUsers(call));
    changes("UserDelete", (message) => ({ type: "deleteUser", ...METHODS.userDelete.request.decode(message) }));
    operation("UserChangePassword", (call, message) => this.changePassword(call, message));
    changes("UserGrantRole", (message) => {
      const { user: name, role } = METHODS.userGrantRole.request.decode(message);
      return { type: "grantRole", name, role };
    });
    changes("UserRevokeRole", (message) => {
      return { type: "revokeRole", ...METHODS.userRevokeRole.request.decode(message) };
    });
    changes("RoleAdd", (message) => ({ type: "addRole", ...METHODS.roleAdd.request.decode(message) }));
    on("RoleGet", (call, message) => this.getRole(call, message));
    on("RoleList", (call) => this.listRoles(call));
    changes("RoleDelete", (message) => {
      return { type: "deleteRole", name: METHODS.roleDelete.request.decode(message).role };
    });
    operation("RoleGrantPermission", (call, message) => this.grantPermission(call, message));
    changes("RoleRevokePermission", (message) => {
      const { role: name, key, rangeEnd } = METHODS.roleRevokePermission.request.decode(message);
      const range = { key: binaryOf(key), rangeEnd: binaryOf(rangeEnd) };
      return { type: "revokePermission", name, range };
    });
  }

  /** Responds with a token for a user's name and password. */
  private authenticate(call: ServerCall, message: Buffer): void {
    const { name, password } = METHODS.authenticate.request.decode(message);
    const { store, tokens, passwords } = this;
    this.calls.whenReadable(call, undefined, () => {
      this.calls.follow(call, logIn({ store, tokens, passwords }, call, name, password), (token) => {
        if (token === undefined) return busy(call);
        if (typeof token !== "string") return fail(call, token);
        call.respond(METHODS.authenticate.response.toBytes({ header: this.header(), token }));
      });
    });
  }

  private status(call: ServerCall): void {
    this.calls.whenReadable(call, undefined, () => {
      const { enabled, revision: authRevision } = this.store.accounts;
      const response = { header: this.header(), enabled, authRevision };
      call.respond(METHODS.authStatus.response.toBytes(response));
    });
  }

  private addUser(call: ServerCall, message: Buffer): void {
    const { name, password, options } = METHODS.userAdd.request.decode(message);
    if (name === "") return fail(call, FAILURES.emptyUser);
    if (options?.noPassword === true) {
      return this.change(call, { type: "addUser", name, password: "" });
    }
    this.withHash(call, password, (hash) => ({ type: "addUser", name, password: hash }));
  }

  private changePassword(call: ServerCall, message: Buffer): void {
    const { name, password } = METHODS.userChangePassword.request.decode(message);
    this.withHash(call, password, (hash) => ({ type: "setPassword", name, password: hash }));
  }

  private grantPermission(call: ServerCall, message: Buffer): void {
    const { name, perm } = METHODS.roleGrantPermission.request.decode(message);
    const allows = ALLOWS[perm?.permType ?? 0];
    if (perm === undefined) return fail(call, FAILURES.permissionNotGiven);
    if (allows === undefined) return fail(call, FAILURES.invalidAuthChange);
    const permission = { key: binaryOf(perm.key), rangeEnd: binaryOf(perm.rangeEnd), allows };
    this.change(call, { type: "grantPermission", name, permission });
  }

  private getUser(call: ServerCall, message: Buffer): void {
    const { name } = METHODS.userGet.request.decode(message);
    this.read(
      call,
      (access) => access.about(name),
      () => {
        const user = this.store.accounts.user(name);
        if (user === undefined) return fail(call, FAILURES.userNotFound);
        call.respond(METHODS.userGet.response.toBytes({ header: this.header(), roles: user.roles }));
      },
    );
  }

  private listUsers(call: ServerCall): void {
    this.read(call, needsRoot, () => {
      const { userNames: users } = this.store.accounts;
      call.respond(METHODS.userList.response.toBytes({ header: this.header(), users }));
    });
  }

  private getRole(call: ServerCall, message: Buffer): void {
    const { role } = METHODS.roleGet.request.decode(message);
    this.read(
      call,
      (access) => access.aboutRole(role),
      () => {
        const permissions = this.store.accounts.permissionsOf(role);
        if (permissions === undefined) return fail(call, FAILURES.roleNotFound);
        const perm = permissions.map(permissionMessage);
        call.respond(METHODS.roleGet.response.toBytes({ header: this.header(), perm }));
      },
    );
  }

  private listRoles(call: ServerCall): void {
    this.read(call, needsRoot, () => {
      const { roleNames: roles } = this.store.accounts;
      call.respond(METHODS.roleList.response.toBytes({ header: this.header(), roles }));
    });
  }

  private read(call: ServerCall, need: AccessCheck, respond: () => void): void {
    this.calls.whenReadable(call, need, respond);
  }

  private withHash(call: ServerCall, password: string, changeWith: (hash: string) => AuthChange): void {
    if (password === "") return this.change(call, changeWith(""));
    this.calls.follow(call, this.passwords.hash(call, password), (hash) => {
      if (hash === undefined) busy(call);
      else this.change(call, changeWith(hash));
    });
  }

  /** Submits a change of users or roles to the replicated log, and answers the call with only a header. */
  private change(call: ServerCall, change: AuthChange): void {
    this.calls.execute(call, authCommand(change), (result) => {
      if (result.type !== "auth") return;
      // The responses to all changes have the same single field.
      call.respond(METHODS.authEnable.response.toBytes({ header: this.headers.at(result.revision) }));
    });
  }

  private header(): HeaderMessage {
    return this.headers.at(this.store.revision);
  }
}

function busy(call: ServerCall): void {
  call.finish(Status.resourceExhausted, "etcdserver: too many requests");
}

function permissionMessage({ key, rangeEnd, allows }: KeyPermission): PermissionMessage {
  return { permType: ALLOWS.indexOf(allows), key: bytesOf(key), rangeEnd: bytesOf(rangeEnd) };
}
