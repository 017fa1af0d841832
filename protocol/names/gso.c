// Whether a socket may use GSO and GRO. See gso.h.
#include "gso.h"

#include <link.h>
#include <netinet/in.h>
#include <netinet/udp.h>

// With this option on descriptor -1 or -2, a program asks VMA and XLIO for their extra functions.
#define SO_ACCELERATOR_API 2800

// `context` has the beginnings of file names, and then NULL.
static int is_accelerator(struct dl_phdr_info *library, size_t size, void *context) {
    const char **names = context;
    const char *slash = strrchr(library->dlpi_name, '/');
    const char *name = slash != NULL ? slash + 1 : library->dlpi_name;
    for (size_t i = 0; names[i] != NULL; i++)
        if (strncmp(name, names[i], strlen(names[i])) == 0) return 1;
    return 0;
}

// The socket option also finds libraries with other file names. But its form has changed between
// releases, so the file names are checked too.
bool gso_accelerator_is_loaded(void) {
    for (int fd = -1; fd >= -2; fd--) {
        void *functions = NULL;
        socklen_t length = sizeof functions;
        if (getsockopt(fd, SOL_SOCKET, SO_ACCELERATOR_API, &functions, &length) == 0) return true;
    }
    const char *names[] = {"libvma.so", "libvma-", "libxlio.so", "libxlio-", NULL};
    return dl_iterate_phdr(is_accelerator, (void *)names) != 0;
}

bool gso_sockets_are_imitated(void) {
    const char *names[] = {"libonload.so", NULL};
    return gso_accelerator_is_loaded() || dl_iterate_phdr(is_accelerator, (void *)names) != 0;
}

// A kernel that does not know UDP_SEGMENT would send a GSO batch as one datagram. Without UDP_GRO,
// the kernel splits the batches that arrive.
bool gso_enable(int fd, enum gso_setting setting) {
    const int on = 1, no_segment = 0;
    if (setting == GSO_OFF || (setting == GSO_AUTO && gso_accelerator_is_loaded())) return false;
    (void)setsockopt(fd, IPPROTO_UDP, UDP_GRO, &on, sizeof on);
    return setsockopt(fd, IPPROTO_UDP, UDP_SEGMENT, &no_segment, sizeof no_segment) == 0;
}
