/** The shop on NestJS and TypeORM. It calls the decorators itself, so that it needs no compiler. */

import "reflect-metadata";

import { Body, Controller, Inject, Module, Post } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { TypeOrmModule } from "@nestjs/typeorm";
import { Column, DataSource, Entity, PrimaryColumn } from "typeorm";

class Wallet {}
PrimaryColumn("int")(Wallet.prototype, "id");
Column("int")(Wallet.prototype, "cents");
Entity("wallets")(Wallet);

class Topups {
  async add({ id, cents }) {
    const charge = await fetch("http://bank/charges", { method: "POST", headers: { "idempotency-key": id } });
    if (!charge.ok) throw new Error(await charge.text());
    await this.source.transaction(async (manager) => {
      const added = await manager.query("INSERT INTO topups VALUES ($1) ON CONFLICT DO NOTHING RETURNING id", [id]);
      if (added.length === 0) return;
      const lock = process.env.FLAW === "no row lock" ? undefined : { mode: "pessimistic_write" };
      const wallet = await manager.findOne(Wallet, { where: { id: 1 }, lock });
      await manager.update(Wallet, 1, { cents: wallet.cents + cents });
    });
  }
}
Inject(DataSource)(Topups.prototype, "source");
Body()(Topups.prototype, "add", 0);
Reflect.decorate([Post()], Topups.prototype, "add", Object.getOwnPropertyDescriptor(Topups.prototype, "add"));
Controller("topups")(Topups);

class App {}
const database = TypeOrmModule.forRoot({ type: "postgres", url: process.env.DATABASE_URL, autoLoadEntities: true });
Module({ imports: [database, TypeOrmModule.forFeature([Wallet])], controllers: [Topups] })(App);

const app = await NestFactory.create(App, { logger: false });
if (app.get(DataSource).entityMetadatas.length !== 1) throw new Error("TypeORM has the entities of other starts");
await app.enableShutdownHooks().listen(80);
