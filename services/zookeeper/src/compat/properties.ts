/** The format of `java.util.Properties`, in which `zoo.cfg` is written. */

const COMMENT = /^\s*[#!]/;
const ENTRY = /^\s*((?:\\.|[^\\\s=:])*)\s*[=:]?(.*)$/s;
const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", r: "\r", f: "\f" };

/** The lines of a text. One that ends with an odd number of backslashes continues in the next, unless it is a comment. */
export function logicalLines(text: string): readonly string[] {
  const lines: string[] = [];
  let isContinued = false;
  for (const part of text.split(/\r\n|\r|\n/)) {
    const line: string = isContinued ? lines.pop()! + part.trimStart() : part;
    isContinued = !COMMENT.test(line) && /\\*$/.exec(line)![0].length % 2 === 1;
    lines.push(isContinued ? line.slice(0, -1) : line);
  }
  return lines;
}

/** Splits a line at `=`, `:` or a space. The key of a comment is empty. As in ZooKeeper, both parts are trimmed. */
export function entryOf(line: string): readonly [key: string, value: string] {
  const [, key = "", value = ""] = COMMENT.test(line) ? [] : ENTRY.exec(line)!;
  return [unescaped(key), unescaped(value)];
}

function unescaped(text: string): string {
  const plain = text.replaceAll(/\\(u[\dA-Fa-f]{4}|.)/g, (_all, code: string) => {
    return code.length > 1
      ? String.fromCharCode(Number.parseInt(code.slice(1), 16))
      : (ESCAPES[code] ?? code);
  });
  return plain.trim();
}
