import { ConflictException, Injectable, Logger } from "@nestjs/common";
import { InjectRepository } from "@nestjs/typeorm";
import { Transactions } from "quorate/transactions";
import { MoreThan, Repository } from "typeorm";
import { Transactional } from "typeorm-transactional";

import { Order, Stock } from "./entities.js";

@Injectable()
export class ShopService {
  constructor(
    private readonly transactions: Transactions,
    @InjectRepository(Order, "orders") private readonly orders: Repository<Order>,
    @InjectRepository(Stock, "stock") private readonly stock: Repository<Stock>,
  ) {}

  /** Records an order and takes its item from the stock. Both happen, or neither does. */
  place(order: Order, signal: AbortSignal) {
    const work = async () => {
      await this.orders.insert(order);
      await this.take(order.item);
      await this.transactions.afterCommit(() => Logger.log(`order ${order.id} is placed`, "Shop"));
    };
    // With the key, a client that got no answer can send the same order again, to any instance.
    return this.transactions.run(work, { key: `order ${order.id}`, signal });
  }

  /** This method joins the run that calls it. Elsewhere it is an ordinary transaction in the stock's database. */
  @Transactional({ connectionName: "stock" })
  async take(item: string) {
    const available = { item, count: MoreThan(0) };
    const { affected } = await this.stock.decrement(available, "count", 1);
    if (affected === 0) throw new ConflictException(`${item} is sold out`);
  }

  /** This query is outside `run`, so TypeORM sends it to the read replica. */
  list(): Promise<Order[]> {
    return this.orders.find({ order: { id: "ASC" }, take: 100 });
  }
}
