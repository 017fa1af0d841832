// Lua keeps each string only once, and finds it by a hash of at most 31 of its bytes. So names that
// differ only in a number collide, and a script with thousands of them takes quadratic time.
//
// The linker sends Lua's calls of luaS_newlstr() here, where all bytes of a long string count. That
// needs the first fields of three private structs. Lua 5.1 has not changed since 2012.
#include <assert.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "interpreter.h"

#define SAMPLED_LENGTH 32u // Lua skips bytes from this length on
#define WHITES         3u  // the collector's two marks for what it has not reached

union string { // its bytes and a zero follow
    LUAI_USER_ALIGNMENT_T alignment;
    struct {
        union string *next; // in its chain
        uint8_t type, marks, keyword;
        unsigned hash;
        size_t length;
    };
};

struct universe { // what all coroutines share
    union string **chains;
    LUAI_UINT32 strings;
    int chain_count; // a power of two
    lua_Alloc allocate;
    void *context;
    uint8_t white; // the mark of new objects. The other one means garbage
};

struct coroutine {
    void *next;
    uint8_t type, marks, status;
    void *top, *base;
    struct universe *universe;
};

union string *__real_luaS_newlstr(lua_State *lua, const char *text, size_t length);
union string *__wrap_luaS_newlstr(lua_State *lua, const char *text, size_t length);
void *luaM_realloc_(lua_State *lua, void *block, size_t old_size, size_t size);
void luaS_resize(lua_State *lua, int chain_count);

static struct universe *universe_of(lua_State *lua) {
    struct universe *universe = ((struct coroutine *)lua)->universe;
    void *context;
    lua_Alloc allocate = lua_getallocf(lua, &context);
    assert(universe->allocate == allocate && universe->context == context);
    return universe;
}

static union string *find(const struct universe *universe, union string *chain, unsigned hash,
                          struct bytes bytes) {
    for (union string *string = chain; string != NULL; string = string->next) {
        if (string->hash != hash ||
            !bytes_equal((struct bytes){(const uint8_t *)(string + 1), string->length}, bytes))
            continue;
        // The collector may be about to free it.
        if (string->marks & ~universe->white & WHITES) string->marks ^= WHITES;
        return string;
    }
    return NULL;
}

union string *__wrap_luaS_newlstr(lua_State *lua, const char *text, size_t length) {
    if (length < SAMPLED_LENGTH) return __real_luaS_newlstr(lua, text, length);
    struct universe *universe = universe_of(lua);
    unsigned hash = (unsigned)XXH3_64bits(text, length);
    union string **chain = &universe->chains[hash & (unsigned)(universe->chain_count - 1)];
    union string *string =
        find(universe, *chain, hash, (struct bytes){(const uint8_t *)text, length});
    if (string != NULL) return string;
    string = luaM_realloc_(lua, NULL, 0, sizeof *string + length + 1);
    *string = (union string){.next = *chain,
                             .type = LUA_TSTRING,
                             .marks = universe->white & WHITES,
                             .hash = hash,
                             .length = length};
    *(char *)mempcpy(string + 1, text, length) = 0;
    *chain = string;
    if (++universe->strings > (unsigned)universe->chain_count &&
        universe->chain_count < INT_MAX / 2)
        luaS_resize(lua, 2 * universe->chain_count);
    return string;
}
