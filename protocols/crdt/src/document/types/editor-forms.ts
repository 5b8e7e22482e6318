/**
 * Recognises the JSON that editors save in forms of their own. It would be stored as ordinary maps and arrays, which
 * the editor shows as an empty page.
 */

import type { Doc } from "../core/doc.ts";
import { DocumentError } from "../core/errors.ts";
import { contentOf, type Json, type JsonObject } from "./export.ts";

const EDITORS = [
  { editor: "Lexical", binding: "@lexical/yjs", matches: isLexicalState },
  { editor: "Quill", binding: "applyDelta of a Y.Text", matches: isQuillDelta },
];

/**
 * Refuses an editor's own JSON, whether it is the whole content or that of a root. The exception is a document that has
 * such data already, because whatever was read from a document can be written back.
 * @throws DocumentError `malformed`.
 */
export function checkEditorForms(doc: Doc, content: JsonObject): void {
  for (const { editor, binding, matches } of EDITORS) {
    const has = (roots: JsonObject): boolean => [roots, ...Object.values(roots)].some(matches);
    if (!has(content) || has(contentOf(doc))) continue;
    const remedy = `convert it to a Yjs update with ${binding}, and pass that instead`;
    throw new DocumentError("malformed", `this is ${editor}'s own JSON: ${remedy}`);
  }
}

/** Whether a value is the result of Lexical's `editorState.toJSON()`. */
function isLexicalState(value: Json): boolean {
  const { type, children, version } = fieldsOf(fieldsOf(value)["root"]);
  return type === "root" && Array.isArray(children) && version !== undefined;
}

/** Whether a value is the result of Quill's `getContents()`, or the list of its operations. */
function isQuillDelta(value: Json): boolean {
  const ops = fieldsOf(value)["ops"] ?? value;
  const isInsert = (op: Json): boolean => /^(attributes,)?insert$/.test(Object.keys(fieldsOf(op)).toSorted().join());
  return Array.isArray(ops) && ops.length > 0 && ops.every(isInsert);
}

function fieldsOf(value: Json = null): JsonObject {
  // The cast is safe, because a JSON value that is an object but no array is a record.
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as JsonObject) : {};
}
