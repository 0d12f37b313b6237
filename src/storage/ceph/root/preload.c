/* Replaces some request handlers of ceph-fuse. README.md says why each one is needed. */
#define _GNU_SOURCE
#define FUSE_USE_VERSION 317
#include <dlfcn.h>
#include <errno.h>
#include <fuse_lowlevel.h>
#include <pthread.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static struct fuse_lowlevel_ops ceph;
static typeof(fuse_reply_err) *send_error;
static typeof(fuse_reply_write) *send_written;
static typeof(fuse_reply_open) *send_opened;
static typeof(fuse_req_interrupt_func) *set_interrupt_handler;
static typeof(fuse_req_ctx) *caller_of;

/* A client that has not run for this long may have been evicted, but would still answer from its cache. */
constexpr time_t longest_stall_s = 6;
static _Atomic time_t last_running_s;

static time_t exit_if_stalled() {
  time_t before = last_running_s;
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  if (before == 0 || now.tv_sec - before <= longest_stall_s) return now.tv_sec;
  fputs("the client was stalled for too long to trust its cache\n", stderr);
  _exit(1);
}

static void *watch_stalls(void *) {
  for (;; usleep(500'000)) last_running_s = exit_if_stalled();
  return nullptr;
}

/* The kernel caches no names or attributes, so every access to a path begins with one of these two. */
static void look_up(fuse_req_t request, fuse_ino_t folder, const char *name) {
  exit_if_stalled();
  ceph.lookup(request, folder, name);
}

static void get_attributes(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  exit_if_stalled();
  ceph.getattr(request, inode, file);
}

static void initialize(void *data, struct fuse_conn_info *connection) {
  ceph.init(data, connection);
  connection->want |= connection->capable & FUSE_CAP_DIRECT_IO_ALLOW_MMAP;
  pthread_t watcher;
  if (pthread_create(&watcher, nullptr, watch_stalls, nullptr) != 0) abort();
}

/* The keeper writes the usable and the free bytes to this file. */
static void report_space(fuse_req_t request, fuse_ino_t) {
  constexpr unsigned long block = 4096;
  unsigned long total, available;
  FILE *file = fopen(getenv("REGENT_SPACE"), "re");
  bool is_read = file && fscanf(file, "%lu %lu", &total, &available) == 2;
  if (file) fclose(file);
  if (!is_read) return (void)send_error(request, EIO);
  fuse_reply_statfs(request, &(struct statvfs){.f_bsize = block, .f_frsize = block, .f_namemax = 255, .f_blocks = total / block,
                                               .f_bfree = available / block, .f_bavail = available / block});
}

/* Some requests take several of Ceph's handlers, whose replies are collected here. The kernel gets one reply at the end. */
static thread_local struct {
  bool is_collecting, is_root;
  int error;
  size_t written;
} steps;

int fuse_reply_err(fuse_req_t request, int error) {
  if (!steps.is_collecting) return send_error(request, error);
  if (steps.error == 0) steps.error = error;
  return 0;
}

int fuse_reply_write(fuse_req_t request, size_t written) {
  if (!steps.is_collecting) return send_written(request, written);
  steps.written = written;
  return 0;
}

int fuse_reply_open(fuse_req_t request, const struct fuse_file_info *file) { return steps.is_collecting ? 0 : send_opened(request, file); }

/* A signal would otherwise abort the wait for the lock, and no program expects EINTR from a write to a file. */
void fuse_req_interrupt_func(fuse_req_t request, fuse_interrupt_func_t handler, void *data) {
  if (!steps.is_collecting) set_interrupt_handler(request, handler, data);
}

const struct fuse_ctx *fuse_req_ctx(fuse_req_t request) {
  static const struct fuse_ctx root;
  return steps.is_root ? &root : caller_of(request);
}

/* For the offset -1, Ceph finds the end of the file, but another client may write there first. So appends to a file exclude each other
 * with a lock on one byte of the root folder. A lock on the file would collide with those of programs. */
static void write_or_append(fuse_req_t request, fuse_ino_t inode, const char *bytes, size_t size, off_t offset,
                            struct fuse_file_info *file) {
  if (!(file->flags & O_APPEND) || file->writepage) return ceph.write(request, inode, bytes, size, offset, file);
  struct fuse_file_info root = {.flags = O_RDONLY, .lock_owner = (uintptr_t)&steps};
  steps = (typeof(steps)){.is_collecting = true, .is_root = true};
  ceph.open(request, FUSE_ROOT_ID, &root);
  steps.is_root = false;
  if (steps.error == 0) {
    ceph.setlk(request, FUSE_ROOT_ID, &root, &(struct flock){.l_type = F_WRLCK, .l_start = inode, .l_len = 1}, true);
    if (steps.error == 0) ceph.write(request, inode, bytes, size, -1, file);
    ceph.release(request, FUSE_ROOT_ID, &root);
  }
  steps.is_collecting = false;
  if (steps.error == 0) send_written(request, steps.written);
  else send_error(request, steps.error);
}

/* A process loses its POSIX locks on a file when it closes it. Ceph keeps them until every child has closed the descriptor too. */
struct holder {
  uint64_t inode, owner;
};
static void *holders;
static pthread_mutex_t holders_mutex = PTHREAD_MUTEX_INITIALIZER;

static int compare_holders(const void *one, const void *other) { return memcmp(one, other, sizeof(struct holder)); }

static bool forget_holder(struct holder holder) {
  pthread_mutex_lock(&holders_mutex);
  struct holder **node = tfind(&holder, &holders, compare_holders), *found = node ? *node : nullptr;
  tdelete(&holder, &holders, compare_holders);
  pthread_mutex_unlock(&holders_mutex);
  bool is_found = found != nullptr;
  free(found);
  return is_found;
}

static void set_lock(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file, struct flock *lock, int may_wait) {
  struct holder *holder = malloc(sizeof *holder);
  *holder = (struct holder){inode, file->lock_owner};
  pthread_mutex_lock(&holders_mutex);
  if (*(struct holder **)tsearch(holder, &holders, compare_holders) != holder) free(holder);
  pthread_mutex_unlock(&holders_mutex);
  // The kernel itself releases the locks of an open file description in this way, and reports no `close` for them.
  if (lock->l_type == F_UNLCK && lock->l_start == 0 && lock->l_len == 0) forget_holder((struct holder){inode, file->lock_owner});
  ceph.setlk(request, inode, file, lock, may_wait);
}

static void close_file(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  if (forget_holder((struct holder){inode, file->lock_owner})) {
    steps = (typeof(steps)){.is_collecting = true};
    ceph.setlk(request, inode, file, &(struct flock){.l_type = F_UNLCK}, false);
    steps.is_collecting = false;
  }
  ceph.flush(request, inode, file);
}

/* Ceph needs the flag when the file is opened, but `fcntl` can set it later. It has no effect on a write with an offset. */
static struct fuse_file_info *appendable(struct fuse_file_info *file) {
  if ((file->flags & O_ACCMODE) != O_RDONLY) file->flags |= O_APPEND;
  return file;
}

static void open_file(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) { ceph.open(request, inode, appendable(file)); }

static void create_file(fuse_req_t request, fuse_ino_t folder, const char *name, mode_t mode, struct fuse_file_info *file) {
  ceph.create(request, folder, name, mode, appendable(file));
}

struct fuse_session *fuse_session_new_versioned(struct fuse_args *arguments, const struct fuse_lowlevel_ops *handlers, size_t size,
                                                struct libfuse_version *version, void *data) {
  send_error = dlsym(RTLD_NEXT, "fuse_reply_err");
  send_written = dlsym(RTLD_NEXT, "fuse_reply_write");
  send_opened = dlsym(RTLD_NEXT, "fuse_reply_open");
  set_interrupt_handler = dlsym(RTLD_NEXT, "fuse_req_interrupt_func");
  caller_of = dlsym(RTLD_NEXT, "fuse_req_ctx");
  memcpy(&ceph, handlers, size < sizeof ceph ? size : sizeof ceph);
  struct fuse_lowlevel_ops own = ceph;
  own.init = initialize;
  own.lookup = look_up;
  own.getattr = get_attributes;
  own.statfs = report_space;
  own.open = open_file;
  own.create = create_file;
  own.write = write_or_append;
  own.setlk = set_lock;
  own.flush = close_file;
  typeof(fuse_session_new_versioned) *create_session = dlsym(RTLD_NEXT, "fuse_session_new_versioned");
  return create_session(arguments, &own, sizeof own, version, data);
}
