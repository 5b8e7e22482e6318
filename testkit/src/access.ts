/**
 * Access by table. Each service declares in `src/access.fixture.ts` which clients may use each of its routes and calls.
 * `apps/server/src/access-table.long.test.ts` compares the rules with the routing tables of a node, and tries each in all roles.
 * The tables named `access` share a node. Any other exported table is a variant, and gets a node with only its service.
 */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

/** A user may use the protected data, an admin is the service's own superuser, and an operator also has the node's token. */
export const ROLES = ["anonymous", "user", "admin", "operator"] as const;
export type Role = (typeof ROLES)[number];

/** Names of routes, separated by white space, by the lowest role that may use them. */
export type Rules = Readonly<Partial<Record<Role | "none", string>>>;

/** Part of the names and values of protected data. */
export const SECRET = "classified";
export const OPERATOR_TOKEN = "the-token-of-the-operator";

/** Routes of one port that are tried in the same way. */
export interface RouteSet {
  /** The name of the port, and after a space that of its protocol if it has several. */
  readonly port: string;
  /** From the routing table. The node itself lists those of `http` and `http websocket`. */
  readonly routes?: Iterable<string>;
  readonly rules: Rules;
  /** Sends a request, about protected data if the route has any. False if it is refused for lack of rights. */
  readonly admits: (route: string, role: Role) => Promise<boolean>;
}

/** Called before the node starts. `file` writes a text and returns its path. */
export type AccessTable = (
  t: TestContext,
  file: (text: string) => string,
) => {
  /** Settings that turn the service's access control on. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Settings of the service that no flag expresses. */
  readonly settings?: object;
  /** Creates users and protected data. `addresses` has `host:port` by the name of the port. */
  readonly open: (addresses: Readonly<Record<string, string>>) => Promise<readonly RouteSet[]>;
};

export type Headers = Readonly<Record<string, string>>;

/** @param authorization - The service's own credential of this role, if it has one. */
export function headersOf(role: Role, authorization?: string): Headers {
  return {
    ...(authorization !== undefined && { authorization }),
    ...(role === "operator" && { "quorate-operator-token": OPERATOR_TOKEN }),
  };
}

export function post(url: string, body: object, headers: Headers = {}): Promise<Response> {
  const all = { ...headers, "content-type": "application/json" };
  return fetch(`http://${url}`, { method: "POST", headers: all, body: JSON.stringify(body) });
}

/** A router lists its paths when it refuses an unknown one. */
export async function pathsAt(address: string): Promise<readonly string[]> {
  return ((await (await fetch(`http://${address}/unknown`)).json()) as { paths: string[] }).paths;
}

/** For routes that refuse by status 401 or 403. Also fails if an anonymous client is shown protected data. */
export function byStatus(
  address: string,
  authorizations: Partial<Record<Role, string>> = {},
): RouteSet["admits"] {
  return async (path, role) => {
    const headers = headersOf(role, authorizations[role]);
    const read = await fetch(`http://${address}${path}`, { headers });
    const response = read.status === 405 ? await post(address + path, {}, headers) : read;
    const text = await response.text();
    assert.ok(response.status !== 404 && response.status !== 500, text);
    assert.ok(role !== "anonymous" || !text.includes(SECRET), "shows protected data");
    return response.status !== 401 && response.status !== 403;
  };
}
