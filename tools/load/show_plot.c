// See report.h: the result as a picture, and as a page. Two panels show latency by percentile, and
// a third the rate with many clients, with the range of the rounds. The notes are part of the
// picture, so that they travel with it.
#include <math.h>

#include "report.h"

#define WIDTH      1020
#define PANEL      340 // from one to the next
#define LEFT       62  // of a panel's area
#define AREA_WIDTH 252
#define TOP        108
#define BOTTOM     348
#define NOTES_TOP  396
#define LINE       17
#define NOTE_WIDTH 150u

// These stay distinct for readers who are colour-blind.
static const char *const colours[SYSTEMS_MAX] = {"#0072b2", "#d55e00", "#009e73", "#cc79a7",
                                                 "#e69f00"};

static const struct {
    const char *title;
    uint32_t per_million;
} marks[] = {{"p50", 500000},   {"p90", 900000},    {"p99", 990000},
             {"p99.9", 999000}, {"p99.99", 999900}, {"max", 1000000}};
#define MARKS (sizeof marks / sizeof marks[0])

static void put_escaped(const char *text, FILE *file) {
    for (; *text != 0; text++) {
        if (*text == '<' || *text == '>' || *text == '&')
            fprintf(file, "&#%d;", *text);
        else
            fputc(*text, file);
    }
}

static void put_text(double x, double y, const char *attributes, const char *text, FILE *file) {
    fprintf(file, "<text x='%.1f' y='%.1f' %s>", x, y, attributes);
    put_escaped(text, file);
    fputs("</text>\n", file);
}

static void put_titles(const struct comparison *comparison, enum load_shape shape, FILE *file) {
    char text[COMPARISON_TEXT_BYTES];
    double x = (int)shape * PANEL + LEFT;
    put_text(x, TOP - 34, "font-weight='bold'",
             comparison_load_text(comparison->arguments, shape, text), file);
    snprintf(text, sizeof text, "time of one %s", comparison->arguments->run.mix->first);
    put_text(x, TOP - 17, "fill='#555'", shape == SHAPE_MANY ? "operations per second" : text,
             file);
    fprintf(file, "<path d='M%.1f %d h%d' stroke='#555'/>\n", x, BOTTOM, AREA_WIDTH);
}

// ---------------------------------------------------------------- latency

struct decades {
    int low, high; // powers of ten of microseconds
};

static double height_of(double us, struct decades axis) {
    return BOTTOM - (BOTTOM - TOP) * (log10(fmax(us, 1)) - axis.low) / (axis.high - axis.low);
}

static double percentile_x(enum load_shape shape, uint32_t mark) {
    return (int)shape * PANEL + LEFT + AREA_WIDTH * (mark + 0.5) / (double)MARKS;
}

// Both panels have the same axis.
static struct decades choose_axis(const struct comparison *comparison) {
    double least = INFINITY, most = 1;
    for (uint32_t i = 0; i < comparison->count; i++) {
        for (enum load_shape shape = 0; shape < SHAPE_MANY; shape++) {
            const struct latency_histogram *first = &comparison->systems[i].series[shape].first;
            if (first->count == 0) continue;
            least = fmin(least, latency_us(first, 500000));
            most = fmax(most, (double)first->max_ns / 1e3);
        }
    }
    return (struct decades){(int)log10(fmax(1, fmin(least, most))), (int)log10(most) + 1};
}

static void put_curve(const struct comparison *comparison, uint32_t system, enum load_shape shape,
                      struct decades axis, FILE *file) {
    const struct latency_histogram *first = &comparison->systems[system].series[shape].first;
    double last_x = 0, last_y = 0;
    for (uint32_t m = 0; first->count > 0 && m < MARKS; m++) {
        if (m + 1 < MARKS && !latency_resolves(first, marks[m].per_million)) continue;
        double us = latency_us(first, marks[m].per_million);
        double x = percentile_x(shape, m), y = height_of(us, axis);
        if (last_x > 0)
            fprintf(file, "<path d='M%.1f %.1f L%.1f %.1f' stroke='%s' stroke-width='2'/>\n",
                    last_x, last_y, x, y, colours[system]);
        fprintf(
            file,
            "<circle cx='%.1f' cy='%.1f' r='4' fill='%s'><title>%s, %s: %s us</title></circle>\n",
            x, y, colours[system], comparison->systems[system].target->title, marks[m].title,
            show_number(us).text);
        last_x = x;
        last_y = y;
    }
}

static void put_latencies(const struct comparison *comparison, enum load_shape shape, FILE *file) {
    static const char *const units[] = {"us", "ms", "s"};
    struct decades axis = choose_axis(comparison);
    double x = (int)shape * PANEL + LEFT;
    for (int power = axis.low; power <= axis.high; power++) {
        char label[24];
        double y = height_of(pow(10, power), axis);
        int unit = power >= 6 ? 2 : power / 3;
        snprintf(label, sizeof label, "%.0f %s", pow(10, power - 3 * unit), units[unit]);
        fprintf(file, "<path d='M%.1f %.1f h%d' stroke='#ddd'/>\n", x, y, AREA_WIDTH);
        put_text(x - 6, y + 4, "text-anchor='end' fill='#555'", label, file);
    }
    for (uint32_t m = 0; m < MARKS; m++)
        put_text(percentile_x(shape, m), BOTTOM + 17, "text-anchor='middle' font-size='11'",
                 marks[m].title, file);
    for (uint32_t i = 0; i < comparison->count; i++) put_curve(comparison, i, shape, axis, file);
}

