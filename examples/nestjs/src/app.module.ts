import { Module } from "@nestjs/common";
import { InjectDataSource, TypeOrmModule } from "@nestjs/typeorm";
import { mysqlDriver } from "quorate/mysql2";
import { pgDriver } from "quorate/pg";
import { deferCommitHooks, Transactions } from "quorate/transactions";
import { DataSource } from "typeorm";

import { Order, Stock } from "./entities.js";
import { ShopController } from "./shop.controller.js";
import { ShopService } from "./shop.service.js";
import { TransactionsModule } from "./transactions.module.js";

const { ORDERS_URL, ORDERS_REPLICA_URL = ORDERS_URL, STOCK_URL } = process.env;

@Module({
  imports: [
    TransactionsModule,
    // The `driver` option lets TypeORM take part in `run`.
    TypeOrmModule.forRootAsync({
      name: "orders",
      inject: [Transactions],
      useFactory: (transactions: Transactions) => ({
        name: "orders",
        type: "postgres",
        driver: pgDriver(transactions, "orders"),
        replication: { master: { url: ORDERS_URL }, slaves: [{ url: ORDERS_REPLICA_URL }] },
        entities: [Order],
      }),
    }),
    TypeOrmModule.forRootAsync({
      name: "stock",
      inject: [Transactions],
      useFactory: (transactions: Transactions) => ({
        name: "stock",
        type: "mysql",
        driver: mysqlDriver(transactions, "stock"),
        url: STOCK_URL,
        entities: [Stock],
      }),
    }),
    TypeOrmModule.forFeature([Order], "orders"),
    TypeOrmModule.forFeature([Stock], "stock"),
  ],
  controllers: [ShopController],
  providers: [ShopService],
})
export class AppModule {
  constructor(
    transactions: Transactions,
    @InjectDataSource("orders") orders: DataSource,
    @InjectDataSource("stock") stock: DataSource,
  ) {
    // TypeORM's subscribers must hear of a commit only once `run` has committed.
    for (const dataSource of [orders, stock]) deferCommitHooks(transactions, dataSource);
  }
}
