// See report.h: the result as one JSON document. docs/reference/conclave-bench.md has its fields.
#include <jansson.h>

#include "report.h"

static json_t *spread_json(struct load_spread spread) {
    if (spread.count == 0) return json_null();
    return json_pack("{sf sf sf}", "median", spread.median, "min", spread.least, "max",
                     spread.most);
}

static json_t *percentile_json(const struct latency_histogram *histogram, uint32_t per_million) {
    if (!latency_resolves(histogram, per_million)) return json_null();
    return json_real(latency_us(histogram, per_million));
}

static json_t *text_json(const char *text) {
    return text[0] != 0 ? json_string(text) : json_null();
}

static json_t *rounds_json(const struct load_series *series) {
    json_t *rounds = json_array();
    for (const struct round_figures *r = series->round; r < series->round + series->rounds; r++)
        json_array_append_new(rounds, json_pack("{sf sf sf sf}", "p50_us", r->p50_us, "achieved",
                                                r->rate, "client_cpu_percent", r->own_percent,
                                                "steal_percent", r->steal_percent));
    return rounds;
}

static json_t *series_json(const struct comparison *comparison, uint32_t system,
                           enum load_shape shape) {
    const struct load_series *series = &comparison->systems[system].series[shape];
    const struct latency_histogram *first = &series->first;
    struct run_options run = comparison_load(comparison->arguments, shape);
    struct load_spread ratio = comparison_ratio(comparison, system, shape);
    if (series->rounds == 0) return json_null();
    // clang-format off
    return json_pack("{si so so so so so so sf sI sI sI so sb so}",
                     "in_flight", (int)run.slots,
                     "offered", run.rate > 0 ? json_real(run.rate) : json_null(),
                     "achieved", spread_json(comparison_figure(series, SHAPE_MANY)),
                     "p50_us", spread_json(comparison_figure(series, SHAPE_ONE)),
                     "p99_us", percentile_json(first, 990000),
                     "p999_us", percentile_json(first, 999000),
                     "p9999_us", percentile_json(first, 999900),
                     "max_us", (double)first->max_ns / 1e3,
                     "count", (json_int_t)first->count,
                     "errors", (json_int_t)series->errors,
                     "late", (json_int_t)series->late,
                     "speedup", spread_json(ratio),
                     "speedup_is_clear", comparison_is_clear(ratio),
                     "rounds", rounds_json(series));
    // clang-format on
}

static json_t *system_json(const struct comparison *comparison, uint32_t i) {
    static const char *const syncs[] = {[SYNC_UNKNOWN] = "unknown",
                                        [SYNC_MEMORY] = "memory",
                                        [SYNC_DISK] = "disk",
                                        [SYNC_ASSUMED] = "disk_assumed"};
    const struct compared *system = &comparison->systems[i];
    const struct driver_about *about = &system->about;
    // clang-format off
    return json_pack("{ss ss so ss so sb so sb so so so}",
                     "name", system->target->name,
                     "driver", system->target->kind->name,
                     "version", text_json(about->version),
                     "durability", syncs[about->sync],
                     "copies", about->copies > 0 ? json_integer(about->copies) : json_null(),
                     "encrypted", about->encrypted,
                     "left_out", text_json(system->left_out),
                     "cleaned_up", !system->left_behind,
                     "one_client", series_json(comparison, i, SHAPE_ONE),
                     "fixed_rate", series_json(comparison, i, SHAPE_RATE),
                     "many_clients", series_json(comparison, i, SHAPE_MANY));
    // clang-format on
}

void show_json(const struct comparison *comparison, FILE *file) {
    static struct notes notes;
    const struct load_arguments *a = comparison->arguments;
    char base[DRIVER_BASE_BYTES];
    json_t *systems = json_array(), *sentences = json_array();
    for (uint32_t i = 0; i < comparison->count; i++)
        json_array_append_new(systems, system_json(comparison, i));
    comparison_notes(comparison, &notes);
    for (uint32_t i = 0; i < notes.count; i++)
        json_array_append_new(sentences, json_string(notes.text[i]));
    // clang-format off
    json_t *all = json_pack("{ss si sf ss sb so so}",
                            "mix", a->run.mix->name,
                            "rounds", (int)a->rounds,
                            "seconds", (double)a->run.window_ns / 1e9,
                            "prefix", driver_base(base, &a->targets[0].options),
                            "complete", comparison_is_complete(comparison),
                            "systems", systems,
                            "notes", sentences);
    // clang-format on
    if (all == NULL) abort();
    (void)json_dumpf(all, file, JSON_REAL_PRECISION(8));
    fputc('\n', file);
    json_decref(all);
}
