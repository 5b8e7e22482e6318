/**
 * A `mysql2` pool that lets ORMs and other existing code run within `transactions.run`.
 * @module quorate/mysql2
 */

export { QuorateError } from "@quorate/calls";
export { type MysqlDriver, mysqlDriver, mysqlPool } from "@quorate/transactions/mysql2";
