// A preloaded library for instructions.py. From a given time on, it slows the clocks of a process.
// The file in SLOW_CLOCK_FILE has three numbers: that time in ns on the wall clock and on the
// monotonic clock, and the factor. The factor is written last, and 0 means not yet.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const int64_t ns_per_s = 1000000000;
static const volatile int64_t* settings;

__attribute__((constructor)) static void map_settings(void) {
  const int file = open(getenv("SLOW_CLOCK_FILE"), O_RDONLY);
  settings = mmap(NULL, 3 * sizeof *settings, PROT_READ, MAP_SHARED, file, 0);
  if (settings == MAP_FAILED)
    abort();
  close(file);
}

static inline struct timespec convert(clockid_t clock, struct timespec time, int to_real) {
  const int64_t factor = settings ? settings[2] : 0;
  if (factor == 0 || (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC))
    return time;
  const int64_t start = settings[clock == CLOCK_MONOTONIC];
  // A distant deadline would overflow.
  if (time.tv_sec > start / ns_per_s + 86400)
    return time;
  const int64_t since = time.tv_sec * ns_per_s + time.tv_nsec - start;
  if (since <= 0)
    return time;
  const int64_t ns = start + (to_real ? since * factor : since / factor);
  return (struct timespec){ns / ns_per_s, ns % ns_per_s};
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  if (syscall(SYS_clock_gettime, clock, time) != 0)
    return -1;
  *time = convert(clock, *time, 0);
  return 0;
}

int gettimeofday(struct timeval* time, void* zone) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  TIMESPEC_TO_TIMEVAL(time, &now);
  return 0;
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* deadline) {
  static __typeof__(pthread_cond_clockwait)* _Atomic wait;
  if (!wait)
    wait = dlsym(RTLD_NEXT, "pthread_cond_clockwait");
  const struct timespec real = convert(clock, *deadline, 1);
  return wait(condition, mutex, clock, &real);
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const struct timespec* deadline) {
  return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, deadline);
}
