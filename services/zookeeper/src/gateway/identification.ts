/** The identities of one connection: those that it begins with, and those that its client authenticates. */

import { type Identity, SUPER } from "../state/acl.ts";
import { authenticate, type LoginRules } from "./credentials.ts";
import { DigestMd5Login, hasPassword } from "./digest-md5.ts";

export interface IdentitySettings extends LoginRules {
  /** Further administrators, as `sasl:USER` or `x509:SUBJECT`. */
  readonly superUsers: ReadonlySet<string>;
  /** Passwords of users that log in by SASL, by name. */
  readonly users: ReadonlyMap<string, string>;
  /** Each client must have an identity in one of these schemes. If the set is empty, all clients are served. */
  readonly requiredSchemes: ReadonlySet<string>;
  /** Whether access control lists are ignored, so that each client has all permissions. */
  readonly skipsAcl: boolean;
  /** Whether a client stays connected, without that identity, after its SASL login has failed. */
  readonly keepsFailedLogins: boolean;
}

const ADMINISTRATOR: Identity = { scheme: SUPER, id: "" };
/** The identity that every client gets with `skipACL`. It has the administrator's permissions without a login. */
const UNCHECKED: Identity = { scheme: SUPER, id: "skipACL" };

export class Identification {
  identities: readonly Identity[] = [];
  /** Whether the client may send requests. */
  isSufficient = false;
  private readonly settings: IdentitySettings;
  private login: DigestMd5Login | undefined;

  /**
   * @param initial - The identities known without a login: the client's address, and the subject of its certificate.
   */
  constructor(settings: IdentitySettings, initial: readonly Identity[]) {
    this.settings = settings;
    this.add(settings.skipsAcl ? [...initial, UNCHECKED] : initial);
  }

  /** Whether the connection stays open after a failed SASL login. It never does if SASL is required. */
  get survivesFailedLogin(): boolean {
    return this.settings.keepsFailedLogins && !this.settings.requiredSchemes.has("sasl");
  }

  /** Handles an `addauth` request. Returns false if it is refused. */
  authenticate(scheme: string, credentials: string): boolean {
    const found = authenticate(scheme, credentials, this.settings);
    if (found !== undefined) this.add(found);
    return found !== undefined;
  }

  /** A step of a login by SASL. Returns the server's token, or undefined if the login has failed. */
  logIn(clientToken: string): string | undefined {
    this.login ??= new DigestMd5Login(this.settings.users);
    const step = this.login.next(clientToken);
    if (step?.user !== undefined) this.add([{ scheme: "sasl", id: step.user }]);
    return step?.token;
  }

  /** Logs in a SASL user with a plain password in one step, for requests over HTTP. Returns false if it is refused. */
  logInByPassword(user: string, password: string): boolean {
    const isValid = hasPassword(this.settings.users, user, password);
    if (isValid) this.add([{ scheme: "sasl", id: user }]);
    return isValid;
  }

  private add(found: readonly Identity[]): void {
    const { superUsers, requiredSchemes } = this.settings;
    const unique = new Map<string, Identity>();
    for (const identity of [...this.identities, ...found]) {
      const name = `${identity.scheme}:${identity.id}`;
      unique.set(name, identity);
      if (superUsers.has(name)) unique.set(`${SUPER}:`, ADMINISTRATOR);
    }
    this.identities = [...unique.values()];
    this.isSufficient = requiredSchemes.size === 0 || this.identities.some(({ scheme }) => requiredSchemes.has(scheme));
  }
}

/**
 * Whether `whoAmI` shows an identity. A connection has its IPv6 address in both short and full form, and only the full
 * form is shown, as in Java.
 */
export function isListed(identity: Identity): boolean {
  return identity !== UNCHECKED && !(identity.scheme === "ip" && identity.id.includes("::"));
}
