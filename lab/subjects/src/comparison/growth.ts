/**
 * Describes how the number of messages grows with the cluster's size, as a polynomial if the measurements fit one
 * exactly.
 */

export interface Growth {
  /**
   * The growth as a formula, such as `4n - 4`. If no polynomial fits exactly, it is a power of n that is estimated from
   * the two largest clusters.
   */
  readonly text: string;
  /** Predicts the number of messages for any cluster size. It is `undefined` if the measurements fit no polynomial. */
  readonly at: ((nodes: number) => number) | undefined;
}

/** One measurement: a cluster's size and its number of messages. */
type Point = readonly [nodes: number, messages: number];

/** Tolerance for floating-point rounding errors. */
const EPSILON = 1e-6;

/**
 * Fits a formula to the measurements. Returns `undefined` if there are fewer than two.
 * @param points - In ascending order of cluster size.
 */
export function growthOf(points: readonly Point[]): Growth | undefined {
  const [first, second, third, ...others] = points;
  if (first === undefined || second === undefined) return undefined;
  if (third !== undefined && others.length > 0) {
    const coefficients = quadratic(first, second, third);
    const at = (nodes: number): number => {
      return coefficients.reduce((sum, coefficient) => sum * nodes + coefficient, 0);
    };
    // The quadratic was fitted to three points, which always succeeds. Accept it only if it also matches all other
    // points.
    if (others.every(([nodes, messages]) => at(nodes) === messages)) {
      return { text: polynomialText(coefficients), at };
    }
  }
  const [[nodes, messages], [moreNodes, moreMessages]] = points.slice(-2) as [Point, Point];
  const exponent = Math.log(moreMessages / messages) / Math.log(moreNodes / nodes);
  return { text: `n^${exponent.toFixed(1)}`, at: undefined };
}

/** The coefficients of `an² + bn + c` through three points, rounded if they are nearly whole. */
function quadratic([x1, y1]: Point, [x2, y2]: Point, [x3, y3]: Point): readonly number[] {
  const slope = (y2 - y1) / (x2 - x1);
  const a = ((y3 - y2) / (x3 - x2) - slope) / (x3 - x1);
  const b = slope - a * (x1 + x2);
  return [a, b, y1 - (a * x1 + b) * x1].map((value) => {
    return Math.abs(value - Math.round(value)) < EPSILON ? Math.round(value) : value;
  });
}

function polynomialText(coefficients: readonly number[]): string {
  return ["n^2", "n", ""]
    .flatMap((power, i) => {
      const value = coefficients[i]!;
      if (value === 0) return [];
      const size = Math.abs(value) === 1 && power !== "" ? "" : `${Math.abs(value)}`;
      return [`${value < 0 ? "-" : "+"} ${size}${power}`];
    })
    .join(" ")
    .replace(/^\+ /, "");
}
