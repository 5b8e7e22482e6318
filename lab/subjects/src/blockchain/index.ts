export { transactionsOf } from "./execution.ts";
export type { SimNode, SimMessage, SimRequest } from "./sim-node.ts";
export { type Payment, paymentOf } from "./payments.ts";
