import { Module } from "@nestjs/common";
import { TypeOrmModule } from "@nestjs/typeorm";

import { Order, Stock } from "./entities.js";
import { ShopController } from "./shop.controller.js";
import { ShopService } from "./shop.service.js";
import { TransactionsModule } from "./transactions.module.js";

const { ORDERS_URL, ORDERS_REPLICA_URL, STOCK_URL } = process.env;
if (!ORDERS_URL || !STOCK_URL) throw new Error("set ORDERS_URL and STOCK_URL");

@Module({
  imports: [
    TransactionsModule,
    TypeOrmModule.forRoot({
      name: "orders",
      type: "postgres",
      replication: { master: { url: ORDERS_URL }, slaves: [{ url: ORDERS_REPLICA_URL ?? ORDERS_URL }] },
      entities: [Order],
    }),
    TypeOrmModule.forRoot({ name: "stock", type: "mysql", url: STOCK_URL, entities: [Stock] }),
    TypeOrmModule.forFeature([Order], "orders"),
    TypeOrmModule.forFeature([Stock], "stock"),
  ],
  controllers: [ShopController],
  providers: [ShopService],
})
export class AppModule {}
