/**
 * etcd's simple tokens, which stay valid for five minutes after each use. Unlike in etcd, they are signed with a key
 * from the replicated state. So every member can verify a token without having stored it, even after a restart.
 */

import { createHmac, timingSafeEqual } from "node:crypto";

import { type Caller } from "../../state/auth/access.ts";
import { type Accounts, type User } from "../../state/auth/auth-table.ts";
import { type Failure } from "../../state/errors.ts";

export interface Tokens {
  issue(user: User): string | Failure;
  /**
   * Returns a token's user, or undefined if the token is invalid. An expired token is accepted only with `mayBeOld`.
   */
  callerOf(token: string, mayBeOld?: boolean): Caller | undefined;
  close(): void;
}

/** A token that was valid when it was last used. */
interface Login {
  readonly name: string;
  /** The user's {@link User.since} at the time when the token was issued. */
  readonly since: number;
  readonly secret: string;
  /** When the token was last used, in milliseconds since 1970. */
  usedMs: number;
}

export class SimpleTokens implements Tokens {
  private readonly accounts: () => Accounts;
  private readonly wallMs: () => number;
  private readonly ttlMs: number;
  private readonly logins = new Map<string, Login>();
  private readonly timer: NodeJS.Timeout;

  /** @param ttlMs - Time without a use after which a token expires. */
  constructor(accounts: () => Accounts, wallMs: () => number, ttlMs: number) {
    this.accounts = accounts;
    this.wallMs = wallMs;
    this.ttlMs = ttlMs;
    this.timer = setInterval(() => this.forget(), ttlMs);
    this.timer.unref();
  }

  issue({ name, since }: User): string {
    const user = Buffer.from(name).toString("base64url");
    const claims = `${user}.${since}.${this.wallMs()}`;
    return `${claims}.${signatureOf(claims, this.accounts().secret)}`;
  }

  callerOf(token: string, mayBeOld: boolean = false): Caller | undefined {
    const accounts = this.accounts();
    const login = this.logins.get(token) ?? read(token, accounts.secret);
    if (login === undefined) return undefined;
    const now = this.wallMs();
    const { name, since, secret, usedMs } = login;
    const isCurrent = secret === accounts.secret && accounts.user(name)?.since === since;
    // Use the absolute difference, so that a token from the far future is rejected too. A member with a wrong clock may
    // have issued it, and it would otherwise stay valid until that time.
    if (!isCurrent || Math.abs(now - usedMs) > this.ttlMs) {
      this.logins.delete(token);
      return isCurrent && mayBeOld ? { user: name, authRevision: accounts.revision } : undefined;
    }
    login.usedMs = now;
    this.logins.set(token, login);
    return { user: name, authRevision: accounts.revision };
  }

  close(): void {
    clearInterval(this.timer);
  }

  private forget(): void {
    const least = this.wallMs() - this.ttlMs;
    for (const [token, { usedMs }] of this.logins) if (usedMs < least) this.logins.delete(token);
  }
}

function read(token: string, secret: string): Login | undefined {
  const [user = "", since, issued, signature = ""] = token.split(".");
  const expected = Buffer.from(signatureOf(`${user}.${since}.${issued}`, secret));
  const given = Buffer.from(signature);
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined;
  const name = Buffer.from(user, "base64url").toString();
  return { name, since: Number(since), secret, usedMs: Number(issued) };
}

function signatureOf(claims: string, secret: string): string {
  return createHmac("sha256", secret).update(claims).digest("base64url");
}
