import { Column, Entity, PrimaryColumn } from "typeorm";

/** Orders are in PostgreSQL. */
@Entity("orders")
export class Order {
  @PrimaryColumn() id!: string;
  @Column() item!: string;
}

/** The stock is in MariaDB or MySQL. */
@Entity("stock")
export class Stock {
  @PrimaryColumn() item!: string;
  @Column() count!: number;
}
