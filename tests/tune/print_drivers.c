// Prints the table of drivers of `conclave tune` for test_drivers.py, with a tab after each field.
#include <stdio.h>

#include "drivers.h"
#include "text.h"

int main(void) {
    for (const struct driver *d = drivers; d->name; d++) {
        const char *fields[] = {
            d->name,     d->vendors,          d->kernel, driver_package(d->name, "23"),
            d->firmware, d->firmware_package, d->latency};
        for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
            printf("%s\t", fields[i] ? fields[i] : "");
        putchar('\n');
    }
    text_free_all();
    return 0;
}
