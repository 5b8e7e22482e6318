/** The shop's entry file. `STORE` chooses its database library. */

import { createShop } from "./shop.js";

const { STORE, DATABASE_URL, FLAW } = process.env;
const { open } = await import(`./stores/${STORE}.js`);
createShop(await open(DATABASE_URL, FLAW), FLAW).listen(80);