// ---------------------------------------------------------------- rates

static void put_rates(const struct comparison *comparison, FILE *file) {
    double most = 1, step = (double)AREA_WIDTH / comparison->count;
    struct load_spread rates[SYSTEMS_MAX];
    for (uint32_t i = 0; i < comparison->count; i++) {
        rates[i] = comparison_figure(&comparison->systems[i].series[SHAPE_MANY], SHAPE_MANY);
        most = fmax(most, rates[i].most);
    }
    double scale = (BOTTOM - TOP - LINE) / most;
    for (uint32_t i = 0; i < comparison->count; i++) {
        struct load_spread rate = rates[i];
        double x = SHAPE_MANY * PANEL + LEFT + step * (i + 0.5), top = BOTTOM - rate.most * scale;
        put_text(x, BOTTOM + 17, "text-anchor='middle' font-size='11'",
                 comparison->systems[i].target->title, file);
        put_text(x, top - 6, "text-anchor='middle'",
                 rate.count > 0 ? show_number(rate.median).text : "none", file);
        fprintf(file, "<path d='M%.1f %d v%.1f' stroke='%s' stroke-width='40'/>\n", x, BOTTOM,
                -rate.median * scale, colours[i]);
        fprintf(file, "<path d='M%.1f %.1f V%.1f' stroke='#222' stroke-width='1.5'/>\n", x, top,
                BOTTOM - rate.least * scale);
    }
}

// ---------------------------------------------------------------- the whole

static void put_legend(const struct comparison *comparison, FILE *file) {
    char text[COMPARISON_TEXT_BYTES];
    snprintf(text, sizeof text, "Operation: %s", comparison->arguments->run.mix->summary);
    put_text(16, 24, "font-size='15' font-weight='bold'", text, file);
    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct compared *system = &comparison->systems[i];
        snprintf(text, sizeof text, "%s %s", system->target->title, system->about.version);
        fprintf(file, "<circle cx='%u' cy='42' r='5' fill='%s'/>\n", 22 + 160 * i, colours[i]);
        put_text(32 + 160 * i, 46, "", text, file);
    }
}

// Returns the number of lines. file: NULL only counts them.
static int put_notes(const struct notes *notes, FILE *file) {
    char line[COMPARISON_TEXT_BYTES];
    int lines = 0;
    for (uint32_t i = 0; i < notes->count; i++) {
        for (const char *rest = notes->text[i]; *rest != 0; lines++) {
            double x = rest == notes->text[i] ? 16 : 32;
            rest = show_take_line(rest, NOTE_WIDTH, line);
            if (file != NULL) put_text(x, NOTES_TOP + lines * LINE, "", line, file);
        }
    }
    return lines;
}

static void put_picture(const struct comparison *comparison, const struct notes *notes,
                        FILE *file) {
    int height = NOTES_TOP + put_notes(notes, NULL) * LINE;
    fprintf(file,
            "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' viewBox='0 0 %d %d' "
            "font-family='sans-serif' font-size='12' role='img'>\n"
            "<title>Latency and rate of each system</title>\n"
            "<rect width='100%%' height='100%%' fill='white'/>\n",
            WIDTH, height, WIDTH, height);
    put_legend(comparison, file);
    put_latencies(comparison, SHAPE_ONE, file);
    put_latencies(comparison, SHAPE_RATE, file);
    put_rates(comparison, file);
    for (enum load_shape shape = 0; shape < SHAPES; shape++) put_titles(comparison, shape, file);
    (void)put_notes(notes, file);
    fputs("</svg>\n", file);
}

void show_svg(const struct comparison *comparison, FILE *file) {
    static struct notes notes;
    comparison_notes(comparison, &notes);
    put_picture(comparison, &notes, file);
}

void show_html(const struct comparison *comparison, FILE *file) {
    static const struct notes none; // the text has them
    char *text = NULL;
    size_t length;
    FILE *memory = open_memstream(&text, &length);
    if (memory == NULL) abort();
    show_text(comparison, NULL, memory);
    if (fclose(memory) != 0) abort();
    fputs(
        "<!DOCTYPE html>\n<html lang='en'>\n<meta charset='utf-8'>\n"
        "<meta name='viewport' content='width=device-width'>\n<title>conclave-bench</title>\n"
        "<style>body { max-width: 1020px; margin: 2em auto; background: white; color: black }\n"
        "svg { max-width: 100%; height: auto } pre { padding: 0 16px; overflow-x: auto }</style>\n",
        file);
    put_picture(comparison, &none, file);
    fputs("<pre>\n", file);
    put_escaped(text, file);
    fputs("</pre>\n</html>\n", file);
    free(text);
}
