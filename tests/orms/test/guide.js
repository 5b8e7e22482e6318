import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";

const { exampleOf } = await import(new URL("tests/dist/package/documented-code.js", process.env.QUORATE_CLONE));

/**
 * Runs the first block of code below a heading of the guide, and resolves to its constants.
 * @param scope - The names that it expects.
 */
export async function runGuide(heading, scope = {}, page = "transactions-orms") {
  const code = exampleOf(heading, `docs/guides/${page}.md`);
  const constants = [...code.matchAll(/^const (\w+)/gm)].map(([, name]) => name);
  const file = new URL(`guide-${randomUUID()}.js`, import.meta.url);
  const start = `const { ORDERS_URL, STOCK_URL } = process.env; const { ${Object.keys(scope).join()} } = globalThis.scope;`;
  writeFileSync(file, `${start}\n${code}\nexport { ${constants.join()} };`);
  globalThis.scope = scope;
  return import(file);
}
