/** The exchange of a user's password for a token. */

import type { ServerCall } from "@quorate/grpc";

import { type Failure, FAILURES } from "../../state/errors.ts";
import type { EtcdStore } from "../../state/store.ts";
import type { Passwords } from "./passwords.ts";
import type { Tokens } from "./tokens.ts";

export interface LoginParts {
  readonly store: EtcdStore;
  readonly tokens: Tokens;
  readonly passwords: Passwords;
}

/**
 * Checks a password and issues a token. Call it after a linearizable read, so that the users are up to date. Resolves
 * to undefined if too many logins are waiting, or if the call has ended.
 */
export async function logIn(
  { store, tokens, passwords }: LoginParts,
  call: Pick<ServerCall, "done">,
  name: string,
  password: string,
): Promise<string | Failure | undefined> {
  if (!store.accounts.enabled) return FAILURES.authDisabled;
  const hash = store.accounts.user(name)?.password ?? "";
  const matches = await passwords.matches(call, password, hash);
  if (matches === undefined) return undefined;
  const { accounts } = store;
  const user = accounts.user(name);
  // Compare the hash again, because the password may have been changed while bcrypt was running.
  if (!matches || user?.password !== hash) return FAILURES.wrongPassword;
  return accounts.enabled ? tokens.issue(user) : FAILURES.authDisabled;
}
