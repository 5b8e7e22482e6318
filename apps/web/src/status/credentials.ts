/** What the reader has signed in with. It stays in the memory of the page. */

import { createContext, type Context } from "preact";
import { useContext } from "preact/hooks";

export interface Login {
  /** For the reader: "as ann". */
  readonly label: string;
  readonly authorization: string;
}

export interface Credentials {
  readonly operatorToken: string;
  /** By the name of the group. */
  readonly logins: Readonly<Record<string, Login | undefined>>;
}

export type RequestHeaders = Readonly<Record<string, string>>;

export const NO_CREDENTIALS: Credentials = { operatorToken: "", logins: {} };

export const SignedIn: Context<readonly [Credentials, (changed: Credentials) => void]> =
  createContext<readonly [Credentials, (changed: Credentials) => void]>([NO_CREDENTIALS, () => {}]);

/** The headers of requests about a group. A group gets no login of another one. */
export function useHeaders(group: string): RequestHeaders {
  const [{ operatorToken, logins }] = useContext(SignedIn);
  const authorization = logins[group]?.authorization;
  return {
    ...(operatorToken !== "" && { "Quorate-Operator-Token": operatorToken }),
    ...(authorization !== undefined && { Authorization: authorization }),
  };
}
