import pg from "pg";

export function createPool(connectionString, flaw) {
  const pool = new pg.Pool({ connectionString }).on("error", () => {});
  if (flaw !== "no listener") pool.on("connect", (client) => client.on("error", () => {}));
  return pool;
}

export function open(url, flaw) {
  return creditOn(createPool(url, flaw), flaw);
}

export function creditOn(pool, flaw) {
  return async (id, cents) => {
    const client = await pool.connect();
    try {
      if (flaw !== "no transaction") await client.query("BEGIN");
      if ((await client.query("INSERT INTO topups VALUES ($1) ON CONFLICT DO NOTHING", [id])).rowCount === 1) {
        const { rows } = await client.query(
          `SELECT cents FROM wallets WHERE id = 1 ${flaw === "no row lock" ? "" : "FOR UPDATE"}`,
        );
        await client.query("UPDATE wallets SET cents = $1 WHERE id = 1", [rows[0].cents + cents]);
      }
      await client.query("COMMIT");
      client.release();
    } catch (error) {
      client.release(error);
      throw error;
    }
  };
}
