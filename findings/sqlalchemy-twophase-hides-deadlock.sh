#!/bin/sh
# Software:  SQLAlchemy 2.1.4, PyMySQL 1.2.0 (conda-forge), MariaDB 10.11 (Debian 12; installed if missing, needs root)
# Expected:  The victim of a deadlock gets error 1213, which tells the application to retry the transaction. A session rolls back
#            at the end of its `begin` block and raises the original error again.
# Seen:      An ordinary session raises 1213. With `twophase=True` the block raises error 1399, XAER_RMFAIL, instead.
# Cause:     The rollback first sends XA END, which MariaDB rejects for a branch that a deadlock has rolled back. That error
#            replaces the original one, and XA ROLLBACK is not sent.
# Hurts:     Code that retries on deadlocks stops doing so once two-phase commit is enabled, and reports a failed database.
set -eu
command -v mariadbd >/dev/null || apt-get install -y -qq 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/python" -c conda-forge python=3.12 sqlalchemy=2.1.4 pymysql=1.2.0 >/dev/null
mariadb-install-db --no-defaults --user="$(id -un)" --datadir="$dir/data" \
  --auth-root-authentication-method=normal --skip-test-db >/dev/null
mariadbd --no-defaults --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking 2>log &
server=$!
sql() { mariadb --no-defaults --socket="$dir/socket" --user=root --execute="$1"; }
until sql "SELECT 1" >/dev/null 2>&1; do kill -0 "$server"; sleep 0.2; done
sql "CREATE DATABASE bank; USE bank; CREATE TABLE account (id int PRIMARY KEY, balance int)"
sql "INSERT INTO bank.account VALUES (1, 0), (2, 0)"

cat >try.py <<'END'
import logging, sys, threading
from concurrent.futures import ThreadPoolExecutor
from sqlalchemy import create_engine, exc, text
from sqlalchemy.orm import Session

logging.disable()
engine = create_engine(f"mysql+pymysql://root@/bank?unix_socket={sys.argv[1]}")
both_hold_a_row = threading.Barrier(2)

def transfer(twophase, source, target):
    try:
        with Session(engine, twophase=twophase) as session, session.begin():
            session.execute(text("UPDATE account SET balance = balance - 1 WHERE id = :id"), {"id": source})
            both_hold_a_row.wait()
            session.execute(text("UPDATE account SET balance = balance + 1 WHERE id = :id"), {"id": target})
    except exc.DBAPIError as error:
        print(f"twophase={twophase}:", error.orig)
        return error.orig.args[0]
    return 0

with ThreadPoolExecutor(2) as threads:
    seen = [sorted(threads.map(transfer, [twophase] * 2, (1, 2), (2, 1))) for twophase in (False, True)]
sys.exit(0 if seen == [[0, 1213], [0, 1399]] else 1)
END
timeout 60 python/bin/python try.py "$dir/socket"
