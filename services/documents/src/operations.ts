/** The operator's endpoints for documents, which the `quorate documents` command calls. */

import { done, type Operation, operation, type OperationOutcome, refused } from "@quorate/service";
import * as v from "valibot";

import type { Administration, Answer } from "./gateway/administration.ts";
import type { Inquiries } from "./gateway/inquiries.ts";
import { CONTEXT_UNITS } from "./hooks/context.ts";

const MAX_LISTED = 1000;

const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const name = v.string();
/** What the hooks get as their context. */
const context = v.optional(
  v.pipe(
    v.unknown(),
    v.check((value) => JSON.stringify(value).length <= CONTEXT_UNITS, "the context is too long"),
  ),
);
const someName = v.pipe(name, v.nonEmpty());

export function documentOperations(documents: Administration, inquiries: Inquiries): readonly Operation[] {
  const withContext = (body: { readonly context?: unknown }) => documents.guardedBy(() => true, body.context);
  return [
    operation("/documents/list", v.strictObject({ after: v.optional(name, "") }), async ({ after }) => {
      return outcomeOf(await documents.list(after, MAX_LISTED), (all) => ({ documents: all }));
    }),
    operation("/documents/versions", v.strictObject({ name }), async (body) => {
      const answer = await documents.versions(body.name);
      if (answer.type === "done" && answer.value === undefined) {
        return refused(404, "notFound", `there is no document ${body.name}`);
      }
      return outcomeOf(answer, (versions) => ({ versions }));
    }),
    operation("/documents/keep", v.strictObject({ name, label: v.string(), context }), async (body) => {
      return outcomeOf(await withContext(body).keep(body.name, body.label), () => ({}));
    }),
    operation("/documents/restore", v.strictObject({ name, timeMs: whole, context }), async (body) => {
      return outcomeOf(await withContext(body).restore(body.name, body.timeMs), () => ({}));
    }),
    operation("/documents/remove-version", v.strictObject({ name, timeMs: whole }), async (body) => {
      return outcomeOf(await documents.removeVersion(body.name, body.timeMs), () => ({}));
    }),
    operation(
      "/documents/revoke",
      v.union([v.strictObject({ user: someName }), v.strictObject({ document: someName })]),
      async (body) => {
        const answer = "user" in body ? documents.revoke(body.user) : documents.revokeDocument(body.document);
        return outcomeOf(await answer, () => ({}));
      },
    ),
    operation("/documents/users", v.strictObject({ name }), async (body) => {
      return outcomeOf(await inquiries.users(body.name), (users) => ({ users }));
    }),
    operation("/documents/undelivered", v.strictObject({}), async () => {
      return outcomeOf(await inquiries.undelivered(), (all) => ({ documents: all }));
    }),
    operation("/documents/delete", v.strictObject({ name, context }), async (body) => {
      return outcomeOf(await withContext(body).delete(body.name), () => ({}));
    }),
  ];
}

function outcomeOf<T>(answer: Answer<T>, valueOf: (value: T) => object): OperationOutcome {
  switch (answer.type) {
    case "done":
      return done(valueOf(answer.value));
    case "refused":
      return refused(409, "refused", answer.reason);
    case "unavailable":
      return refused(503, "unavailable", "this node cannot reach a majority of the members");
    case "undelivered":
      return refused(504, "unknown", answer.reason);
    case "unknown":
      return refused(504, "unknown", "it is unknown whether the change was made: check the document before you retry");
  }
}
