const TINTS = 5;

/**
 * Returns the colour class in `style.css` for a number such as an epoch. Consecutive numbers get different colours, and
 * 0 is grey.
 */
export function tintOf(number: number): string {
  return number === 0 ? "tint-none" : `tint-${number % TINTS}`;
}
