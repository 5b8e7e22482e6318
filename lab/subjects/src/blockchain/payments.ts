/** A payment is a transaction that spends a coin. A valid chain spends each coin at most once. */

export interface Payment {
  readonly coin: string;
  readonly payee: string;
}

/** Formats a payment as a transaction. */
export function paying({ coin, payee }: Payment): string {
  return `pay coin ${coin} to ${payee}`;
}

/** Parses a transaction as a payment. Returns `undefined` if it spends no coin. */
export function paymentOf(transaction: string): Payment | undefined {
  const match = /^pay coin (\S+) to (.+)$/.exec(transaction);
  return match === null ? undefined : { coin: match[1]!, payee: match[2]! };
}
