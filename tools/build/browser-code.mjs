/**
 * The portable entry points for browsers. Each source file becomes one ES module, and the folder declares them free of
 * side effects, so a user's bundler keeps only the modules that a program uses.
 */
import { writeFileSync } from "node:fs";

import { bundle } from "./bundler.mjs";
import { entries } from "./manifest.mjs";
import { statementsOf } from "./syntax.mjs";

/** Only Node needs the `ws` package, because other runtimes have a WebSocket of their own. */
const withoutWs = {
  name: "without-ws",
  resolveId: { filter: { id: /^ws$/ }, handler: () => "\0ws" },
  load: { filter: { id: /^\0ws$/ }, handler: () => 'throw new Error("this runtime has no WebSocket");' },
};

/** Writes the browser code into `directory`, and returns the source files that went into it. */
export async function writeBrowserCode(directory) {
  const inputs = await bundle({
    input: Object.fromEntries(entries.filter(({ isPortable }) => isPortable).map(({ name, source }) => [name, source])),
    platform: "browser",
    transform: { target: "es2025" },
    plugins: [withoutWs, { name: "pure", renderChunk: (code, { fileName }) => markedPure(fileName, code) }],
    output: {
      dir: directory,
      preserveModules: true,
      // The `package.json` below would not apply to the files in a folder named `node_modules`.
      entryFileNames: ({ name }) => `${name.replaceAll("node_modules", "vendor")}.js`,
    },
  });
  writeFileSync(`${directory}/package.json`, '{ "type": "module", "sideEffects": false }\n');
  return inputs;
}

/**
 * Marks each top-level variable's initializer as pure, so that users' bundlers also drop the unused variables of a
 * module that they keep. Without the marks, they would keep every codec and frozen table, with all that those refer to.
 */
function markedPure(file, text) {
  const statements = statementsOf(file, text);
  if (statements.some(({ declaration }) => declaration?.declarations !== undefined))
    throw new Error(`${file} declares a variable within an export, where we would not mark it`);
  const values = statements.flatMap(({ declarations = [] }) => declarations.map(({ init }) => init));
  const mark = (code, { start, end }) =>
    `${code.slice(0, start)}/* @__PURE__ */ (() => (${code.slice(start, end)}))()${code.slice(end)}`;
  return values.filter((value) => value !== null && !isInert(value)).reduceRight(mark, text);
}

/** Whether bundlers see without help that an expression has no effects. */
function isInert({ type, body }) {
  if (type !== "ClassExpression") return /^(Literal|.*FunctionExpression)$/.test(type);
  return body.body.every((member) => !member.static || member.type === "MethodDefinition");
}
