/**
 * Support for table-driven access control tests. Each service declares in `src/access.fixture.ts` which clients may use
 * each of its routes and calls. `apps/server/src/access-table.long.test.ts` compares these rules with a node's routing
 * tables, and tries each route in every role.
 *
 * All tables that are exported as `access` share one node. Any other exported table is a variant, and gets its own node
 * that runs only that service.
 */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

/**
 * The roles in which a request is tried, from least to most privileged. A user may access the protected data. An admin
 * is the service's own superuser, and an operator also has the node's token.
 */
export const ROLES = ["anonymous", "user", "admin", "operator"] as const;
export type Role = (typeof ROLES)[number];

/** The expected access rules. Each role lists, separated by white space, the routes that need at least that role. */
export type Rules = Readonly<Partial<Record<Role | "none", string>>>;

/** A marker in the names and values of protected data, by which tests detect leaks. */
export const SECRET = "classified";
export const OPERATOR_TOKEN = "the-token-of-the-operator";

/** A group of routes on one port, all of which a test can call with the same function. */
export interface RouteSet {
  /** The port's name. If the port speaks several protocols, a space and the protocol's name follow. */
  readonly port: string;
  /**
   * The route names from the service's routing table. Not needed for `http` and `http websocket`, whose routes the node
   * itself lists.
   */
  readonly routes?: Iterable<string>;
  readonly rules: Rules;
  /**
   * Sends a request to the route in the given role, asking for protected data if the route has any. Resolves to false
   * if access is denied.
   */
  readonly admits: (route: string, role: Role) => Promise<boolean>;
}

/**
 * Describes how to test a service's access control. It is called before the node starts. `file` writes a text to a file
 * and returns the path.
 */
export type AccessTable = (
  t: TestContext,
  file: (text: string) => string,
) => {
  /** Settings that turn the service's access control on. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Settings of the service that no flag expresses. */
  readonly settings?: object;
  /**
   * Creates the users and the protected data, and returns the routes to try. `addresses` maps each port's name to its
   * `host:port`.
   */
  readonly open: (addresses: Readonly<Record<string, string>>) => Promise<readonly RouteSet[]>;
};

export type Headers = Readonly<Record<string, string>>;

/**
 * Returns the HTTP headers that authenticate a request in the given role.
 *
 * @param authorization - The service's own credential for this role, if it has one.
 */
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

/** Returns the paths of the HTTP router at `address`, which lists them in its response to an unknown path. */
export async function pathsAt(address: string): Promise<readonly string[]> {
  return ((await (await fetch(`http://${address}/unknown`)).json()) as { paths: string[] }).paths;
}

/**
 * Builds an `admits` function for routes that deny access with status 401 or 403. That function also fails if an
 * anonymous client is shown protected data.
 */
export function byStatus(address: string, authorizations: Partial<Record<Role, string>> = {}): RouteSet["admits"] {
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
