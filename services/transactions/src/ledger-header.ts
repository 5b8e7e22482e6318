/** A client names its ledger in this HTTP header. Nodes of other clusters reject the request with {@link WRONG_LEDGER}. */
export const LEDGER_HEADER = "quorate-ledger";
/** HTTP status 421, Misdirected Request. */
export const WRONG_LEDGER = 421;
