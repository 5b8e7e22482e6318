/** Transactions that spend a coin. A chain has at most one payment with each coin. */

export interface Payment {
  readonly coin: string;
  readonly payee: string;
}

/** The transaction of a payment. */
export function paying({ coin, payee }: Payment): string {
  return `pay coin ${coin} to ${payee}`;
}

/** The payment of a transaction; `undefined` if it spends no coin. */
export function paymentOf(transaction: string): Payment | undefined {
  const match = /^pay coin (\S+) to (.+)$/.exec(transaction);
  return match === null ? undefined : { coin: match[1]!, payee: match[2]! };
}
