/**
 * The pool for `mysql2` with which ORMs and other existing code run within `transactions.run`.
 * @module quorate/mysql2
 */

export { type MysqlDriver, mysqlDriver, mysqlPool } from "@quorate/transactions/mysql2";
