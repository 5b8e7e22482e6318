/** The credentials that the reader has signed in with. They are kept only in the page's memory. */

import { createContext, type Context } from "preact";
import { useContext } from "preact/hooks";

export interface Login {
  /** How the page describes the login to the reader, such as "as ann". */
  readonly label: string;
  readonly authorization: string;
}

export interface Credentials {
  readonly operatorToken: string;
  /** The reader's login for each replication group, by the group's name. */
  readonly logins: Readonly<Record<string, Login | undefined>>;
}

export type RequestHeaders = Readonly<Record<string, string>>;

export const NO_CREDENTIALS: Credentials = { operatorToken: "", logins: {} };

export const SignedIn: Context<readonly [Credentials, (changed: Credentials) => void]> = createContext<
  readonly [Credentials, (changed: Credentials) => void]
>([NO_CREDENTIALS, () => {}]);

/** Returns the authentication headers for requests about a group. One group's login is never sent to another. */
export function useHeaders(group: string): RequestHeaders {
  const [{ operatorToken, logins }] = useContext(SignedIn);
  const authorization = logins[group]?.authorization;
  return {
    ...(operatorToken !== "" && { "Quorate-Operator-Token": operatorToken }),
    ...(authorization !== undefined && { Authorization: authorization }),
  };
}
