/** A NestJS application in CommonJS, which checks that `autoLoadEntities` finds no entities of other starts. */

const assert = require("node:assert/strict");

const { Module } = require("@nestjs/common");
const { NestFactory } = require("@nestjs/core");
const { TypeOrmModule } = require("@nestjs/typeorm");
const { DataSource, Entity, PrimaryColumn } = require("typeorm");

class Wallet {}
PrimaryColumn("int")(Wallet.prototype, "id");
Entity("wallets")(Wallet);

class App {}
const database = TypeOrmModule.forRoot({ type: "postgres", url: process.env.DATABASE_URL, autoLoadEntities: true });
Module({ imports: [database, TypeOrmModule.forFeature([Wallet])] })(App);

void NestFactory.create(App, { logger: false }).then((app) => {
  assert.equal(app.get(DataSource).entityMetadatas.length, 1);
  return app.listen(80);
});
