export { isPool, isPostgresUrl, type PostgresPool, type Server, serversAt, withLogin } from "./address.ts";
export { loadDriver } from "./connection.ts";
export { callChecks, FUNCTION_SETTINGS, statementsIn } from "./statements.ts";
export { partStatements, schemaAdvice, type Tables } from "./tables.ts";
