// "Did you mean ...?": finds the known word with the fewest typing mistakes: an extra, missing or
// wrong letter, or two exchanged neighbours (optimal string alignment). A word is close with up to
// one mistake in three letters, or if it begins with the typed text.
#include "suggest.h"

#include <stddef.h>
#include <string.h>

#include "base.h"

#define WORD_MAX 24u // no subcommand or option is longer

static unsigned edit_distance(const char *a, const char *b) {
    size_t rows = strlen(a), columns = strlen(b);
    unsigned table[WORD_MAX + 1][WORD_MAX + 1];
    if (rows > WORD_MAX || columns > WORD_MAX) return WORD_MAX;
    for (unsigned i = 0; i <= rows; i++) table[i][0] = i;
    for (unsigned j = 0; j <= columns; j++) table[0][j] = j;
    for (size_t i = 1; i <= rows; i++) {
        for (size_t j = 1; j <= columns; j++) {
            unsigned other = table[i - 1][j - 1] + (a[i - 1] != b[j - 1]);
            unsigned missing = min_u32(table[i - 1][j], table[i][j - 1]) + 1;
            table[i][j] = min_u32(other, missing);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                table[i][j] = min_u32(table[i][j], table[i - 2][j - 2] + 1);
        }
    }
    return table[rows][columns];
}

void suggest_consider(struct suggestion *suggestion, const char *candidate) {
    size_t length = strlen(suggestion->word);
    bool begun = length >= 2 && strncmp(candidate, suggestion->word, length) == 0;
    unsigned distance = begun ? 1 : edit_distance(suggestion->word, candidate);
    if (suggestion->best && distance >= suggestion->distance) return;
    suggestion->best = candidate;
    suggestion->distance = distance;
}

const char *suggest_best(const struct suggestion *suggestion) {
    size_t length = strlen(suggestion->word);
    return suggestion->best && suggestion->distance * 3 <= length + 1 ? suggestion->best : NULL;
}
