/** Reads and changes modules by their syntax trees. */
import { parseSync, Visitor } from "oxc-parser";

/** The statements at the top level of a module. @throws SyntaxError */
export function statementsOf(file, text) {
  const { program, errors } = parseSync(file, text, { sourceType: "module" });
  if (errors.length > 0) throw new SyntaxError(`${file}: ${errors[0].message}`);
  return program.body;
}

/**
 * Returns the text with some syntax nodes replaced.
 *
 * @param changes - Pairs of a node and its new text, in source order.
 */
export function replaced(text, changes) {
  let result = "";
  let at = 0;
  for (const [{ start, end }, replacement] of changes) {
    result += text.slice(at, start) + replacement;
    at = end;
  }
  return result + text.slice(at);
}

/** Begins a new line before a statement or a method whenever the line has 120 characters. */
export function inShortLines(file, text) {
  const starts = [];
  const collect = ({ body }) => starts.push(...body.map(({ start }) => start));
  const visitor = new Visitor({ Program: collect, BlockStatement: collect, ClassBody: collect });
  visitor.visit(parseSync(file, text).program);
  const lines = [];
  let at = 0;
  for (const start of starts.toSorted((a, b) => a - b)) {
    if (start - at < 120) continue;
    lines.push(text.slice(at, start));
    at = start;
  }
  return [...lines, text.slice(at)].join("\n");
}
