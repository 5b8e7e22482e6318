/** Parses modules, with the parser that the bundler has. */
import { parseSync } from "rolldown/utils";

/** The statements at the top level of a module. @throws SyntaxError */
export function statementsOf(file, text) {
  const { program, errors } = parseSync(file, text, { sourceType: "module" });
  if (errors.length > 0) throw new SyntaxError(`${file}: ${errors[0].message}`);
  return program.body;
}
