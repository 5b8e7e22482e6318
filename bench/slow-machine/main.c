// Runs a command on a machine with a slower network and disk: slow-machine ONE_WAY_US FLUSH_US COUNTS_FILE COMMAND...
// bench/src/network/network.ts starts it in new namespaces, and explains what a benchmark sees.
//
// Both delays work below the programs, so that Node, Go, Java and C get the same treatment:
//
// - The namespace routes every IP packet to a TUN device. We hold each packet for ONE_WAY_US, and hand it back. The
//   kernel's netem would do the same, but the kernels of many virtual machines lack it.
// - A seccomp filter stops each thread that flushes a file, and we let it continue after FLUSH_US. A flush is a call of
//   fsync or fdatasync, or a write to a file that was opened with O_DSYNC or O_SYNC. A filter sees only a call's
//   arguments, so we give such files descriptors from FIRST_SYNCED_FD on. All other writes keep their speed.
//
// COUNTS_FILE is an array of 32-bit integers, with the number of delayed flushes at the index of each thread's id.

#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/if_tun.h>
#include <linux/seccomp.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// No program of a benchmark has this many files and sockets open.
#define FIRST_SYNCED_FD 4000
// The kernel's upper limit for a thread's id.
#define MAX_THREADS (1 << 22)
#define NS_PER_SECOND 1000000000

// A packet, or the id of a stopped system call, that waits for its time.
struct held {
  struct held *next;
  int64_t due_ns;
  size_t length;
  char bytes[];
};

// Everything in a queue waits equally long, so its first item is always the next one that is due.
struct queue {
  int64_t delay_ns;
  struct held *first, *last;
};

static long check(long result, const char *what) {
  if (result < 0) err(1, "cannot %s", what);
  return result;
}

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

static void hold(struct queue *queue, const void *bytes, size_t length) {
  struct held *item = malloc(sizeof *item + length);
  if (item == NULL) errx(1, "out of memory");
  *item = (struct held){.due_ns = now_ns() + queue->delay_ns, .length = length};
  memcpy(item->bytes, bytes, length);
  if (queue->first == NULL) queue->first = item;
  else queue->last->next = item;
  queue->last = item;
}

// Removes the first item if it is due. The caller frees it.
static struct held *take_due(struct queue *queue) {
  struct held *item = queue->first;
  if (item == NULL || item->due_ns > now_ns()) return NULL;
  queue->first = item->next;
  return item;
}

// Returns how long we may sleep before the queue's first item is due, but at most `limit_ns`.
static int64_t sleep_ns(const struct queue *queue, int64_t limit_ns) {
  int64_t left = queue->first == NULL ? limit_ns : queue->first->due_ns - now_ns();
  return left < 0 ? 0 : left < limit_ns ? left : limit_ns;
}

// Creates the TUN device, and routes all packets that this namespace's programs send through it.
static int open_network(void) {
  // Only a new namespace has no device but its loopback. Never touch the routes of any other.
  struct if_nameindex *devices = if_nameindex();
  if (devices == NULL || devices[1].if_index != 0) errx(1, "must run in a new network namespace");
  int tun = check(open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC), "open /dev/net/tun");
  struct ifreq request = {.ifr_name = "slow", .ifr_flags = IFF_TUN | IFF_NO_PI};
  check(ioctl(tun, TUNSETIFF, &request), "create a TUN device");
  // The rule for local addresses normally comes first, and would deliver the packets at once. Behind our rule, it
  // sees only the packets that we hand back.
  int status = system("set -e; ip link set lo up; ip link set slow up mtu 65535 txqueuelen 10000;"
                      "for flag in route_localnet accept_local; do echo 1 >/proc/sys/net/ipv4/conf/slow/$flag; done;"
                      "for device in all slow; do echo 0 >/proc/sys/net/ipv4/conf/$device/rp_filter; done;"
                      "ip route add default dev slow src 127.0.0.1 table 100;"
                      "ip rule add priority 1 iif lo table 100;"
                      "ip rule add priority 2 table local; ip rule delete priority 0");
  if (status != 0) errx(1, "cannot set up the routes");
  return tun;
}

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define STOP BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)
#define PASS BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define STOP_CALL(call) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1), STOP
#define STOP_CALL_IF(call, argument, test, value)                                                                      \
  BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 4), LOAD(args[argument]),                                               \
      BPF_JUMP(BPF_JMP | test | BPF_K, value, 0, 1), STOP, PASS

// Installs the filter for this process and its descendants. Returns the descriptor that reports the stopped calls.
static int stop_flushes(void) {
  struct sock_filter rules[] = {
      LOAD(nr),
      STOP_CALL(SYS_fsync),
      STOP_CALL(SYS_fdatasync),
      STOP_CALL_IF(SYS_openat, 2, BPF_JSET, O_DSYNC), // O_SYNC includes this bit.
      STOP_CALL_IF(SYS_write, 0, BPF_JGE, FIRST_SYNCED_FD),
      STOP_CALL_IF(SYS_writev, 0, BPF_JGE, FIRST_SYNCED_FD),
      STOP_CALL_IF(SYS_pwrite64, 0, BPF_JGE, FIRST_SYNCED_FD),
      STOP_CALL_IF(SYS_pwritev, 0, BPF_JGE, FIRST_SYNCED_FD),
      PASS,
  };
  struct sock_fprog program = {.len = sizeof rules / sizeof *rules, .filter = rules};
  // Without WAIT_KILLABLE_RECV, each signal of Go's scheduler would start the wait again. Without SPEC_ALLOW, some
  // kernels would slow down all filtered programs.
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
  return check(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program), "filter system calls (Linux 5.19)");
}

