// See harness.h. Google Benchmark decides how often to run a benchmark. This file prints one
// aligned line for each: name, median time per item, items per second and, with repetitions, the
// best time and the spread.
//
//   micro --benchmark_filter=REGEX --benchmark_repetitions=5 --benchmark_min_time=0.1
//   micro --benchmark_out=FILE --benchmark_out_format=json
#include "harness.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

namespace {

bool failed = false;
size_t longest_name = sizeof "benchmark";

// The context of the last benchmark. It is kept while the same benchmark runs again.
struct Current {
    const struct bench *bench = nullptr;
    uint64_t argument = 0;
    void *context = nullptr;

    void end() {
        if (context != nullptr) bench->teardown(context);
        bench = nullptr;
        context = nullptr;
    }
    void *begin(const struct bench *next, uint64_t with) {
        if (bench == next && argument == with) return context;
        end();
        bench = next;
        argument = with;
        context = next->setup(with);
        return context;
    }
} current;

const char SETUP_FAILED[] = "could not be set up";

void run(benchmark::State &state, const struct bench *bench, uint64_t argument) {
    void *context = current.begin(bench, argument);
    if (context == nullptr) {
        failed = true;
        state.SkipWithError(SETUP_FAILED);
        return;
    }
    // One call for all iterations: the loop is in the C file.
    while (state.KeepRunningBatch(state.max_iterations))
        bench->run(context, static_cast<uint64_t>(state.max_iterations));
    uint64_t items = bench->items != 0 ? bench->items : argument;
    state.SetItemsProcessed(state.iterations() * static_cast<int64_t>(items));
}

void add(const struct bench *bench, uint64_t argument) {
    std::string name = bench->name;
    if (argument != 0) name += "/" + std::to_string(argument);
    longest_name = std::max(longest_name, name.size());
    benchmark::RegisterBenchmark(name.c_str(), run, bench, argument)->UseRealTime();
}

// Three digits, and the first of four units that has room for the value.
std::string scaled(double value, const std::array<const char *, 4> &units) {
    unsigned unit = 0;
    for (; value >= 1000 && unit + 1 < units.size(); unit++) value /= 1000;
    char text[32];
    int decimals = (value < 10) + (value < 100);
    snprintf(text, sizeof text, "%.*f %s", decimals, value, units[unit]);
    return text;
}

std::string time_words(double ns) {
    return scaled(ns, {"ns", "us", "ms", "s "});
}

class Table : public benchmark::BenchmarkReporter {
  public:
    bool ReportContext(const Context &) override {
        width_ = static_cast<int>(longest_name);
        printf("%-*s %12s %12s %12s %10s\n", width_, "benchmark", "time/item", "items/s", "best",
               "spread");
        return true;
    }

    void ReportRuns(const std::vector<Run> &runs) override {
        std::vector<double> seconds; // per item, one for each repetition
        std::string name;
        for (const Run &run : runs) {
            if (run.run_type != Run::RT_Iteration) continue;
            name = run.run_name.function_name;
            // The fields for errors have other names since version 1.8.
            if (run.counters.count("items_per_second") == 0) {
                printf("%-*s %s\n", width_, name.c_str(), SETUP_FAILED);
                return;
            }
            double rate = run.counters.at("items_per_second");
            seconds.push_back(rate > 0 ? 1 / rate : 0);
        }
        if (seconds.empty()) return;
        std::sort(seconds.begin(), seconds.end());
        double median = seconds[seconds.size() / 2];
        double spread = (seconds.back() - seconds.front()) / median * 100;
        printf("%-*s %12s %12s", width_, name.c_str(), time_words(median * 1e9).c_str(),
               scaled(1 / median, {" ", "k", "M", "G"}).c_str());
        if (seconds.size() > 1)
            printf(" %12s %8.0f %%\n", time_words(seconds.front() * 1e9).c_str(), spread);
        else
            printf(" %12s %10s\n", "-", "-");
        fflush(stdout);
    }

  private:
    int width_ = 0;
};

bool has_flag(int argc, char **argv, const char *prefix) {
    for (int i = 1; i < argc; i++)
        if (strncmp(argv[i], prefix, strlen(prefix)) == 0) return true;
    return false;
}

} // namespace

extern "C" void bench_part(const char *, uint64_t) {}

int main(int argc, char **argv) {
    // Google Benchmark prints lists, and formats that the user has chosen.
    bool own_table = !has_flag(argc, argv, "--benchmark_format") &&
                     !has_flag(argc, argv, "--benchmark_list_tests");
    benchmark::Initialize(&argc, argv);
    if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 2;
    for (const struct bench *bench : {BENCH_TABLES})
        for (; bench->name != nullptr; bench++)
            for (int i = 0; i == 0 || bench->arguments[i] != 0; i++)
                add(bench, bench->arguments[i]);
    Table table;
    size_t matched =
        own_table ? benchmark::RunSpecifiedBenchmarks(&table) : benchmark::RunSpecifiedBenchmarks();
    current.end();
    benchmark::Shutdown();
    if (matched == 0) {
        fprintf(stderr, "micro: no benchmark has such a name; --benchmark_list_tests lists all\n");
        return 2;
    }
    return failed ? 1 : 0;
}
