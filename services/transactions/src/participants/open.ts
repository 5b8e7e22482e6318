/** Opens participants. The driver of a database is only loaded when such a participant is used. */

import fs from "node:fs";

import { type ParticipantType, type Registration } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import { installCommand, type OptionalPackage, packageFault } from "@quorate/service/optional-packages";

import type { HttpParticipant } from "./http.ts";
import type { MariaDbParticipant } from "./mariadb.ts";
import { codeOf, ParticipantError, type ParticipantOptions } from "./participant.ts";
import type { PasswordFunction } from "./passwords.ts";
import type { PostgresParticipant } from "./postgres.ts";
import type { RemoteKeyspace } from "./remote-keyspace.ts";

/** A participant of any type. Its `type` field says which. */
export type OpenParticipant = ParticipantTypes[ParticipantType];

/** A participant that has not been registered yet, and so has no identity. */
export interface Candidate extends Omit<Registration, "identity"> {
  /** The application's `secret`, if that is a function. It cannot be registered with a cluster. */
  readonly newPassword?: PasswordFunction | undefined;
}

/** What is needed to open a participant. If it includes an identity, every connection is verified against it. */
export type Openable = Candidate & Partial<Registration>;

interface ParticipantTypes {
  readonly postgres: PostgresParticipant;
  readonly mariadb: MariaDbParticipant;
  readonly http: HttpParticipant;
  readonly keyspace: RemoteKeyspace;
}

const LOAD: {
  readonly [T in ParticipantType]: (options: ParticipantOptions) => Promise<ParticipantTypes[T]>;
} = {
  postgres: async (options) => new (await import("./postgres.ts")).PostgresParticipant(options),
  mariadb: async (options) => new (await import("./mariadb.ts")).MariaDbParticipant(options),
  http: async (options) => new (await import("./http.ts")).HttpParticipant(options),
  keyspace: async (options) => new (await import("./remote-keyspace.ts")).RemoteKeyspace(options),
};
const DRIVERS: Readonly<Record<ParticipantType, readonly OptionalPackage[]>> = {
  postgres: ["pg"],
  mariadb: ["mysql2"],
  http: [],
  keyspace: [],
};
const SCHEMES = new Map<string, ParticipantType>([
  ["postgres", "postgres"],
  ["postgresql", "postgres"],
  ["mysql", "mariadb"],
  ["mariadb", "mariadb"],
  ["http", "http"],
  ["https", "http"],
  ["quorate", "keyspace"],
  ["quorates", "keyspace"],
]);
/** How long a password from a file or an environment variable is cached before it is read again. */
const SECRET_MS = 1000;

/** The type of the participant at an address. @throws TypeError */
export function typeOf(name: string, url: string): ParticipantType {
  const type = SCHEMES.get(/^([a-z]+):/.exec(url)?.[1] ?? "");
  if (type !== undefined) return type;
  const schemes = "postgres:, mysql:, http:, https:, quorate: or quorates:";
  throw new TypeError(`${name}: its address must begin with ${schemes}`);
}

/** @throws ParticipantError if the driver is missing or too old, or the address or password is missing. */
export async function openParticipant(
  { name, type, url, secret, newPassword, identity }: Openable,
  connections: number,
): Promise<OpenParticipant> {
  if (url === "") {
    const remedy = `new Transactions({ participants: { ${name}: { url } } })`;
    throw new ParticipantError(name, `only operators may read its address from the cluster: ${remedy}`);
  }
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

/** Reads a password from the variable or file in {@link Registration.secret}. */
function readSecret(participant: string, secret: string): string | undefined {
  if (secret === "") return undefined;
  const place = secret.slice(secret.indexOf(":") + 1);
  if (secret.startsWith("env:")) {
    const value = process.env[place];
    if (value !== undefined) return value;
    throw new ParticipantError(
      participant,
      `the variable ${place} with its password is not set: it must be in the environment of every node and client`,
    );
  }
  try {
    return fs.readFileSync(place, "utf8").trim();
  } catch (error) {
    const reason = `the file with its password cannot be read: ${messageOf(error)}`;
    throw new ParticipantError(participant, reason, error);
  }
}
