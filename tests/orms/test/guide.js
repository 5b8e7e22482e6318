import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";

const GUIDE = readFileSync(new URL("docs/guides/transactions-orms.md", process.env.QUORATE_CLONE), "utf8");

/**
 * Runs the first block of code below a heading of the guide, and resolves to its constants.
 * @param scope - The names that it expects.
 */
export async function runGuide(heading, scope) {
  const code = new RegExp(`^### ${heading}\n[^]*?\`\`\`js\n([^]*?)\`\`\``, "m").exec(GUIDE)?.[1];
  assert.ok(code, `the guide has no code for ${heading}`);
  const constants = [...code.matchAll(/^const (\w+)/gm)].map(([, name]) => name);
  const file = new URL(`guide-${heading}.js`, import.meta.url);
  const start = `const { ORDERS_URL, STOCK_URL } = process.env; const { ${Object.keys(scope).join()} } = globalThis.scope;`;
  writeFileSync(file, `${start}\n${code}\nexport { ${constants.join()} };`);
  globalThis.scope = scope;
  return import(file);
}
