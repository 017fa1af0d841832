// See library.h.
#include "library.h"

#include <dlfcn.h>
#include <stdio.h>

#define LIBRARY "libmicrohttpd.so.12"

bool http_library_load(struct http_library *library, char error[256]) {
    void *loaded = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    bool complete = loaded != NULL;
#define FIND(name) complete = complete && (library->name = dlsym(loaded, "MHD_" #name)) != NULL;
    HTTP_LIBRARY_CALLS(FIND)
#undef FIND
    if (!complete)
        (void)snprintf(error, 256, "%.180s; install the package libmicrohttpd12", dlerror());
    return complete;
}
