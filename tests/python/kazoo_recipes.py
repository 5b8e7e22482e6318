"""kazoo's recipes against an ensemble, which may lose servers meanwhile.

Prints a line for each recipe that works and exits with 1 at the first that does not. Arguments: the connection string,
for how many seconds the lock is contended, and optionally the names of the recipes.
"""

import datetime
import os
import sys
import threading
import time
import traceback

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionClosedError, ConnectionLoss, OperationTimeoutError
from kazoo.recipe.cache import TreeCache
from kazoo.recipe.watchers import PatientChildrenWatch
from kazoo.retry import KazooRetry

LOST = (ConnectionLoss, ConnectionClosedError, OperationTimeoutError)
WAIT = 30


def connect(servers):
    forever = {"max_tries": -1, "delay": 0.05, "max_delay": 0.5}
    client = KazooClient(
        servers, timeout=15, connection_retry=KazooRetry(**forever), command_retry=KazooRetry(**forever))
    client.start(timeout=WAIT)
    return client


def again(step, *arguments, **options):
    """Repeats a step that has lost its connection."""
    while True:
        try:
            return step(*arguments, **options)
        except LOST:
            time.sleep(0.05)


def check(holds, what):
    if not holds:
        raise AssertionError(what)


def eventually(condition, what):
    end = time.monotonic() + WAIT
    while not again(condition):
        check(time.monotonic() < end, what)
        time.sleep(0.05)


def together(*steps):
    """Runs steps in threads of their own; raises the first error."""
    errors = []

    def attempt(step):
        try:
            step()
        except BaseException as error:
            errors.append(error)

    threads = [threading.Thread(target=attempt, args=(step,), daemon=True) for step in steps]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(4 * WAIT)
        check(not thread.is_alive(), "a step does not end")
    if errors:
        raise errors[0]


def repeated_after_disconnection(recipe):
    """For recipes that need a stable connection with ZooKeeper too (docs/reference/zookeeper-compatibility.md).

    Each attempt gets a new path. An attempt that fails without a disconnection fails the recipe.
    """

    def attempts(self):
        for attempt in (1, 2, 3):
            before = len(self.connection_changes)
            try:
                return recipe(self, "/kazoo/%s%d" % (recipe.__name__, attempt))
            except Exception:
                if len(self.connection_changes) == before or attempt == 3:
                    raise

    return attempts


