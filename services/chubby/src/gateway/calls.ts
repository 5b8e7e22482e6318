/** The JSON form of clients' calls: validates each call's body, and turns the master's answers into HTTP responses. */

import { randomBytes } from "node:crypto";

import { type HttpResponse, json } from "@quorate/http";
import {
  type Answer,
  type Call,
  CREATIONS,
  INTERESTS,
  isPath,
  type KeepAlive,
  LOCK_MODES,
  type RefusalCode,
  RIGHTS,
} from "@quorate/chubby-protocol";
import * as v from "valibot";

const MAX_DELAY_MS = 60_000;
const MAX_BATCH = 1000;
const MAX_SESSION_CHARS = 64;
/** Stop validating at the first issue, because a hostile body could have hundreds of thousands. */
const FIRST_ISSUE = { abortEarly: true };

// Every call has several fields like these, so each is validated by one custom check. A pipeline of standard checks
// would be slower.
const whole = v.custom<number>(isWhole, "must be a whole number");
const session = v.custom<string>(
  (value) => typeof value === "string" && value.length <= MAX_SESSION_CHARS,
  "must be the name of a session",
);
const path = v.pipe(
  v.string(),
  v.startsWith("/", 'must begin with "/", such as /a/b'),
  v.check(isPath, 'must be a path such as /a/b, without "//", "." and ".."'),
);
// An ACL must name a list for each of its three rights. If one could be omitted, a client might grant that right to
// everyone by accident.
const aclName = v.pipe(v.string(), v.regex(/^[\w.-]{0,100}$/));
const acl = v.strictObject({ read: aclName, write: aclName, change: aclName });
const contents = v.pipe(
  v.string(),
  v.regex(/^[A-Za-z0-9+/]*={0,2}$/, "must be bytes in Base64"),
  v.transform((text): Uint8Array => Buffer.from(text, "base64")),
);
const sequencer = v.pipe(v.string(), v.maxLength(1100));
const handle = { session, handle: whole };
const change = { ...handle, sequence: v.pipe(whole, v.minValue(1)) };
const generation = v.optional(whole);

/**
 * Returns a schema for an array whose entries come from `words`. The array may be no longer than `words`, because a
 * client could otherwise repeat entries to slow down every replica.
 */
function setOf<const Words extends readonly string[]>(words: Words) {
  return v.pipe(v.array(v.picklist(words)), v.maxLength(words.length));
}

const mode = v.optional(v.picklist(LOCK_MODES), "exclusive");
const open = {
  ...handle,
  path,
  rights: v.optional(setOf(RIGHTS), ["read", "write"]),
  interests: v.optional(setOf(INTERESTS), []),
  lockDelayMs: v.optional(v.pipe(whole, v.maxValue(MAX_DELAY_MS)), 0),
  create: v.optional(v.picklist(CREATIONS), "never"),
  isDirectory: v.optional(v.boolean(), false),
  isEphemeral: v.optional(v.boolean(), false),
  contents: v.optional(contents, ""),
  acl: v.optional(acl),
  retries: v.optional(whole),
};

/** Calls that clients can send. */
export type CallName = Exclude<Call["type"], "break"> | "openAndAcquire";

const schemas: { readonly [name in CallName]: v.GenericSchema<unknown, object> } = {
  begin: v.strictObject({}),
  keepAlive: v.strictObject({ session, epoch: whole, seen: whole, leftMs: v.optional(whole, Number.MAX_SAFE_INTEGER) }),
  end: v.strictObject({ session }),
  open: v.strictObject(open),
  openAndAcquire: v.strictObject({ ...open, mode }),
  close: v.strictObject(handle),
  set: v.strictObject({ ...change, contents, generation }),
  setAcl: v.strictObject({ ...change, acl, generation }),
  delete: v.strictObject(change),
  acquire: v.strictObject({ ...change, mode, isPatient: v.optional(v.boolean(), true) }),
  release: v.strictObject(change),
  setSequencer: v.strictObject({ ...change, sequencer }),
  get: v.strictObject({ path, session: v.optional(session, "") }),
  list: v.strictObject({ path }),
  lock: v.strictObject({ path }),
  check: v.strictObject({ sequencer }),
};

