/* For LD_PRELOAD: a directory service and a network disk that answer for the name "slow" only when
 * the writer of the pipe TUTTI_GATE has closed it. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void wait_if_slow(const char* path) {
  const char* slash = strrchr(path, '/');
  const char* gate = getenv("TUTTI_GATE");
  if (!gate || strcmp(slash ? slash + 1 : path, "slow") != 0)
    return;
  int fd = open(gate, O_RDONLY | O_CLOEXEC);
  char byte = 0;
  while (read(fd, &byte, 1) > 0) {
  }
  close(fd);
}

int getpwnam_r(const char* name, struct passwd* entry, char* texts, size_t size,
               struct passwd** found) {
  __typeof__(getpwnam_r)* next = dlsym(RTLD_NEXT, "getpwnam_r");
  wait_if_slow(name);
  return next(name, entry, texts, size, found);
}

int access(const char* path, int how) {
  __typeof__(access)* next = dlsym(RTLD_NEXT, "access");
  wait_if_slow(path);
  return next(path, how);
}
