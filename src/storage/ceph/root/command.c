/* ceph-command CONFIG OPTION…: sends commands to a Ceph cluster. It replaces the `ceph` program, which needs Python.
 * Each line of input is "TARGET<tab>COMMAND[<tab>DATA]", where TARGET is `mon` or a placement group, and COMMAND is JSON.
 * The output is the reply to each, followed by a NUL byte. It stops at the first failure. */
#include <errno.h>
#include <rados/librados.h>
#include <stdio.h>
#include <string.h>

static int fail(const char *subject, int code, const char *reason, size_t length) {
  fprintf(stderr, "%s: %s. %.*s\n", subject, strerror(-code), (int)length, reason ? reason : "");
  return 1;
}

int main(int count, const char **options) {
  rados_t cluster;
  int code = count < 2 ? -EINVAL : rados_create(&cluster, "admin");
  if (code == 0) code = rados_conf_read_file(cluster, options[1]);
  if (code == 0) code = rados_conf_parse_argv(cluster, count - 1, options + 1);
  if (code == 0) code = rados_connect(cluster);
  if (code != 0) return fail("cannot reach a majority of Ceph's monitors", code, nullptr, 0);

  char *line = nullptr;
  for (size_t capacity = 0; getline(&line, &capacity, stdin) > 0;) {
    char *rest = line, *reply = nullptr, *reason = nullptr;
    const char *target = strsep(&rest, "\t\n"), *command = strsep(&rest, "\t\n"), *data = rest ? strsep(&rest, "\n") : "";
    size_t length = 0, reason_length = 0;
    if (!command) return fail("a line has no command", -EINVAL, nullptr, 0);
    code = strcmp(target, "mon") == 0
               ? rados_mon_command(cluster, &command, 1, data, strlen(data), &reply, &length, &reason, &reason_length)
               : rados_pg_command(cluster, target, &command, 1, data, strlen(data), &reply, &length, &reason, &reason_length);
    if (code < 0) return fail(command, code, reason, reason_length);
    fwrite(reply, 1, length, stdout);
    putchar('\0');
  }
  fflush(stdout);
  rados_shutdown(cluster);
}
