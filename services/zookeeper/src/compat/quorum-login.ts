/**
 * `quorum.auth.enableSasl`: servers authenticate each other by the users and passwords of a JAAS file. Instead of
 * DIGEST-MD5 they use TLS with a pre-shared key (RFC 5489): the identity is the user, and the key is derived from the
 * password. A handshake succeeds only if both ends have that key. Every user can act as any server.
 *
 * Together with `sslQuorum`, the connection uses the certificates, and the servers then prove inside it that they have
 * such a key.
 */

import { createHmac, scryptSync, timingSafeEqual } from "node:crypto";
import { createSecureContext } from "node:tls";

import { type HostTls, type PeerLogin, PRE_SHARED_KEYS } from "@quorate/host";

import { readText, ZooConfigError } from "./config-error.ts";
import { checkPassword, parseJaasSection, usersOf } from "./jaas.ts";
import type { Settings } from "./settings.ts";

const ENABLE = "quorum.auth.enableSasl";
const REQUIRE = ["quorum.auth.learnerRequireSasl", "quorum.auth.serverRequireSasl"];

/**
 * The scrypt parameters for deriving a key from a password. All servers must derive the same keys, so these and the
 * salt must not change.
 */
const COST = { N: 1 << 15, r: 8, p: 3, maxmem: 64 << 20 };
const SALT = "quorate quorum.auth 1:";
const KEY_BYTES = 32;
const HMAC_BYTES = 32;
/** Maximum length of a user name, which is the limit for a pre-shared key's identity in RFC 4279 §5.3. */
const USER_BYTES = 128;

/**
 * Builds the TLS options with which servers log in to each other. Without `quorum.auth.enableSasl=true`, it
 * returns `certificates` as they are.
 * @param certificates - The options of `sslQuorum`, if that is on.
 * @throws ZooConfigError
 */
export function readQuorumLogin(settings: Settings, certificates?: HostTls): HostTls | undefined {
  if (!settings.isTrue(ENABLE)) {
    const required = REQUIRE.find((key) => settings.isTrue(key));
    if (required !== undefined) throw new ZooConfigError(`${required}=true needs ${ENABLE}=true`);
    return certificates;
  }
  const optional = REQUIRE.filter((key) => !settings.isTrue(key)).map((key) => `${key}=true`);
  if (optional.length > 0) {
    settings.note(
      `servers without a login are rejected, also without ${optional.join(" and ")}: stop all servers to turn ${ENABLE} on or off`,
    );
  }
  const { user, password } = readLearner(settings);
  const users = readUsers(settings);
  const keys = new Map([...users].map(([name, each]) => [name, deriveKey(name, each)]));
  const psk = users.get(user) === password ? keys.get(user)! : deriveKey(user, password);
  if (certificates !== undefined) return { ...certificates, login: loginOf(user, psk, keys) };
  return {
    ...PRE_SHARED_KEYS,
    secureContext: createSecureContext(PRE_SHARED_KEYS),
    pskCallback: () => ({ identity: user, psk }),
    keyOf: (identity) => keys.get(identity),
    checkServerIdentity: () => undefined,
  };
}

/** A signature is an HMAC of the message under the user's key, followed by the user's name. */
function loginOf(user: string, own: Uint8Array, keys: ReadonlyMap<string, Uint8Array>): PeerLogin {
  const hmac = (key: Uint8Array, message: Uint8Array): Buffer => createHmac("sha256", key).update(message).digest();
  return {
    sign: (message) => Buffer.concat([hmac(own, message), Buffer.from(user)]),
    verify(message, signature) {
      const key = keys.get(Buffer.from(signature.subarray(HMAC_BYTES)).toString());
      return key !== undefined && timingSafeEqual(hmac(key, message), signature.subarray(0, HMAC_BYTES));
    },
  };
}

/** Reads the user and password with which this server logs in to the others. */
function readLearner(settings: Settings): { readonly user: string; readonly password: string } {
  const { where, options } = readSection(settings, "learner", "QuorumLearner");
  const user = options.get("username") ?? "";
  const password = options.get("password") ?? "";
  checkLogin(where, user, password);
  return { user, password };
}

/** The passwords with which other servers may log in, by user. */
function readUsers(settings: Settings): ReadonlyMap<string, string> {
  const { where, options } = readSection(settings, "server", "QuorumServer");
  const users = usersOf(options);
  if (users.size === 0) throw new ZooConfigError(`${where} needs user_NAME="PASSWORD"`);
  for (const [user, password] of users) checkLogin(where, user, password);
  return users;
}

function readSection(
  settings: Settings,
  role: "learner" | "server",
  defaultName: string,
): { readonly where: string; readonly options: ReadonlyMap<string, string> } {
  // Accept both spellings: ZooKeeper's manual says `loginContext`, but its code reads `saslLoginContext`.
  const documented = settings.text(`quorum.auth.${role}.loginContext`, defaultName);
  const name = settings.text(`quorum.auth.${role}.saslLoginContext`, documented);
  const file = settings.text("java.security.auth.login.config");
  const section = parseJaasSection(readJaas(file), name);
  const where = `${file}: the section ${name}`;
  if (section === undefined) throw new ZooConfigError(`${where} is missing; ${ENABLE} needs it`);
  if (section.words.some((word) => word.endsWith("Krb5LoginModule"))) {
    throw new ZooConfigError(`${where} needs DigestLoginModule: Kerberos is not supported`);
  }
  return { where, options: section.options };
}

function readJaas(file: string): string {
  if (file === "") {
    throw new ZooConfigError(`${ENABLE}=true needs -Djava.security.auth.login.config=FILE`);
  }
  return readText(file);
}

function checkLogin(where: string, user: string, password: string): void {
  if (user === "" || password === "" || Buffer.byteLength(user) > USER_BYTES) {
    throw new ZooConfigError(`${where} needs a user of 1 to ${USER_BYTES} bytes with a password`);
  }
  checkPassword(where, user, password);
}

/**
 * Derives the TLS pre-shared key from a password. It is slow on purpose: a fake server could record the handshake of a
 * server that connects to it, and then test password guesses against it.
 */
function deriveKey(user: string, password: string): Uint8Array {
  return scryptSync(password, SALT + user, KEY_BYTES, COST);
}
