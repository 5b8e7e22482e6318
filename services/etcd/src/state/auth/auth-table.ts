/**
 * A store's users and roles, modelled on etcd's. A user has roles, and a role has permissions to read or write ranges
 * of keys. Users with the `root` role may do everything.
 *
 * Every change increments the auth revision. A request carries the auth revision at which its user was identified. It
 * is rejected if there has been a change since, because the same name may belong to another user by then.
 */

import { bool, type Codec, encode, list, struct, text, uint, unreachable } from "@quorate/kernel";

import { NO_END } from "../../wire/binary.ts";
import { hashBytes } from "../checksum.ts";
import { type Failure, FAILURES } from "../errors.ts";
import { type AuthChange, type KeyPermission, permissionCodec } from "./auth-changes.ts";
import { type KeyRange, KeyRanges } from "./key-ranges.ts";

export const ROOT = "root";

export interface User {
  readonly name: string;
  /** The bcrypt hash of the password; "" rejects every password. */
  readonly password: string;
  /** The names of the user's roles, sorted. */
  readonly roles: readonly string[];
  /**
   * The auth revision at which the user was added or the password was last changed. Tokens from before it are invalid.
   */
  readonly since: number;
}

interface Role {
  readonly name: string;
  /** The role's permissions, sorted by key. */
  readonly permissions: readonly KeyPermission[];
}

/** The keys that a user may read and write. */
interface Rights {
  readonly reads: KeyRanges;
  readonly writes: KeyRanges;
}

/** All of the state, for snapshots. */
export interface AuthState {
  readonly enabled: boolean;
  readonly revision: number;
  readonly secret: string;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

export const authStateCodec: Codec<AuthState> = struct<AuthState>({
  enabled: bool,
  revision: uint,
  secret: text,
  users: list(struct<User>({ name: text, password: text, roles: list(text), since: uint })),
  roles: list(struct<Role>({ name: text, permissions: list(permissionCodec) })),
});

/** The read-only part of {@link AuthTable}. */
export type Accounts = Pick<
  AuthTable,
  "enabled" | "revision" | "secret" | "user" | "userNames" | "roleNames" | "permissionsOf" | "state"
>;

export class AuthTable {
  /** Whether authentication is enabled, so that requests are checked. */
  enabled = false;
  revision = 1;
  /** The key that signs tokens. It is replaced each time authentication is enabled. */
  secret = "";
  private readonly users: Map<string, User> = new Map();
  private readonly roles: Map<string, Role> = new Map();
  /** Cache of each user's rights. They are computed from the roles when first needed after a change. */
  private readonly rights: Map<string, Rights> = new Map();
  /** Cache of {@link digest}, which is computed when first needed after a change. */
  private checksum: number | undefined;

  get state(): AuthState {
    const { enabled, revision, secret } = this;
    const users = this.userNames.map((name) => this.users.get(name)!);
    const roles = this.roleNames.map((name) => this.roles.get(name)!);
    return { enabled, revision, secret, users, roles };
  }

  restore({ enabled, revision, secret, users, roles }: AuthState): void {
    this.enabled = enabled;
    this.revision = revision;
    this.secret = secret;
    this.checksum = undefined;
    for (const user of users) this.users.set(user.name, user);
    for (const role of roles) this.roles.set(role.name, role);
  }

  /** A checksum of the state; 0 if nothing was ever changed. */
  digest(): number {
    const isNew = this.revision === 1 && !this.enabled;
    return isNew ? 0 : (this.checksum ??= hashBytes(encode(authStateCodec, this.state)));
  }

  user(name: string): User | undefined {
    return this.users.get(name);
  }

  /** The names of all users, sorted. */
  get userNames(): readonly string[] {
    return [...this.users.keys()].toSorted();
  }

  /** The names of all roles, sorted. */
  get roleNames(): readonly string[] {
    return [...this.roles.keys()].toSorted();
  }

  /** The permissions of a role, if it exists. */
  permissionsOf(role: string): readonly KeyPermission[] | undefined {
    return this.roles.get(role)?.permissions;
  }

  rightsOf(user: User): Rights {
    let rights = this.rights.get(user.name);
    if (rights === undefined) {
      const all = user.roles.flatMap((role) => this.roles.get(role)?.permissions ?? []);
      rights = {
        reads: new KeyRanges(all.filter(({ allows }) => allows !== "write")),
        writes: new KeyRanges(all.filter(({ allows }) => allows !== "read")),
      };
      this.rights.set(user.name, rights);
    }
    return rights;
  }

