// Prints the table of drivers of `conclave tune` for test_drivers.py, with a tab after each field.
#include <stdio.h>

#include "card_drivers.h"

int main(void) {
    for (const struct driver *d = card_drivers; d->name; d++) {
        char package[DRIVER_PACKAGE_BYTES];
        card_driver_package(d->name, 23, package);
        const char *fields[] = {d->name,     d->vendors,          d->kernel, package,
                                d->firmware, d->firmware_package, d->latency};
        for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
            printf("%s\t", fields[i] ? fields[i] : "");
        putchar('\n');
    }
    return 0;
}
