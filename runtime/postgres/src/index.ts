export {
  isPool,
  isPostgresUrl,
  type PostgresPool,
  type Server,
  refuseSchema,
  serversAt,
  withLogin,
} from "./address.ts";
export { loadDriver } from "./connection.ts";
export { callChecks, FUNCTION_SETTINGS, statementsIn } from "./statements.ts";
export { firstUseStatement, OUTDATED, partStatements, schemaAdvice, type Tables, versionFault } from "./tables.ts";
