/* A library for LD_PRELOAD. Each flush first waits for as many milliseconds as the file FLUSH_DELAY has bytes. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static int delayed(const char *name, int descriptor) {
    const char *path = getenv("FLUSH_DELAY");
    struct stat delay;
    for (off_t millis = 0; path && stat(path, &delay) == 0 && millis < delay.st_size; millis += 5) {
        usleep(5000);
    }
    int (*flush)(int) = dlsym(RTLD_NEXT, name);
    return flush(descriptor);
}

int fsync(int descriptor) { return delayed("fsync", descriptor); }

int fdatasync(int descriptor) { return delayed("fdatasync", descriptor); }
