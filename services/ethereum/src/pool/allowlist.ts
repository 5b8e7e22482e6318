/** Reads the list of permitted senders, in the format of Besu's permissions file. */

const START = /^\s*accounts-allowlist\s*=\s*\[/;
/** An entry of the list, with the comma after it. Only the last one may lack that. */
const ENTRY = /\s*(["'])(0x[0-9a-f]{40})\1\s*(?:,|(?=\]))/giy;
const FORMAT = 'it must contain accounts-allowlist=["0x…", …], and no other key';

/**
 * Returns the addresses in lower case. The file is TOML, of which only this one key is understood.
 * @throws Error with the line if the file has anything else, because a rule that is ignored would let everybody in.
 */
export function readAllowlist(text: string): ReadonlySet<string> {
  const code = text.replaceAll(/#.*/g, "");
  /** Refuses the file because of the first character of `rest` that is not white space. */
  const refuse = (rest: string, reason: string): never => {
    const line = code.slice(0, code.length - rest.trimStart().length).split("\n").length;
    throw new Error(`line ${line}: ${reason}`);
  };
  const list = code.slice((START.exec(code) ?? refuse(code, FORMAT))[0].length);
  const entries = [...list.matchAll(ENTRY)];
  const rest = list.slice(entries.reduce((sum, [entry]) => sum + entry.length, 0)).trimStart();
  if (rest === "") refuse(rest, "the list does not end with ]");
  if (!rest.startsWith("]")) {
    const wrong = /^[^\s,\]]+/.exec(rest)?.[0] ?? "an empty entry";
    refuse(rest, `${wrong} is not an address of 40 hex digits in quotes, followed by a comma or ]`);
  }
  if (rest.trimEnd() !== "]") refuse(rest.slice(1), FORMAT);
  return new Set(entries.map((entry) => entry[2]!.toLowerCase()));
}
