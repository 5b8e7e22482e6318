import type { ServerResponse } from "node:http";

import {
  BadRequestException,
  Body,
  Controller,
  Get,
  Header,
  Param,
  Put,
  Res,
  ServiceUnavailableException,
} from "@nestjs/common";
import { OutcomeUnknown, Transactions } from "quorate/transactions";

import { ShopService } from "./shop.service.js";

@Controller()
export class ShopController {
  constructor(
    private readonly shop: ShopService,
    private readonly transactions: Transactions,
  ) {}

  @Put("orders/:id")
  async place(
    @Param("id") id: string,
    @Body("item") item: unknown,
    @Res({ passthrough: true }) response: ServerResponse,
  ) {
    if (typeof item !== "string") throw new BadRequestException("item must be a string");
    // If the client goes away, cancel the transaction and free its locks.
    const gone = new AbortController();
    response.once("close", () => gone.abort());
    try {
      await this.shop.place({ id, item }, gone.signal);
    } catch (error) {
      throw error instanceof OutcomeUnknown ? new ServiceUnavailableException("send the order again") : error;
    }
    return { id, item };
  }

  @Get("orders")
  list() {
    return this.shop.list();
  }

  @Get("metrics")
  @Header("Content-Type", "text/plain")
  metrics() {
    return this.transactions.metrics();
  }
}
