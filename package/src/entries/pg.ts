/**
 * A `pg` pool that lets ORMs and other existing code run within `transactions.run`.
 * @module quorate/pg
 */

export { QuorateError } from "@quorate/calls";
export { type PgDriver, pgDriver, pgPool, type PrismaExtension, prismaExtension } from "@quorate/transactions/pg";