class Recipes:
    def __init__(self, servers, seconds):
        self.seconds = seconds
        self.one = connect(servers)
        self.two = connect(servers)
        self.connection_changes = []
        for client in (self.one, self.two):
            client.add_listener(self.connection_changes.append)
        again(self.one.ensure_path, "/kazoo/turns")

    def lock(self):
        """Each holder writes twice. The zxids of these writes show whether two of them held the lock at once."""
        turns = []
        end = time.monotonic() + self.seconds

        def contend(client):
            lock = client.Lock("/kazoo/lock")
            while time.monotonic() < end:
                with lock:
                    first = again(client.set, "/kazoo/turns", b"").mzxid
                    turns.append((first, again(client.set, "/kazoo/turns", b"").mzxid))

        together(*(lambda client=client: contend(client) for client in [self.one, self.two] * 2))
        check(len(turns) > 10, "only %d turns" % len(turns))
        turns.sort()
        for (_, last), (first, _) in zip(turns, turns[1:]):
            check(last < first, "two holders at zxid %x" % first)

    def read_write_lock(self):
        path = "/kazoo/rw"
        here, there = self.one.ReadLock(path), self.two.ReadLock(path)
        writer = self.two.WriteLock(path)
        here.acquire()
        check(there.acquire(timeout=WAIT), "two readers")
        there.release()
        check(not writer.acquire(blocking=False), "a writer beside a reader")
        here.release()
        check(writer.acquire(timeout=WAIT), "the writer's turn")
        writer.release()

    def semaphore(self):
        leases = [client.Semaphore("/kazoo/semaphore", max_leases=2) for client in (self.one, self.two, self.two)]
        leases[0].acquire()
        leases[1].acquire()
        check(not again(leases[2].acquire, blocking=False), "a third lease")
        leases[0].release()
        check(leases[2].acquire(timeout=WAIT), "the third lease's turn")
        for lease in leases[1:]:
            lease.release()

    def election(self):
        leading = []

        def lead(name):
            leading.append(name)
            check(len(leading) == 1, "two leaders")
            time.sleep(0.2)
            leading.remove(name)

        together(
            lambda: self.one.Election("/kazoo/election", "one").run(lead, "one"),
            lambda: self.two.Election("/kazoo/election", "two").run(lead, "two"))

    def barrier(self):
        barrier = self.one.Barrier("/kazoo/barrier")
        barrier.create()
        again(self.two.sync, "/kazoo")
        check(not again(self.two.Barrier("/kazoo/barrier").wait, 0.3), "passed a barrier")
        barrier.remove()
        again(self.two.sync, "/kazoo")
        check(again(self.two.Barrier("/kazoo/barrier").wait, WAIT), "stopped without a barrier")

    @repeated_after_disconnection
    def double_barrier(self, path):
        inside = []

        def enter(client):
            barrier = client.DoubleBarrier(path, 2)
            barrier.enter()
            inside.append(client)
            eventually(lambda: len(inside) == 2, "alone in the barrier")
            barrier.leave()

        together(lambda: enter(self.one), lambda: enter(self.two))

    def counter(self):
        """An increment is repeated if its reply was lost, so there may be more than were asked for."""
        counters = [client.Counter("/kazoo/counter") for client in (self.one, self.two)]

        def count(counter):
            for _ in range(10):
                again(counter.__add__, 1)

        together(*(lambda counter=counter: count(counter) for counter in counters))
        again(self.one.sync, "/kazoo")
        check(again(lambda: counters[0].value) >= 20, "lost increments")

    def queue(self):
        entries = [b"%d" % number for number in range(10)]
        queue = self.one.Queue("/kazoo/queue")
        for entry in entries:
            again(queue.put, entry)
        again(self.two.sync, "/kazoo")
        there = self.two.Queue("/kazoo/queue")
        found = list(iter(lambda: again(there.get), None))
        check(set(found) <= set(entries) and len(found) > 0, "entries %s" % found)

    @repeated_after_disconnection
    def locking_queue(self, path):
        queue = self.one.LockingQueue(path)
        again(queue.put_all, [b"a", b"b"])
        there = self.two.LockingQueue(path)
        mine, theirs = again(queue.get, WAIT), again(there.get, WAIT)
        check({mine, theirs} == {b"a", b"b"}, "entries %s, %s" % (mine, theirs))
        check(again(queue.consume) and again(there.consume), "not consumed")

    def party(self):
        for kind in ("Party", "ShallowParty"):
            parties = [getattr(client, kind)("/kazoo/" + kind, name)
                       for client, name in ((self.one, "one"), (self.two, "two"))]
            for party in parties:
                party.join()
            again(self.one.sync, "/kazoo")
            check(sorted(again(lambda: list(parties[0]))) == ["one", "two"], "members")
            parties[1].leave()
            again(self.one.sync, "/kazoo")
            check(again(lambda: list(parties[0])) == ["one"], "left")
            parties[0].leave()

    def lease(self):
        hour = datetime.timedelta(hours=1)
        check(again(self.one.NonBlockingLease, "/kazoo/lease", hour, "one"), "no lease")
        check(not again(self.two.NonBlockingLease, "/kazoo/lease", hour, "two"), "two leases")
        obtained = [bool(again(self.one.MultiNonBlockingLease, 2, "/kazoo/leases", hour, name)) for name in "abc"]
        check(obtained == [True, True, False], "leases %s" % obtained)

    def partitioner(self):
        """A partitioner that fails is replaced, as its documentation says."""
        parts = {}

        def work(client, name):
            def begin():
                return again(client.SetPartitioner, "/kazoo/parts", set=(1, 2, 3, 4), identifier=name, time_boundary=1)

            partitioner = begin()
            end = time.monotonic() + 2 * WAIT
            while len(parts) < 2 or sorted(parts["one"] + parts["two"]) != [1, 2, 3, 4]:
                check(time.monotonic() < end, "parts %s" % parts)
                if partitioner.failed:
                    partitioner = begin()
                elif partitioner.release:
                    partitioner.release_set()
                elif partitioner.acquired:
                    parts[name] = list(partitioner)
                    time.sleep(0.05)
                else:
                    partitioner.wait_for_acquire(1)
            partitioner.finish()

        together(lambda: work(self.one, "one"), lambda: work(self.two, "two"))

    def watches(self):
        data, children = [], []
        again(self.one.ensure_path, "/kazoo/watched")
        again(self.one.DataWatch, "/kazoo/watched", lambda value, _: data.append(value))
        again(self.one.ChildrenWatch, "/kazoo/watched", lambda names: children.append(names))
        again(self.two.set, "/kazoo/watched", b"new")
        again(self.two.ensure_path, "/kazoo/watched/child")
        eventually(lambda: data[-1:] == [b"new"], "data %s" % data)
        eventually(lambda: children[-1:] == [["child"]], "children %s" % children)
        found, _ = again(PatientChildrenWatch(self.one, "/kazoo/watched", 0.5).start().get, timeout=WAIT)
        check(found == ["child"], "patient children %s" % found)

    def tree_cache(self):
        def start():
            cache = TreeCache(self.one, "/kazoo/tree")
            cache.start()
            return cache

        cache = again(start)
        again(self.two.ensure_path, "/kazoo/tree/a/b")
        again(self.two.set, "/kazoo/tree/a/b", b"new")
        eventually(lambda: getattr(cache.get_data("/kazoo/tree/a/b"), "data", b"") == b"new", "cache")
        cache.close()

    def transaction(self):
        def commit():
            transaction = self.one.transaction()
            transaction.create("/kazoo/tx")
            transaction.set_data("/kazoo/tx", b"x")
            transaction.delete("/kazoo/tx")
            return transaction.commit()

        results = again(commit)
        check(results[0] == "/kazoo/tx" and results[2] is True, "results %s" % results)


def main():
    recipes = Recipes(sys.argv[1], int(sys.argv[2]))
    for name in sys.argv[3:] or (
            "lock", "read_write_lock", "semaphore", "election", "barrier", "double_barrier", "counter", "queue",
            "locking_queue", "party", "lease", "partitioner", "watches", "tree_cache", "transaction"):
        try:
            getattr(recipes, name)()
        except Exception:
            print("not ok", name, flush=True)
            traceback.print_exc()
            # Without waiting for threads.
            os._exit(1)
        print("ok", name, flush=True)
    recipes.one.stop()
    recipes.two.stop()


main()
