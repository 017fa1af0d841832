// Linked into the programs that contain DPDK. On x86, DPDK and the server's code need SSE4.2 and POPCNT.
// Without them, the program ends with a message instead of SIGILL.
#if defined(__x86_64__)
#include <cpuid.h>
#include <unistd.h>

// The file is compiled with DPDK's flags, but this function must run on every processor.
__attribute__((target("arch=x86-64"))) static void check_processor(void) {
    static const char message[] =
        "error: this processor lacks SSE4.2 or POPCNT, which Conclave's server and DPDK need. In a "
        "virtual machine, choose the CPU type \"host\" or \"x86-64-v2\". As a client, conclave "
        "runs on every processor\n";
    unsigned a, b, c, d;
    __cpuid(1, a, b, c, d);
    if (c & bit_SSE4_2 && c & bit_POPCNT) return;
    (void)!write(STDERR_FILENO, message, sizeof message - 1);
    _exit(1);
}

// The constructors of DPDK's libraries run before main() and before the program's own constructors.
__attribute__((section(".preinit_array"), used)) static void (*first)(void) = check_processor;
#endif