  /** Executes a change. If the change is rejected, it has no effect and the reason is returned. */
  apply(change: AuthChange): Failure | undefined {
    const outcome = this.execute(change);
    this.checksum = undefined;
    if (outcome === "same") return undefined;
    if (outcome !== "changed") return outcome;
    this.revision++;
    this.rights.clear();
    return undefined;
  }

  private execute(change: AuthChange): Failure | "changed" | "same" {
    switch (change.type) {
      case "enable":
        return this.enable(change.secret);
      case "disable":
        if (!this.enabled) return "same";
        this.enabled = false;
        return "changed";
      case "addUser": {
        const { name, password } = change;
        if (name === "") return FAILURES.emptyUser;
        if (this.users.has(name)) return FAILURES.userExists;
        this.users.set(name, { name, password, roles: [], since: this.revision + 1 });
        return "changed";
      }
      case "addRole":
        if (change.name === "") return FAILURES.emptyRole;
        if (this.roles.has(change.name)) return FAILURES.roleExists;
        this.roles.set(change.name, { name: change.name, permissions: [] });
        return "changed";
      case "deleteUser":
        if (this.enabled && change.name === ROOT) return FAILURES.invalidAuthChange;
        return this.users.delete(change.name) ? "changed" : FAILURES.userNotFound;
      case "deleteRole":
        return this.deleteRole(change.name);
      case "setPassword":
      case "grantRole":
      case "revokeRole":
        return this.changeUser(change);
      case "grantPermission":
      case "revokePermission":
        return this.changeRole(change);
      default:
        return unreachable(change);
    }
  }

  private enable(secret: string): Failure | "same" {
    if (this.enabled) return "same";
    const root = this.users.get(ROOT);
    if (root === undefined) return FAILURES.rootUserMissing;
    if (!root.roles.includes(ROOT)) return FAILURES.rootRoleMissing;
    this.enabled = true;
    this.secret = secret;
    return "same";
  }

  private deleteRole(name: string): Failure | "changed" {
    if (this.enabled && name === ROOT) return FAILURES.invalidAuthChange;
    if (!this.roles.delete(name)) return FAILURES.roleNotFound;
    for (const user of this.users.values()) {
      if (user.roles.includes(name)) this.users.set(user.name, withoutRole(user, name));
    }
    return "changed";
  }

  private changeUser(
    change: Extract<AuthChange, { type: "setPassword" | "grantRole" | "revokeRole" }>,
  ): Failure | "changed" | "same" {
    const isRoot = change.type === "revokeRole" && change.name === ROOT && change.role === ROOT;
    if (this.enabled && isRoot) return FAILURES.invalidAuthChange;
    const user = this.users.get(change.name);
    if (user === undefined) return FAILURES.userNotFound;
    if (change.type === "setPassword") {
      const { password } = change;
      this.users.set(user.name, { ...user, password, since: this.revision + 1 });
      return "changed";
    }
    const { role } = change;
    const isGranted = user.roles.includes(role);
    if (change.type === "revokeRole") {
      if (!isGranted) return FAILURES.roleNotGranted;
      this.users.set(user.name, withoutRole(user, role));
      return "changed";
    }
    // As in etcd, the root role can be granted without having been added.
    if (role !== ROOT && !this.roles.has(role)) return FAILURES.roleNotFound;
    if (isGranted) return "same";
    this.users.set(user.name, { ...user, roles: [...user.roles, role].toSorted() });
    return "changed";
  }

  private changeRole(
    change: Extract<AuthChange, { type: "grantPermission" | "revokePermission" }>,
  ): Failure | "changed" {
    const { name } = change;
    const granted = change.type === "grantPermission" ? change.permission : undefined;
    const range = change.type === "grantPermission" ? change.permission : change.range;
    if (granted !== undefined && !isRange(granted)) return FAILURES.invalidAuthChange;
    const role = this.roles.get(name);
    if (role === undefined) return FAILURES.roleNotFound;
    const others = role.permissions.filter(({ key, rangeEnd }) => key !== range.key || rangeEnd !== range.rangeEnd);
    if (granted === undefined && others.length === role.permissions.length) {
      return FAILURES.permissionNotGranted;
    }
    const permissions = granted === undefined ? others : [...others, granted].toSorted(byKey);
    this.roles.set(name, { name, permissions });
    return "changed";
  }
}

function isRange({ key, rangeEnd }: KeyRange): boolean {
  return key !== "" && (rangeEnd === "" || rangeEnd === NO_END || key < rangeEnd);
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((each) => each !== role) };
}

function byKey(a: KeyRange, b: KeyRange): number {
  return a.key < b.key ? -1 : a.key > b.key ? 1 : 0;
}