// Performs a stopped openat for its thread, with a descriptor that the filter recognizes. Returns 0 or an errno.
static int open_synced(int listener, const struct seccomp_notif *call) {
  char name[PATH_MAX] = "", path[PATH_MAX + 64];
  struct iovec ours = {name, sizeof name - 1}, theirs = {(void *)call->data.args[1], sizeof name - 1};
  if (process_vm_readv(call->pid, &ours, 1, &theirs, 1, 0) < 0) return errno;
  int directory = call->data.args[0], flags = call->data.args[2];
  if (name[0] == '/') strcpy(path, name);
  else if (directory == AT_FDCWD) sprintf(path, "/proc/%u/cwd/%s", call->pid, name);
  else sprintf(path, "/proc/%u/fd/%d/%s", call->pid, directory, name);
  // The filter would stop us too if we passed O_DSYNC on. The files are in memory, where it has no effect.
  int file = open(path, flags & ~O_SYNC, (mode_t)call->data.args[3]);
  if (file < 0) return errno;
  struct seccomp_notif_addfd answer = {.id = call->id,
                                       .flags = SECCOMP_ADDFD_FLAG_SETFD | SECCOMP_ADDFD_FLAG_SEND,
                                       .srcfd = file,
                                       .newfd = FIRST_SYNCED_FD - 1,
                                       .newfd_flags = flags & O_CLOEXEC};
  do sprintf(path, "/proc/%u/fdinfo/%u", call->pid, ++answer.newfd);
  while (access(path, F_OK) == 0);
  int error = ioctl(listener, SECCOMP_IOCTL_NOTIF_ADDFD, &answer) < 0 ? errno : 0;
  close(file);
  return error;
}

// Errors of the listener are ignored here and below, because they mean that the stopped thread has been killed.
static void on_stopped_call(int listener, struct queue *flushes, uint32_t *counts) {
  struct seccomp_notif call = {0};
  if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0) return;
  if (call.data.nr == SYS_openat) {
    struct seccomp_notif_resp refusal = {.id = call.id, .error = -open_synced(listener, &call)};
    if (refusal.error != 0) ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &refusal);
    return;
  }
  counts[call.pid]++;
  hold(flushes, &call.id, sizeof call.id);
}

static uint32_t *open_counts(const char *path) {
  size_t bytes = MAX_THREADS * sizeof(uint32_t);
  int file = check(open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600), "create the file of counts");
  check(ftruncate(file, bytes), "size the file of counts");
  uint32_t *counts = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (counts == MAP_FAILED) err(1, "cannot map the file of counts");
  return counts;
}

int main(int count, char **args) {
  if (count < 5) errx(2, "usage: slow-machine ONE_WAY_US FLUSH_US COUNTS_FILE COMMAND...");
  struct queue packets = {.delay_ns = 1000 * atoll(args[1])}, flushes = {.delay_ns = 1000 * atoll(args[2])};
  int tun = open_network();
  uint32_t *counts = open_counts(args[3]);
  int listener = stop_flushes();
  pid_t child = check(fork(), "fork");
  if (child == 0) check(execvp(args[4], args + 4), "run the command");
  // A real network does not wait for a core. Where this priority is not allowed, the benchmark's check of the delays
  // decides whether they are exact enough.
  prctl(PR_SET_TIMERSLACK, 1);
  sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
  struct pollfd inputs[] = {{.fd = tun, .events = POLLIN},
                            {.fd = listener, .events = POLLIN},
                            {.fd = check(syscall(SYS_pidfd_open, child, 0), "watch the command"), .events = POLLIN}};
  while (inputs[2].revents == 0) {
    struct timespec timeout = {.tv_nsec = sleep_ns(&packets, sleep_ns(&flushes, NS_PER_SECOND - 1))};
    check(ppoll(inputs, 3, &timeout, NULL), "wait");
    static char packet[65536];
    for (ssize_t length; inputs[0].revents && (length = read(tun, packet, sizeof packet)) > 0;) {
      hold(&packets, packet, length);
    }
    if (inputs[1].revents & POLLIN) on_stopped_call(listener, &flushes, counts);
    for (struct held *item; (item = take_due(&flushes)); free(item)) {
      struct seccomp_notif_resp answer = {.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
      memcpy(&answer.id, item->bytes, sizeof answer.id);
      ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
    }
    for (struct held *item; (item = take_due(&packets)); free(item)) {
      check(write(tun, item->bytes, item->length), "deliver a packet");
    }
  }
  int status;
  check(waitpid(child, &status, 0), "wait for the command");
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
