/** Formats a stored value for display, as text, indented JSON or a hex dump. */

export interface ShownValue {
  readonly format: "text" | "JSON" | "binary";
  readonly text: string;
  /** How many of the value's bytes `text` shows. */
  readonly bytes: number;
}

const DUMPED_BYTES = 1000;
const LINE_BYTES = 8;

/**
 * Picks the format that suits a value, and formats it.
 * @param isCut - Whether these bytes are only the beginning of the value.
 */
export function shownValue(value: Uint8Array, isCut: boolean): ShownValue {
  const text = new TextDecoder().decode(value, { stream: isCut });
  if (/[^\P{Cc}\t\n\r]|\ufffd/u.test(text)) {
    const dumped = value.subarray(0, DUMPED_BYTES);
    return { format: "binary", text: hexDump(dumped), bytes: dumped.length };
  }
  const json = indented(text);
  return { format: json === undefined ? "text" : "JSON", text: json ?? text, bytes: value.length };
}

/**
 * Pretty-prints a JSON object or array. Returns undefined for other text, and for JSON that parsing would change, for
 * example by rounding a long number.
 */
function indented(text: string): string | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    const isPreserved = JSON.stringify(parsed) === text.trim();
    return parsed instanceof Object && isPreserved ? JSON.stringify(parsed, undefined, 2) : undefined;
  } catch {
    return undefined;
  }
}

function hexDump(value: Uint8Array): string {
  const hex = (number: number, digits: number): string => number.toString(16).padStart(digits, "0");
  const lines: string[] = [];
  for (let at = 0; at < value.length; at += LINE_BYTES) {
    const bytes = [...value.subarray(at, at + LINE_BYTES)];
    const numbers = bytes.map((byte) => hex(byte, 2)).join(" ");
    const letters = String.fromCharCode(...bytes).replaceAll(/[^ -~]/g, ".");
    lines.push(`${hex(at, 4)}  ${numbers.padEnd(3 * LINE_BYTES)} ${letters}`);
  }
  return lines.join("\n");
}
