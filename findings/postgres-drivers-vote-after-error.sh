#!/bin/sh
# Software:  PostgreSQL JDBC driver 42.5.5, psycopg2 2.9.5, PostgreSQL 15 (Debian 12; a JDK is installed if missing)
# Expected:  A branch that votes XA_OK in `prepare` is prepared and can be committed (XA specification). A branch that
#            the database has rolled back reports that. The same holds for `tpc_prepare` of Python's DB-API (PEP 249).
# Seen:      A branch inserts a row, and the application catches the duplicate key error of a second statement. The
#            JDBC driver votes XA_OK, and psycopg2 returns normally. Nothing is prepared, and the commit fails.
# Cause:     In an aborted transaction PostgreSQL executes PREPARE TRANSACTION as ROLLBACK, without an error. Only the
#            command tag shows it, and the drivers do not check the tag.
# Hurts:     The transaction manager decides to commit, and the other databases commit while this one has rolled back.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
command -v javac >/dev/null || apt-get install -qq -y --no-install-recommends default-jdk-headless >/dev/null
apt-get download -qq -o APT::Sandbox::User=root 'libpostgresql-jdbc-java=42.5.5*' 'python3-psycopg2=2.9.5*'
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
$as_user root/usr/lib/postgresql/15/bin/postgres -D data -h 127.0.0.1 -p "$port" -k '' -c max_prepared_transactions=4 \
  2>server.log &
server=$!
sleep 2

cat >Vote.java <<'END'
import java.sql.*;
import javax.transaction.xa.*;
import org.postgresql.xa.PGXADataSource;

public class Vote {
  record Id(int getFormatId, byte[] getGlobalTransactionId, byte[] getBranchQualifier) implements Xid {}

  public static void main(String[] args) throws Exception {
    var source = new PGXADataSource();
    source.setUrl("jdbc:postgresql://127.0.0.1:" + args[0] + "/postgres?user=postgres");
    var connection = source.getXAConnection();
    var statement = connection.getConnection().createStatement();
    statement.execute("CREATE TABLE payments (id int PRIMARY KEY)");
    var branch = connection.getXAResource();
    var id = new Id(1, "transfer".getBytes(), "bank".getBytes());
    branch.start(id, XAResource.TMNOFLAGS);
    statement.execute("INSERT INTO payments VALUES (1)");
    try {
      statement.execute("INSERT INTO payments VALUES (1)");
    } catch (SQLException duplicate) {
      System.out.println("JDBC: caught " + duplicate.getSQLState());
    }
    branch.end(id, XAResource.TMSUCCESS);
    boolean yes = branch.prepare(id) == XAResource.XA_OK;
    int prepared = branch.recover(XAResource.TMSTARTRSCAN).length;
    System.out.println("JDBC: vote is XA_OK: " + yes + ", prepared branches: " + prepared);
    try {
      branch.commit(id, false);
    } catch (XAException error) {
      System.out.println("JDBC: commit fails with XA error " + error.errorCode);
      System.exit(yes && prepared == 0 ? 0 : 1);
    }
    System.exit(1);
  }
}
END
cat >vote.py <<'END'
import sys
import psycopg2

connection = psycopg2.connect(host="127.0.0.1", port=sys.argv[1], user="postgres")
connection.tpc_begin(connection.xid(1, "transfer", "bank"))
cursor = connection.cursor()
cursor.execute("INSERT INTO payments VALUES (1)")
try:
    cursor.execute("INSERT INTO payments VALUES (1)")
except psycopg2.IntegrityError as duplicate:
    print("psycopg2: caught", duplicate.pgcode)
connection.tpc_prepare()
print("psycopg2: tpc_prepare has returned")
try:
    connection.tpc_commit()
except psycopg2.errors.UndefinedObject as error:
    print("psycopg2: commit fails with", error.pgcode)
    sys.exit(0)
sys.exit(1)
END
timeout 60 java -cp root/usr/share/java/postgresql.jar Vote.java "$port"
PYTHONPATH=root/usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 vote.py "$port"