// The cast is safe because `schemas` has exactly the call names as its keys.
export const CALL_NAMES = Object.keys(schemas) as readonly CallName[];

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/**
 * Parses a KeepAlive by hand, for speed. With thousands of idle sessions, schema validation would take an eighth of the
 * master's time. Returns undefined if the body is invalid, so that the schema can report the error.
 */
function readKeepAlive(body: unknown): KeepAlive | undefined {
  if (typeof body !== "object" || body === null) return undefined;
  const fields = body as { readonly [field: string]: unknown };
  const { session, epoch, seen, leftMs = Number.MAX_SAFE_INTEGER, ...others } = fields;
  if (typeof session !== "string" || session.length > MAX_SESSION_CHARS) return undefined;
  if (!isWhole(epoch) || !isWhole(seen) || !isWhole(leftMs)) return undefined;
  if (Object.keys(others).length > 0) return undefined;
  return { type: "keepAlive", session, epoch, seen, leftMs };
}

/** Reads the body of a request. Returns the call, or what is wrong. */
export function readCall(name: CallName, body: unknown, principals: readonly string[]): Call | string {
  const keepAlive = name === "keepAlive" ? readKeepAlive(body) : undefined;
  if (keepAlive !== undefined) return keepAlive;
  const parsed = v.safeParse(schemas[name], body, FIRST_ISSUE);
  if (!parsed.success) {
    const [issue] = parsed.issues;
    const at = v.getDotPath(issue);
    return at === null ? issue.message : `"${at}": ${issue.message}`;
  }
  if (name === "begin") return { type: name, session: randomBytes(16).toString("hex") };
  if (name === "end") {
    const { session: ended } = parsed.output as { readonly session: string };
    return { type: name, sessions: [ended], isAbnormal: false };
  }
  // The cast is safe because each schema yields the fields of its call. Calls that need no principals ignore them.
  return Object.assign(parsed.output, { type: name === "openAndAcquire" ? "open" : name, principals }) as Call;
}

const keepAliveBatch = v.strictObject({ calls: v.pipe(v.array(schemas.keepAlive), v.maxLength(MAX_BATCH)) });

/** Reads the KeepAlives that a proxy sends together. Returns the calls, or what is wrong. */
export function readKeepAlives(body: unknown): readonly Call[] | string {
  const parsed = v.safeParse(keepAliveBatch, body, FIRST_ISSUE);
  if (!parsed.success) return parsed.issues[0].message;
  // The cast is safe because the schema has checked the fields of a KeepAlive.
  return parsed.output.calls.map((call) => {
    return Object.assign({}, call, { type: "keepAlive" }) as unknown as Call;
  });
}

/** The HTTP status of each refusal code. Codes that are not listed get 409. */
const STATUSES: { readonly [code in RefusalCode]?: number } = {
  badRequest: 400,
  permission: 403,
  notFound: 404,
  expired: 410,
  quota: 413,
};

export function responseTo(answer: Answer): HttpResponse {
  switch (answer.type) {
    case "refused": {
      const { code, reason } = answer;
      return json(STATUSES[code] ?? 409, { error: reason, code });
    }
    case "notMaster":
      return json(503, { error: "this node is not the master: try another node", code: answer.type });
    case "unavailable":
      return json(503, { error: "the master is overloaded: try again", code: answer.type });
    case "unknown":
      return json(504, { error: "the master has changed: repeat the request", code: answer.type });
    case "renewed":
      // All numbers of this API are whole, because clients in typed languages read them as integers.
      return json(200, { ...answer, leaseMs: Math.floor(answer.leaseMs) });
    case "file":
      return json(200, { ...answer, contents: answer.contents.toBase64() });
    default:
      return json(200, answer);
  }
}
