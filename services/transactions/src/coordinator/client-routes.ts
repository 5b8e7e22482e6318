/** The routes that transaction clients call, served on every node's HTTP port. */

import type { IncomingMessage } from "node:http";
import { setImmediate as otherEvents } from "node:timers/promises";

import { type CommitRequest, type Coordinator, KEYSPACE, parseTxId } from "@quorate/commit/ledger";
import { type HttpResponse, json, readJson, type Route } from "@quorate/http";
import { messageOf, OneAtATime } from "@quorate/kernel";
import type { OperatorDenial } from "@quorate/net";
import * as v from "valibot";

import type { Keyspace, KeyWork } from "../participants/keyspace.ts";
import { LEDGER_HEADER, WRONG_LEDGER } from "../ledger-header.ts";
import { perform } from "../tasks.ts";
import { ForeignBranches } from "./foreign-branches.ts";

const BODY_BYTES = 3 << 19;
/**
 * The response to a read with more keys or bytes than this takes long to encode. Only one such response is encoded per
 * turn of the event loop, so that the node is not blocked.
 */
const SHORT_READ = { keys: 100, bytes: 64 << 10 };
/** Stop validating at the first problem, because a request body may have hundreds of thousands of them. */
const FIRST_ISSUE = { abortEarly: true };

const text = v.pipe(v.string(), v.maxLength(256));
const bytes = v.pipe(
  v.string(),
  v.base64("must be bytes in Base64"),
  v.transform((value): Uint8Array => Buffer.from(value, "base64")),
);
const key = v.pipe(v.string(), v.minLength(1), v.maxLength(4096));

const lease = v.pipe(
  v.string(),
  v.regex(/^[0-9a-f]{0,16}$/, "must be the name of a lease, as etcdctl prints it"),
  v.transform((id) => id.replace(/^0+/, "")),
);
const revision = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const range = { key: v.pipe(v.string(), v.maxLength(4096)), isPrefix: v.optional(v.boolean(), false) };

const workSchema = v.strictObject({
  reads: v.pipe(v.array(v.strictObject({ ...range, revision })), v.maxLength(1000)),
  /** A write without a value deletes the key. */
  writes: v.array(v.strictObject({ key, value: v.optional(bytes), lease: v.optional(lease, "") })),
});

/**
 * Validates the name of a registered participant, and rejects names of key spaces. A key space in this list would
 * bypass the check that it exists. If it did not exist, its commit would stay pending forever.
 */
const registered = v.pipe(
  text,
  v.check((name) => !name.startsWith(KEYSPACE), "must be the name of a registered participant"),
);

const commitSchema = v.pipe(
  v.strictObject({
    tx: text,
    key: v.optional(text, ""),
    participants: v.pipe(v.array(registered), v.maxLength(1000)),
    keyspaces: v.optional(v.record(text, workSchema), {}),
  }),
  v.transform(({ tx, key: once, participants, keyspaces }): CommitRequest<KeyWork> => {
    const work = Object.entries(keyspaces) as [string, KeyWork][];
    return { tx, key: once, participants, keyspaces: new Map(work) };
  }),
);
const commitAllSchema = v.strictObject({ transactions: v.pipe(v.array(commitSchema), v.maxLength(1000)) });

/**
 * Builds the HTTP routes for clients.
 * @param keyspaces - The key spaces with all their branches, including those of other clusters' transactions.
 * @param denialOf - Returns the reason why a client is not an operator. Only operators may read the participants'
 *   addresses.
 */
export function clientRoutes(
  coordinator: Coordinator,
  keyspaces: ReadonlyMap<string, Keyspace>,
  denialOf: OperatorDenial,
): ReadonlyMap<string, Route> {
  const { ledger } = coordinator;
  const known = keyspaceName(keyspaces);
  const longReads = new OneAtATime();
  const routes = new Map<string, Route>([
    ...viewRoutes(coordinator, denialOf),
    // A commit is idempotent, even if the client repeats it at another node.
    ["/transactions/commit", post(commitSchema, (request) => perform(coordinator.commit(request)))],
    // The transactions of a batch share consensus rounds, but each has its own outcome.
    [
      "/transactions/commit-all",
      post(commitAllSchema, ({ transactions }) => {
        return Promise.all(transactions.map((request) => perform(coordinator.commit(request))));
      }),
    ],
    ["/transactions/abort", post(v.strictObject({ tx: text }), ({ tx }) => perform(coordinator.abort(tx)))],
    [
      "/transactions/committed",
      post(v.strictObject({ key: text }), async ({ key: once }) => {
        if (!(await perform(coordinator.refresh()))) return undefined;
        return { tx: ledger.committedWith(once) ?? null };
      }),
    ],
    [
      "/transactions/read",
      post(v.strictObject({ keyspace: known, ...range }), async ({ keyspace, ...keys }) => {
        const found = await keyspaces.get(keyspace)!.read(keys);
        if ("refused" in found) return found;
        const { revision: at, kvs } = found;
        const length = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
        if (kvs.length > SHORT_READ.keys || length > SHORT_READ.bytes) await longReads.run(() => otherEvents());
        return {
          revision: at,
          kvs: kvs.map((kv) => ({ key: kv.key, value: Buffer.from(kv.value).toString("base64") })),
        };
      }),
    ],
    ...branchRoutes(ledger, keyspaces),
  ]);
  return new Map(Array.from(routes, ([path, route]) => [path, forLedger(ledger, route)]));
}

