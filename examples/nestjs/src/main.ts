import { NestFactory } from "@nestjs/core";
import { initializeTransactionalContext, StorageDriver } from "typeorm-transactional";

import { AppModule } from "./app.module.js";

initializeTransactionalContext({ storageDriver: StorageDriver.ASYNC_LOCAL_STORAGE });
const app = await NestFactory.create(AppModule);
// On SIGTERM, Nest finishes the running requests and then calls the hook in `TransactionsModule`.
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? "127.0.0.1");
console.log(`listening at ${await app.getUrl()}`);
