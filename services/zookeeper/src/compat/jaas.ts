/**
 * Parses Java's login configuration (JAAS). It consists of sections `NAME { MODULE FLAG KEY="VALUE" …; };`, with
 * comments as in Java.
 */

import { ZooConfigError } from "./config-error.ts";

export interface JaasSection {
  /** Class names and flags, such as `required`. */
  readonly words: readonly string[];
  readonly options: ReadonlyMap<string, string>;
}

/**
 * Matches a comment, a quoted string, punctuation or a word. As in Java's parser, even a single slash begins a comment.
 */
const TOKEN = /\/\*[^]*?(?:\*\/|$)|\/.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[{};=]|[^\s{};="'/]+/g;

/** Parses the section called `name`. Returns undefined if the text has no complete section of that name. */
export function parseJaasSection(text: string, name: string): JaasSection | undefined {
  const tokens = (text.match(TOKEN) ?? []).filter((token) => !token.startsWith("/"));
  const start = tokens.findIndex((token, i) => unquote(token) === name && tokens[i + 1] === "{");
  const end = tokens.indexOf("}", start);
  if (start < 0 || end < 0) return undefined;
  const words: string[] = [];
  const options = new Map<string, string>();
  for (let i = start + 2; i < end; i++) {
    const word = unquote(tokens[i]!);
    if (tokens[i + 1] === "=") {
      i += 2;
      // If an option has no value, do not take the punctuation that follows as its value.
      options.set(word, /^[{};=]/.test(tokens[i]!) ? "" : unquote(tokens[i]!));
    } else if (word !== ";") words.push(word);
  }
  return { words, options };
}

/** The passwords of a section by user, from its options `user_NAME="PASSWORD"`. */
export function usersOf(options: JaasSection["options"]): ReadonlyMap<string, string> {
  const users = [...options].filter(([key]) => key.startsWith("user_"));
  return new Map(users.map(([key, password]) => [key.slice("user_".length), password]));
}

/**
 * Returns the clients' passwords by user, from the section called `name`.
 * @throws ZooConfigError
 */
export function parseJaasUsers(text: string, name: string = "Server"): ReadonlyMap<string, string> {
  const section = parseJaasSection(text, name);
  if (section?.words.some((word) => word.endsWith("Krb5LoginModule")) === true) {
    throw new ZooConfigError("Kerberos is not supported: use DigestLoginModule in the JAAS file");
  }
  const users = usersOf(section?.options ?? new Map());
  for (const [user, password] of users) checkPassword(`the JAAS section ${name}`, user, password);
  return users;
}

/**
 * Rejects a password that contains `${NAME}`. Java would substitute a system property, but here the literal text would
 * become the password.
 * @throws ZooConfigError
 */
export function checkPassword(where: string, user: string, password: string): void {
  if (/\$\{.*\}/.test(password)) {
    throw new ZooConfigError(`${where} refers to a property: write the password of ${user} there`);
  }
}

function unquote(token: string): string {
  return /^["']/.test(token) ? token.slice(1, -1).replaceAll(/\\(["'\\])/g, "$1") : token;
}
