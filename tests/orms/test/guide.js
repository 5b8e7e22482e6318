const { ORDERS_URL, STOCK_URL, QUORATE_CLONE } = process.env;
const { exampleOf } = await import(new URL("tests/dist/package/documented-code.js", QUORATE_CLONE));
const { runBlock } = await import(new URL("tests/dist/package/run-block.js", QUORATE_CLONE));

/**
 * Runs the first block of code below a heading of the guide, and resolves to its constants.
 * @param scope - The names that it expects.
 */
export function runGuide(heading, scope = {}, page = "transactions-orms") {
  return runBlock(exampleOf(heading, `docs/guides/${page}.md`), { ORDERS_URL, STOCK_URL, ...scope });
}
