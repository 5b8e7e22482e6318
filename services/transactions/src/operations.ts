/** The admin API for transactions, which `quorate tx` calls. */

import { done, type Operation, operation, type OperationOutcome, refused } from "@quorate/service";
import * as v from "valibot";

import type { TransactionServer } from "./server.ts";

const text = v.pipe(v.string(), v.maxLength(1000));
const registration = v.strictObject({
  name: text,
  type: v.picklist(["postgres", "mariadb", "http", "keyspace"]),
  url: v.pipe(
    text,
    v.check(
      // A key space's address lists several hosts, so it may not parse as a URL. It is checked when it is opened.
      (url) => URL.canParse(url) || /^quorates?:/.test(url),
      "must be an address such as postgres://user@host:5432/database",
    ),
    v.check(
      (url) => !URL.canParse(url) || !hasPassword(new URL(url)),
      "must not have a password, because the replicated log would keep it: name a variable or a file instead",
    ),
  ),
  secret: v.pipe(text, v.regex(/^(|env:\w+|file:.+)$/, "must be env:NAME or file:PATH")),
});
const removal = v.strictObject({ name: text, force: v.optional(v.boolean(), false) });

/**
 * Whether a URL contains a secret. The drivers also take secrets from the query string: `password1`, `sslpassword`, or
 * a key or passphrase within `ssl`.
 */
function hasPassword({ password, searchParams }: URL): boolean {
  const hasName = [...searchParams.keys()].some((name) => /password/i.test(name));
  const hasKey = searchParams.getAll("ssl").some((json) => /"(key|passphrase|pfx)"\s*:/.test(json));
  return password !== "" || hasName || hasKey;
}

export function transactionOperations(server: TransactionServer): readonly Operation[] {
  const answer = async (refusal: Promise<string>): Promise<OperationOutcome> => {
    const reason = await refusal;
    return reason === "" ? done({}) : refused(409, "refused", reason);
  };
  const tx = v.strictObject({ tx: text });
  /**
   * Wraps an operation that shows this node's ledger. It needs no quorum, but the node must have caught up since its
   * start.
   */
  const whenCaughtUp = async (show: () => Promise<OperationOutcome>): Promise<OperationOutcome> => {
    const reason = await server.admission.whyNotCaughtUp();
    return reason === "" ? show() : refused(503, "unavailable", reason);
  };
  return [
    operation("/transactions/list", v.strictObject({}), () => whenCaughtUp(async () => done(await server.list()))),
    operation("/transactions/show", tx, (body) =>
      whenCaughtUp(async () => {
        const shown = await server.show(body.tx);
        const refusal = server.whyForeign(body.tx);
        return refusal === "" ? done(shown) : refused(409, "refused", refusal);
      }),
    ),
    operation("/transactions/resolve", tx, async (body) => {
      const result = await server.abort(body.tx);
      return typeof result === "string" ? refused(409, "refused", result) : done(result);
    }),
    operation("/transactions/abandon", v.strictObject({ tx: text, participant: text }), (body) =>
      answer(server.abandon(body.tx, body.participant)),
    ),
    operation("/transactions/acknowledge", tx, (body) => answer(server.acknowledge(body.tx))),
    operation("/transactions/register", registration, async (body) => {
      const result = await server.register(body);
      return typeof result === "string" ? refused(409, "refused", result) : done(result);
    }),
    operation("/transactions/participants", v.strictObject({}), () =>
      whenCaughtUp(async () => done({ participants: server.registrations })),
    ),
    operation("/transactions/unregister", removal, (body) => answer(server.unregister(body.name, body.force))),
  ];
}
