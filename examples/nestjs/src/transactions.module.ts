import { Global, Module, type OnApplicationShutdown } from "@nestjs/common";
import { Transactions } from "quorate/transactions";

const { ORDERS_URL = "", ORDERS_REPLICA_URL = ORDERS_URL, STOCK_URL } = process.env;

/** Provides the one `Transactions` object of this process. It also runs recovery for instances that have crashed. */
@Global()
@Module({
  providers: [
    {
      provide: Transactions,
      useFactory: () =>
        new Transactions({
          participants: { orders: { url: ORDERS_URL, replicas: [ORDERS_REPLICA_URL] }, stock: STOCK_URL },
        }),
    },
  ],
  exports: [Transactions],
})
export class TransactionsModule implements OnApplicationShutdown {
  constructor(private readonly transactions: Transactions) {}

  // Nest calls this hook after the HTTP server has answered its last request. `close` waits for any run that is left.
  onApplicationShutdown(): Promise<void> {
    return this.transactions.close();
  }
}
