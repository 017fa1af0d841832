// See descriptions.h.
#include "descriptions.h"

#include <stdio.h>
#include <string.h>

const struct counter_description counter_descriptions[] = {
#define COUNTER(name, text)                         {name, text, true},
#define GAUGE(name, text)                           {name, text, false},
#define TIME(name, rises, metric, per_second, text) {name, text, rises, metric, per_second},
#include "descriptions.def"
    {NULL},
};

const struct counter_description *counter_describe(const char *name) {
    for (const struct counter_description *counter = counter_descriptions; counter->name; counter++)
        if (strcmp(counter->name, name) == 0) return counter;
    return NULL;
}

const char *counter_metric_name(const struct counter_description *counter,
                                char name[COUNTER_METRIC_BYTES]) {
    (void)snprintf(name, COUNTER_METRIC_BYTES, "conclave_%s%s",
                   counter->metric ? counter->metric : counter->name,
                   counter->rises ? "_total" : "");
    char *dot = strchr(name, '.');
    if (dot != NULL) *dot = '_';
    return name;
}
