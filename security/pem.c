// Decodes PEM blocks in place. See pem.h.
#include "pem.h"

#include <string.h>

static bool pem_skip(struct pem_text *line, const char *start) {
    size_t length = strlen(start);
    if ((size_t)(line->end - line->at) < length || memcmp(line->at, start, length) != 0)
        return false;
    line->at += length;
    return true;
}

// Takes the next line, without the blanks at its end. False: there is none.
static bool pem_line(struct pem_text *text, struct pem_text *line) {
    if (text->at == text->end) return false;
    char *newline = memchr(text->at, '\n', (size_t)(text->end - text->at));
    *line = (struct pem_text){text->at, newline != NULL ? newline : text->end};
    text->at = newline != NULL ? newline + 1 : text->end;
    while (line->end > line->at && (uint8_t)line->end[-1] <= ' ') line->end--;
    (void)pem_skip(line, "\xef\xbb\xbf");
    return true;
}

// The NAME of a line "-----BEGIN NAME-----", or NULL.
static const char *pem_name(struct pem_text line, const char *start) {
    if (!pem_skip(&line, start) || line.end - line.at < 5 || memcmp(line.end - 5, "-----", 5) != 0)
        return NULL;
    line.end[-5] = 0;
    return line.at;
}

struct pem_decoder {
    uint8_t *to; // never ahead of the text
    uint32_t bits, bit_count, letters, padding;
};

static bool pem_decode(struct pem_decoder *decoder, struct pem_text line) {
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    for (; line.at < line.end; line.at++) {
        if (*line.at == ' ' || *line.at == '\t') continue;
        decoder->letters++;
        if (*line.at == '=' && ++decoder->padding <= 2) continue;
        const char *letter = memchr(alphabet, *line.at, sizeof alphabet - 1);
        if (letter == NULL || decoder->padding != 0) return false;
        decoder->bits = (decoder->bits & 0xff) << 6 | (uint32_t)(letter - alphabet);
        if ((decoder->bit_count += 6) < 8) continue;
        decoder->bit_count -= 8;
        *decoder->to++ = (uint8_t)(decoder->bits >> decoder->bit_count);
    }
    return true;
}

enum pem_result pem_next(struct pem_text *text, struct pem_block *block) {
    struct pem_text line;
    do {
        if (!pem_line(text, &line)) return PEM_END;
    } while ((block->name = pem_name(line, "-----BEGIN ")) == NULL);
    struct pem_decoder decoder = {.to = (uint8_t *)text->at};
    block->bytes = decoder.to;
    while (pem_line(text, &line)) {
        const char *name = pem_name(line, "-----END ");
        block->length = (size_t)(decoder.to - block->bytes);
        if (name != NULL)
            return strcmp(name, block->name) == 0 && decoder.letters % 4 == 0 && block->length > 0
                       ? PEM_BLOCK
                       : PEM_DAMAGED;
        bool is_header =
            decoder.letters == 0 && memchr(line.at, ':', (size_t)(line.end - line.at)) != NULL;
        if (!is_header && !pem_decode(&decoder, line)) break;
    }
    return PEM_DAMAGED;
}
