const TINTS = 5;

/** The class of a tint in `style.css`. Neighbouring numbers have different ones; 0 is grey. */
export function tintOf(number: number): string {
  return number === 0 ? "tint-none" : `tint-${number % TINTS}`;
}
