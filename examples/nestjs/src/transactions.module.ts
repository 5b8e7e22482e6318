import { Global, Module, type OnApplicationShutdown } from "@nestjs/common";
import { getDataSourceToken } from "@nestjs/typeorm";
import { fromTypeOrm, Transactions } from "quorate/transactions";
import type { DataSource } from "typeorm";
import { addTransactionalDataSource, Propagation, runInTransaction } from "typeorm-transactional";

/**
 * Lets typeorm-transactional open the run's transaction, so that repositories and `@Transactional()` methods join it.
 */
function ambient(name: string, dataSource: DataSource) {
  addTransactionalDataSource({ name, dataSource });
  return fromTypeOrm(dataSource).openWith((work) =>
    runInTransaction(() => work(dataSource.manager), { connectionName: name, propagation: Propagation.REQUIRES_NEW }),
  );
}

/** Provides the one `Transactions` object of this process. It also runs recovery for instances that have crashed. */
@Global()
@Module({
  providers: [
    {
      provide: Transactions,
      inject: [getDataSourceToken("orders"), getDataSourceToken("stock")],
      useFactory: (orders: DataSource, stock: DataSource) =>
        new Transactions({
          participants: {
            orders: { url: process.env.ORDERS_URL, orm: ambient("orders", orders) },
            // The last database commits first and stores the decision. It never prepares, which suits MariaDB and
            // MySQL.
            stock: { url: process.env.STOCK_URL, orm: ambient("stock", stock) },
          },
          strict: process.env.NODE_ENV === "test",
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
