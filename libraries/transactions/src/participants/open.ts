/** Opens participants. The driver of a database is only loaded when such a participant is used. */

import { messageOf } from "@quorate/kernel";
import { installCommand, type OptionalPackage, packageFault } from "@quorate/net/optional-packages";
import { readTextFile } from "@quorate/net/text-file";

import type { HttpParticipant } from "./http.ts";
import type { MariaDbParticipant } from "./mariadb.ts";
import { codeOf, ParticipantError, type ParticipantOptions } from "./participant.ts";
import type { PasswordFunction } from "./passwords.ts";
import type { PostgresParticipant } from "./postgres.ts";

/** A participant of any type. Its `type` field says which. */
export type OpenParticipant = ParticipantTypes[ParticipantType];

type ParticipantType = keyof ParticipantTypes;

/** A participant as the application has configured it. It has not been checked yet, and so has no identity. */
export interface Candidate {
  readonly name: string;
  readonly type: ParticipantType;
  readonly url: string;
  /** Where the password is: `env:NAME`, `file:PATH`, or "" if it is in the URL or there is none. */
  readonly secret: string;
  /** The application's `secret`, if that is a function. */
  readonly newPassword?: PasswordFunction | undefined;
}

/** What is needed to open a participant. */
export interface Openable extends Candidate {
  /** The identity that the participant has reported in its check. Every connection is verified against it. */
  readonly identity?: string;
  readonly warn?: ParticipantOptions["warn"];
  readonly onListed?: ParticipantOptions["onListed"];
}

interface ParticipantTypes {
  readonly postgres: PostgresParticipant;
  readonly mariadb: MariaDbParticipant;
  readonly http: HttpParticipant;
}

const LOAD: { readonly [T in ParticipantType]: (options: ParticipantOptions) => Promise<ParticipantTypes[T]> } = {
  postgres: async (options) => new (await import("./postgres.ts")).PostgresParticipant(options),
  mariadb: async (options) => new (await import("./mariadb.ts")).MariaDbParticipant(options),
  http: async (options) => new (await import("./http.ts")).HttpParticipant(options),
};
const DRIVERS: Readonly<Record<ParticipantType, readonly OptionalPackage[]>> = {
  postgres: ["pg"],
  mariadb: ["mysql2"],
  http: [],
};
const SCHEMES = new Map<string, ParticipantType>([
  ["postgres", "postgres"],
  ["postgresql", "postgres"],
  ["mysql", "mariadb"],
  ["mariadb", "mariadb"],
  ["http", "http"],
  ["https", "http"],
]);
/** How long a password from a file or an environment variable is cached before it is read again. */
const SECRET_MS = 1000;

/** The type of the participant at an address. @throws TypeError */
export function typeOf(name: string, url: string): ParticipantType {
  const type = SCHEMES.get(/^([a-z]+):/.exec(url)?.[1] ?? "");
  if (type !== undefined) return type;
  throw new TypeError(`${name}: its address must begin with postgres:, mysql:, http: or https:`);
}

/** @throws ParticipantError if the driver is missing or too old, or the password is missing. */
export async function openParticipant(
  { name, type, url, secret, newPassword, identity, warn, onListed }: Openable,
  connections: number,
): Promise<OpenParticipant> {
  const current = followSecret(name, secret);
  const fault = packageFault(DRIVERS[type]);
  if (fault !== undefined) throw new ParticipantError(name, fault);
  try {
    return await LOAD[type]({
      name,
      url,
      identity,
      newPassword,
      connections,
      warn,
      onListed,
      get password() {
        return current();
      },
    });
  } catch (error) {
    if (!codeOf(error).endsWith("MODULE_NOT_FOUND")) throw error;
    const reason = `its driver is missing: ${installCommand(DRIVERS[type])}, then restart this process`;
    throw new ParticipantError(name, reason, error);
  }
}

/**
 * Returns a function that gives the current password, which it reads again at most once a second.
 * @throws ParticipantError if the password cannot be read now
 */
function followSecret(participant: string, secret: string): () => string | undefined {
  let password = readSecret(participant, secret);
  let readMs = performance.now();
  return () => {
    if (performance.now() < readMs + SECRET_MS) return password;
    readMs = performance.now();
    try {
      password = readSecret(participant, secret);
    } catch {
      // Keep the old password, because the file may be missing while it is being replaced.
    }
    return password;
  };
}

/** Reads a password from the variable or file in {@link Candidate.secret}. */
function readSecret(participant: string, secret: string): string | undefined {
  if (secret === "") return undefined;
  const place = secret.slice(secret.indexOf(":") + 1);
  if (secret.startsWith("env:")) {
    const value = process.env[place];
    if (value !== undefined) return value;
    throw new ParticipantError(
      participant,
      `the variable ${place} with its password is not set: set it in the environment of this process`,
    );
  }
  try {
    return readTextFile(place).trim();
  } catch (error) {
    const reason = `the file with its password cannot be read: ${messageOf(error)}`;
    throw new ParticipantError(participant, reason, error);
  }
}
