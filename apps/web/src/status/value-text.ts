/** A value as a text for people. */

export interface ShownValue {
  readonly format: "text" | "JSON" | "binary";
  readonly text: string;
  /** Number of the bytes that the text shows. */
  readonly bytes: number;
}

const DUMPED_BYTES = 1000;
const LINE_BYTES = 8;

/** @param isCut - Whether these bytes are only the beginning of the value. */
export function shownValue(value: Uint8Array, isCut: boolean): ShownValue {
  const text = new TextDecoder().decode(value, { stream: isCut });
  if (/[^\P{Cc}\t\n\r]|\ufffd/u.test(text)) {
    const dumped = value.subarray(0, DUMPED_BYTES);
    return { format: "binary", text: hexDump(dumped), bytes: dumped.length };
  }
  const json = indented(text);
  return { format: json === undefined ? "text" : "JSON", text: json ?? text, bytes: value.length };
}

/** Undefined unless the text is an object or array that parsing preserves: it would round long numbers. */
function indented(text: string): string | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    const isPreserved = JSON.stringify(parsed) === text.trim();
    return parsed instanceof Object && isPreserved
      ? JSON.stringify(parsed, undefined, 2)
      : undefined;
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
