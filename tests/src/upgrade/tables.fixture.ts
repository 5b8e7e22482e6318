/** What the tests of the three parts' tables have in common. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";

import { postgresProgram, PostgresServer } from "@quorate/testkit/peers/postgres";
import { CURRENT, LAST_RELEASE, type Release } from "@quorate/testkit/releases";
import type * as Schema from "quorate/schema";
import type { schemaStatements } from "quorate/schema";

type Part = Parameters<typeof schemaStatements>[0];

export interface TestDatabase {
  /** The address for `app`, an ordinary role that owns the database. */
  readonly url: string;
  /** Runs SQL as the superuser, and returns the first value that it selects. */
  readonly sql: (text: string) => Promise<unknown>;
}

export const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

/** Starts one server for the tests of a file, and returns a function that creates a database on it. */
export function sharedPostgres(): () => Promise<TestDatabase> {
  const server = new PostgresServer();
  let count = 0;
  before(() => server.start(["fsync=off"]));
  after(() => server.remove());
  return async () => {
    const name = `test${++count}`;
    return { url: await server.addDatabase(name), sql: (text) => server.sql(text, name) };
  };
}

export function statementsOf(release: Release, part: Part, url: string, grant?: string): readonly string[] {
  return release.load<typeof Schema>("quorate/schema").schemaStatements(part, url, { grant });
}

/** Registers the test that a part's statements differ from the last release's only if their version is higher. */
export function testVersionRises(part: Part, url: string): void {
  test(`the tables of ${part} in ${new URL(url).protocol} change only with a higher version`, () => {
    const [last, current] = [layoutOf(LAST_RELEASE, part, url), layoutOf(CURRENT, part, url)];
    if (current.version === last.version)
      assert.equal(current.code, last.code, "raise the version, or running databases never get this change");
    else assert.equal(current.version, last.version + 1, "only neighbouring versions work together");
  });
}

/** Returns a part's own statements, without comments, white space and the frame that all migrations share. */
function layoutOf(release: Release, part: Part, url: string): { version: number; code: string } {
  const migration = statementsOf(release, part, url).join(";\n");
  const pattern = url.startsWith("postgres")
    ? /LOOP BEGIN\n(.*)CREATE OR REPLACE FUNCTION \w+\.version\(\).*?'SELECT (\d+)'/s
    : /(.*)\.versions VALUES \((\d+)\)/s;
  const [, code = "", version] = pattern.exec(migration) ?? assert.fail(migration);
  return { version: Number(version), code: code.replaceAll(/--.*|\s/g, "") };
}

/**
 * Gives a part's tables a version that is three ahead of this build's, and checks that `use` and `quorate schema` are
 * refused without changing anything.
 */
export async function checkLaterVersion(
  { url, sql }: TestDatabase,
  part: Part,
  schema: string,
  use: () => Promise<unknown>,
): Promise<void> {
  const later = layoutOf(CURRENT, part, url).version + 3;
  await sql(`CREATE OR REPLACE FUNCTION ${schema}.version() RETURNS int LANGUAGE sql AS 'SELECT ${later}'`);
  const dump = () =>
    execFileSync(postgresProgram("pg_dump"), [url], { encoding: "utf8" }).replaceAll(/^\\(un)?restrict .*/gm, "");
  const earlier = dump();
  await checkRefusals(part, url, later, use);
  assert.equal(dump(), earlier);
}

/** Checks that `use` and `quorate schema` name the tables' version, and do not advise removing anything. */
export async function checkRefusals(
  part: Part,
  url: string,
  version: number,
  use: () => Promise<unknown>,
): Promise<void> {
  const { status, stderr } = await CURRENT.quorate("schema", part, url, "--apply");
  assert.notEqual(status, 0);
  for (const message of [stderr, await use().then(() => "no refusal", String)]) {
    assert.match(message, new RegExp(`have version ${version}, but this release`));
    assert.doesNotMatch(message, /drop|delet|truncat|remov|empty/i);
  }
}