/**
 * The two routes that describe the cluster. One answers from this node's state, and `/latest` first catches up with all
 * changes made before the request.
 */
function viewRoutes(coordinator: Coordinator, denialOf: OperatorDenial): readonly (readonly [string, Route])[] {
  const local = ({ socket, headers }: IncomingMessage): HttpResponse => {
    return describe(coordinator, denialOf(socket, (name) => headers[name]) === undefined);
  };
  const latest = async (request: IncomingMessage): Promise<HttpResponse> => {
    if (await perform(coordinator.refresh())) return local(request);
    return json(503, { error: "the ledger has no quorum", code: "unavailable" });
  };
  return [
    ["/transactions", { method: "GET", answer: local }],
    ["/transactions/latest", { method: "GET", answer: latest }],
  ];
}

function keyspaceName(keyspaces: ReadonlyMap<string, Keyspace>): v.GenericSchema<string> {
  return v.pipe(
    text,
    v.check((name) => keyspaces.has(name), "there is no key space of this name"),
  );
}

/** The routes for other clusters and their clients, which use one of this cluster's key spaces as a participant. */
function branchRoutes(
  own: Pick<Coordinator["ledger"], "name">,
  keyspaces: ReadonlyMap<string, Keyspace>,
): readonly (readonly [string, Route])[] {
  const keyspace = v.pipe(
    keyspaceName(keyspaces),
    v.transform((name) => new ForeignBranches(keyspaces.get(name)!)),
  );
  const tx = v.pipe(
    text,
    v.check((name) => parseTxId(name) !== undefined, "must be the name of a transaction"),
  );
  const ledger = v.pipe(
    text,
    v.check((name) => name !== own.name, "this is the same cluster: use the key space by its own name"),
  );
  const outcome = v.picklist(["committed", "aborted"]);
  return [
    [
      "/transactions/branch/prepare",
      post(v.strictObject({ keyspace, tx, work: workSchema }), async (body) => {
        return { vote: await body.keyspace.prepare(body.tx, body.work as KeyWork) };
      }),
    ],
    [
      "/transactions/branch/settle",
      post(v.strictObject({ keyspace, tx, outcome }), async (body) => {
        await body.keyspace.settle(body.tx, body.outcome);
        return {};
      }),
    ],
    [
      "/transactions/branch/in-doubt",
      post(v.strictObject({ keyspace, ledger: v.optional(ledger) }), async (body) => {
        return { txs: await body.keyspace.inDoubt(body.ledger) };
      }),
    ],
  ];
}

/**
 * Wraps a route so that it rejects requests that are meant for another cluster, according to the ledger name in their
 * header.
 */
function forLedger(ledger: Pick<Coordinator["ledger"], "name">, route: Route): Route {
  const answer: Route["answer"] = (request) => {
    const wanted = request.headers[LEDGER_HEADER] ?? ledger.name;
    if (wanted === ledger.name) return route.answer(request);
    return ledger.name === ""
      ? json(503, { error: "the ledger has no name yet", code: "unavailable" })
      : json(WRONG_LEDGER, { error: `this cluster has the ledger ${ledger.name}`, code: "wrongLedger" });
  };
  return { ...route, answer };
}

function describe(coordinator: Coordinator, withAddresses: boolean): HttpResponse {
  const { ledger, keyspaces, isLeader } = coordinator;
  const participants = [...ledger.participants.values()];
  return json(ledger.name === "" ? 503 : 200, {
    ledger: ledger.name,
    isLeader,
    timeMs: coordinator.nowMs,
    participants: withAddresses
      ? participants
      : participants.map(({ name, type, identity }) => ({ name, type, identity })),
    keyspaces: [...keyspaces.keys()],
  });
}

/** A request with a JSON body. If `run` resolves to undefined, the answer is 503. */
function post<T>(schema: v.GenericSchema<unknown, T>, run: (body: T) => Promise<unknown>): Route {
  const answer = async (request: IncomingMessage): Promise<HttpResponse> => {
    const body = await readJson(request, BODY_BYTES);
    if ("refusal" in body) return body.refusal;
    const parsed = v.safeParse(schema, body.value, FIRST_ISSUE);
    if (!parsed.success) {
      const [issue] = parsed.issues;
      const error = `${v.getDotPath(issue) ?? "the body"}: ${issue.message}`;
      return json(400, { error, code: "badRequest" });
    }
    try {
      const value = await run(parsed.output);
      if (value !== undefined) return json(200, value);
      return json(503, { error: "the node cannot answer this", code: "unavailable" });
    } catch (error) {
      return json(503, { error: messageOf(error), code: "unavailable" });
    }
  };
  return { method: "POST", answer };
}
