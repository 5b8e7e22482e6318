import { PrismaPg } from "@prisma/adapter-pg";
import { PrismaClient } from "@prisma/client";

export function open(connectionString, flaw) {
  const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString }) });
  const where = { id: 1 };
  return (id, cents) =>
    prisma.$transaction(async (tx) => {
      if ((await tx.topup.createMany({ data: [{ id }], skipDuplicates: true })).count === 0) return;
      const wallet = await tx.wallet.findUnique({ where });
      await tx.wallet.update({
        where,
        data: { cents: flaw === "no row lock" ? wallet.cents + cents : { increment: cents } },
      });
    });
}
