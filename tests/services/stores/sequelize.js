import { DataTypes, Sequelize } from "sequelize";

export async function open(url, flaw) {
  const db = new Sequelize(url, { logging: false });
  const Wallet = db.define("wallet", { cents: DataTypes.INTEGER }, { timestamps: false });
  await db.authenticate();
  return (id, cents) =>
    db.transaction(async (transaction) => {
      const [, added] = await db.query("INSERT INTO topups VALUES ($1) ON CONFLICT DO NOTHING", {
        bind: [id],
        transaction,
      });
      if (added === 0) return;
      const wallet = await Wallet.findByPk(1, { transaction, lock: flaw !== "no row lock" });
      await wallet.update({ cents: wallet.cents + cents }, { transaction });
    });
}
