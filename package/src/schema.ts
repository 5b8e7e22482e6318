/**
 * The SQL for Quorate's tables, for teams that create tables in migrations.
 * @module quorate/schema
 */

export { type SchemaOptions, schemaStatements } from "./schema-statements.ts";
