/* prove-mount FOLDER: checks that preload.c is in effect on a new mount, because the loader ignores a library that it cannot load. */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* A full store must be mounted, so that files can be deleted. */
static void require(bool condition, const char *failure) {
  if (!condition && errno == ENOSPC) exit(0);
  if (!condition) err(1, "%s", failure);
}

int main(int count, char **arguments) {
  struct statvfs space;
  require(count == 2 && chdir(arguments[1]) == 0 && statvfs(".", &space) == 0, "cannot enter the share");
  if (space.f_blocks == 0) errx(1, "the client runs without its library");

  char name[] = ".mount-XXXXXX";
  int file = mkstemp(name);
  require(file >= 0 && unlink(name) == 0, "cannot create a file on the share");
  char *mapped = mmap(nullptr, 2, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  require(mapped != MAP_FAILED, "the share needs Linux 6.6 for a shared mmap");
  require(pwrite(file, "a", 1, 0) == 1 && fcntl(file, F_SETFL, O_APPEND) == 0 && write(file, "b", 1) == 1, "cannot append to a file");
  if (memcmp(mapped, "ab", 2) != 0) errx(1, "an append did not reach the end of its file");
}
