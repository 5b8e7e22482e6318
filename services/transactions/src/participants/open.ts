/** Opens participants. The driver of a database is only loaded when such a participant is used. */

import fs from "node:fs";

import { messageOf, type ParticipantType, type Registration } from "@quorate/commit/ledger";

import type { HttpParticipant } from "./http.ts";
import type { MariaDbParticipant } from "./mariadb.ts";
import { codeOf, ParticipantError, type ParticipantOptions } from "./participant.ts";
import type { PostgresParticipant } from "./postgres.ts";
import type { RemoteKeyspace } from "./remote-keyspace.ts";

/** A participant with its `type`. */
export type OpenParticipant = ParticipantTypes[ParticipantType];

/** A participant before its registration. */
export type Candidate = Omit<Registration, "identity">;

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
const DRIVERS: Readonly<Record<ParticipantType, string>> = {
  postgres: "pg",
  mariadb: "mysql2",
  http: "",
  keyspace: "",
};
/** A password is read again after this time. */
const SECRET_MS = 1000;

/** @throws ParticipantError if the driver is not installed, or the address or password is missing. */
export async function openParticipant(
  { name, type, url, secret, identity }: Candidate & Partial<Registration>,
  connections: number,
): Promise<OpenParticipant> {
  if (url === "") {
    const remedy = `new Transactions({ participants: { ${name}: { url } } })`;
    throw new ParticipantError(
      name,
      `only operators may read its address from the cluster: ${remedy}`,
    );
  }
  const current = followSecret(name, secret);
  try {
    return await LOAD[type]({
      name,
      url,
      identity,
      connections,
      get password() {
        return current();
      },
    });
  } catch (error) {
    if (codeOf(error) !== "ERR_MODULE_NOT_FOUND") throw error;
    throw new ParticipantError(name, `its driver is missing: npm install ${DRIVERS[type]}`, error);
  }
}

/** Returns a function for the current password. @throws ParticipantError if it cannot be read now */
function followSecret(participant: string, secret: string): () => string | undefined {
  let password = readSecret(participant, secret);
  let readMs = performance.now();
  return () => {
    if (performance.now() < readMs + SECRET_MS) return password;
    readMs = performance.now();
    try {
      password = readSecret(participant, secret);
    } catch {
      // The file may be missing while it is replaced.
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
