#!/bin/sh
# Software:  SQLAlchemy 2.1.4, psycopg2 2.9.11 (conda-forge), PostgreSQL 15 (Debian 12)
# Expected:  A session with `twophase=True` commits in all its databases or in none. In two-phase commit no branch is rolled back
#            after the first has committed: a branch that cannot be reached stays prepared until recovery commits it.
# Seen:      A transfer changes two databases, and both prepare. The reply to the first COMMIT PREPARED is lost. The session raises
#            an error and rolls the other branch back. One database has the transfer, and no prepared transaction is left.
# Cause:     The loop over the commits ends at the first error. The end of the `with` block then rolls back all branches that are
#            still open, also prepared ones.
# Hurts:     One lost connection breaks atomicity, and destroys the prepared branch that recovery would need.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/python" -c conda-forge python=3.12 sqlalchemy=2.1.4 psycopg2=2.9.11 >/dev/null
# What PostgreSQL needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s --no-install-recommends postgresql-15 | awk '/^Inst/ && $2 ~ /^lib/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing postgresql-15
for package in *.deb; do dpkg -x "$package" root; done
export LD_LIBRARY_PATH="$dir/root/usr/lib/x86_64-linux-gnu"
mkdir data
as_user=
if [ "$(id -u)" = 0 ]; then # PostgreSQL does not run as root.
  chmod 755 .
  chown 65534 data
  as_user="setpriv --reuid=65534 --regid=65534 --clear-groups"
fi
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
$as_user root/usr/lib/postgresql/15/bin/initdb --no-sync --no-locale -A trust -U postgres data >/dev/null
$as_user root/usr/lib/postgresql/15/bin/postgres -D data -h 127.0.0.1 -p "$port" -k '' -c max_prepared_transactions=4 2>server.log &
server=$!
sleep 2

cat >try.py <<'END'
import contextlib, socket, sys, threading
from sqlalchemy import create_engine, exc, text
from sqlalchemy.orm import Session

port = int(sys.argv[1])
proxy = socket.create_server(("127.0.0.1", 0))
lost = threading.Event()

def copy(source, target, is_reply):
    """Closes the connection once, in place of the reply to a COMMIT PREPARED."""
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            if is_reply and b"COMMIT PREPARED" in data and not lost.is_set():
                lost.set()
                break
            target.sendall(data)
        target.shutdown(socket.SHUT_RDWR)

def forward():
    while True:
        client, server = proxy.accept()[0], socket.create_connection(("127.0.0.1", port))
        for arguments in ((client, server, False), (server, client, True)):
            threading.Thread(target=copy, args=arguments, daemon=True).start()

def engine(database):
    return create_engine(f"postgresql+psycopg2://postgres@127.0.0.1:{proxy.getsockname()[1]}/{database}")

def execute(bank, statement):
    with bank.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        result = connection.execute(text(statement))
        return result.scalar() if result.returns_rows else None

threading.Thread(target=forward, daemon=True).start()
banks = [engine("postgres"), engine("second")]
execute(banks[0], "CREATE DATABASE second")
for bank in banks:
    execute(bank, "CREATE TABLE account AS SELECT 100 AS balance")
try:
    with Session(twophase=True) as session:
        for bank, amount in zip(banks, (-30, 30)):
            session.execute(text(f"UPDATE account SET balance = balance + {amount}"), bind_arguments={"bind": bank})
        session.commit()
except exc.SQLAlchemyError as error:
    print("commit raises", type(error).__name__)
balances = [execute(bank, "SELECT balance FROM account") for bank in banks]
prepared = execute(banks[0], "SELECT count(*) FROM pg_prepared_xacts")
print("balances:", balances, "prepared transactions:", prepared)
sys.exit(0 if balances in ([70, 100], [100, 130]) and prepared == 0 else 1)
END
timeout 60 python/bin/python try.py "$port"
